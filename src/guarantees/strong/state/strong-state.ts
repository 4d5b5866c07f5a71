/**
 * A node's state for strong fields: its CASPaxos acceptors, its operations, and the queues in which clients take turns
 * to write.
 */

import { newPace, type Pace } from '../../../core/base/admission'
import { once } from '../../../core/base/memo'
import type { OperationId, Outcome } from '../../../core/base/outcome'
import { type OrderedMap, orderedMap } from '../../../core/collections/ordered-map'
import type { ChangeFilter } from '../../../protocol/base/change-filter'
import type { StepContext } from '../../../protocol/kernel/part'
import type { AskName } from '../../../protocol/wire/node-message'
import type { Ballot } from '../../../quorum/protocols/acceptor'
import type { CasAnswer, CasHint, CasOperation } from '../../../quorum/protocols/cas-operation'
import type { CasState } from '../../../quorum/protocols/cas-state'
import type { TypedField } from '../../membership/field-types'
import type { RegisterValue, StrongAcceptor } from '../register/register-value'
import type { RowsAsk, StrongRequest } from '../wire/messages'
import type { RowCall, RowCopy, RowQueue } from './row-state'

export interface StrongSettings {
  readonly keys: readonly string[]
  readonly fields: readonly (TypedField & { readonly key: string })[]
  readonly operationsMax: number
  /** True if connections lose and repeat nothing. */
  readonly isReliable?: boolean
  /** Authorizes the changes of clients. Undefined if all changes are allowed. */
  readonly changeFilter: ChangeFilter | undefined
  /** Throws while that code is not loaded. Only a member with clients needs it. */
  readonly rowServer: () => RowServer
}

/** The code of `rows/row-server.ts`. */
export interface RowServer {
  receiveRowsAsk(context: StrongContext, settings: StrongSettings, from: string, ask: RowsAsk): void
  batchEnded(context: StrongContext, settings: StrongSettings, ended: Ended): void
  checkRows(context: StrongContext, settings: StrongSettings, key: string): void
  leaveRows(context: StrongContext, settings: StrongSettings, peer: string, attempt?: number): void
}

export interface StrongState {
  /** The acceptors that have voted at least once, by key. */
  readonly acceptors: OrderedMap<StrongAcceptor>
  /** Keys whose record is damaged. Their promises are lost, so this node does not vote on them. */
  readonly lost: readonly string[]
  /** The operations that have ended in this step. The same step handles them, and empties the list. */
  readonly ended: readonly Ended[]
  /**
   * The operations that have begun.
   *
   * Invariant: Each register has at most one running operation. A register remembers only the last operation of each
   * writer, so those of one node must take effect in order.
   */
  readonly running: readonly RunningOperation[]
  /** The operations that wait for their register, in order. A round for clients goes first. */
  readonly waiting: readonly WaitingOperation[]
  /** The hint from each key's last operation, which can save the next one a round trip. */
  readonly hints: OrderedMap<CasHint<RegisterValue>>
  /** On a client: the member that runs its operations, once one is chosen. */
  readonly proxy: string | undefined
  /** A change of members that this node carries out. */
  readonly move: Reconfiguration | undefined
  /** The clients that use a register through this member, by key. */
  readonly queues: OrderedMap<ClientQueue>
  /** The requests that were forwarded to other members, by operation and attempt. */
  readonly forwarded: ReadonlyMap<string, ForwardedRequest>
  readonly isForwardingTimed: boolean
  /** For each silent member, the time until which nothing is forwarded to it. */
  readonly avoided: ReadonlyMap<string, number>
  readonly rows: RowsState
}

export const emptyStrong: () => StrongState = /* @__PURE__ */ once(() => ({
  acceptors: orderedMap(),
  lost: [],
  ended: [],
  running: [],
  waiting: [],
  hints: orderedMap(),
  proxy: undefined,
  move: undefined,
  queues: orderedMap(),
  forwarded: new Map(),
  isForwardingTimed: false,
  avoided: new Map(),
  rows: { saved: orderedMap(), caughtUp: orderedMap(), queues: orderedMap(), calls: [], copies: orderedMap() },
}))

