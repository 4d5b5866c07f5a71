/**
 * The client side of actions. It saves queued calls, sends each call after the changes made before it, and resends it
 * until it has a result. The server deduplicates calls by id.
 *
 * `call-order.ts` makes later changes wait, and `call-tabs.ts` shares calls with other tabs.
 */

import { contextsDisjoint, subtractContexts } from '../../clocks/causal-context'
import { admit, allowedMs, type Timing } from '../../core/base/admission'
import type { OperationId } from '../../core/base/outcome'
import { champDelete, champEntries, champGet, emptyChamp, sortedEntries } from '../../core/collections/champ'
import { classes } from '../../protocol/base/data-class'
import { cancelTimer, send, setTimer } from '../../protocol/kernel/effects'
import { savedOf, shownOf } from '../../protocol/kernel/outbox-context'
import type { Part, StepContext } from '../../protocol/kernel/part'
import type { NodeOptions } from '../../protocol/state/node-state'
import { endDelay } from '../../protocol/storage/delayed-writes'
import { isBehindChanges, moveFence } from './call-order'
import { addCall, adoptCalls, finish, hasEdits, isNews, isSyncing, tabsOf, takesNotices } from './call-results'
import {
  awaitAbsent,
  checkTabResults,
  forgetTab,
  receiveHanded,
  receiveNotice,
  release,
  releaseAbsent,
  sendPause,
  sendToTabs,
  tabResultOf,
  takeFromTabs,
} from './call-tabs'
import {
  acknowledgeSaved,
  addAck,
  type Call,
  type CallsContext,
  dropOldResults,
  type Entry,
  entriesFrom,
  entryOf,
  isDurable,
  loadCalls,
  markReported,
  noCalls,
  routeOf,
  setEntry,
  storeEntry,
  type WithCalls,
} from './calls'
import {
  type ActionsMessage,
  actionsCodec,
  type CallRequest,
  type CallsMessage,
  callsCodec,
  failure,
  isFollowUp,
  isUnsavedRefusal,
  sendAnswers,
  sendNotice,
  unknownResult,
  windowWeight,
} from './messages'
import { limitFor, noDeadline, overloadedResult, withRound } from './rounds'

const noActions = 'The server has no actions. Pass the option actions to rooms or open.'

/** Answers calls in a store without actions. */
export function absentPart(): Part<{ hadActions: boolean }, ActionsMessage> {
  return {
    name: 'actions',
    initial: { hadActions: false },
    codec: actionsCodec,
    start(context) {
      context.hadActions = true
    },
    message(context, from, { ask }) {
      // If the storage has action records, the call may have run before. A queued call gets no result, so it waits
      // until the server has actions again.
      if (ask === undefined || isFollowUp(ask.operation)) return
      if (context.hadActions && ask.isQueued) {
        if (takesNotices(context, from))
          sendNotice(context, from, { kind: 'paused', operation: ask.operation, reason: noActions })
        return
      }
      const answers = [{ operation: ask.operation, ...(context.hadActions ? unknownResult : failure)(noActions) }]
      sendAnswers(context, from, answers)
    },
  }
}

/** A request from the store. Setting `to` makes a node that has not made a call yet add this module first. */
export type CallsRequest = { readonly to?: 'calls' } & (
  | { readonly kind: 'call'; readonly call: Call }
  /** The calls of the node that this one replaces. */
  /** With `isCopy`, the calls are also in a database from which another store may send them. */
  | { readonly kind: 'adopt'; readonly calls: readonly Call[]; readonly isCopy?: true }
  /** Ends a call that is not queued. It fails with the reason if no server can have it. */
  | { readonly kind: 'withdraw'; readonly operation: OperationId; readonly reason: string }
  /** Acknowledges the result of a follow-up (an action that another action scheduled with `later`). */
  | { readonly kind: 'acknowledge'; readonly operation: OperationId }
  /** The application has learned that a queued call did not succeed. */
  | { readonly kind: 'reported'; readonly operation: OperationId }
  | { readonly kind: 'flush' }
)

type CallsTimer = readonly ['calls', 'resend' | 'ack' | 'early' | 'absent' | 'tabResults']

