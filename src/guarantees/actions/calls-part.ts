/**
 * The client side of actions. It saves queued calls, sends each call after the changes made before it, and resends it
 * until it has a result. The server deduplicates calls by id.
 *
 * A tab without the storage lock passes its queued calls to the other tabs, so that they survive its reload.
 */

import { contextLeq, contextsDisjoint, subtractContexts } from '../../clocks/causal-context'
import { admit, allowedMs, type Timing } from '../../core/base/admission'
import type { OperationId } from '../../core/base/outcome'
import { champEntries, champGet, emptyChamp } from '../../core/collections/champ'
import { cancelTimer, send, setTimer } from '../../node/effects'
import { classes } from '../../node/node-message'
import type { NodeOptions } from '../../node/node-state'
import { savedOf, shownOf } from '../../node/outbox/context'
import { knownBy, unsentDots } from '../../node/outbox/queries'
import type { Part, StepContext } from '../../node/part'
import {
  acknowledgeSaved,
  addAck,
  addEntry,
  type Call,
  type CallsContext,
  dropOldResults,
  type Entry,
  entriesFrom,
  entryOf,
  isDurable,
  loadCalls,
  noCalls,
  releaseWeight,
  removeEntry,
  routeOf,
  setEntry,
  storeEntry,
  type WithCalls,
} from './calls'
import {
  type ActionsMessage,
  type Answer,
  actionsCodec,
  type CallRequest,
  type CallsMessage,
  callsCodec,
  failure,
  isFollowUp,
  isUnsavedRefusal,
  type Result,
  sendAnswers,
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
      // If the storage has action records, the call may have run before. A queued call gets no answer, so it waits
      // until the server has actions again.
      if (ask === undefined || isFollowUp(ask.operation) || (context.hadActions && ask.isQueued)) return
      const answers = [{ operation: ask.operation, ...(context.hadActions ? unknownResult : failure)(noActions) }]
      sendAnswers(context, from, answers)
    },
  }
}

/** A request from the store. Setting `to` makes a node that has not made a call yet add this module first. */
export type CallsRequest = { readonly to?: 'calls' } & (
  | { readonly kind: 'call'; readonly call: Call }
  /** The calls of the node that this one replaces. */
  | { readonly kind: 'adopt'; readonly calls: readonly Call[] }
  /** Ends a call that is not queued. It fails with the reason if no server can have it. */
  | { readonly kind: 'withdraw'; readonly operation: OperationId; readonly reason: string }
  /** Acknowledges the result of a follow-up (an action that another action scheduled with `later`). */
  | { readonly kind: 'acknowledge'; readonly operation: OperationId }
  | { readonly kind: 'flush' }
)

type CallsTimer = readonly ['calls', 'resend' | 'ack' | 'early']

/** Calls are sent again if the oldest has no result after this time, which doubles up to three times. */
const resendMs = 4000
/** An acknowledgement waits this long to piggyback on a call. */
const ackMs = 1000
/** On an idle line, a result waits this long for its edits, which a store with an older schema may never apply. */
const earlyMs = 2000
/** After a download or a reconnect it waits so many times more, since more data may follow. */
const earlyTurnsMax = 4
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
    requests: ['call', 'adopt', 'withdraw', 'acknowledge', 'flush'],
    initial: { calls: noCalls() },
    codec: callsCodec,
    start: (context, event) => loadCalls(draft(context), event),
    request: (context, { request: given }) => request(draft(context), options, given),
    message: (context, from, message) => receive(draft(context), options, from, message),
    timer: (context, [, name]) => onTimer(draft(context), options, name),
    connected: (context, { peer }) => forget(draft(context), peer),
    disconnected: (context, peer) => forget(draft(context), peer),
    followUp(context) {
      const { unfinished, end, acks, server } = context.calls
      if (unfinished === end && (acks.size === 0 || server !== undefined)) return false
      const { length } = context.local
      advance(draft(context), options)
      return context.local.length > length
    },
    handOver: ({ calls }) => [{ to: 'calls', kind: 'adopt', calls: [...entriesFrom(calls, calls.oldest)] }],
  }
}

function request(context: CallsContext, options: NodeOptions, given: CallsRequest): void {
  if (given.kind === 'adopt')
    // If this node has lost the storage, another tab now holds it, and has loaded the same calls.
    for (const call of given.calls)
      addCall(context, options, {
        ...call,
        isShared: call.isShared || (options.isVolatile === true && isDurable(call)),
      })
  else if (given.kind === 'call') {
    addCall(context, options, given.call)
    dropOldResults(context)
  } else if (given.kind === 'withdraw') {
    const entry = entryOf(context.calls, given.operation)
    if (entry === undefined || entry.result !== undefined || entry.ask.isQueued) return
    if (!entry.isSent || entry.ask.mode === 'look') finish(context, options, entry, failure(given.reason))
    else setEntry(context, { ...entry, isGivenUp: true, ask: { ...entry.ask, mode: 'withdraw', args: undefined } })
  } else {
    if (given.kind === 'acknowledge') addAck(context.calls, given.operation)
    sendToServer(context, undefined)
  }
}

