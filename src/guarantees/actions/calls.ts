/** The calls of a store, in the order in which it made them, and the records of those that survive a reload. */

import { emptyContext } from '../../clocks/causal-context'
import type { Timing } from '../../core/base/admission'
import { type OperationId, operationIdParts } from '../../core/base/outcome'
import { type Champ, champDelete, champGet, champSet, emptyChamp, sortedEntries } from '../../core/collections/champ'
import { persist } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import { isServer } from '../../protocol/kernel/outbox-context'
import type { Mutable, StepContext } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { flag, number, optional, recordOf } from '../../protocol/wire/formats'
import { byClass } from '../../schema/schema'
import {
  askFormat,
  type CallRequest,
  type CallsMessage,
  type Dots,
  dotsFormat,
  encodeRecord,
  isFollowUp,
  type NoticeOf,
  type Result,
  readRecords,
  resultFormat,
  weightOf,
} from './messages'
import { noRounds, type Rounds } from './rounds'

/** A server, or why there is none. `isFinal` is true if waiting for a connection will not help. */
export type Route =
  | { readonly server: string; readonly problem?: undefined }
  | { readonly server?: undefined; readonly problem: string; readonly isFinal: boolean }

const away: Route = { problem: 'Not connected to the server.', isFinal: false }
const tooOld: Route = { problem: 'The server has a release of Meldkit without actions. Update it.', isFinal: true }
const alone: Route = { problem: 'This server has no actions. Pass the option actions.', isFinal: true }

/** A server gets calls only once it has all confirmed changes of this store, which it may have lost in a crash. */
export function routeOf(node: Pick<NodeState, 'self' | 'outbox'>): Route {
  const { role, upstream, contacts, eventual, causal } = node.outbox
  if ('actions' in node) return { server: node.self }
  const contact = upstream === undefined ? undefined : contacts.get(upstream)
  if (contact === undefined) {
    if ([...contacts.values()].some(({ hello, event }) => hello?.role === 'earlier' && event.isDialed)) return tooOld
    return role === 'authority' ? alone : away
  }
  if (contact.hello?.role !== 'authority') {
    const cause = `Not connected to the server, and ${upstream} does not pass calls on.`
    return { problem: `${cause} Connect to the server directly.`, isFinal: isServer(node.outbox, contact) }
  }
  const isOpen =
    contact.source?.isOpen && eventual.follower?.reset === undefined && causal.follower?.reset === undefined
  return isOpen ? { server: upstream as string } : away
}

/** A call, in the form that survives a restart of the node. */
export interface Call {
  readonly ask: CallRequest
  readonly timeMs: number
  /** True if another store may still need its result, so that this one never acknowledges it. */
  readonly isShared: boolean
  /** True if a server may have received it. */
  readonly isSent: boolean
  readonly result: Result | undefined
  /** Undefined if it is queued or has no deadline. It is then never refused as overloaded. */
  readonly timing?: Timing | undefined
  /** The changes that were made before it; by default, the whole outbox. Once it has a result, the edits of that. */
  readonly after?: Dots | undefined
  /** True if later changes wait for its result (`call-order.ts`). */
  readonly isOrdered?: boolean
  /** The other tab that alone may send it (`call-tabs.ts`). */
  readonly heldBy?: string | undefined
  /** True if it was queued and did not succeed, and the application has yet to learn that. */
  readonly isUnreported?: boolean
}

/** A call of another tab whose earlier changes have not arrived. The changes in `passing` are not later than it. */
export interface Arriving {
  readonly call: NoticeOf<'place'>
  readonly passing: Dots
  /** The position of the first entry that was added after it arrived. */
  readonly position: number
}

/** The first transmission of a call that no other store has sent. */
interface FirstSend {
  readonly connection: number
  readonly atMs: number
  /** The number of calls in flight, including this one. */
  readonly load: number
}

