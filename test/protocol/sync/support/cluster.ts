// Simulated nodes around a sync machine. They persist merged deltas, use a new writer id with each start, and answer
// once a change is saved.

import {
  type AnyCrdt,
  type CausalContext,
  change,
  decode,
  type Edit,
  encode,
  type OperationId,
  ok,
  type Protocol,
  type ProtocolEffect,
  type ProtocolEvent,
  type Replica,
  replica,
  replicaId,
  type Step,
  type SyncEffect,
  type SyncEvent,
  type SyncMachine,
  type SyncMessage,
  type SyncOptions,
  type SyncView,
  sync,
  versionOf,
} from 'meldkit'
import { lossy } from '../../../support/lossy'

export interface Disk {
  readonly number: number
  readonly bytes: Uint8Array
  readonly answers: ReadonlyMap<OperationId, Answer>
}

export interface Answer {
  readonly dot?: readonly [string, number]
  readonly seen: Readonly<Record<string, number>>
}

export type Request<Op> = { readonly kind: 'edit'; readonly op: Op } | { readonly kind: 'read' }

export interface NodeState<T extends AnyCrdt> {
  readonly name: string
  readonly sync: SyncView<T>
  readonly durable: Replica<T>
  readonly writing: { readonly replica: Replica<T>; readonly operations: readonly OperationId[] } | undefined
  readonly waiting: readonly OperationId[]
  readonly answers: ReadonlyMap<OperationId, Answer>
  readonly written: number
  readonly members: readonly string[]
  readonly epoch: number
  /** The last change made here, and what its author had seen. */
  readonly made: { readonly id: string; readonly upTo: number; readonly before: CausalContext } | undefined
  /** Why something was refused, if anything was. */
  readonly refused: string | undefined
}

export interface ClusterOptions<T extends AnyCrdt, Op> extends SyncOptions<T> {
  readonly apply: (edit: Edit<T>, op: Op) => unknown
  /** Wraps the machine, to inject a bug. */
  readonly tamper?: (machine: SyncMachine<T, SyncView<T>>) => SyncMachine<T, SyncView<T>>
}

type Event<Op> = ProtocolEvent<SyncMessage, Request<Op>, Disk>
type Effect = ProtocolEffect<SyncMessage, Answer, Disk>
type Next<T extends AnyCrdt> = Step<NodeState<T>, Effect>
type Bare<E> = E extends unknown ? Omit<E, 'wallMs' | 'monotonicMs' | 'random'> : never

const right = <Machine>(machine: Machine): Machine => machine