/** Adds a call, unless this store has it already. An `unknown` result is asked for again. */
function addCall(context: CallsContext, options: NodeOptions, call: Call): void {
  const known = entryOf(context.calls, call.ask.operation)
  const isOpen = known?.result === undefined
  const isBetter = isOpen ? known?.ask.mode === 'look' && call.ask.mode !== 'look' : known.result?.kind === 'unknown'
  if (known === undefined || isBetter) {
    if (known !== undefined) removeEntry(context, known)
    addEntry(context, call)
  } else if (isOpen && call.result !== undefined) finish(context, options, known, call.result)
  else if (isOpen && call.ask.mode === 'run' && known.ask.mode === 'withdraw')
    setEntry(context, { ...known, timing: call.timing, ask: { ...call.ask, isQueued: false } })
}

function tabsOf({ outbox }: StepContext): readonly string[] {
  const tabs: string[] = []
  if (outbox.role === 'follower') for (const [name, { event }] of outbox.contacts) if (event.isTab) tabs.push(name)
  return tabs
}

function sendToTab(context: CallsContext, tab: string, { ask, result }: Entry): void {
  const answers = result === undefined ? [] : [{ operation: ask.operation, ...result }]
  sendAnswers(context, tab, answers, undefined, result ? undefined : ask)
}

function finish(context: CallsContext, options: NodeOptions, entry: Entry, result: Result): void {
  releaseWeight(context, entry)
  const finished = { ...entry, ask: { ...entry.ask, args: undefined }, after: undefined, result }
  if (isDurable(entry) && !options.isVolatile) storeEntry(context, finished)
  else setEntry(context, finished)
  if (entry.isShared && isDurable(entry) && result.kind !== 'unknown')
    for (const tab of tabsOf(context)) sendToTab(context, tab, finished)
}

function takeAnswers(context: CallsContext, options: NodeOptions, answers: readonly Answer[]): void {
  for (const { operation, kind, value } of answers) {
    const entry = entryOf(context.calls, operation)
    const isNews = entry?.result === undefined || (entry.result.kind === 'unknown' && kind !== 'unknown')
    if (entry === undefined || !isNews) continue
    if (isUnsavedRefusal({ kind, value })) takeRefusal(context, options, entry)
    else finish(context, options, entry, { kind, value })
  }
}

/**
 * A refusal that is not saved binds only the server of this connection, and only until it crashes. If another copy of
 * the call may exist, a retry makes the server save it.
 */
function takeRefusal(context: CallsContext, options: NodeOptions, entry: Entry): void {
  const { connection, unsent } = context.calls
  if (entry.firstSend?.connection === connection && !entry.isGivenUp) finish(context, options, entry, overloadedResult)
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
  if (from === calls.server) {
    measure(context, message)
    const mayPass = calls.early.length === 0 || (isSyncing(context) && !repeatsEarly(context, message))
    if (mayPass && hasEdits(context, message)) takeAnswers(context, options, message.answers)
    else if (calls.unfinished < calls.end && calls.early.length < earlyMax) {
      if (calls.early.length === 0) {
        calls.earlyTurns = 0
        setTimer(context, ['calls', 'early'], earlyMs)
      }
      calls.early = [...calls.early, message]
    }
  } else if (context.outbox.contacts.get(from)?.event.isTab) {
    takeAnswers(context, options, message.answers)
    if (message.handed !== undefined) receiveHanded(context, options, from, message.handed)
  }
}

/** Bounds the buffered result messages. One window of calls in flight never causes this many. */
const earlyMax = 2048

const isSyncing = ({ outbox: { upstream }, traffic }: StepContext): boolean =>
  upstream !== undefined && traffic.isBusy(upstream, 'data')

const isEarly = ({ calls }: CallsContext, operation: OperationId): boolean =>
  calls.early.some(({ answers }) => answers.some(answer => answer.operation === operation))

const repeatsEarly = (context: CallsContext, { answers }: CallsMessage): boolean =>
  answers.some(({ operation }) => isEarly(context, operation))

/** Stops waiting for edits once the server sends no more data. Without a server, the next connection decides. */
function checkEarly(context: CallsContext, options: NodeOptions): void {
  const { calls } = context
  if (calls.server === undefined) return
  calls.earlyTurns = isSyncing(context) ? earlyTurnsMax : calls.earlyTurns - 1
  if (calls.earlyTurns >= 0) setTimer(context, ['calls', 'early'], earlyMs)
  else takeEarly(context, options, calls.early.length)
}

const hasEdits = (context: StepContext, { dots }: CallsMessage): boolean =>
  dots === undefined || classes.every(of => contextLeq(dots[of], shownOf(context, of).seen))

/**
 * Handles a call from another tab. The tab that holds the storage saves it if it is queued. Any tab that already has
 * the call answers a request for its result.
 */
