/** The state of a server that runs actions, including the queue of calls that wait for the next batch. */

import type { Json } from '../../codec/value'
import type { Pace, Timing } from '../../core/base/admission'
import {
  type Champ,
  champDelete,
  champEach,
  champEntries,
  champGet,
  champSet,
  emptyChamp,
} from '../../core/collections/champ'
import type { DataClass } from '../../protocol/base/data-class'
import type { Mutable } from '../../protocol/kernel/part'
import type { ReplicatedSettings } from '../../protocol/replicated/settings'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { StandardSchema } from '../../types/schema'
import type { StrongContext } from '../strong/state/strong-state'
import type { FollowUp, FollowUps } from './follow-ups'
import { type Answer, type ReceivedRequest, type Result, weightOf, windowWeight } from './messages'
import type { Results } from './results'
import type { Rounds } from './rounds'
import { type Schedule, withItem, withoutFirst } from './schedule'

/** An action as the server runs it. */
export interface Definition {
  readonly schema: StandardSchema
  readonly run: (context: never, args: never) => unknown
}

/** A field of the schema. `of` is set if it syncs as eventual or causal data. */
export interface ActionField {
  readonly name: string
  readonly label: string
  readonly key: string
  readonly at: number
  readonly type: AnyCrdt
  readonly of?: DataClass
  readonly datum: { readonly guarantee: string }
}

/** The permissions of a caller. */
export interface CallerRights {
  readonly user: Json | undefined
  /** A digest of the user's id. */
  readonly owner: string
  readonly actions: true | readonly string[]
  /** Undefined means all fields. */
  readonly read: readonly string[] | undefined
  /** True for the server's own code. It can name a user, and deliver follow-ups (actions scheduled with `later`). */
  readonly isTrusted: boolean
}

export const mayCall = ({ actions }: CallerRights, action: string): boolean =>
  actions === true || actions.includes(action)

/** Returns true if there is no memory for another result of this caller. */
export function isFullFor(
  { isTrusted }: CallerRights,
  { results, followUps }: Pick<ActionsState, 'results' | 'followUps'>,
  { replicated }: ActionsSettings,
): boolean {
  return !isTrusted && results.bytes + followUps.bytes > replicated.limits.storeBytesMax / 2
}

export type TurnEnd = 'written' | 'failed' | 'unused'

/** A room's turn to write to an engine that it shares with other rooms. Repeating a call is harmless. */
export interface Turn {
  readonly isHeld: () => boolean
  /** Returns the pace of the engine, if the room had to wait for the turn that it holds. */
  readonly sharedPace: () => Pace | undefined
  /** Joins the queue, or updates the times of a room that is in it. */
  readonly request: (timing: Timing, granted: () => void) => void
  /** Ends the turn, or leaves the queue. */
  readonly end: (how: TurnEnd) => void
}

/** The processor time of actions (`handle-run-times.ts`). */
export interface RunTimes {
  /** Unlike the time of a step, it advances while actions run. */
  nowMs(): number
  expectedMs(action: string): number
  actionEnded(action: string, tookMs: number): void
  batchEnded(tookMs: number, count: number): void
  /** Returns true if the last batch of the process was slow. */
  isSlow(): boolean
  /** Returns true while the next batch waits for the slow ones of other rooms. */
  isBehindRivals(): boolean
}

/** The store that runs actions. */
export interface ActionsHost {
  readonly definitions: ReadonlyMap<string, Definition>
  readonly fields: readonly ActionField[]
  /** Returns undefined while a peer is not connected, or its permissions are changing. */
  readonly rightsOf: (peer: string) => CallerRights | undefined
  /** Returns the name of the room. Undefined outside `rooms`. */
  readonly room: () => string | undefined
  /** Throws if `later` cannot reach a room with this name. */
  readonly checkRoom: (room: unknown) => void
  /** Logs that an action has passed an unknown name to `later`. Calling it twice is harmless. */
  readonly warnOfFollowUp: (action: unknown) => void
  /** Returns true once the store closes, and while another store holds its storage. */
  readonly isStopped: () => boolean
  /** Returns why the process has no memory for so many bytes. */
  readonly checkGrowth: (bytes: number) => string | undefined
  /** Returns false if the server has paused its intake. The peer then sends its calls again later. */
  readonly admit: (peer: string) => boolean
  /** Schedules a `RunMessage` and the delivery of outgoing follow-ups. Calling it twice is harmless. */
  readonly notify: () => void
  /** Joins the messages of this step to a peer into one write of its socket. */
  readonly cork: (peer: string) => void
  /** Without it, actions count as taking no time. */
  readonly times?: RunTimes | undefined
  /** Set if batches take turns with those of other rooms. */
  readonly turn?: Turn | undefined
  /** Schedules a report of `heldCount` and `refusedCount` to the observer, if there is one. */
  readonly report?: (() => void) | undefined
}

