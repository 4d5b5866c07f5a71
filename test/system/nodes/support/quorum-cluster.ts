// Nodes with quorum data under the simulator: registers, and a set with its size counted beside it.

import {
  addWinsSet,
  type Edit,
  lwwRegister,
  type Machine,
  ok,
  orMap,
  type ProtocolEffect,
  type ProtocolEvent,
  pnCounter,
  type QuorumOptions,
  quorum,
  randomInt,
  register,
  struct,
} from 'meldkit'
import { checkRegular, type History, type Verdict } from 'meldkit/check'
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import type { ChangeFilter } from '../../../../src/protocol/base/change-filter'
import type { NodeEvent, NodeMachine, NodeMessage, NodeRequest, NodeState } from '../../../protocol/support/full-node'
import { lossy } from '../../../support/lossy'
import { node } from './checked-node'
import { checkedWire } from './checked-wire'
import { checkJoined, checkMonotonic, heldWrong, shownOf } from './quorum-checks'

/** A change adds a number and counts it, so the count reveals a change that was applied twice. */
export const Tally = struct({ items: addWinsSet<number>(), count: pnCounter() })
/** The same with a row for each number, beside rows that all changes overwrite and delete. */
export const Ledger = orMap(struct({ count: pnCounter(), note: lwwRegister('') }))
const Nothing = struct({})

export type QuorumRequest =
  | { readonly key: 'r' | 's'; readonly write?: number }
  | { readonly key: 'tally' | 'ledger'; readonly add?: number }
  | { readonly add: readonly string[]; readonly remove: readonly string[] }

export interface QuorumClusterOptions {
  /** `keyed` replaces `joined`. */
  readonly kinds?: readonly ('register' | 'joined' | 'keyed' | 'members')[]
  readonly faults?: readonly FaultKind[]
  readonly declared?: QuorumOptions
  readonly nodes?: number
  /** The members of the first epoch. Default: all initial nodes. */
  readonly members?: readonly string[]
  readonly operations?: number
  /** The number of nodes that must be able to answer, if a majority is not enough. */
  readonly coreNodes?: number
  /** True if a request may be `unknown` even after the faults have ended, as on a removed member. */
  readonly mayBeUnknown?: boolean
  /** Turns on recovery, and sets how many nodes may lose data. */
  readonly forgetfulNodes?: number
  readonly durationMs?: number
  readonly timeoutMs?: number
  /** The checker for registers. Default: regularity. */
  readonly check?: (history: History) => Verdict
  /** Wraps the machine of a node, to inject a bug. */
  readonly machine?: (machine: NodeMachine, id: string) => NodeMachine
  readonly changeFilter?: ChangeFilter
  /** An extra invariant, checked after each step of a node. */
  readonly wrong?: (state: NodeState) => string | undefined
}

/** Members are added and removed by request, among five nodes. */
export const quorumMembers: QuorumClusterOptions = {
  nodes: 5,
  coreNodes: 5,
  mayBeUnknown: true,
  members: ['n1', 'n2', 'n3'],
  kinds: ['register', 'joined', 'members'],
  operations: 12,
  // An operation may wait for another, and that one for members that were removed.
  timeoutMs: 8000,
}

type Event = ProtocolEvent<NodeMessage, QuorumRequest, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, unknown, Uint8Array>

function enter(rows: Edit<typeof Ledger>, add: number): void {
  rows.at(String(add)).count.increment()
  // Large enough for members to save changes in a log.
  rows
    .at(String(add))
    .note.set(Array.from({ length: add % 4 === 1 ? 500 : 1 }, (_, i) => (i ** 3).toString(36)).join(''))
  rows.at(`shared ${add % 2}`).note.set(String(add))
  if (add % 3 === 0) rows.delete(`shared ${(add + 1) % 2}`)
}

function requestOf(request: QuorumRequest): NodeRequest {
  if ('remove' in request) return { kind: 'members', add: request.add, remove: request.remove }
  const { key } = request
  if (key === 'ledger') {
    const { add } = request
    return { kind: 'quorum', key, ...(add !== undefined && { recipe: (rows: never) => enter(rows, add) }) }
  }
  if (key === 'tally') {
    const { add } = request
    if (add === undefined) return { kind: 'quorum', key }
    const recipe = ({ items, count }: { items: { add(n: number): void }; count: { increment(): void } }) => {
      items.add(add)
      count.increment()
    }
    return { kind: 'quorum', key, recipe: recipe as never }
  }
  const { write } = request as { readonly write?: number }
  if (write === undefined) return { kind: 'quorum', key }
  return { kind: 'quorum', key, recipe: ((edit: { set(n: number): void }) => edit.set(write)) as never }
}