export interface Entry extends Call {
  readonly position: number
  readonly isOrdered: boolean
  /** Why the server cannot run it for now, according to a peer on one connection. */
  readonly pause: { readonly from: string; readonly connection: number; readonly reason: string } | undefined
  /** The sequence number of the last write of its record. Undefined without a record, infinite if that is outdated. */
  readonly token: number | undefined
  readonly weight: number
  readonly firstSend: FirstSend | undefined
  /** True once its caller has been given `unknown`, and may retry it anywhere. */
  readonly isGivenUp: boolean
}

/**
 * The entries, with one cursor per processing stage. A cursor is the position of the first entry that has not passed
 * its stage. Removed entries leave gaps.
 */
export interface Calls {
  readonly entries: Champ<number, Entry>
  readonly positions: Champ<string, number>
  readonly oldest: number
  /** Entries before this position have a saved result. */
  readonly unfinished: number
  readonly unstored: number
  /** The positions of the stored calls whose results wait until their edits are saved. */
  readonly unstoredResults: Champ<number, true>
  readonly unsent: number
  /** For each connected tab, the first entry that it has not been offered. */
  readonly unhanded: ReadonlyMap<string, number>
  /** For each connected tab, the first entry that was not placed there. */
  readonly unplaced: ReadonlyMap<string, number>
  /** Other tabs must know the entries before this position. */
  readonly placedEnd: number
  /** The first ordered call without a result. */
  readonly firstOrdered: number
  readonly end: number
  /** Why the server cannot run that call. Later changes then pass it. */
  readonly pause: string | undefined
  /** Caches the start of the outbox that has the changes which that call needs. */
  readonly prefix: { readonly needed: Dots; readonly dots: Dots } | undefined
  /** The calls that each tab has placed here, and that are no entries yet. */
  readonly arriving: ReadonlyMap<string, readonly Arriving[]>
  /** The changes of all writer ids that this store has used since `arriving` was last empty. */
  readonly ownChanges: Dots
  /** The results from other tabs that wait for their edits. */
  readonly tabResults: readonly NoticeOf<'result'>[]
  /** The entries with `isUnreported`, by position. They stay when `oldest` passes them. */
  readonly unreported: Champ<number, Entry>
  /** The server that the entries before `unsent` were sent to. */
  readonly server: string | undefined
  /** The total weight (size plus a fixed overhead) of the sent calls without a result, for flow control. */
  readonly sentWeight: number
  readonly sentCount: number
  /** Counts the changes of `server`. */
  readonly connection: number
  readonly rounds: Rounds
  /** True while the call at `unsent` waits for the results of earlier ones. */
  readonly isFull: boolean
  /** True if the server's last answer was a refusal. */
  readonly isRefusing: boolean
  /** The number of resends since the oldest call got its result. Undefined while the resend timer is not set. */
  readonly resends: number | undefined
  /** The acknowledgements to send, by caller. */
  readonly acks: Champ<string, OperationId>
  /** The results that wait for their edits to arrive. */
  readonly early: readonly CallsMessage[]
  /** How many more timeouts they outlast, after a download or a break. */
  readonly earlyTurns: number
}

export interface WithCalls {
  calls: Calls
}

/** A step with its own copy of the calls, which it changes in place. */
export type CallsContext = StepContext & { calls: Mutable<Calls> }

const cursorsAt = (position: number) => ({
  oldest: position,
  unfinished: position,
  unstored: position,
  unsent: position,
  firstOrdered: position,
  end: position,
})

export const noCalls = (): Calls => ({
  entries: emptyChamp(),
  positions: emptyChamp(),
  ...cursorsAt(0),
  unhanded: new Map(),
  unplaced: new Map(),
  placedEnd: 0,
  unstoredResults: emptyChamp(),
  pause: undefined,
  prefix: undefined,
  arriving: new Map(),
  ownChanges: byClass(emptyContext),
  tabResults: [],
  unreported: emptyChamp(),
  server: undefined,
  sentWeight: 0,
  sentCount: 0,
  connection: 0,
  rounds: noRounds(),
  isFull: false,
  isRefusing: false,
  resends: undefined,
  acks: emptyChamp(),
  early: [],
  earlyTurns: 0,
})

