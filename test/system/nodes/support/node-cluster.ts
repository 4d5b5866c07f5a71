// Whole nodes under the simulator: requests as JSON, messages as bytes with a checksum, and answers that wait for a
// receipt.

import {
  encode,
  isReached,
  type Machine,
  type OperationId,
  type Outcome,
  ok,
  type ProtocolEffect,
  type ProtocolEvent,
  type ReceiptLevel,
  randomInt,
  unknown,
  view,
} from 'meldkit'
import { casRegisterModel, checkLinearizable } from 'meldkit/check'
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import type { NodeReply } from '../../../../src/protocol/kernel/node-event'
import { receiptIn } from '../../../../src/protocol/status'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../../protocol/support/full-node'
import { lossy } from '../../../support/lossy'
import { node } from './checked-node'
import { checkedWire } from './checked-wire'
import { Causal, Eventual, plainReply, type Request, requestOf, type State } from './cluster-request'
import { mapField, mapReply, mapRequestOf } from './map-requests'

export type ClusterEvent = NodeEvent<typeof Eventual, typeof Causal>
export type ClusterMachine = NodeMachine<typeof Eventual, typeof Causal>

interface Pending {
  readonly asked: OperationId
  readonly operation: OperationId
  readonly level: ReceiptLevel
}

export interface ClusterState {
  readonly node: State
  /** Changes whose clients wait for a receipt. */
  readonly pending: readonly Pending[]
}

/** The hooks for mutants. */
export interface Parts {
  readonly node?: typeof node
  /** Wraps the machine of a node. */
  readonly machine?: (machine: ClusterMachine, id: string) => ClusterMachine
  readonly receipt?: typeof receiptIn
}

export interface ClusterOptions {
  readonly nodes?: number
  readonly faults?: readonly FaultKind[]
  readonly kinds?: readonly ('eventual' | 'causal' | 'strong' | 'members')[]
  readonly operations?: number
  /** True if all strong operations use one register. */
  readonly isContended?: boolean
  /** True if the registers are rows of one strong map. */
  readonly hasMap?: boolean
  /** The members of the first epoch. The remaining nodes may be added later. Default: all initial nodes. */
  readonly members?: readonly string[]
  /**
   * The number of nodes that must be able to answer. Default: all initial nodes if `members` is set, else a majority.
   */
  readonly coreNodes?: number
  /** True if a request may be `unknown` even after the faults have ended. */
  readonly mayBeUnknown?: boolean
  /** True if nodes leave permanently and disks lose data, so that saved changes may be lost. */
  readonly isRisky?: boolean
  /** Turns on recovery, and sets how many nodes may lose data. */
  readonly forgetfulNodes?: number
  readonly durationMs?: number
  /** The time before a client retries. Default: 2,500. */
  readonly timeoutMs?: number
  readonly parts?: Parts
  /** An extra invariant, checked after each step of a node. */
  readonly wrong?: (state: NodeState) => string | undefined
}

type Event = ProtocolEvent<NodeMessage, Request, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, unknown, Uint8Array>

const registers = ['r', 's']