function clusterNode(id: string, about: QuorumClusterOptions): Machine<NodeState, Event, Effect> {
  const { declared, machine: wrap = same => same } = about
  const data = {
    r: quorum(register<number | null>(null), declared),
    s: quorum(register<number | null>(null), declared),
    tally: quorum(Tally, declared),
    ...(about.kinds?.includes('keyed') && { ledger: quorum(Ledger, declared) }),
  }
  const right = node({
    eventual: Nothing,
    causal: Nothing,
    strong: [],
    quorum: data,
    recovers: about.forgetfulNodes !== undefined,
    ...(about.changeFilter && { changeFilter: about.changeFilter }),
  })({ id })
  const machine = wrap(right as unknown as NodeMachine, id)
  return {
    initial: machine.initial,
    step(state, event) {
      const step = machine.step(state, nodeEventOf(event, state, about.members))
      const effects = lossy(step.effects).flatMap((effect): Effect[] => {
        if (effect.kind === 'disconnect' || effect.kind === 'rejected')
          throw new Error(`A right node was refused: ${effect.reason}`)
        if (effect.kind !== 'reply' || effect.outcome.kind !== 'ok') return [effect]
        const { value } = effect.outcome
        return [{ ...effect, outcome: ok(value.kind === 'shown' ? plain(value.value) : null) }]
      })
      return { state: step.state, effects }
    },
  }
}

const plain = (value: unknown): unknown => (typeof value === 'object' && value !== null ? shownOf(value) : value)

function nodeEventOf(event: Event, state: NodeState, first: readonly string[] | undefined): NodeEvent {
  if (event.kind === 'request') return { ...event, request: requestOf(event.request) }
  if (event.kind === 'start' && first !== undefined) return { ...event, members: first }
  if (event.kind !== 'members') return event
  const { wallMs, monotonicMs, random } = event
  return { kind: 'connected', peer: event.members[0] ?? state.self, wallMs, monotonicMs, random }
}

const changes = [
  [['n4'], []],
  [['n5'], ['n1']],
  [[], ['n2']],
  [
    ['n4', 'n5'],
    ['n1', 'n2'],
  ],
] as const

export function quorumCluster(
  name: string,
  about: QuorumClusterOptions = {},
): Scenario<NodeState, NodeMessage, QuorumRequest, unknown, Uint8Array> {
  const { kinds = ['register', 'joined'], nodes = 3, check = history => checkRegular(history, 'weak') } = about
  const joinedKey = kinds.includes('keyed') ? 'ledger' : 'tally'
  return {
    name,
    nodes,
    durationMs: about.durationMs ?? 2000,
    faults: about.faults ?? usualFaults,
    protocol: ({ id }) => clusterNode(id, about),
    ...(about.coreNodes === undefined ? {} : { coreNodes: about.coreNodes }),
    ...(about.forgetfulNodes && { forgetfulNodes: about.forgetfulNodes }),
    mayBeUnknown: about.mayBeUnknown === true,
    wire: checkedWire,
    workload: {
      operations: about.operations ?? 10,
      timeoutMs: about.timeoutMs ?? 3000,
      request(random, number) {
        const [kind, next] = randomInt(random, kinds.length)
        const [coin, rest] = randomInt(next, 4)
        if (kinds[kind] === 'members') {
          const [add, remove] = changes[coin]!
          return [{ add, remove }, rest]
        }
        if (kinds[kind] !== 'register') return [{ key: joinedKey, ...(coin < 2 ? { add: number + 1 } : {}) }, rest]
        const key = coin % 2 === 0 ? 'r' : 's'
        return [{ key, ...(coin < 2 ? { write: number + 1 } : {}) }, rest]
      },
      operation(request) {
        if ('remove' in request) return { name: 'members' }
        const { key } = request
        if (request.key === 'tally' || request.key === 'ledger')
          return request.add === undefined ? { name: 'look', key } : { name: 'add', key, input: request.add }
        const { write } = request as { readonly write?: number }
        return write === undefined ? { name: 'read', key } : { name: 'write', key, input: write }
      },
      answer: (output, request) => ('write' in request ? {} : { output }),
    },
    always: (cluster, stepped) => about.wrong?.(cluster.get(stepped) as NodeState),
    check(history) {
      const joined = checkJoined(history)
      if (joined.kind !== 'ok') return joined
      if (joinedKey === 'ledger' && about.declared?.repair === 'awaited') return checkMonotonic(history)
      return check(history.filter(({ name: of }) => of === 'read' || of === 'write'))
    },
    settled: (cluster, history) =>
      heldWrong(joinedKey, joinedKey === 'ledger' ? Ledger : Tally, [...cluster.values()], history),
  }
}