/** Calls are sent again if the oldest has no result after this time, which doubles up to three times. */
const resendMs = 4000
/** An acknowledgement waits this long to piggyback on a call. */
const ackMs = 1000
/** On an idle line, a result waits this long for its edits, which a store with an older schema may never apply. */
const earlyMs = 2000
/** After a download or a reconnect it waits so many times more, since more data may follow. */
const earlyTurnsMax = 4
/** A store that can apply all edits waits 30 s, because only a server that has lost them never sends them. */
const patientTurns = 14
/** A longer deadline is not sent to the server. */
const leftMsMax = 24 * 60 * 60 * 1000

/** Gives a step its own copy of the calls. */
function draft(context: StepContext & WithCalls): CallsContext {
  context.calls = { ...context.calls }
  return context
}

export function callsPart(options: NodeOptions): Part<WithCalls, CallsMessage, CallsRequest, CallsTimer> {
  return {
    name: 'calls',
    requests: ['call', 'adopt', 'withdraw', 'acknowledge', 'reported', 'flush'],
    initial: { calls: noCalls() },
    codec: callsCodec,
    start: (context, event) => loadCalls(draft(context), event),
    request: (context, { request: given }) => request(draft(context), options, given),
    message: (context, from, message) => receive(draft(context), options, from, message),
    timer: (context, [, name]) => onTimer(draft(context), options, name),
    connected: (context, { peer }) => forget(draft(context), peer),
    disconnected: (context, peer) => forget(draft(context), peer),
    followUp(context) {
      const { unfinished, end, acks, server, unstored, unstoredResults, arriving, tabResults } = context.calls
      const isIdle =
        unfinished === end && unstored === end && unstoredResults.size + arriving.size + tabResults.length === 0
      if (isIdle && context.outbox.fence === undefined && (acks.size === 0 || server !== undefined)) return false
      const { length } = context.local
      advance(draft(context), options)
      return context.local.length > length
    },
    handOver: ({ calls }) => [
      { to: 'calls', kind: 'adopt', calls: sortedEntries(calls.entries).map(([, entry]) => entry) },
    ],
  }
}

function request(context: CallsContext, options: NodeOptions, given: CallsRequest): void {
  if (given.kind === 'adopt') {
    // If this node has lost the storage, another tab now holds it, and has loaded the same calls.
    adoptCalls(context, given.calls, given.isCopy ?? options.isVolatile === true)
    if (given.calls.some(({ heldBy }) => heldBy !== undefined)) awaitAbsent(context)
  } else if (given.kind === 'reported') markReported(context, given.operation)
  else if (given.kind === 'call') {
    addCall(context, given.call)
    dropOldResults(context)
  } else if (given.kind === 'withdraw') {
    const entry = entryOf(context.calls, given.operation)
    if (entry === undefined || entry.result !== undefined || entry.ask.isQueued) return
    if (!entry.isSent || entry.ask.mode === 'look') finish(context, entry, failure(given.reason))
    else release(context, { ...entry, isGivenUp: true })
  } else {
    if (given.kind === 'acknowledge') addAck(context.calls, given.operation)
    sendToServer(context, undefined)
  }
}

function takeAnswers(context: CallsContext, { answers, dots }: CallsMessage): void {
  for (const answer of answers) {
    const { operation } = answer
    const entry = entryOf(context.calls, operation)
    // The server forgets a result that another tab has acknowledged.
    const { kind, value } = (answer.kind === 'unknown' && tabResultOf(context, operation)?.answer) || answer
    const result = { kind, value }
    if (operation.startsWith(probePrefix)) takeProbe(context, operation)
    if (entry === undefined || !isNews(entry, result)) continue
    if (isUnsavedRefusal(result)) takeRefusal(context, entry)
    else finish(context, entry, result, dots)
  }
}

/**
 * A refusal that is not saved binds only the server of this connection, and only until it crashes. If another copy of
 * the call may exist, a retry makes the server save it.
 */
function takeRefusal(context: CallsContext, entry: Entry): void {
  const { connection, unsent } = context.calls
  if (entry.firstSend?.connection === connection && !entry.isGivenUp) finish(context, entry, overloadedResult)
  else if (entry.result === undefined && entry.position < unsent) sendToServer(context, entry.ask)
}