export interface ActionsSettings extends ActionsHost {
  readonly replicated: ReplicatedSettings
  /** The keys of the strong registers. */
  readonly keys: readonly string[]
}

/** A call that waits for the next batch. */
export interface Waiting {
  readonly from: string
  readonly ask: ReceivedRequest
  readonly weight: number
  /** Undefined if it is never refused as overloaded. */
  readonly timing: Timing | undefined
}

/** The calls of one peer that wait. */
interface Load {
  /** Their positions in the queue, by operation. */
  readonly positions: Champ<string, number>
  readonly weight: number
}

/** The results for one peer. `hasEdits` is true if its calls changed eventual or causal data. */
export interface Reply {
  readonly answers: Answer[]
  hasEdits: boolean
  /** True if it repeats the result of an earlier batch, whose edits the caller may lack. */
  hasRepeats?: true
}

/** A batch that is being written. Its edits and results are published once the write is durable. */
export interface Staged {
  readonly token: number
  readonly deltas: { readonly [Of in DataClass]?: Delta<AnyCrdt> | undefined }
  readonly replies: ReadonlyMap<string, Reply>
  /** The follow-ups for other rooms that it has ended. */
  readonly ended: readonly FollowUp[]
  readonly before: { readonly results: Results; readonly followUps: FollowUps }
}

/** A write that is being timed. */
interface Round {
  readonly token: number
  readonly startMs: number
  readonly load: number
  readonly allowedMs: number
  /** The time that its actions took. */
  readonly runMs?: number
}

export interface ActionsState {
  readonly results: Results
  readonly followUps: FollowUps
  /** The waiting calls by position, from `first` up to `end`. Those of a disconnected peer leave gaps. */
  readonly waiting: Champ<number, Waiting>
  readonly first: number
  readonly end: number
  /** The position of the first call that no batch has seen. Queued calls before it wait until actions can run again. */
  readonly unseen: number
  readonly loads: Champ<string, Load>
  /** The approximate memory of the waiting calls. */
  readonly waitingBytes: number
  /** The results from other rooms, by follow-up id. */
  readonly answered: Champ<string, Result>
  /** How many of them wait because their `orElse` uses a stopped field. */
  readonly answeredBlocked: number
  readonly staged: Staged | undefined
  /** The time of the follow-up for which the timer runs. */
  readonly timedMs: number | undefined
  readonly rounds: Rounds
  readonly round: Round | undefined
  /** The time of the last write, without its actions. */
  readonly writeMs: number
  /** True if the last attempt at a batch has only sent refusals. */
  readonly hasYielded: boolean
  /** The calls that the last batch has answered, and when. A request that acknowledges one is no older. */
  readonly lastAnswers: { readonly operations: ReadonlySet<string>; readonly atMs: number } | undefined
  /** The number of waiting calls with a deadline. */
  readonly timedCount: number
  /** The times of the call with the latest deadline. Undefined while no call with a deadline waits. */
  readonly latest: Timing | undefined
  /** The positions of the calls with a deadline, by the time at which they stop waiting. Some have left the queue. */
  readonly expiries: Schedule<number>
  /** The expiry for which the timer runs, or `Infinity`. */
  readonly expiryMs: number
  /** The calls before this position could not start at once. `heldCount` of them still wait. */
  readonly heldEnd: number
  readonly heldCount: number
  /** The number of clients' calls that were refused as overloaded. The server's own stores report theirs. */
  readonly refusedCount: number
  readonly refusedAtMs: number
}

export interface WithActions {
  actions: ActionsState
}

/** It has `strong` only if the schema has strong fields. */
export type ActionsContext = StrongContext & WithActions

export function updateActions(context: WithActions, changes: Partial<ActionsState>): void {
  context.actions = { ...context.actions, ...changes }
}

type Draft = Mutable<ActionsState>

/**
 * Estimates the memory of a call from its flow control weight. That includes a fixed 4 KB, which is far more than the
 * real overhead.
 */
const bytesOf = ({ weight }: Waiting): number => 2 * (weight - 3900)