/** A node with JSON requests. */
function clusterNode(
  id: string,
  { parts = {}, members: first, forgetfulNodes, hasMap }: ClusterOptions,
): Machine<ClusterState, Event, Effect> {
  const { node: make = node, machine: wrap = same => same, receipt = receiptIn } = parts
  const strong = hasMap ? { strong: ['map'], fields: [mapField] } : { strong: registers }
  const machine = wrap(
    make({ eventual: Eventual, causal: Causal, ...strong, recovers: forgetfulNodes !== undefined })({ id }),
    id,
  )

  const settled = (before: State, state: State, pending: readonly Pending[], effects: Effect[]): ClusterState => {
    const isSame = state.eventual === before.eventual && state.causal === before.causal
    if (pending.length === 0 || (isSame && state.members === before.members)) return { node: state, pending }
    const left = pending.filter(({ asked, operation, level }) => {
      if (state.isRemoved) {
        effects.push({ kind: 'reply', operation: asked, outcome: unknown(asked, 'Removed.') })
        return false
      }
      if (!isReached(receipt(state as NodeState, operation), level)) return true
      effects.push({ kind: 'reply', operation: asked, outcome: ok(null) })
      return false
    })
    return { node: state, pending: left }
  }

  return {
    initial: { node: machine.initial, pending: [] },
    step(state, event) {
      const input =
        hasMap && event.kind === 'request' && 'strong' in event.request
          ? { ...event, request: mapRequestOf(event.request) }
          : nodeEventOf(event, state.node, first)
      const step = machine.step(state.node, input)
      const effects: Effect[] = []
      let pending = event.kind === 'start' ? [] : state.pending
      for (const effect of lossy<NodeEffect>(step.effects)) {
        if (effect.kind === 'disconnect' || effect.kind === 'rejected')
          throw new Error(`A right node was refused: ${effect.reason}`)
        if (effect.kind !== 'reply' || effect.outcome.kind !== 'ok') {
          effects.push(effect)
          continue
        }
        const { value } = effect.outcome as Extract<Outcome<NodeReply>, { kind: 'ok' }>
        if (value.kind !== 'changed')
          effects.push({ ...effect, outcome: ok(hasMap ? mapReply(value) : plainReply(value)) })
        else if (event.kind === 'request' && 'level' in event.request && value.operation !== undefined) {
          pending = [...pending, { asked: effect.operation, operation: value.operation, level: event.request.level }]
        }
      }
      return { state: settled(state.node, step.state, pending, effects), effects }
    },
  }
}

/** Converts a simulator event to a node event. A change of the node list becomes a connection event. */
function nodeEventOf(event: Event, state: State, first: readonly string[] | undefined): ClusterEvent {
  if (event.kind === 'request') return { ...event, request: requestOf(event.request, state) }
  if (event.kind === 'start' && first !== undefined) return { ...event, members: first }
  return event.kind === 'members' ? connection(event, state) : event
}

/** Converts a change of the simulator's node list to a connect or a disconnect. */
export function connection(
  event: Extract<ProtocolEvent<never, never, never>, { kind: 'members' }>,
  state: State,
): ClusterEvent {
  const { wallMs, monotonicMs, random } = event
  const known = state.eventual.sync.peers
  const gone = [...known.keys()].find(name => !event.members.includes(name))
  const come = event.members.find(name => !known.has(name) && name !== state.self)
  if (gone !== undefined && come === undefined) return { kind: 'disconnected', peer: gone, wallMs, monotonicMs, random }
  return { kind: 'connected', peer: come ?? state.self, wallMs, monotonicMs, random }
}

/** Checks the invariant of eventual data. */
function eventualWrong(replica: State['eventual']['sync']['replica']): string | undefined {
  const { items, twins } = view(Eventual, replica)
  return items.size === twins.size ? undefined : `${items.size} items have ${twins.size} twins`
}

/** Checks the invariant of causal data. */
function causalWrong(replica: State['causal']['sync']['replica']): string | undefined {
  const { items, count } = view(Causal, replica)
  if (items.size !== count) return `${items.size} causal items are counted as ${count}`
  const numbers = new Set([...items].map(item => item.split(':')[0]))
  if (numbers.size < items.size) return 'a causal change was made twice'
  for (const item of items) {
    const causes = item.split(':')[1] as string
    if (causes !== '' && !causes.split(',').every(cause => numbers.has(cause))) return `${item} without its causes`
  }
  return undefined
}

/** Describes the difference between two final states, if any. */
function difference(one: State, other: State): string | undefined {
  const isSame = (a: Uint8Array, b: Uint8Array) => Buffer.compare(a, b) === 0
  if (!isSame(encode(Eventual, one.eventual.sync.replica), encode(Eventual, other.eventual.sync.replica)))
    return 'eventual data differ'
  if (!isSame(encode(Causal, one.causal.sync.replica), encode(Causal, other.causal.sync.replica)))
    return 'causal data differ'
  return undefined
}