function receiveHanded(context: CallsContext, options: NodeOptions, tab: string, ask: CallRequest): void {
  const known = entryOf(context.calls, ask.operation)
  const call = { ask, timeMs: context.moment.wallMs, isShared: true, isSent: true, result: undefined }
  if (known?.result !== undefined && known.result.kind !== 'unknown') sendToTab(context, tab, known)
  else if (ask.mode !== 'look') {
    if (ask.isQueued && (!options.isVolatile || known !== undefined)) addCall(context, options, call)
  } else if (known !== undefined && known.result === undefined && isDurable(known)) {
    setEntry(context, { ...known, isShared: true })
    sendToTab(context, tab, known)
  }
}

function forget({ calls }: CallsContext, peer: string): void {
  if (calls.server === peer) calls.server = undefined
  if (calls.unhanded.has(peer)) calls.unhanded = new Map([...calls.unhanded].filter(([name]) => name !== peer))
}

function onTimer(context: CallsContext, options: NodeOptions, name: CallsTimer[1]): void {
  const { calls } = context
  if (name === 'ack') sendToServer(context, undefined)
  else if (name === 'early') checkEarly(context, options)
  else if (calls.sentWeight === 0 || calls.server === undefined) calls.resends = undefined
  else {
    scheduleResend(context, (calls.resends ?? 0) + 1)
    if (!context.traffic.isBusy(calls.server, 'calls')) rewind(context)
  }
}

/** Applies the first `count` of the results that were waiting for their edits. */
function takeEarly(context: CallsContext, options: NodeOptions, count: number): void {
  const { early } = context.calls
  context.calls.early = early.slice(count)
  for (const { answers } of early.slice(0, count)) takeAnswers(context, options, answers)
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
  const { acks, unfinished } = calls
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
    takeEarly(context, options, waits < 0 ? calls.early.length : waits)
    if (waits < 0) cancelTimer(context, ['calls', 'early'])
  }
  if (!options.isVolatile) storeCalls(context)
  acknowledgeSaved(context)
  if (calls.unfinished > unfinished) calls.resends = undefined
  for (const tab of tabsOf(context)) handCalls(context, options, tab)
  if (server !== undefined) sendCalls(context, options)
  if (calls.acks.size > 0 && (acks.size === 0 || isNewServer)) setTimer(context, ['calls', 'ack'], ackMs)
}

/** A call is saved after the changes before it, so no crash leaves it without them. */
function storeCalls(context: CallsContext): void {
  const { calls } = context
  for (; calls.unstored < calls.end; calls.unstored++) {
    const entry = champGet(calls.entries, calls.unstored)
    if (entry === undefined || !isDurable(entry) || entry.token !== undefined) continue
    const { after } = entry
    const isSaved = (of: 'eventual' | 'causal'): boolean =>
      !after || contextsDisjoint(after[of], subtractContexts(shownOf(context, of).seen, savedOf(context, of)))
    if (!classes.every(isSaved)) return
    storeEntry(context, entry)
  }
}

/** Returns true if some change before a call has reached neither the server nor, if one is named, this tab. */
function isBehindChanges(context: CallsContext, options: NodeOptions, { after }: Entry, tab?: string): boolean {
  return classes.some(of => {
    if (after === undefined || !context.outbox[of].follower?.hasPending) return false
    const dots = tab === undefined ? after[of] : subtractContexts(after[of], knownBy(context as never, of, tab))
    return !contextsDisjoint(dots, unsentDots(context as never, options, of))
  })
}

function handCalls(context: CallsContext, options: NodeOptions, tab: string): void {
  const { calls } = context
  let position = Math.max(calls.unhanded.get(tab) ?? 0, calls.unfinished)
  for (; position < calls.end; position++) {
    const entry = champGet(calls.entries, position)
    if (entry === undefined || entry.result !== undefined) continue
    if (entry.ask.mode !== 'look') {
      if (!(options.isVolatile && entry.isShared && isDurable(entry))) continue
      if (isBehindChanges(context, options, entry, tab)) break
    }
    sendToTab(context, tab, entry)
  }
  if (position !== calls.unhanded.get(tab)) calls.unhanded = new Map(calls.unhanded).set(tab, position)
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
function refuseLate(context: CallsContext, options: NodeOptions): void {
  const { calls, moment } = context
  const [first] = unsentTimings(context)
  const free = first === undefined ? 0 : freeFor(context, first.entry)
  const { started, refused } = admit(calls.rounds.pace, unsentTimings(context), free, moment.monotonicMs)
  if (started.length > 0 || calls.isRefusing)
    for (const { entry } of refused) finish(context, options, entry, overloadedResult)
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
  if (calls.isFull) refuseLate(context, options)
  calls.isFull = false
  for (; calls.unsent < calls.end; calls.unsent++) {
    const entry = champGet(calls.entries, calls.unsent)
    if (entry === undefined || entry.result !== undefined) continue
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
