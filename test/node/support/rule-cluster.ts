// Nodes of which one, the first, has a rule: what is forbidden there never comes in, its author is told, and all others survive.

import { addWinsSet, encode, growOnlySet, isReached, type Machine, type OperationId, ok, type ProtocolEffect, type ProtocolEvent, pnCounter, randomInt, struct, unknown, view } from 'meldkit' // biome-ignore format: one line
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import type { ChangeFilter } from '../../../src/node/change-filter'
import type { DataClass } from '../../../src/node/node-message'
import { receiptIn, rejectionOf } from '../../../src/node/replicated/receipts'
import { lossy } from '../../support/lossy'
import { checkedWire } from './checked-wire'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from './full-node'
import { node } from './full-node'

export const Ruled = struct({
  items: addWinsSet<number>(),
  count: pnCounter(),
  locked: addWinsSet<number>(),
  marks: growOnlySet<number>(),
})
export type RuledMachine = NodeMachine<typeof Ruled, typeof Ruled>
type State = RuledMachine['initial']

/** `ok`: an item, and it is counted. `bad`: what is forbidden. `both`: in one change. `count`: just the count. */
interface Request {
  readonly of: DataClass
  readonly add: number
  readonly what: 'ok' | 'bad' | 'both' | 'count'
}
type Event = ProtocolEvent<NodeMessage, Request, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, unknown, Uint8Array>

interface Pending {
  readonly asked: OperationId
  readonly operation: OperationId
}

interface RuledState {
  readonly node: State
  readonly pending: readonly Pending[]
  /** How often the application was told that something is rejected. */
  readonly told: number
}

export interface RuleOptions {
  readonly nodes?: number
  /** Whether the first one is the server of all others; else nobody is. */
  readonly hasRoles?: boolean
  readonly faults?: readonly FaultKind[]
  readonly operations?: number
  readonly largeEntries?: number
  /** How many changes are known one by one. With few a copy is fetched. */
  readonly outboxMax?: number
  /** Whether changes have the time of their node as stamp, and clocks that are too far ahead are judged. */
  readonly hasClocks?: boolean
  /** Whether nothing is forbidden, and the server forgets writers who are gone, of whom nothing stands but counts. */
  readonly retires?: boolean
  /** What a mutant changes. */
  readonly machine?: (machine: RuledMachine, id: string) => RuledMachine
}

const server = 'n1'
const rule: ChangeFilter = ({ data }) =>
  data.some(name => name === 'locked' || name === 'marks') ? 'locked' : undefined

function ruledNode(id: string, about: RuleOptions): Machine<RuledState, Event, Effect> {
  const {
    hasRoles = true,
    largeEntries = 2000,
    outboxMax = 32,
    hasClocks = false,
    retires = false,
    machine: wrap = same => same,
  } = about
  const sync = { heartbeatMs: 300, retryMs: 100, outboxMax, largeEntries, ...(hasClocks && { clockAheadMs: 1000 }) }
  const own = retires ? { retireMs: 0, retireMin: 1, compactMs: 50 } : id === server && { changeFilter: rule }
  const right = node({ eventual: Ruled, causal: Ruled, strong: [], sync, ...own })({ id })
  const machine = wrap(right, id)
  const roleOf = (peer: string) =>
    !hasRoles ? undefined : peer === server ? 'server' : id === server ? 'client' : undefined

  const events = (event: Event, state: State): readonly NodeEvent<typeof Ruled, typeof Ruled>[] => {
    const { wallMs, monotonicMs, random } = event
    const moment = { wallMs, monotonicMs, random }
    const connected = (peer: string) => ({ ...moment, kind: 'connected', peer, role: roleOf(peer) }) as const
    if (event.kind === 'start')
      return [{ ...event, members: [server], epoch: 1 }, ...event.members.filter(name => name !== id).map(connected)]
    if (event.kind === 'members') {
      const known = [...state.eventual.sync.peers.keys()]
      const gone = known.filter(name => !event.members.includes(name))
      const come = event.members.filter(name => name !== id && !known.includes(name))
      return [...gone.map(peer => ({ ...moment, kind: 'disconnected', peer }) as const), ...come.map(connected)]
    }
    if (event.kind !== 'request') return [event]
    const { of, add, what } = event.request
    const recipe = (edit: {
      items: { add(n: number): void }
      count: { increment(): void }
      locked: { add(n: number): void }
      marks: { add(n: number): void }
    }) => {
      if (what !== 'bad') edit.count.increment()
      if (what === 'ok' || what === 'both') edit.items.add(add)
      if (what === 'ok' || what === 'count') return
      edit.locked.add(add)
      edit.marks.add(add)
    }
    return [
      {
        ...event,
        request: { kind: 'change', of, recipe, ...(hasClocks && { now: Math.max(0, Math.floor(wallMs)) }) } as never,
      },
    ]
  }

  return {
    initial: { node: machine.initial, pending: [], told: 0 },
    step(state, event) {
      let now = state.node
      let pending = event.kind === 'start' ? [] : state.pending
      let told = event.kind === 'start' ? 0 : state.told
      const effects: Effect[] = []
      // What is made on the server itself is not judged.
      if (event.kind === 'request' && id === server && (event.request.what === 'bad' || event.request.what === 'both'))
        return { state, effects: [{ kind: 'reply', operation: event.operation, outcome: unknown(event.operation, 'Not here.') }] } // biome-ignore format: one line
      for (const each of events(event, now)) {
        const step = machine.step(now, each)
        now = step.state
        for (const effect of lossy<NodeEffect>(step.effects)) {
          if (effect.kind === 'disconnect') throw new Error(`A right node was refused: ${effect.reason}`)
          if (effect.kind === 'rejected') told++
          else if (effect.kind !== 'reply' || effect.outcome.kind !== 'ok') effects.push(effect)
          else if (effect.outcome.value.kind === 'changed' && effect.outcome.value.operation !== undefined)
            pending = [...pending, { asked: effect.operation, operation: effect.outcome.value.operation }]
        }
      }
      pending = pending.filter(({ asked, operation }) => {
        const all = now as unknown as NodeState
        if (rejectionOf(all, operation) !== undefined) {
          if (told === 0) throw new Error('Nobody was told of a rejected change.')
          effects.push({ kind: 'reply', operation: asked, outcome: unknown(asked, 'rejected') })
          return false
        }
        if (!isReached(receiptIn(all, operation), 'all')) return true
        effects.push({ kind: 'reply', operation: asked, outcome: ok(null) })
        return false
      })
      return { state: { node: now, pending, told }, effects }
    },
  }
}