/** The state that lets an operation on a map or set cost only as much as the keys that it uses. */
export interface RowsState {
  readonly saved: OrderedMap<SavedRegister>
  /** For each member and register, the last accept that was repeated because the member lacked its base. */
  readonly caughtUp: OrderedMap<{ readonly ballot: Ballot; readonly isWhole: boolean }>
  /** On a member: the clients that wait, by register. */
  readonly queues: OrderedMap<RowQueue>
  /**
   * On a client: its operations, in the order of their requests.
   *
   * Invariant: The first call of each register has begun, and the rest are `waiting`. A member keeps only a client's
   * latest request for a register. An abandoned call stays first until its answer arrives.
   */
  readonly calls: readonly RowCall[]
  /** On a client: its cache of each register. */
  readonly copies: OrderedMap<RowCopy>
}

/** The size and number of a register's records on disk. */
export interface SavedRegister {
  readonly wholeBytes: number
  /** The number of diffs saved since the last full record, and their bytes. */
  readonly count: number
  readonly diffBytes: number
  /**
   * The highest number of any record, or -1. It can exceed `count`, because a crash may leave obsolete diffs behind.
   */
  readonly top: number
}

export function setRows(context: StrongContext, changes: Partial<RowsState>): void {
  const { saved, caughtUp, queues, calls, copies } = context.strong.rows
  setStrong(context, {
    rows: Object.assign({ saved, caughtUp, queues, calls, copies }, changes),
  })
}

/** A client's request that was forwarded to another member. */
export interface ForwardedRequest {
  readonly from: string
  readonly to: string
  /** The id of the latest request. */
  readonly name: AskName
  readonly isRead: boolean
  readonly isAnswered: boolean
  readonly sinceMs: number
  /** How often the timer has found it without an answer. */
  readonly looks: number
  /** The state that the client received, and for which call. The change filter compares its write with it. */
  readonly given: { readonly call: number; readonly state: CasState<RegisterValue> } | undefined
}

/** Updates the strong state. The properties are written out, since a spread takes ten times as long. */
export function setStrong(context: StrongContext, changes: Partial<StrongState>): void {
  const {
    acceptors,
    lost,
    ended,
    running,
    waiting,
    hints,
    proxy,
    move,
    queues,
    forwarded,
    isForwardingTimed,
    avoided,
    rows,
  } = context.strong
  context.strong = Object.assign(
    {
      acceptors,
      lost,
      ended,
      running,
      waiting,
      hints,
      proxy,
      move,
      queues,
      forwarded,
      isForwardingTimed,
      avoided,
      rows,
    },
    changes,
  )
}

export const acceptorOf = (context: StrongContext, key: string): StrongAcceptor | undefined =>
  context.strong.acceptors.get(key)

/** Returns the entries that this member has accepted for a register, which may not be agreed on. */
export const acceptedValue = (context: StrongContext, key: string): RegisterValue | undefined =>
  acceptorOf(context, key)?.value?.value

export const runningOn = (context: StrongContext, key: string): RunningOperation | undefined =>
  context.strong.running.find(run => run.key === key)

/** Returns the work of a register's running and waiting operations. */
export function workOn(context: StrongContext, key: string): readonly StrongWork[] {
  const found: StrongWork[] = []
  for (const each of context.strong.running) if (each.key === key) found.push(each.work)
  for (const each of context.strong.waiting) if (each.key === key) found.push(each.work)
  return found
}

export function mapOperations(context: StrongContext, change: <O extends WaitingOperation>(each: O) => O): void {
  const { running, waiting } = context.strong
  setStrong(context, { running: running.map(change), waiting: waiting.map(change) })
}

export function removeWaiting(context: StrongContext, operation: WaitingOperation): void {
  setStrong(context, { waiting: context.strong.waiting.filter(each => each !== operation) })
}

/** Returns the state that an operation has agreed on, or undefined if it failed. */
export const agreedState = (outcome: Ended['outcome']): CasState<RegisterValue> | undefined =>
  outcome.kind === 'ok' ? outcome.value.hint.promised?.state : undefined

/** The kinds of operations on a register. */
export type StrongWork =
  | StrongRequest
  | RoundWork
  | BatchWork
  /** Keeps other operations from starting once it is held. It never runs (`direct.ts`). */
  | { readonly kind: 'claim'; readonly isHeld: boolean }
  /** Copies a register to the new members, by a read in the joint epoch. */
  | { readonly kind: 'transfer' }
  /** Starts a joint epoch with the same members, so that this member catches up. */
  | { readonly kind: 'renew' }
  /** Ends exactly this joint epoch. `carried` lists the transferred keys. */
  | { readonly kind: 'settle'; readonly epoch: number; readonly carried: readonly string[] }

