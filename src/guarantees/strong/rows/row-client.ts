/**
 * A client's operations on registers with maps or sets: it asks one member at a time, until that confirms a read or a
 * write.
 *
 * The operations of one register run in order. A write is `failed` only if each copy of it was answered. Members of
 * release 0.1 do not know these messages, so their clients take turns with whole values (`consensus/proposer.ts`).
 */

import { failed, type OperationId, type Outcome, ok, unknown } from '../../../core/base/outcome'
import { orderedMap } from '../../../core/collections/ordered-map'
import { votersOf } from '../../../protocol/base/members'
import { cancelTimer, reply, setTimer } from '../../../protocol/kernel/effects'
import type { NodeReply, RequestEvent } from '../../../protocol/kernel/node-event'
import type { TypedField } from '../../membership/field-types'
import { isLineBusy } from '../../membership/in-transit'
import {
  admissionProblem,
  countRun,
  hasVote,
  isVoter,
  newAttempt,
  runOf,
  timeOf,
  withoutRun,
  withRun,
} from '../../membership/operations'
import { answerWaitMs, giveUpAtMs, isReached, reachedAmong } from '../../membership/round-trips'
import { receiveInWindow, sendNow } from '../../membership/send-window'
import { LogTail } from '../../row-log/row-log'
import { withDeadline } from '../consensus/deadlines'
import { requestStrong } from '../consensus/proposer'
import { isEarlierRelease } from '../consensus/short-votes'
import { versionsKnownTo, withShortLogs } from '../register/field-data'
import { type RowsAnswer, type RowsAsk, type StrongMessage, type StrongRequest, signal } from '../register/messages'
import { bytesOfAll, entryIn, type RegisterValue } from '../register/register-value'
import {
  answeredFields,
  noCopy,
  type RowCall,
  type RowCopy,
  type RowsOperation,
  replacing,
} from '../register/row-state'
import { type StrongContext, type StrongSettings, setRows, workOn } from '../register/state'
import type { Entries } from '../register/state-diff'
import { nextAttempt } from './row-attempt'

/**
 * A register forgets its oldest writers. So a write includes the register's operation count from at most this long ago.
 * A retry uses it to prove that the write was not applied.
 */
const placeMs = 10_000
/**
 * The operation ends after this many conflicts, unless its caller has a deadline. Even rows that are reserved for it
 * can conflict with the members' own changes.
 */
const answersMax = 100
/** The extra wait for a connected member, which sends a heartbeat twice a second while it is busy. */
const busyMs = 1000
const recentBytesMax = 16 * 1024
/** A longer patch is sent only after a member has confirmed its rows, since a wrong guess would send it twice. */
const guessBytesMax = 64 * 1024

const nothing: RegisterValue = {}

const callsOf = ({ strong }: StrongContext): readonly RowCall[] => strong.rows.calls
const copyOf = ({ strong }: StrongContext, key: string): RowCopy => strong.rows.copies.get(key) ?? noCopy()
const timerOf = ({ attempt }: RowCall) => ['strong', 'call', attempt] as const

export function setCopy(context: StrongContext, key: string, parts: Partial<RowCopy>): void {
  setRows(context, { copies: context.strong.rows.copies.with(key, { ...copyOf(context, key), ...parts }) })
}

function keepFields(context: StrongContext, key: string, fields: readonly TypedField[], data: RegisterValue): void {
  setCopy(context, key, { whole: replacing(copyOf(context, key).whole, fields, data) })
}

function update(context: StrongContext, call: RowCall, parts: Partial<RowCall>): RowCall {
  const next = { ...call, ...parts }
  setRows(context, { calls: withRun(callsOf(context), next) })
  return next
}

/** Returns true if this node has to send whole values: it votes itself, or a member is of an earlier release. */
function needsProposer(context: StrongContext): boolean {
  return (
    context.isRemoved || hasVote(context) || votersOf(context.members).some(name => isEarlierRelease(context, name))
  )
}

/** Starts a request of this client, or queues it. Returns false if it is for `consensus/proposer.ts`. */
export function requestsRows(
  context: StrongContext,
  settings: StrongSettings,
  event: RequestEvent<StrongRequest>,
): boolean {
  const { operation: id, request, isRetry = false } = event
  if (request.kind === 'members' || request.rows === undefined) return false
  const calls = callsOf(context)
  const same = calls.find(call => call.id === id && !call.isAbandoned)
  if (same !== undefined) {
    // Between the two requests, the caller may have asked another store.
    if (isRetry) update(context, same, { open: same.open + 1, since: 0 })
    return true
  }

  const isQueued = calls.some(call => call.request.key === request.key)
  if (!isQueued && (needsProposer(context) || workOn(context, request.key).length > 0)) return false

  const nowMs = timeOf(context)
  const open = isRetry && request.kind === 'update' ? 1 : 0
  const call: RowCall = {
    id,
    request: request as RowsOperation,
    attempt: newAttempt(context, context.voting.runs),
    startMs: nowMs,
    ask: undefined,
    whole: nothing,
    partial: undefined,
    made: nothing,
    scope: request.kind === 'read' ? 'plain' : 'rows',
    answers: 0,
    fetches: 0,
    open,
    since: open > 0 ? (request.since ?? 0) : undefined,
    to: undefined,
    refusedBy: [],
    reason: undefined,
    aliveMs: nowMs,
    misses: 0,
  }
  const problem = admissionProblem(context, calls.length, settings.operationsMax)
  if (problem !== undefined) {
    reply(context, id, failureOf(call, problem))
    return true
  }
  countRun(context)
  setRows(context, { calls: [...calls, call] })
  if (!isQueued) begin(context, settings, call)
  return true
}