const classes = ['eventual', 'causal'] as const

export function ruleCluster(
  name: string,
  about: RuleOptions = {},
): Scenario<RuledState, NodeMessage, Request, unknown, Uint8Array> {
  return {
    name,
    nodes: about.nodes ?? 3,
    // A change counts as saved once every node has it, also those that joined.
    coreNodes: Number.POSITIVE_INFINITY,
    durationMs: 2000,
    settleSteps: 8000,
    faults: about.faults ?? usualFaults,
    protocol: ({ id }) => ruledNode(id, about),
    mayBeUnknown: true,
    wire: checkedWire,
    workload: {
      operations: about.operations ?? 12,
      // Who got no answer five times asks again after three seconds.
      timeoutMs: about.retires ? 5000 : 1500,
      request(random, number) {
        const [which, next] = randomInt(random, 6)
        const [at, last] = randomInt(next, 2)
        const what = about.retires ? (which === 0 ? 'ok' : 'count') : which === 0 ? 'both' : which < 3 ? 'bad' : 'ok'
        return [{ of: classes[at] as DataClass, add: number + 1, what }, last]
      },
      operation: ({ of, add, what }) => ({ name: what, key: of, input: add }),
      answer: () => ({}),
    },
    always(cluster, stepped) {
      const state = stepped === server ? cluster.get(stepped) : undefined
      for (const of of state === undefined ? [] : classes) {
        const { locked, marks } = view(Ruled, state!.node[of].sync.replica)
        if (locked.size + marks.size > 0) return `the server has taken what it forbids`
      }
      return undefined
    },
    settled(cluster, history) {
      for (const of of classes) {
        const [first, ...others] = [...cluster].map(([, { node }]) => node[of].sync.replica)
        if (first === undefined) return undefined
        const bytes = encode(Ruled, first)
        for (const other of others) if (Buffer.compare(bytes, encode(Ruled, other)) !== 0) return `${of} data differ`
        const { items, count } = view(Ruled, first)
        // Beyond a gap a counter has the sum of its writer, changes that are rejected later included.
        if (of === 'causal' && !about.retires && items.size !== count)
          return `${items.size} ${of} items are counted as ${count}`
        const made = history.filter(({ name: what, key }) => key === of && (what === 'ok' || what === 'count'))
        const least = made.filter(({ outcome }) => outcome === 'ok').length
        if (about.retires && (count < least || count > made.length))
          return `${of} changes are counted ${count} times: ${made.length} were made, ${least} of them saved`
        for (const { name: what, key, input, outcome } of history)
          if (key === of && outcome === 'ok' && what === 'ok' && !items.has(input as number))
            return `${of} item ${input} is lost`
      }
      return undefined
    },
  }
}