/** Measures the round trip of the last call that a message answers. */
function measure({ calls, moment }: CallsContext, { answers }: CallsMessage): void {
  const last = answers.at(-1)
  calls.isRefusing = last !== undefined && isUnsavedRefusal(last)
  const entry = last === undefined || calls.isRefusing ? undefined : entryOf(calls, last.operation)
  if (entry?.firstSend?.connection !== calls.connection || entry.result !== undefined) return
  const { atMs, load } = entry.firstSend
  const round = { tookMs: moment.monotonicMs - atMs, load, allowedMs: allowedMs([entry.timing ?? noDeadline]) }
  calls.rounds = withRound(calls.rounds, round, calls.isFull)
}

function receive(context: CallsContext, options: NodeOptions, from: string, message: CallsMessage): void {
  const { calls } = context
  const { notice } = message
  if (notice?.kind === 'paused') markPaused(context, from, entryOf(calls, notice.operation), notice.reason)
  else if (from === calls.server) {
    measure(context, message)
    const mayPass = calls.early.length === 0 || (isSyncing(context) && !repeatsEarly(context, message))
    if (mayPass && hasEdits(context, message)) takeAnswers(context, message)
    else if (calls.unfinished < calls.end && calls.early.length < earlyMax) {
      if (calls.early.length === 0) {
        calls.earlyTurns = appliesAll(context, from) ? patientTurns : 0
        setTimer(context, ['calls', 'early'], earlyMs)
      }
      calls.early = [...calls.early, message]
    }
  } else if (context.outbox.contacts.get(from)?.event.isTab) {
    takeAnswers(context, message)
    if (notice !== undefined) receiveNotice(context, from, notice)
    if (message.handed !== undefined) receiveHanded(context, options, from, message.handed)
  }
}

/** Bounds the buffered result messages. One window of calls in flight never causes this many. */
const earlyMax = 2048

function appliesAll(context: StepContext, server: string): boolean {
  const known = classes.flatMap(of => context[of].sync.peers?.get(server) ?? [])
  return known.length > 0 && !known.some(({ needsUpgrade }) => needsUpgrade)
}

const isEarly = ({ calls }: CallsContext, operation: OperationId): boolean =>
  calls.early.some(({ answers }) => answers.some(answer => answer.operation === operation))

const repeatsEarly = (context: CallsContext, { answers }: CallsMessage): boolean =>
  answers.some(({ operation }) => isEarly(context, operation))

/** Stops waiting for edits once the server sends no more data. Without a server, the next connection decides. */
function checkEarly(context: CallsContext): void {
  const { calls } = context
  if (calls.server === undefined) return
  calls.earlyTurns = isSyncing(context) ? Math.max(calls.earlyTurns, earlyTurnsMax) : calls.earlyTurns - 1
  if (calls.earlyTurns >= 0) setTimer(context, ['calls', 'early'], earlyMs)
  else takeEarly(context, calls.early.length)
}

function forget(context: CallsContext, peer: string): void {
  if (context.calls.server === peer) context.calls.server = undefined
  forgetTab(context, peer)
}

function markPaused(context: CallsContext, from: string, entry: Entry | undefined, reason: string): void {
  if (entry !== undefined && entry.result === undefined && from === context.outbox.upstream)
    setEntry(context, { ...entry, pause: { from, connection: context.calls.connection, reason } })
}

// A server of release b8cbf21 keeps a paused call without a word, but answers all other requests in order. So if it
// answers a later request for an id that no call has, the call is paused.
const probePrefix = '-.1/'

function sendProbe(context: CallsContext): void {
  const { server, entries, firstOrdered, unsent, pause } = context.calls
  const ask = firstOrdered < unsent && pause === undefined ? champGet(entries, firstOrdered)?.ask : undefined
  if (!ask?.isQueued || takesNotices(context, server as string)) return
  const operation = `${probePrefix}${firstOrdered + 1}` as OperationId
  sendToServer(context, { ...ask, operation, mode: 'look', args: undefined, isQueued: false })
}

