/**
 * Shares calls between the tabs of a user. Any tab may forward the changes of another, so it must know the calls before
 * them. A tab therefore sends its ordered calls (`call-order.ts`) to each tab, ahead of its later changes.
 *
 * Every tab may send a queued call. Any other call is *held* by its own tab, which alone knows that it never left.
 * Other tabs keep a withdrawal in its position, and send that only if the tab disappears or gives the call up.
 */

import { contextLeq, joinContexts } from '../../clocks/causal-context'
import type { OperationId } from '../../core/base/outcome'
import { champGet } from '../../core/collections/champ'
import { classes } from '../../protocol/base/data-class'
import { commonDots } from '../../protocol/base/ledger'
import { setTimer } from '../../protocol/kernel/effects'
import { isAuthorityPeer, upstreamOf } from '../../protocol/kernel/outbox-context'
import type { NodeOptions } from '../../protocol/state/node-state'
import { byClass } from '../../schema/schema'
import { isBehindChanges, noteOwnChanges, notLaterThan } from './call-order'
import { addCall, finish, hasEdits, isNews, isSyncing, sendToTab, tabsOf, takesNotices } from './call-results'
import {
  type Arriving,
  type CallsContext,
  dropOldResults,
  type Entry,
  entriesFrom,
  entryOf,
  isDurable,
  moveToEnd,
  outboxDots,
  setEntry,
} from './calls'
import { type CallRequest, isFollowUp, type Notice, type NoticeOf, sendNotice } from './messages'

/** A tab that takes over the storage reconnects under another name, and sends its calls again within this time. */
const absentMs = 3000
/** Without a server of its own, a tab waits this long on an idle line for the edits of a result. */
const editsWaitMs = 10_000
/** Bounds the calls of a tab that wait for their changes, and the results in a tab that makes no calls itself. */
const sharedMax = 10_000

/** Takes the calls and results whose changes have arrived. */
export function takeFromTabs(context: CallsContext): void {
  const { calls } = context
  noteOwnChanges(context)
  for (const [tab, queue] of calls.arriving) {
    const waits = queue.findIndex(({ call }) => !hasEdits(context, { dots: call.after }))
    admit(context, tab, waits < 0 ? queue.length : Math.max(waits, queue.length - sharedMax))
  }
  if (calls.tabResults.length === 0) return
  const waits = calls.tabResults.findIndex(each => awaiting(context, each) !== undefined && !hasEdits(context, each))
  takeTabResults(context, waits < 0 ? calls.tabResults.length : waits)
}

export function receiveNotice(context: CallsContext, tab: string, notice: Notice): void {
  const queue = context.calls.arriving.get(tab) ?? []
  const isAbout = ({ call }: Arriving, operation: OperationId): boolean => call.ask.operation === operation
  if (notice.kind === 'place') {
    const own = outboxDots(context)
    const passing = byClass(of => joinContexts(own[of], notice.after[of]))
    setArriving(context, tab, [...queue, { call: notice, passing, position: context.calls.end }])
  } else if (notice.kind === 'ready') admit(context, tab, queue.findIndex(each => isAbout(each, notice.operation)) + 1)
  else if (notice.kind === 'result') {
    const rest = queue.filter(each => !isAbout(each, notice.answer.operation))
    setArriving(context, tab, rest)
    receiveResult(context, notice)
  }
}

function setArriving({ calls }: CallsContext, tab: string, queue: readonly Arriving[]): void {
  calls.arriving = queue.length > 0 ? new Map(calls.arriving).set(tab, queue) : without(calls.arriving, tab)
}

const without = <Value>(map: ReadonlyMap<string, Value>, tab: string): ReadonlyMap<string, Value> =>
  map.has(tab) ? new Map([...map].filter(([name]) => name !== tab)) : map

/** Appends the first calls that a tab has placed here. */
function admit(context: CallsContext, tab: string, count: number): void {
  if (count === 0) return
  const queue = context.calls.arriving.get(tab) ?? []
  setArriving(context, tab, queue.slice(count))
  for (const { call } of queue.slice(0, count)) takePlaced(context, tab, call)
  moveLaterCalls(context, queue[0] as Arriving)
  dropOldResults(context, sharedMax)
}