/** A store keeps the results of its latest calls, and as many unreported failures. */
const finishedMax = 1000
const prefix = 'calls/'
/**
 * A second record has `after`, and stays until the call has succeeded or its failure is reported. Release b8cbf21
 * ignores it, but would delete a call in another format.
 */
const openPrefix = 'open-calls/'

interface Stored extends Pick<Call, 'ask' | 'timeMs' | 'isShared' | 'result'> {
  readonly position: number
}

const format = /* @__PURE__ */ recordOf<Stored>({
  ask: askFormat,
  timeMs: number,
  isShared: flag,
  result: optional(resultFormat),
  position: number,
})

export function entryOf({ entries, positions }: Calls, operation: string): Entry | undefined {
  const position = champGet(positions, operation)
  return position === undefined ? undefined : champGet(entries, position)
}

/** Returns the entries from a position on. */
export function* entriesFrom({ entries, end }: Calls, from: number): Generator<Entry> {
  for (let position = from; position < end; position++) {
    const entry = champGet(entries, position)
    if (entry !== undefined) yield entry
  }
}

/**
 * Returns true if a call must be saved. A follow-up (an action scheduled with `later`) is already saved in the room
 * that scheduled it.
 */
export const isDurable = ({ ask }: Call): boolean => ask.isQueued && !isFollowUp(ask.operation)

export function setEntry({ calls }: CallsContext, entry: Entry): void {
  calls.entries = champSet(calls.entries, entry.position, entry)
  calls.unreported = entry.isUnreported
    ? champSet(calls.unreported, entry.position, entry)
    : champDelete(calls.unreported, entry.position)
}

const isOpen = ({ result, isUnreported }: Entry): boolean => result === undefined || isUnreported === true

/** Writes the records of an entry, and keeps the entry. */
export function storeEntry(context: CallsContext, entry: Entry): void {
  if (entry.isOrdered) {
    const bytes = isOpen(entry) ? encodeRecord(dotsFormat, entry.after ?? byClass(emptyContext)) : undefined
    persist(context, openPrefix + entry.ask.operation, bytes)
  }
  setEntry(context, { ...entry, token: persist(context, prefix + entry.ask.operation, encodeRecord(format, entry)) })
}

export const outboxDots = ({ outbox }: StepContext): Dots =>
  byClass(of => outbox[of].follower?.outbox.dots ?? emptyContext())

/** Appends a call. */
export function addEntry(context: CallsContext, call: Call, position = context.calls.end, token?: number): Entry {
  const { ask, timeMs, isShared, isSent, result, timing, heldBy, isUnreported = false } = call
  const { eventual, upstream } = context.outbox
  const after = call.after ?? (result === undefined ? outboxDots(context) : undefined)
  const mustWait = ask.mode === 'run' && !isFollowUp(ask.operation) && (ask.isQueued || upstream === undefined)
  const isOrdered = call.isOrdered ?? (mustWait && eventual.follower !== undefined)
  // A spread with added properties is several times slower.
  const entry: Entry = {
    ask,
    timeMs,
    isShared,
    isSent,
    result,
    timing,
    position,
    after,
    token,
    weight: weightOf(ask),
    firstSend: undefined,
    isGivenUp: false,
    isOrdered,
    heldBy,
    isUnreported,
    pause: undefined,
  }
  setEntry(context, entry)
  if (isOrdered || heldBy !== undefined) context.calls.placedEnd = position + 1
  context.calls.positions = champSet(context.calls.positions, ask.operation as string, position)
  context.calls.end = position + 1
  return entry
}