function takeProbe(context: CallsContext, operation: OperationId): void {
  const { entries, server } = context.calls
  const entry = champGet(entries, Number(operation.slice(probePrefix.length)) - 1)
  if (server !== undefined) markPaused(context, server, entry, 'The server does not run queued calls for now.')
}

function onTimer(context: CallsContext, options: NodeOptions, name: CallsTimer[1]): void {
  const { calls } = context
  if (name === 'ack') sendToServer(context, undefined)
  else if (name === 'early') checkEarly(context)
  else if (name === 'absent') releaseAbsent(context)
  else if (name === 'tabResults') checkTabResults(context)
  else if (calls.sentWeight === 0 || calls.server === undefined) calls.resends = undefined
  else {
    scheduleResend(context, (calls.resends ?? 0) + 1)
    if (context.traffic.isBusy(calls.server, 'calls')) return
    rewind(context)
    advance(context, options)
    sendProbe(context)
  }
}

/** Applies the first `count` of the results that were waiting for their edits. */
function takeEarly(context: CallsContext, count: number): void {
  const { early } = context.calls
  context.calls.early = early.slice(count)
  for (const message of early.slice(0, count)) takeAnswers(context, message)
}

function rewind({ calls }: CallsContext): void {
  calls.unsent = calls.unfinished
  calls.sentWeight = calls.sentCount = 0
  calls.isFull = false
}

function sendToServer(context: CallsContext, ask: CallRequest | undefined, leftMs?: number): void {
  const { calls } = context
  if (calls.server === undefined || (ask === undefined && calls.acks.size === 0)) return
  const acks = Array.from(champEntries(calls.acks), ([, operation]) => operation)
  calls.acks = emptyChamp()
  send<ActionsMessage>(context, calls.server, { to: 'actions', ask, acks, leftMs })
}

/** Saves, acknowledges and sends every call that is ready for it. */
function advance(context: CallsContext, options: NodeOptions): void {
  const { calls } = context
  const { acks, unfinished, pause } = calls
  const { server } = routeOf(context)
  const isNewServer = server !== calls.server
  if (isNewServer) {
    rewind(context)
    calls.server = server
    calls.connection++
    calls.earlyTurns = earlyTurnsMax
    calls.resends = undefined
    if (calls.early.length > 0) setTimer(context, ['calls', 'early'], earlyMs)
  }
  const waits = calls.early.findIndex(message => !hasEdits(context, message))
  if (waits !== 0 && calls.early.length > 0) {
    takeEarly(context, waits < 0 ? calls.early.length : waits)
    if (waits < 0) cancelTimer(context, ['calls', 'early'])
  }
  takeFromTabs(context)
  if (options.isVolatile) calls.unstored = calls.end
  else storeCalls(context)
  acknowledgeSaved(context)
  if (calls.unfinished > unfinished) calls.resends = undefined
  sendToTabs(context, options)
  if (server !== undefined) sendCalls(context, options)
  moveFence(context, options)
  if (calls.pause !== pause) for (const tab of tabsOf(context)) sendPause(context, tab)
  if (calls.acks.size > 0 && (acks.size === 0 || isNewServer)) setTimer(context, ['calls', 'ack'], ackMs)
}

/** A call is saved after the changes before it, and a result after its edits. So no crash separates them. */
function storeCalls(context: CallsContext): void {
  const { calls } = context
  for (; calls.unstored < calls.end; calls.unstored++) {
    const entry = champGet(calls.entries, calls.unstored)
    if (entry === undefined || !isDurable(entry) || entry.token !== undefined) continue
    if (!hasSavedCauses(context, entry)) break
    storeEntry(context, entry)
  }
  for (const [position] of champEntries(calls.unstoredResults)) {
    const entry = champGet(calls.entries, position)
    if (entry !== undefined && !hasSavedCauses(context, entry)) continue
    if (entry !== undefined) storeEntry(context, entry)
    calls.unstoredResults = champDelete(calls.unstoredResults, position)
  }
  if (calls.unstored < calls.end || calls.unstoredResults.size > 0) for (const of of classes) endDelay(context, of)
}