/** Eventual and causal changes arrive apart. So a call made here meanwhile may have seen some that follow this one. */
function moveLaterCalls(context: CallsContext, arrived: Arriving): void {
  const notLater = notLaterThan(context, arrived)
  const own = [...entriesFrom(context.calls, arrived.position)].filter(({ isSent, result }) => !isSent && !result)
  const from = own.findIndex(({ after = notLater }) => !classes.every(of => contextLeq(after[of], notLater[of])))
  if (from >= 0) for (const entry of own.slice(from)) moveToEnd(context, entry)
}

function takePlaced(context: CallsContext, tab: string, call: NoticeOf<'place'>): void {
  const { calls, self, outbox } = context
  const { ask, heldBy, timeMs } = call
  const known = entryOf(calls, ask.operation)
  const isRetry = known?.result?.kind === 'unknown' && known.timeMs < timeMs
  if (known?.result !== undefined && !isRetry) sendToTab(context, tab, known)
  else if (known === undefined || isRetry || known.ask.mode === 'look') {
    addCall(context, { ...call, isShared: true, isSent: true, result: undefined })
    if (heldBy !== undefined && !outbox.contacts.has(heldBy)) awaitAbsent(context)
  } else if (known.heldBy !== undefined && heldBy === undefined) release(context, known)
  else if (known.heldBy !== undefined && heldBy === tab) setEntry(context, { ...known, heldBy })
  else if (heldBy === self && known.ask.mode === 'withdraw') release(context, known)
  else if (known.position === calls.firstOrdered) sendPause(context, tab)
}

/** Reports to a tab that may have no server connection why the first ordered call waits. */
export function sendPause(context: CallsContext, tab: string): void {
  const { pause, entries, firstOrdered } = context.calls
  const operation = champGet(entries, firstOrdered)?.ask.operation
  if (pause !== undefined && operation !== undefined && takesNotices(context, tab))
    sendNotice(context, tab, { kind: 'paused', operation, reason: pause })
}

/** Turns a call that is not queued into a withdrawal that any tab may send. Later changes no longer wait for it. */
export function release(context: CallsContext, entry: Entry): void {
  const released = { ...entry, heldBy: undefined, isOrdered: false, ask: withdrawalOf(entry.ask) }
  setEntry(context, released)
  for (const [tab, unplaced] of context.calls.unplaced) if (entry.position < unplaced) place(context, tab, released)
}

const withdrawalOf = (ask: CallRequest): CallRequest => ({ ...ask, mode: 'withdraw', args: undefined })

export const awaitAbsent = (context: CallsContext): void => setTimer(context, ['calls', 'absent'], absentMs)

/** Releases the calls whose tabs have not returned. */
export function releaseAbsent(context: CallsContext): void {
  for (const entry of entriesFrom(context.calls, context.calls.unfinished))
    if (entry.result === undefined && entry.heldBy !== undefined && !context.outbox.contacts.has(entry.heldBy))
      release(context, entry)
}

/** A call whose earlier changes have not arrived must not run without them, so it ends with its connection. */
export function forgetTab(context: CallsContext, tab: string): void {
  const { calls } = context
  if (calls.unplaced.has(tab)) awaitAbsent(context)
  calls.unhanded = without(calls.unhanded, tab)
  calls.unplaced = without(calls.unplaced, tab)
  calls.arriving = without(calls.arriving, tab)
}

/** Returns the call that still needs a result. */
function awaiting({ calls }: CallsContext, { answer }: NoticeOf<'result'>): Entry | undefined {
  const entry = entryOf(calls, answer.operation)
  return entry && isNews(entry, answer) ? entry : undefined
}

export const tabResultOf = ({ calls }: CallsContext, operation: OperationId): NoticeOf<'result'> | undefined =>
  calls.tabResults.find(({ answer }) => answer.operation === operation)

/** The call stays open until the edits are here. This tab may never get their ids, so it also asks its own server. */
function receiveResult(context: CallsContext, notice: NoticeOf<'result'>): void {
  const { calls } = context
  const entry = awaiting(context, notice)
  if (entry === undefined || tabResultOf(context, entry.ask.operation)?.answer.kind === notice.answer.kind) return
  if (entry.heldBy !== undefined) setEntry(context, { ...entry, heldBy: undefined })
  calls.tabResults = [...calls.tabResults, notice]
  if (!hasEdits(context, notice)) setTimer(context, ['calls', 'tabResults'], editsWaitMs)
}