/** One round for many clients: the writers in `made`, and the readers that wait for the agreed state. */
export interface RoundWork {
  readonly kind: 'round'
  /** The state that `next` is based on. Without the two, the round only reads. */
  readonly base: CasState<RegisterValue> | undefined
  readonly next: CasState<RegisterValue> | undefined
  readonly made: readonly QueuedClient[]
  readonly readers: readonly QueuedClient[]
}

/** One round for the clients of maps and sets (`rows/row-server.ts`). It was queued in `epoch`. */
export interface BatchWork {
  readonly kind: 'batch'
  readonly prepared: (found: CasState<RegisterValue>) => CasState<RegisterValue>
  readonly epoch: number
}

/** A client that waits for an answer. */
export interface QueuedClient {
  readonly from: string
  /** The member that forwarded the request. */
  readonly via: string | undefined
  readonly name: AskName
  /** True if the register will not record its operation. */
  readonly isRead: boolean
  /** True if the client contacts all members and needs a majority of them. They then cannot take turns to lead. */
  readonly asksAll: boolean
  /** The time of its arrival, or of the start of its turn. */
  readonly sinceMs: number
  readonly deadlineAtMs: number
}

/** A change that a client sent without a turn, based on the last state that it knew. */
export interface EarlyChange extends QueuedClient {
  readonly asked: CasState<RegisterValue>
}

/** The client that has the turn. */
interface TurnHolder extends QueuedClient {
  /** Set if it has kept its turn across a break. It may then have missed the state. */
  readonly isInterrupted?: true
}

/** A peer that has not answered within its turn. */
export type SlowClient =
  /** It has not answered since. That turn began at `sinceMs`. */
  | { readonly state: 'silent'; readonly sinceMs: number }
  /** Its last answer took `tookMs`. */
  | { readonly state: 'answered'; readonly tookMs: number }

/**
 * The clients that use a register through this member.
 *
 * A writer is first in `waiting`. As the `holder`, it receives `newest` and returns the next state. It then stays in
 * `made` until a round takes its change (`RoundWork`).
 */
export interface ClientQueue {
  /**
   * The writers, in the order of their turns.
   *
   * Invariant: A client is in `waiting` at most once, and not while it has the turn. It runs one operation per
   * register, so a new request replaces its earlier one.
   */
  readonly waiting: readonly QueuedClient[]
  /**
   * The client that has received `newest`, and computes its change.
   *
   * Invariant: A client has the turn only while `newest` is known. Whatever replaces that state ends the turn, since
   * the change would build on the old one. A disconnect does not, if a long value is in transit.
   */
  readonly holder: TurnHolder | undefined
  /** When a long message last travelled to or from a holder. */
  readonly busyMs: number
  /** The holder at the last timer tick. */
  readonly seen: TurnHolder | undefined
  /** The state that the next round expects to find. While a round runs, that is the state which it proposes. */
  readonly base: CasState<RegisterValue> | undefined
  /**
   * `base` with the changes of `made`. The next change builds on it, although it may never be agreed on. Both are
   * undefined until a round has read the register, and again after another member has written.
   *
   * Invariant: `newest` is `base` while `made` is empty. A round takes both `made` and `newest`, so no change is
   * proposed without a client that waits for it.
   */
  readonly newest: CasState<RegisterValue> | undefined
  /**
   * The clients whose changes go into the next round. If another member has taken the lead, they stay here without
   * `newest`: it may have adopted their changes, and the next round finds out.
   */
  readonly made: readonly QueuedClient[]
  /**
   * The changes that arrived without a turn, before a round had read the register.
   *
   * Invariant: `early` is empty once `newest` is known. A round that only reads starts only without `newest`, so
   * nothing would handle them later.
   */
  readonly early: readonly EarlyChange[]
  /** The clients that receive the result of the next round. */
  readonly readers: readonly QueuedClient[]
  /** The clients that must redo a change. They go first. */
  readonly again: readonly string[]
  /** How long turns have taken lately, on average. */
  readonly tookMs: number
  /** Measures the time from the start of a turn to its answer. */
  readonly pace: Pace
  /** The clients whose turn expired before they answered. */
  readonly slow: ReadonlyMap<string, SlowClient>
  /** Another member that changes the register for its own clients: since when, and when it did so last. */
  readonly other: { readonly name: string; readonly sinceMs: number; readonly lastMs: number } | undefined
  /** The member whose queue the operations of this one join, and until when (`consensus/proxies.ts`). */
  readonly leader: { readonly name: string; readonly untilMs: number } | undefined
  /** When the timer fired last. */
  readonly tickMs: number
  /**
   * True while the queue's timer is set.
   *
   * Invariant: The timer is set while a client waits or has the turn. It ends the turn of a silent client, sends the
   * heartbeats, and starts a round that was postponed.
   */
  readonly isTimed: boolean
}