const loadOf = ({ loads }: Draft, peer: string): Load => champGet(loads, peer) ?? { positions: emptyChamp(), weight: 0 }

/**
 * Queues a call, unless it is a duplicate or its caller exceeds twice the flow control window. The caller resends
 * dropped calls.
 */
export function addCall(draft: Draft, from: string, ask: ReceivedRequest, timing?: Timing, stallMs = 0): void {
  const { positions, weight: before } = loadOf(draft, from)
  const waiting = { from, ask, weight: weightOf(ask), timing }
  if (before > 2 * windowWeight || champGet(positions, ask.operation as string) !== undefined) return
  const load = { positions: champSet(positions, ask.operation as string, draft.end), weight: before + waiting.weight }
  draft.loads = champSet(draft.loads, from, load)
  if (timing !== undefined) addDeadline(draft, timing, stallMs)
  draft.waiting = champSet(draft.waiting, draft.end++, waiting)
  draft.waitingBytes += bytesOf(waiting)
}

/** A call stops waiting this share of its time early, so that its refusal arrives before the deadline. */
const reserveShare = 0.05

/** @param stallMs by how much a block of the process may delay the refusal. */
function addDeadline(draft: Draft, timing: Timing, stallMs: number): void {
  const { sinceMs, deadlineAtMs } = timing
  const totalMs = deadlineAtMs - sinceMs
  const atMs = Math.floor(deadlineAtMs - reserveShare * totalMs - Math.min(stallMs, totalMs / 2))
  draft.expiries = withItem(draft.expiries, draft.end, atMs, draft.end)
  draft.timedCount++
  if (draft.latest === undefined || deadlineAtMs > draft.latest.deadlineAtMs) draft.latest = timing
}

export function removeCall(draft: Draft, position: number): void {
  const waiting = champGet(draft.waiting, position) as Waiting
  const { from, ask } = waiting
  const load = loadOf(draft, from)
  const left = { positions: champDelete(load.positions, ask.operation as string), weight: load.weight - waiting.weight }
  draft.loads = left.positions.size === 0 ? champDelete(draft.loads, from) : champSet(draft.loads, from, left)
  draft.waiting = champDelete(draft.waiting, position)
  draft.waitingBytes -= bytesOf(waiting)
  if (position < draft.heldEnd) draft.heldCount--
  if (waiting.timing !== undefined && --draft.timedCount === 0) draft.latest = draft.expiries = undefined
}

/**
 * Passes up to `count` calls to `end`, oldest first. During a pause, those for which it returns false keep their
 * position. It stops before the first call for which `fits` returns false.
 */
export function takeCalls(
  draft: Draft,
  isPaused: boolean,
  count: number,
  end: (waiting: Waiting) => boolean,
  fits?: (waiting: Waiting) => boolean,
): void {
  let position = isPaused ? draft.unseen : draft.first
  for (let left = count; left > 0 && position < draft.end; position++) {
    const waiting = champGet(draft.waiting, position)
    if (waiting === undefined) continue
    if (fits?.(waiting) === false) break
    if (end(waiting)) removeCall(draft, position)
    left--
  }
  draft.unseen = Math.max(draft.unseen, position)
  if (!isPaused) draft.first = position
  while (draft.expiries !== undefined && draft.expiries.item < draft.unseen)
    draft.expiries = withoutFirst(draft.expiries)
}

/** Returns true if a peer has an earlier call that still waits. */
export function hasEarlierCall(state: ActionsState, peer: string, operation: string): boolean {
  const { positions } = loadOf(state, peer)
  const own = champGet(positions, operation) as number
  for (const [, position] of champEntries(positions)) if (position < own) return true
  return false
}

/** Returns true if calls or follow-ups are due, other than those that wait for a stopped field. */
export function hasDueWork(context: Pick<ActionsContext, 'actions' | 'voting'>, wallMs: number): boolean {
  const { waiting, unseen, end } = context.actions
  return hasDueFollowUps(context, wallMs) || (context.voting.stopped ? unseen < end : waiting.size > 0)
}

export function hasDueFollowUps(
  { actions, voting }: Pick<ActionsContext, 'actions' | 'voting'>,
  wallMs: number,
): boolean {
  const { answered, answeredBlocked, followUps } = actions
  return (followUps.scheduled?.atMs ?? Infinity) <= wallMs || answered.size > (voting.stopped ? answeredBlocked : 0)
}

export function dropCalls(draft: Draft, peer: string): void {
  champEach(loadOf(draft, peer).positions, position => removeCall(draft, position))
}