const failureOf = ({ id, open }: RowCall, reason: string): Outcome<never> =>
  open > 0 ? unknown(id, reason) : failed(reason)

function begin(context: StrongContext, settings: StrongSettings, call: RowCall): void {
  const { key, rows } = call.request
  const { whole, recent, place, aliveMs, late } = copyOf(context, key)
  if (late?.id === call.id) {
    finish(context, settings, call, late.outcome)
    return
  }
  const nowMs = timeOf(context)
  const hasCopy = rows.fields.some(({ name }) => entryIn(whole, name) !== undefined)
  const { known = nothing } = rows
  const onlySaved = rows.fields.filter(({ name }) => !Object.hasOwn(whole, name) && Object.hasOwn(known, name))
  const copy = hasCopy && onlySaved.length > 0 ? replacing(whole, onlySaved, known) : whole
  askNext(context, settings, {
    ...call,
    whole: hasCopy ? copy : known,
    partial: hasCopy ? undefined : recent.get((rows.fields[0] as TypedField).name),
    since: call.since ?? (nowMs - aliveMs < placeMs ? place : undefined),
    startMs: nowMs,
    aliveMs: nowMs,
  })
}

const hasLongPatch = (entries: Entries): boolean =>
  Object.values(entries).some(
    entry => entry instanceof LogTail && entry.patches.some(({ length }) => length > guessBytesMax),
  )

/** Runs the recipe on what the call has now, and sends the result. */
function askNext(context: StrongContext, settings: StrongSettings, call: RowCall): void {
  const { id: operation, attempt, request, since, to } = call
  const { uses, run, scope, fetches } = nextAttempt(call, versionsKnownTo(context), timeOf(context))
  const turnMs = call.answers === 0 ? 0 : answerWaitMs(context, to === undefined ? [] : [to])
  const isBlind = call.answers === 0 && call.whole === nothing
  const canWrite = run !== undefined && since !== undefined && !(isBlind && hasLongPatch(run.entries))
  const write = canWrite ? { entries: run.entries, result: run.result, since, turnMs } : undefined
  const name = { operation, attempt, call: (call.ask?.name.call ?? 0) + 1 }
  const ask: RowsAsk = { to: 'strong', kind: 'rows ask', key: request.key, name, uses, write }
  const next = update(context, call, { ask, scope, fetches, made: run?.data ?? nothing, refusedBy: [], misses: 0 })
  sendAsk(context, settings, next, to)
}

/** Returns the members that can be asked now. All clients prefer the same one, so that members do not compete. */
function reachable(context: StrongContext, { isReliable }: StrongSettings): readonly string[] {
  const voters = votersOf(context.members)
  return isReliable ? reachedAmong(context, voters) : voters
}

function sendAsk(context: StrongContext, settings: StrongSettings, call: RowCall, wanted: string | undefined): void {
  if (call.isAbandoned) {
    finish(context, settings, call, cancelled(context, call))
    return
  }
  if (needsProposer(context)) {
    handOver(context, settings, call.request.key)
    return
  }
  const members = reachable(context, settings)
  const to = wanted !== undefined && members.includes(wanted) ? wanted : members[0]
  const ask = call.ask as RowsAsk
  const open = call.open + (to !== undefined && ask.write !== undefined ? 1 : 0)
  if (to !== undefined) sendNow(context, to, withDeadline(context, to, ask, call.request))
  wait(context, settings, update(context, call, { to, open }))
}

function wait(context: StrongContext, { isReliable }: StrongSettings, call: RowCall): void {
  const { to, misses } = call
  setTimer(
    context,
    timerOf(call),
    answerWaitMs(context, to === undefined ? [] : [to], misses) + (isReliable && to ? busyMs : 0),
  )
}