/** While other clients wait, a turn may last this multiple of the recent average, within these bounds. */
export const turnTimes = 8
export const turnMsMin = 50
export const turnMsMax = 500

const emptyQueue: ClientQueue = {
  waiting: [],
  holder: undefined,
  busyMs: -Infinity,
  seen: undefined,
  base: undefined,
  newest: undefined,
  made: [],
  early: [],
  readers: [],
  again: [],
  tookMs: turnMsMax / turnTimes,
  pace: /* @__PURE__ */ newPace(1),
  slow: new Map(),
  other: undefined,
  leader: undefined,
  tickMs: 0,
  isTimed: false,
}

export const hasQueue = ({ strong }: StrongContext, key: string): boolean => strong.queues.has(key)

export const queueOf = ({ strong }: StrongContext, key: string): ClientQueue => strong.queues.get(key) ?? emptyQueue

export function setQueue(context: StrongContext, key: string, changes: Partial<ClientQueue>): void {
  setStrong(context, { queues: context.strong.queues.with(key, { ...queueOf(context, key), ...changes }) })
}

export const asksAll = (client: QueuedClient): boolean => client.asksAll

/** An operation that waits for its register. */
export interface WaitingOperation {
  readonly id: OperationId
  readonly key: string
  readonly work: StrongWork
  /** True if it may have been attempted before. */
  readonly isRetry: boolean
}

/** A running operation. */
export interface RunningOperation extends WaitingOperation {
  readonly attempt: number
  readonly operation: CasOperation<RegisterValue, unknown>
  readonly state: CasOperation<RegisterValue, unknown>['initial']
  /** The epoch of its requests. */
  readonly epoch: number
  readonly route: Route
  readonly retries: RetryState
  /** The answers to its latest prepare. */
  readonly promises: readonly MemberPromise[]
}

/** Where the requests of a running operation go. `consensus/proxies.ts` has the table of its transitions. */
export type Route =
  /** To all members. */
  | { readonly kind: 'direct' }
  /** To `proxy` alone, which is one of the `proxies` that are tried in turn. */
  | { readonly kind: 'proxied'; readonly proxy: string; readonly proxies: readonly string[] }

/** The state that a member had accepted when it promised a ballot. */
export interface MemberPromise extends Pick<StrongAcceptor, 'accepted' | 'value'> {
  readonly from: string
  readonly call: number
}

/** The retry state of a running operation (`consensus/retries.ts`). */
export interface RetryState {
  /** Counts the timeouts since its last answer. */
  readonly misses: number
  /** The time of its start, or of its last answer. */
  readonly aliveMs: number
  /** A rival's ballot whose value has arrived since then, but could not be applied. */
  readonly sentBallot?: Ballot | undefined
}

/** The progress of a change of members. */
export interface Reconfiguration {
  /** The joint epoch, in which both the old and the new members vote. */
  readonly epoch: number
  /** The keys that remain to be transferred. */
  readonly left: readonly string[]
  /** The transferred keys. */
  readonly carried: readonly string[]
  /** The requests that wait for it. Empty if it was taken over from another node. */
  readonly clients: readonly WaitingOperation[]
}

/** An operation that is over. */
export interface Ended {
  readonly run: RunningOperation
  readonly outcome: Outcome<CasAnswer<RegisterValue, unknown>>
  /** Set if the round ended because another member took the lead: the name of that member. */
  readonly leader?: string
}

export interface WithStrong {
  strong: StrongState
}

export type StrongContext = StepContext & WithStrong

/** Returns true for a handle's read or update, as opposed to the node's internal work. */
export const isFieldRequest = (work: StrongWork): work is Extract<StrongWork, { kind: 'read' | 'update' }> =>
  work.kind === 'read' || work.kind === 'update'