export function clusterProtocol<T extends AnyCrdt, Op>(
  options: ClusterOptions<T, Op>,
): Protocol<NodeState<T>, SyncMessage, Request<Op>, Answer, Disk> {
  const { type, apply, tamper = right } = options
  const machine = tamper(sync(options))

  const feed = (state: NodeState<T>, event: Event<Op>, bare: Bare<SyncEvent<T>>): Next<T> => {
    const { wallMs, monotonicMs, random } = event
    const step = machine.step(state.sync, { wallMs, monotonicMs, random, ...bare } as SyncEvent<T>)
    const refused = step.effects.find(effect => effect.kind === 'refused')?.reason ?? state.refused
    return { state: { ...state, sync: step.state, refused }, effects: lossy(step.effects).flatMap(outside) }
  }

  const flush = ({ state, effects }: Next<T>): Next<T> => {
    const { sync: view, durable, writing, waiting, answers, written } = state
    if (writing !== undefined) return { state, effects }
    if (view.replica === durable) {
      const replies = waiting.map(operation => replied(state, operation))
      return { state: { ...state, waiting: [] }, effects: [...effects, ...replies] }
    }
    const number = written + 1
    const value: Disk = { number, bytes: encode(type, view.replica), answers }
    return {
      state: { ...state, writing: { replica: view.replica, operations: waiting }, waiting: [], written: number },
      effects: [...effects, { kind: 'persist', token: number, key: `state-${number % 2}`, value }],
    }
  }

  const start = (state: NodeState<T>, event: Extract<Event<Op>, { kind: 'start' }>): Next<T> => {
    const [past] = [...event.records.values()].sort((a, b) => b.number - a.number)
    const held = replica(type, replicaId(state.name, 1 + event.random), past && decode(type, past.bytes))
    const fresh: NodeState<T> = {
      ...state,
      sync: machine.initial,
      durable: held,
      writing: undefined,
      waiting: [],
      answers: past?.answers ?? new Map(),
      written: past?.number ?? 0,
      members: event.members,
      epoch: event.epoch,
      made: undefined,
      refused: undefined,
    }
    return feed(fresh, event, { kind: 'start', replica: held, members: event.members, epoch: event.epoch })
  }

  const request = (state: NodeState<T>, event: Extract<Event<Op>, { kind: 'request' }>): Next<T> => {
    const { operation, request: asked } = event
    const { replica: before } = state.sync
    const seen = vectorOf(before.seen)
    if (asked.kind === 'read') return { state, effects: [{ kind: 'reply', operation, outcome: ok({ seen }) }] }
    if (state.answers.has(operation)) {
      const isOpen = state.waiting.includes(operation) || state.writing?.operations.includes(operation) === true
      return { state, effects: isOpen ? [] : [replied(state, operation)] }
    }
    const [changed, delta] = change(type, before, edit => void apply(edit, asked.op))
    if (changed === before) return { state, effects: [{ kind: 'reply', operation, outcome: ok({ seen }) }] }
    const upTo = delta.seen.values[0]?.at(-1) ?? 0
    const answers = new Map(state.answers).set(operation, { dot: [changed.id, upTo], seen })
    const made = { id: changed.id, upTo, before: before.seen }
    const noted = { ...state, answers, made, waiting: [...state.waiting, operation] }
    return flush(feed(noted, event, { kind: 'made', replica: changed, delta }))
  }

  const persisted = (state: NodeState<T>, event: Extract<Event<Op>, { kind: 'persisted' }>): Next<T> => {
    const { writing } = state
    if (writing === undefined || event.token !== state.written) return { state, effects: [] }
    const durable = { ...state, writing: undefined, durable: writing.replica }
    const notified = feed(durable, event, { kind: 'saved', seen: writing.replica.seen })
    const replies = writing.operations.map(operation => replied(state, operation))
    return flush({ state: notified.state, effects: [...replies, ...notified.effects] })
  }

  const step = (state: NodeState<T>, event: Event<Op>): Next<T> => {
    switch (event.kind) {
      case 'start':
        return start(state, event)
      case 'request':
        return request(state, event)
      case 'persisted':
        return persisted(state, event)
      case 'members': {
        const { members, epoch } = event
        const moved = epoch < state.epoch ? state : { ...state, members, epoch }
        return feed(moved, event, { kind: 'members', members, epoch })
      }
      case 'message':
        return flush(feed(state, event, { kind: 'message', from: event.from, message: event.message }))
      case 'timer':
        return flush(feed(state, event, { kind: 'timer', timer: event.timer }))
    }
  }

  return ({ id }) => {
    const empty = replica(type, id)
    const initial: NodeState<T> = {
      name: id,
      sync: machine.initial,
      durable: empty,
      writing: undefined,
      waiting: [],
      answers: new Map(),
      written: 0,
      members: [],
      epoch: 0,
      made: undefined,
      refused: undefined,
    }
    return { initial, step }
  }
}

function outside(effect: Exclude<SyncEffect<AnyCrdt>, { kind: 'broadcast' }>): readonly Effect[] {
  if (effect.kind === 'joined' || effect.kind === 'rejected') return []
  if (effect.kind === 'refused') return [{ kind: 'note', note: 'refused' }]
  return [effect]
}

function replied({ answers }: NodeState<AnyCrdt>, operation: OperationId): Effect {
  return { kind: 'reply', operation, outcome: ok(answers.get(operation) as Answer) }
}

function vectorOf(seen: CausalContext): Readonly<Record<string, number>> {
  const { ids, values } = versionOf(seen)
  return Object.fromEntries(ids.map((id, i) => [id, values[i] as number]))
}