/** Passes the operations of a register to the proposer, in their order. */
function handOver(context: StrongContext, settings: StrongSettings, key: string): void {
  const calls = callsOf(context)
  setRows(context, { calls: calls.filter(call => call.request.key !== key) })
  for (const call of calls.filter(each => each.request.key === key)) {
    cancelTimer(context, timerOf(call))
    requestStrong(context, settings, {
      kind: 'request',
      operation: call.id,
      request: call.request,
      isRetry: call.open > 0,
      ...context.moment,
    })
  }
}

/** Ends an operation without a reply, and starts the next one of its register. */
function remove(context: StrongContext, settings: StrongSettings, call: RowCall): void {
  const calls = withoutRun(callsOf(context), call)
  setRows(context, { calls })
  cancelTimer(context, timerOf(call))
  const next = calls.find(each => each.request.key === call.request.key)
  if (next !== undefined && next.ask === undefined) begin(context, settings, next)
}

function finish(context: StrongContext, settings: StrongSettings, call: RowCall, outcome: Outcome<NodeReply>): void {
  if (!call.isAbandoned) reply(context, call.id, outcome)
  else if (outcome.kind === 'ok' && call.request.kind === 'update')
    setCopy(context, call.request.key, { late: { id: call.id, outcome } })
  remove(context, settings, call)
}

/** Cancels an operation. Returns undefined if this file does not run it. */
export function cancelCall(
  context: StrongContext,
  settings: StrongSettings,
  id: OperationId,
): Outcome<NodeReply> | undefined {
  const call = callsOf(context).find(each => each.id === id && !each.isAbandoned)
  if (call === undefined) return undefined
  if (isLineBusy(context, call.to)) {
    update(context, call, { isAbandoned: true })
    return failureOf(call, 'The data is still in transit.')
  }
  const outcome = cancelled(context, call)
  remove(context, settings, call)
  return outcome
}

/** Handles a member's message about an operation of this client. Returns false for any other message. */
export function receivesForCall(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): boolean {
  const { kind, name } = message
  const { attempt, call: number } = name
  const known = runOf(callsOf(context), attempt)
  if (known === undefined && kind !== 'rows answer') return false
  const isMember = isVoter(context, from)
  if (kind !== 'queued') receiveInWindow(context, from, name)
  if (known?.ask?.name.call !== number || !isMember) {
    if (kind === 'rows answer' && isMember) keepLateAnswer(context, settings, message)
    return true
  }
  const call = { ...known, aliveMs: timeOf(context), misses: 0 }
  // The member has made sure that this copy of the write will never be applied.
  const answered = { ...call, open: known.ask.write === undefined ? call.open : Math.max(0, call.open - 1) }
  // A refusal is no progress, so it does not postpone giving up.
  const refuse = (next: RowCall, reason?: string) =>
    refused(context, settings, { ...next, aliveMs: known.aliveMs }, from, reason)
  if (kind === 'queued' && from === call.to) wait(context, settings, update(context, call, { queuedMs: call.aliveMs }))
  else if (kind === 'denied') finish(context, settings, call, failureOf(answered, message.reason))
  else if (kind === 'refusal') refuse(answered)
  else if (kind === 'rows answer') {
    const { verdict } = message
    if (verdict.is === 'failed') refuse(answered, verdict.reason)
    else if (verdict.is === 'open') refuse(call, verdict.reason)
    else receiveAnswer(context, settings, answered, from, message)
  }
  return true
}

/** A member cannot serve the call. Without a reason, it does not have the register. */
function refused(
  context: StrongContext,
  settings: StrongSettings,
  before: RowCall,
  from: string,
  reason: string | undefined,
): void {
  const refusedBy = [...before.refusedBy, from]
  const call = update(context, before, { refusedBy, reason: reason ?? before.reason })
  if (from !== call.to) return
  const other = reachable(context, settings).find(name => !refusedBy.includes(name))
  const { otherwise, deadlineAtMs } = call.request
  if (other !== undefined) sendAsk(context, settings, call, other)
  else if (otherwise === 'queue' || (call.reason !== undefined && deadlineAtMs !== undefined))
    wait(context, settings, update(context, call, { to: undefined, refusedBy: [], misses: 4 }))
  else
    finish(
      context,
      settings,
      call,
      failureOf(call, call.reason ?? 'No member has this field. Too few replicas can be reached.'),
    )
}