function takeTabResults(context: CallsContext, count: number): void {
  const { tabResults } = context.calls
  if (count > 0) context.calls.tabResults = tabResults.slice(count)
  for (const notice of tabResults.slice(0, count)) {
    const entry = awaiting(context, notice)
    const { kind, value } = notice.answer
    if (entry !== undefined) finish(context, entry, { kind, value }, notice.dots)
  }
}

/** Stops waiting for edits if this tab cannot ask a server, and its source sends no more data. */
export function checkTabResults(context: CallsContext): void {
  const { length } = context.calls.tabResults
  const upstream = upstreamOf(context)
  if (upstream !== undefined && !isAuthorityPeer(upstream) && !isSyncing(context)) takeTabResults(context, length)
  else if (length > 0) setTimer(context, ['calls', 'tabResults'], editsWaitMs)
}

/**
 * Handles a request for a result, or a queued call from a tab of release b8cbf21. The tab that holds the storage saves
 * that call.
 */
export function receiveHanded(context: CallsContext, options: NodeOptions, tab: string, ask: CallRequest): void {
  const known = entryOf(context.calls, ask.operation)
  const call = { ask, timeMs: context.moment.wallMs, isShared: true, isSent: true, result: undefined }
  if (known?.result !== undefined && known.result.kind !== 'unknown') sendToTab(context, tab, known)
  else if (ask.mode !== 'look') {
    if (ask.isQueued && (!options.isVolatile || known !== undefined)) addCall(context, call)
  } else if (known !== undefined && known.result === undefined && isDurable(known) && !takesNotices(context, tab)) {
    setEntry(context, { ...known, isShared: true })
    sendToTab(context, tab, known)
  }
}

/** Runs before the outbox sends the changes of the same step. */
export function sendToTabs(context: CallsContext, options: NodeOptions): void {
  for (const tab of tabsOf(context)) {
    if (takesNotices(context, tab)) placeCalls(context, tab)
    handCalls(context, options, tab)
  }
}

function place(context: CallsContext, tab: string, entry: Entry): void {
  const { ask, timeMs, isOrdered } = entry
  const own = outboxDots(context)
  const heldBy = ask.isQueued || ask.mode !== 'run' ? entry.heldBy : context.self
  const after = byClass(of => commonDots(own[of], (entry.after ?? own)[of]))
  const placed = ask.isQueued ? ask : withdrawalOf(ask)
  sendNotice(context, tab, { kind: 'place', ask: placed, timeMs, isOrdered, heldBy, after })
}

function placeCalls(context: CallsContext, tab: string): void {
  const { calls } = context
  const from = calls.unplaced.get(tab) ?? 0
  if (from >= calls.placedEnd) return
  for (const entry of entriesFrom(calls, Math.max(from, calls.unfinished))) {
    const { position, result, ask } = entry
    if (position >= calls.placedEnd) break
    if (result === undefined && ask.mode !== 'look' && !isFollowUp(ask.operation)) place(context, tab, entry)
  }
  calls.unplaced = new Map(calls.unplaced).set(tab, calls.placedEnd)
}

/** Passes on requests for results, and reports to a tab which queued calls need no more changes from this one. */
function handCalls(context: CallsContext, options: NodeOptions, tab: string): void {
  const { calls } = context
  const isPlaced = takesNotices(context, tab)
  let position = Math.max(calls.unhanded.get(tab) ?? 0, calls.unfinished)
  for (; position < calls.end; position++) {
    const entry = champGet(calls.entries, position)
    if (entry === undefined || entry.result !== undefined) continue
    const { mode, operation } = entry.ask
    if (mode !== 'look') {
      if (isPlaced ? position >= calls.placedEnd : !(options.isVolatile && entry.isShared && isDurable(entry))) continue
      if (isBehindChanges(context, options, entry, tab)) break
    }
    if (isPlaced && mode !== 'look') sendNotice(context, tab, { kind: 'ready', operation })
    else sendToTab(context, tab, entry)
  }
  if (position !== calls.unhanded.get(tab)) calls.unhanded = new Map(calls.unhanded).set(tab, position)
}