export function nodeCluster(
  name: string,
  about: ClusterOptions = {},
): Scenario<ClusterState, NodeMessage, Request, unknown, Uint8Array> {
  const { nodes = 3, kinds = ['eventual', 'causal', 'strong'] } = about
  const looked = new Map<string, readonly [object, object]>()
  return {
    name,
    nodes,
    durationMs: about.durationMs ?? 2000,
    faults: about.faults ?? usualFaults,
    protocol: ({ id }) => clusterNode(id, about),
    ...((about.members ?? about.coreNodes) && { coreNodes: about.coreNodes ?? nodes }),
    ...(about.forgetfulNodes && { forgetfulNodes: about.forgetfulNodes }),
    mayBeUnknown: about.mayBeUnknown === true,
    wire: checkedWire,
    workload: {
      operations: about.operations ?? 8,
      timeoutMs: about.timeoutMs ?? 2500,
      request(random, number) {
        const [kind, next] = randomInt(random, kinds.length)
        const of = kinds[kind] as (typeof kinds)[number]
        if (of === 'eventual' || of === 'causal') {
          const [level, last] = randomInt(next, 3)
          const levels = about.isRisky === true ? (['saved'] as const) : (['saved', 'majority', 2] as const)
          return [{ of, add: number + 1, level: levels[level % levels.length]! }, last]
        }
        if (of === 'members') {
          const [which, last] = randomInt(next, 4)
          const [add, remove] = [['n4'], ['n5'], [], ['n4', 'n5']].map((names, i) => [
            names,
            [[], ['n1'], ['n2'], ['n1', 'n2']][i]!,
          ])[which]!
          return [{ add: add!, remove: remove! }, last]
        }
        const [what, last] = randomInt(next, 3)
        const [which, later] = randomInt(last, 2)
        const key = registers[about.isContended === true ? 0 : which] as string
        if (what === 0) return [{ strong: key, read: true }, later]
        if (what === 1) return [{ strong: key, write: number + 1 }, later]
        const [from, end] = randomInt(later, number + 1)
        return [{ strong: key, cas: [from === 0 ? null : from, number + 1] }, end]
      },
      operation(request) {
        if ('of' in request) return { name: 'add', key: request.of, input: request.add }
        if ('add' in request) return { name: 'members' }
        const key = request.strong
        if ('read' in request) return { name: 'read', key }
        return 'write' in request
          ? { name: 'write', key, input: request.write }
          : { name: 'cas', key, input: request.cas }
      },
      answer(output, request) {
        if (!('strong' in request) || 'write' in request) return {}
        const isRow = about.hasMap && 'read' in request
        return { output: isRow ? ((output as Record<string, number>)[request.strong] ?? null) : output }
      },
    },
    always(cluster, stepped) {
      const state = cluster.get(stepped)
      if (state === undefined) return undefined
      const [eventual, causal] = [state.node.eventual.sync.replica, state.node.causal.sync.replica]
      // Check each version only once, since most steps change no data.
      const before = looked.get(stepped)
      looked.set(stepped, [eventual, causal])
      return (
        about.wrong?.(state.node as unknown as NodeState) ??
        (before?.[0] === eventual ? undefined : eventualWrong(eventual)) ??
        (before?.[1] === causal ? undefined : causalWrong(causal))
      )
    },
    check: history =>
      checkLinearizable(
        casRegisterModel(),
        history.filter(({ name: of }) => of === 'read' || of === 'write' || of === 'cas'),
      ),
    settled(cluster, history) {
      const states = [...cluster.values()].map(state => state.node).filter(state => !state.isRemoved)
      const [first, ...others] = states
      if (first === undefined) return undefined
      for (const other of others) {
        const differing = difference(first, other)
        if (differing !== undefined) return differing
      }
      if (about.isRisky === true) return undefined
      const removed = [...cluster.values()].map(state => state.node).filter(state => state.isRemoved)
      const items = view(Eventual, first.eventual.sync.replica).items
      const numbers = new Set(
        [...view(Causal, first.causal.sync.replica).items].map(item => Number(item.split(':')[0])),
      )
      for (const { name: of, key, input, outcome } of history) {
        if (of !== 'add' || outcome !== 'ok') continue
        const has = key === 'eventual' ? items.has(input as number) : numbers.has(input as number)
        if (!has && removed.length === 0) return `${key} change ${input} was saved and is lost`
      }
      return undefined
    },
  }
}