function receiveAnswer(
  context: StrongContext,
  settings: StrongSettings,
  call: RowCall,
  from: string,
  answer: RowsAnswer,
): void {
  const { key, place, version, verdict } = answer
  const { request } = call
  const { fields } = request.rows
  const by = { got: 1, by: [from], refused: [] }
  setCopy(context, key, { place, aliveMs: call.aliveMs })
  if (verdict.is === 'done') {
    if (call.scope === 'rows') keepRecent(context, call)
    finish(context, settings, call, ok({ kind: 'updated', result: verdict.result, version, place }, by))
    return
  }
  if (verdict.is !== 'data') {
    finish(context, settings, call, unknown(call.id, verdict.reason))
    return
  }
  const versions = versionsKnownTo(context)
  const isPartial = verdict.partial.length > 0
  const data = answeredFields(fields, isPartial ? {} : call.whole, verdict.entries, versions)
  const whole = isPartial ? call.whole : (data ?? {})
  // A map is cached as a snapshot with patches. If this client cannot compact them, it drops them, and the next read
  // fetches a new snapshot.
  if (!isPartial) keepFields(context, key, fields, withShortLogs(fields, whole, versions) ?? {})
  if (request.kind === 'read' && data !== undefined) {
    const kept = copyOf(context, key).whole
    const shown = fields.every(({ name }) => entryIn(kept, name) !== undefined) ? replacing({}, fields, kept) : data
    finish(context, settings, call, ok({ kind: 'data', data: shown, version, place }, by))
  } else if (call.isAbandoned) finish(context, settings, call, cancelled(context, call))
  else if (call.answers >= answersMax && request.deadlineAtMs === undefined && request.otherwise !== 'queue')
    finish(
      context,
      settings,
      call,
      failureOf(call, `Other changes came first ${answersMax} times. Use fewer keys, or set a deadline.`),
    )
  else
    askNext(context, settings, {
      ...call,
      whole,
      partial: isPartial ? data : undefined,
      answers: call.answers + 1,
      to: from,
      scope: verdict.canPatch ? call.scope : 'plain',
      since: call.open === 0 ? place : call.since,
    })
}

function keepRecent(context: StrongContext, { request: { key, rows }, made }: RowCall): void {
  const { name } = rows.fields[0] as TypedField
  const { recent } = copyOf(context, key)
  const isUseful = entryIn(made, name) !== undefined && bytesOfAll(made) <= recentBytesMax
  setCopy(context, key, { recent: isUseful ? recent.with(name, made) : recent.without(name) })
}

/** A large map may arrive after its read has timed out. It is kept, so that the next read is short. */
function keepLateAnswer(context: StrongContext, { fields }: StrongSettings, { key, verdict }: RowsAnswer): void {
  if (verdict.is !== 'data' || verdict.partial.length > 0) return
  const { whole } = copyOf(context, key)
  const sent = fields.filter(({ name }) => Object.hasOwn(verdict.entries, name))
  const data = answeredFields(sent, whole, verdict.entries, versionsKnownTo(context))
  const isNew = sent.every(({ name }) => entryIn(whole, name) === undefined)
  if (data !== undefined && isNew) keepFields(context, key, sent, data)
}

/** A member has been silent, or a pause is over. */
export function callTimer(context: StrongContext, settings: StrongSettings, attempt: number): void {
  const before = runOf(callsOf(context), attempt)
  if (before?.ask === undefined) return
  if (isLineBusy(context, before.to)) {
    wait(context, settings, update(context, before, { aliveMs: timeOf(context) }))
    return
  }
  const call = update(context, before, { misses: before.misses + 1 })
  const { request, to } = call
  const voters = votersOf(context.members)
  const isOver =
    request.otherwise !== 'queue' && timeOf(context) >= giveUpAtMs(context, voters, 1, call.aliveMs, request)
  if (isOver || call.isAbandoned) {
    finish(context, settings, call, cancelled(context, call))
    return
  }
  const members = reachable(context, settings)
  const next = members[(members.indexOf(to as string) + 1) % members.length]
  // The connection is reliable, so a second copy would only add to the wait.
  if (settings.isReliable && to !== undefined && next === to) wait(context, settings, call)
  else sendAsk(context, settings, call, next)
}

function cancelled(context: StrongContext, call: RowCall): Outcome<never> {
  const { to, ask } = call
  // Releases the rows that the member may have reserved for this write.
  if (to !== undefined && ask?.write) signal(context, to, 'refusal', ask.name)
  return failureOf(call, call.reason ?? 'No member answered in time.')
}

/** A connection has opened or closed, or the members have changed. Operations without a member ask one soon. */
export function findMembers(context: StrongContext, peer?: string): void {
  const hasNewMember = peer !== undefined && isVoter(context, peer) && isReached(context, peer)
  for (const call of callsOf(context)) {
    const { to, ask } = call
    const keepsMember = to !== undefined && to !== peer && isVoter(context, to) && !needsProposer(context)
    if (ask === undefined || keepsMember) continue
    const aliveMs = hasNewMember ? timeOf(context) : call.aliveMs
    // Not in this step: a new connection takes messages only after it.
    setTimer(context, timerOf(update(context, call, { to: undefined, misses: 0, aliveMs })), 0)
  }
}

/** Forgets all data, because this client may no longer read some of it. */
export function dropCopies(context: StrongContext): void {
  for (const key of context.strong.rows.copies.keys()) setCopy(context, key, { whole: nothing, recent: orderedMap() })
}
