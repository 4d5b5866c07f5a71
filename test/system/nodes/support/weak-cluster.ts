// Simulates nodes with weak data, and checks which values each node shows, and for how long.

import {
  type Json,
  type Machine,
  ok,
  type ProtocolEffect,
  type ProtocolEvent,
  randomInt,
  struct,
  unknown,
} from 'meldkit'
import { checkWeak, type History } from 'meldkit/check'
import { allFaults, type Cluster, type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import type { FieldState } from '../../../../src/guarantees/weak/state'
import { latestOf, ownValue, type ShownSlot, shownOf } from '../../../../src/guarantees/weak/state'
import type { NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../../protocol/support/full-node'
import { lossy } from '../../../support/lossy'
import { node } from './checked-node'
import { checkedWire } from './checked-wire'
import type { AgeBound } from './guarantee-checkers'

const times = { expireMs: 400, gatherMs: 5, writersMax: 100 }
/** Presence, a register, and positions that are never refreshed. */
const data = [
  { ...times, name: 'here', isRepeated: true },
  { ...times, name: 'slide', isRepeated: true },
  { ...times, name: 'spot', isRepeated: false },
] as const
export type WeakName = (typeof data)[number]['name']

type Request =
  | { readonly say: number; readonly datum: WeakName }
  | { readonly leave: WeakName }
  | { readonly read: WeakName; readonly of: string }

/** The faults that delay no message. Under them, `spot` must expire on time, allowing for 20 % clock drift. */
const strictFaults: readonly FaultKind[] = allFaults.filter(
  kind => !['reordering', 'delay', 'clog', 'swizzle-clog', 'pause', 'slow'].includes(kind),
)
export const strict = {
  about: ['spot'],
  faults: strictFaults,
  goneMs: 580,
  operations: 24,
} as const satisfies WeakClusterOptions

/** The staleness of values that are never refreshed. */
export const weakAge: AgeBound = {
  boundMs: times.expireMs,
  allowedMs: strict.goneMs,
  oldestIn(history) {
    const writtenAt = new Map(
      history.flatMap(({ name, input, return: end }) => (name === 'write' ? [[input, end]] : [])),
    )
    const ages = history.map(({ name, output, call }) => (name === 'read' ? call - (writtenAt.get(output) ?? call) : 0))
    return Math.max(0, ...ages) / 1000
  },
}

interface ClusterState {
  readonly node: NodeState
  /** When the node did something last, by its monotonic clock. */
  readonly nowMs: number
  readonly wrong: string | undefined
}

export interface WeakClusterOptions {
  readonly faults?: readonly FaultKind[]
  readonly nodes?: number
  /** True if all nodes connect only to the first one. */
  readonly isStar?: boolean
  /** The time after which a value of `spot` must have expired. Default: a minute. */
  readonly goneMs?: number
  readonly operations?: number
  /** The fields that clients use. Default: all. */
  readonly about?: readonly WeakName[]
  /** Wraps the machine of a node, to inject a bug. */
  readonly machine?: (machine: NodeMachine, id: string) => NodeMachine
}

type Event = ProtocolEvent<NodeMessage, Request, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, Json, Uint8Array>

interface Said {
  readonly by: string
  readonly number: number
}

const shown = ({ node: state, nowMs }: Pick<ClusterState, 'node' | 'nowMs'>, at: number): readonly ShownSlot[] =>
  shownOf(state.weak.data[at] as FieldState, nowMs).slots

const numberIn = (content: unknown): number | null => (content as Said | undefined)?.number ?? null

function weakNode(
  id: string,
  { isStar = false, machine: wrap = same => same }: WeakClusterOptions,
): Machine<ClusterState, Event, Effect> {
  const Nothing = struct({})
  const machine = wrap(node({ eventual: Nothing, causal: Nothing, strong: [], weak: data })({ id }) as never, id)

  /** Converts a simulator event to a node event, if there is one. */
  function nodeEventOf(event: Event, state: NodeState): NodeEvent | undefined {
    const { wallMs, monotonicMs, random } = event
    const moment = { wallMs, monotonicMs, random }
    const isNear = (name: string) => !isStar || id === 'n1' || name === 'n1'
    if (event.kind === 'start') return { ...event, members: event.members.filter(isNear) }
    if (event.kind === 'members') {
      const known = state.eventual.sync.peers
      const gone = [...known.keys()].find(name => !event.members.includes(name))
      if (gone !== undefined) return { kind: 'disconnected', peer: gone, ...moment }
      const come = event.members.find(name => !known.has(name) && name !== id && isNear(name))
      return come === undefined ? undefined : { kind: 'connected', peer: come, ...moment }
    }
    if (event.kind !== 'request') return event
    const { request, operation } = event
    if ('read' in request) return undefined
    const content = 'leave' in request ? undefined : { by: id, number: request.say }
    const field = 'leave' in request ? request.leave : request.datum
    return { kind: 'request', operation, request: { kind: 'say', datum: field, content }, ...moment }
  }

  return {
    initial: { node: machine.initial, nowMs: 0, wrong: undefined },
    step(state, event) {
      const { monotonicMs: nowMs } = event
      if (event.kind === 'request' && event.isRetry === true) {
        // A retry would be a new write with a later timestamp.
        const outcome = unknown(event.operation, 'It may have been said.')
        return { state, effects: [{ kind: 'reply', operation: event.operation, outcome }] }
      }
      const input = nodeEventOf(event, state.node)
      const step = input === undefined ? { state: state.node, effects: [] } : machine.step(state.node, input)
      const next = { node: step.state, nowMs }
      const effects: Effect[] = []
      for (const effect of lossy(step.effects)) {
        if (effect.kind === 'disconnect' || effect.kind === 'rejected')
          throw new Error(`A right node was refused: ${effect.reason}`)
        if (effect.kind === 'reply') effects.push({ ...effect, outcome: ok(null) })
        else effects.push(effect)
      }
      const wrong = next.node.weak === state.node.weak ? undefined : forged(next)
      if (event.kind !== 'request') return { state: { ...next, wrong }, effects }
      const { request, operation } = event
      if ('read' in request) {
        const at = data.findIndex(({ name }) => name === request.read)
        const slots = shown(next, at)
        const slot =
          request.read === 'slide'
            ? latestOf(slots, undefined)
            : slots.find(({ writer }) => writer === request.of)?.content
        effects.push({ kind: 'reply', operation, outcome: ok(numberIn(slot)) })
      }
      return { state: { ...next, wrong: wrong ?? ownWrong(request, next, id) }, effects }
    },
  }
}

/** Checks that a node reads its own write. */
function ownWrong(request: Request, state: Pick<ClusterState, 'node' | 'nowMs'>, id: string): string | undefined {
  if (!('say' in request)) return undefined
  const slots = shown(
    state,
    data.findIndex(({ name }) => name === request.datum),
  )
  const own =
    request.datum === 'slide' ? latestOf(slots, undefined) : slots.find(({ writer }) => writer === id)?.content
  return numberIn(own) === request.say
    ? undefined
    : `${id} says ${request.say} under ${request.datum} and does not see it`
}

/** Finds a value that is shown under the wrong writer. */
function forged(state: Pick<ClusterState, 'node' | 'nowMs'>): string | undefined {
  for (const at of data.keys())
    for (const { writer, content } of shown(state, at)) {
      const { by } = content as unknown as Said
      if (by !== writer) return `what ${by} has said is shown as said by ${writer}`
    }
  return undefined
}

/** Checks that every node shows exactly the latest value of each running writer. */
function lacking(cluster: Cluster<ClusterState>): string | undefined {
  for (const [at, { name, isRepeated }] of data.entries()) {
    const live = [...cluster].flatMap(([id, { node: state }]) => {
      const content = isRepeated ? ownValue(state, at) : undefined
      return content === undefined ? [] : [`${id}: ${numberIn(content)}`]
    })
    const latest = new Set<number | null>()
    for (const [id, state] of cluster) {
      const slots = shown(state, at)
      const seen = slots.map(({ writer, content }) => `${writer}: ${numberIn(content)}`)
      if (seen.join() !== live.sort().join()) return `${id} shows ${seen.join()} under ${name}, not ${live.join()}`
      latest.add(numberIn(latestOf(slots, undefined)))
    }
    if (latest.size > 1) return `${name} is ${[...latest].join(' and ')}`
  }
  return undefined
}

export function weakCluster(
  name: string,
  about: WeakClusterOptions = {},
): Scenario<ClusterState, NodeMessage, Request, Json, Uint8Array> {
  const { nodes = 4, faults = usualFaults, operations = 16, goneMs = 60_000 } = about
  const names = about.about ?? data.map(({ name }) => name)
  return {
    name,
    nodes,
    faults,
    durationMs: 2000,
    protocol: ({ id }) => weakNode(id, about),
    wire: checkedWire,
    mayBeUnknown: true,
    workload: {
      operations,
      clients: 4,
      request(random, number) {
        const [which, next] = randomInt(random, names.length)
        const [what, last] = randomInt(next, 10)
        const field = names[which] as WeakName
        if (what < 5) return [{ say: number + 1, datum: field }, last]
        if (what === 5) return [{ leave: field }, last]
        const [writer, end] = randomInt(last, nodes)
        return [{ read: field, of: `n${writer + 1}` }, end]
      },
      operation(request) {
        if ('say' in request) return { name: 'write', key: request.datum, input: request.say }
        return 'leave' in request ? { name: 'leave', key: request.leave } : { name: 'read', key: request.read }
      },
      answer: (output, request) => ('read' in request ? { output } : {}),
    },
    always: (cluster, stepped) => cluster.get(stepped)?.wrong,
    check(history: History) {
      const seen = history.filter(({ name: of }) => of === 'read' || of === 'write')
      const all = checkWeak(seen)
      // A refreshed value stays visible while its writer runs.
      return all.kind === 'ok'
        ? checkWeak(
            seen.filter(({ key }) => key === 'spot'),
            { expiresAfter: goneMs * 1000 },
          )
        : all
    },
    settled: lacking,
  }
}
