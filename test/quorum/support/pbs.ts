// Plain quorums in the simulator, as the model of probabilistically bounded staleness has them: one write, then one
// read of it, no repair.

import {
  configuration,
  counts,
  type Machine,
  type OperationEvent,
  operationId,
  type Protocol,
  type ProtocolEffect,
  type ProtocolEvent,
  type QuorumAnswer,
  type QuorumAsk,
  quorumPlan,
  quorumRead,
  quorumReplica,
  quorumWrite,
} from 'meldkit'
import { runSchedule, type Scenario, type Schedule } from 'meldkit/simulate'

interface Tagged {
  readonly version: number
}
type Message =
  | { readonly kind: 'ask'; readonly phase: string; readonly call: number; readonly ask: QuorumAsk<Tagged> }
  | { readonly kind: 'answer'; readonly phase: string; readonly call: number; readonly answer: QuorumAnswer<Tagged> }
type Event = ProtocolEvent<Message, null, null>
type Effect = ProtocolEffect<Message, null, null>

const members = ['n1', 'n2', 'n3']
const newer = (held: Tagged, offered: Tagged) => (offered.version > held.version ? offered : held)
/** The range of message latencies. */
export const networkMs = [0.2, 20] as const

/** Three replicas, and a fourth node that writes, waits `afterMs` after the commit, and notes what it then reads. */
const trial = (r: number, w: number, afterMs: number): Protocol<unknown, Message, null, null, null> => {
  const plan = quorumPlan({
    configuration: configuration(counts(members, { read: r, write: w })),
    deadlineMs: 10_000,
    repair: 'none',
  })
  const common = { key: 'x', plan, join: newer }
  const write = quorumWrite({ ...common, id: operationId('n4', 1), write: { version: 1 } })
  const read = quorumRead({ ...common, id: operationId('n4', 2) })
  interface State {
    readonly phase: 'write' | 'read'
    readonly running: unknown
  }

  const coordinator: Machine<State, Event, Effect> = {
    initial: { phase: 'write', running: write.initial },
    step(state, event) {
      if (event.kind === 'timer' && event.timer === 'read')
        return deliver({ phase: 'read', running: read.initial }, { ...event, kind: 'begin' })
      if (event.kind === 'start') return deliver(state, { ...event, kind: 'begin' })
      if (event.kind !== 'message' || event.message.kind !== 'answer' || event.message.phase !== state.phase)
        return { state, effects: [] }
      const { call, answer } = event.message
      return deliver(state, { ...event, kind: 'answer', call, answer })
    },
  }

  function deliver(
    { phase, running }: State,
    event: OperationEvent<QuorumAnswer<Tagged>>,
  ): { state: State; effects: Effect[] } {
    const operation = phase === 'write' ? write : read
    const next = operation.step(running as never, event)
    const effects: Effect[] = []
    for (const effect of next.effects) {
      if (effect.kind === 'ask')
        effects.push({
          kind: 'send',
          to: effect.to,
          message: { kind: 'ask', phase, call: effect.call, ask: effect.ask },
        })
      if (effect.kind !== 'done') continue
      if (phase === 'write') effects.push({ kind: 'timer', timer: 'read', afterMs })
      else
        effects.push({
          kind: 'note',
          note: effect.outcome.kind === 'ok' && effect.outcome.value !== undefined ? 'fresh' : 'stale',
        })
    }
    return { state: { phase, running: next.state }, effects }
  }

  return ({ id }) => {
    if (id === 'n4') return coordinator as Machine<unknown, Event, Effect>
    const replica = quorumReplica({ id, epoch: 1, join: newer })
    const machine: Machine<typeof replica.initial, Event, Effect> = {
      initial: replica.initial,
      step(state, event) {
        if (event.kind !== 'message' || event.message.kind !== 'ask') return { state, effects: [] }
        const { phase, call, ask } = event.message
        const replied = replica.answer(state, ask)
        return {
          state: replied.state,
          effects: [{ kind: 'send', to: event.from, message: { kind: 'answer', phase, call, answer: replied.answer } }],
        }
      },
    }
    return machine as Machine<unknown, Event, Effect>
  }
}

const schedule = (seed: number): Schedule => ({
  seed,
  nodes: 4,
  durationUs: 500_000,
  actions: [],
  rates: {
    ...{ loss: 0, duplication: 0, reordering: 0, delay: 0, corruption: 0, replay: 0 },
    networkUs: [networkMs[0] * 1000, networkMs[1] * 1000],
    diskUs: [0, 0],
  },
})

/** Counts the reads that see a write `afterMs` after its commit. */
export function freshReads(r: number, w: number, afterMs: number, runs: number): number {
  const scenario: Scenario<unknown, Message, null, null, null> = { name: 'pbs', protocol: trial(r, w, afterMs) }
  let fresh = 0
  for (let seed = 1; seed <= runs; seed++) {
    const { notes } = runSchedule(scenario, schedule(seed))
    if ((notes.fresh ?? 0) + (notes.stale ?? 0) !== 1) throw new Error(`Seed ${seed}: the read did not end.`)
    fresh += notes.fresh ?? 0
  }
  return fresh
}