export function moveToEnd(context: CallsContext, entry: Entry): void {
  removeEntry(context, { ...entry, token: undefined })
  const moved = addEntry(context, entry)
  if (entry.token !== undefined) storeEntry(context, moved)
}

/** Stops counting a call against the window of calls in flight. */
export function releaseWeight({ calls }: CallsContext, entry: Entry): void {
  if (entry.result !== undefined || entry.position >= calls.unsent) return
  calls.sentWeight -= entry.weight
  calls.sentCount--
}

export function removeEntry(context: CallsContext, entry: Entry): void {
  const { calls } = context
  if (entry.token !== undefined) {
    persist(context, prefix + entry.ask.operation, undefined)
    if (entry.isOrdered) persist(context, openPrefix + entry.ask.operation, undefined)
  }
  calls.unreported = champDelete(calls.unreported, entry.position)
  releaseWeight(context, entry)
  calls.entries = champDelete(calls.entries, entry.position)
  calls.positions = champDelete(calls.positions, entry.ask.operation as string)
}

/**
 * Drops the oldest results beyond `max`. Call it only for a new call. By then, the
 * promises of earlier calls have read their results.
 */
export function dropOldResults(context: CallsContext, max = finishedMax): void {
  const { calls } = context
  for (; calls.unfinished - calls.oldest > max; calls.oldest++) {
    const entry = champGet(calls.entries, calls.oldest)
    if (entry !== undefined && !entry.isUnreported) removeEntry(context, entry)
  }
  if (calls.unreported.size > max)
    for (const [, { ask }] of sortedEntries(calls.unreported).slice(0, -max)) markReported(context, ask.operation)
}

export function markReported(context: CallsContext, operation: OperationId): void {
  const entry = entryOf(context.calls, operation)
  if (!entry?.isUnreported) return
  const reported = { ...entry, ask: { ...entry.ask, args: undefined }, isUnreported: false }
  if (entry.position < context.calls.oldest) removeEntry(context, entry)
  else if (entry.token === undefined) setEntry(context, reported)
  else storeEntry(context, reported)
}

/** Acknowledges the results that would survive a crash of this store. */
export function acknowledgeSaved({ calls, saved }: CallsContext): void {
  for (; calls.unfinished < calls.end; calls.unfinished++) {
    const entry = champGet(calls.entries, calls.unfinished)
    if (entry === undefined) continue
    if (entry.result === undefined || (entry.token ?? 0) > saved) return
    if (isDurable(entry) && entry.position >= calls.unstored) return
    if (!entry.isShared) addAck(calls, entry.ask.operation)
  }
}

export function addAck(calls: Mutable<Calls>, operation: OperationId): void {
  calls.acks = champSet(calls.acks, operationIdParts(operation).replica, operation)
}

export function loadCalls(context: CallsContext, start: NodeStart): void {
  const found = readRecords(context, start, prefix, format)
  for (const [name, stored] of found) if (stored === undefined) persist(context, prefix + name, undefined)
  const all = found.flatMap(([, stored]) => stored ?? []).sort((a, b) => a.position - b.position)
  Object.assign(context.calls, cursorsAt(all[0]?.position ?? 0))
  const open = new Map(readRecords(context, start, openPrefix, dotsFormat).map(([name, after]) => [name, after]))
  for (const stored of all) {
    const { ask, result, position } = stored
    const after = result === undefined ? open.get(ask.operation) : undefined
    const isUnreported = result !== undefined && result.kind !== 'ok' && open.has(ask.operation)
    const call = { ...stored, isSent: true, after, isUnreported }
    const entry = addEntry(context, call, Math.max(position, context.calls.end), 0)
    if (isOpen(entry)) open.delete(ask.operation)
    // Release b8cbf21 did not record the order, so its calls follow all changes that it has stored.
    if (result === undefined && after === undefined && entry.isOrdered) storeEntry(context, entry)
  }
  for (const name of open.keys()) persist(context, openPrefix + name, undefined)
}