/** Writes finish in order, so one in flight counts. */
function hasSavedCauses(context: StepContext, { after }: Entry): boolean {
  return classes.every(of => {
    let unsaved = subtractContexts(shownOf(context, of).seen, savedOf(context, of))
    for (const disk of [context[of].disk, context.outbox[of].disk])
      if (disk?.writing) unsaved = subtractContexts(unsaved, disk.writing.seen)
    return after === undefined || contextsDisjoint(after[of], unsaved)
  })
}

/** Returns how many calls may be sent now, starting with this one. A server paces its own calls in its queue. */
function freeFor({ calls, self }: CallsContext, { timing, isSent, weight }: Entry): number {
  const inWindow = Math.ceil((windowWeight - calls.sentWeight) / weight)
  if (timing === undefined || isSent || calls.server === self) return inWindow
  return Math.min(inWindow, limitFor(calls.rounds, timing) - calls.sentCount)
}

/** The time that a call waits here counts so many times, because it also needs time for the server's queue. */
const waitFactor = 3

/** Only a call that no server can have is refused here. */
function* unsentTimings({ calls, moment }: CallsContext): Generator<Timing & { readonly entry: Entry }> {
  for (const entry of entriesFrom(calls, calls.unsent)) {
    const { sinceMs, deadlineAtMs } = (entry.isSent ? undefined : entry.timing) ?? noDeadline
    const waitedMs = waitFactor * (moment.monotonicMs - sinceMs)
    if (entry.result === undefined) yield { sinceMs: moment.monotonicMs - waitedMs, deadlineAtMs, entry }
  }
}

/** Refuses waiting calls that are short of time. The rest of a burst is still sent while the server takes calls. */
function refuseLate(context: CallsContext): void {
  const { calls, moment } = context
  const [first] = unsentTimings(context)
  const free = first === undefined ? 0 : freeFor(context, first.entry)
  const { started, refused } = admit(calls.rounds.pace, unsentTimings(context), free, moment.monotonicMs)
  if (started.length > 0 || calls.isRefusing) for (const { entry } of refused) finish(context, entry, overloadedResult)
}

/** Returns the time that the server has for a call: the rest of its deadline, without the time on the network. */
function leftMsOf({ calls, moment, outbox }: CallsContext, { ask, timing = noDeadline }: Entry): number | undefined {
  const leftMs = timing.deadlineAtMs - moment.monotonicMs
  if (ask.mode !== 'run' || leftMs > leftMsMax) return undefined
  // The handshake may have included a slow authorization.
  const handshakeMs = outbox.contacts.get(calls.server as string)?.event.roundTripMs ?? 0
  const networkMs = Math.min(handshakeMs, calls.rounds.pace.baseMs, (timing.deadlineAtMs - timing.sinceMs) / 3)
  return Math.max(1, Math.floor(leftMs - networkMs))
}

function sendCalls(context: CallsContext, options: NodeOptions): void {
  const { calls, moment } = context
  if (calls.isFull) refuseLate(context)
  calls.isFull = false
  for (; calls.unsent < calls.end; calls.unsent++) {
    const entry = champGet(calls.entries, calls.unsent)
    if (entry === undefined || entry.result !== undefined) continue
    if (entry.heldBy !== undefined) break
    calls.isFull = freeFor(context, entry) <= 0
    if (calls.isFull || (entry.ask.mode === 'run' && isBehindChanges(context, options, entry))) break
    calls.sentWeight += entry.weight
    calls.sentCount++
    const firstSend = { connection: calls.connection, atMs: moment.monotonicMs, load: calls.sentCount }
    if (!entry.isSent) setEntry(context, { ...entry, isSent: true, firstSend })
    if (!entry.isSent || !isEarly(context, entry.ask.operation))
      sendToServer(context, entry.ask, leftMsOf(context, entry))
  }
  if (calls.sentWeight !== 0 && calls.resends === undefined) scheduleResend(context, 0)
}

function scheduleResend(context: CallsContext, resends: number): void {
  context.calls.resends = resends
  setTimer(context, ['calls', 'resend'], resendMs << Math.min(3, resends))
}
