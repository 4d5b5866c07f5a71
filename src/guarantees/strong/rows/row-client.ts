/**
 * A client's operations on registers with maps or sets: it asks one member at a time, until that confirms a read or a
 * write. This file handles the events, and `row-calls.ts` has the states. See docs/internals/strong-maps.md.
 *
 * The operations of one register run in order. Members of release 0.1 do not know these messages, so their clients take
 * turns with whole values (`consensus/proposer.ts`).
 */

import { type OperationId, type Outcome, ok, unknown } from '../../../core/base/outcome'
import { votersOf } from '../../../protocol/base/members'
import { nowMs, reply, setTimer } from '../../../protocol/kernel/effects'
import type { NodeReply, RequestEvent } from '../../../protocol/kernel/node-event'
import { isLineBusy } from '../../membership/in-transit'
import { admissionProblem, countRun, isVoter, newAttempt, runOf } from '../../membership/operations'
import { giveUpAtMs, isReached } from '../../membership/round-trips'
import { receiveInWindow } from '../../membership/send-window'
import { versionsKnownTo, withShortLogs } from '../register/field-data'
import { entryIn } from '../register/register-value'
import {
  answeredFields,
  type RowCall,
  type RowsOperation,
  replacing,
  type StartedCall,
  type WaitingCall,
} from '../state/row-state'
import { type StrongContext, type StrongSettings, setRows, workOn } from '../state/strong-state'
import type { RowsAnswer, StrongMessage, StrongRequest } from '../wire/messages'
import { copyOf, keepFields, keepLateAnswer, keepRecent, setCopy } from './row-cache'
import {
  askNext,
  begin,
  callsOf,
  failureOf,
  finish,
  giveUp,
  isAbandoned,
  needsProposer,
  paused,
  reachable,
  releaseRows,
  remove,
  sendAsk,
  setCall,
  timerOf,
  unanswered,
  wait,
} from './row-calls'

/**
 * The operation ends after this many conflicts, unless its caller has a deadline. Even rows that are reserved for it
 * can conflict with the members' own changes.
 */
const answersMax = 100
/** After all members have refused, a call pauses as long as it would wait after this many timeouts. */
const refusedMisses = 4

type DataVerdict = Extract<RowsAnswer['verdict'], { readonly is: 'data' }>

/** Returns the call of an operation whose caller still waits. */
const callOf = (context: StrongContext, id: OperationId): RowCall | undefined =>
  callsOf(context).find(call => call.id === id && !isAbandoned(call))

const hasCallOn = (context: StrongContext, key: string): boolean =>
  callsOf(context).some(call => call.request.key === key)

/** Returns true if a request is for this client, and false if it is for `consensus/proposer.ts`. */
export function isRowRequest(context: StrongContext, { operation, request }: RequestEvent<StrongRequest>): boolean {
  if (request.kind === 'members' || request.rows === undefined) return false
  if (callOf(context, operation) !== undefined || hasCallOn(context, request.key)) return true
  return !needsProposer(context) && workOn(context, request.key).length === 0
}

/** Starts or queues a request for which `isRowRequest` holds. */
export function requestRows(
  context: StrongContext,
  settings: StrongSettings,
  event: RequestEvent<StrongRequest>,
): void {
  const { operation: id, isRetry = false } = event
  const request = event.request as RowsOperation
  const same = callOf(context, id)
  if (same !== undefined) {
    // Between the two requests, the caller may have asked another store.
    if (isRetry) setCall(context, { ...same, open: same.open + 1, since: 0 })
    return
  }
  const isResumed = isRetry && request.kind === 'update'
  const call: WaitingCall = {
    state: 'waiting',
    id,
    request,
    attempt: newAttempt(context, context.voting.runs),
    open: isResumed ? 1 : 0,
    since: isResumed ? (request.since ?? 0) : undefined,
  }
  const calls = callsOf(context)
  const problem = admissionProblem(context, calls.length, settings.operationsMax)
  if (problem !== undefined) {
    reply(context, id, failureOf(call, problem))
    return
  }
  const isFirst = !hasCallOn(context, request.key)
  countRun(context)
  setRows(context, { calls: [...calls, call] })
  if (isFirst) begin(context, settings, call)
}

/** Cancels an operation. Returns undefined if this client does not run it. */
export function cancelCall(
  context: StrongContext,
  settings: StrongSettings,
  id: OperationId,
): Outcome<NodeReply> | undefined {
  const call = callOf(context, id)
  if (call === undefined) return undefined
  if (call.state === 'asking' && isLineBusy(context, call.to)) {
    setCall(context, { ...call, isAbandoned: true })
    return failureOf(call, 'The data is still in transit.')
  }
  releaseRows(context, call)
  remove(context, settings, call)
  return unanswered(call)
}

/** Returns true if a message is about an operation of this client, which may have ended. */
export const isForCall = (context: StrongContext, { kind, name }: StrongMessage): boolean =>
  kind === 'rows answer' || runOf(callsOf(context), name.attempt) !== undefined

/** Handles a message for which `isForCall` holds. Only a member's response to the latest request counts. */
export function receiveForCall(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): void {
  const { name } = message
  const call = runOf(callsOf(context), name.attempt)
  if (message.kind !== 'queued') receiveInWindow(context, from, name)
  if (!isVoter(context, from)) return
  if (call === undefined || call.state === 'waiting' || call.ask.name.call !== name.call) {
    if (message.kind === 'rows answer') keepLateAnswer(context, settings, message)
    return
  }
  const now = nowMs(context)
  switch (message.kind) {
    case 'queued':
      if (from === call.to) wait(context, settings, { ...call, aliveMs: now, queuedMs: now, misses: 0 })
      return
    case 'denied':
      finish(context, settings, call, failureOf(withCopyAnswered(call), message.reason))
      return
    case 'refusal':
      receiveRefusal(context, settings, withCopyAnswered(call), from, undefined)
      return
    case 'rows answer':
      receiveAnswer(context, settings, call, from, message)
      return
    default:
      // No other message responds to `rows ask`.
      return
  }
}

/** Returns a call after a member has made sure that its copy of the write will not be applied later. */
const withCopyAnswered = (call: StartedCall): StartedCall =>
  call.ask.write === undefined ? call : { ...call, open: Math.max(0, call.open - 1) }

function receiveAnswer(
  context: StrongContext,
  settings: StrongSettings,
  before: StartedCall,
  from: string,
  answer: RowsAnswer,
): void {
  const { key, place, version, verdict } = answer
  if (verdict.is === 'failed' || verdict.is === 'open') {
    receiveRefusal(context, settings, verdict.is === 'open' ? before : withCopyAnswered(before), from, verdict.reason)
    return
  }
  const call = { ...withCopyAnswered(before), aliveMs: nowMs(context) }
  setCopy(context, key, { place, aliveMs: call.aliveMs })
  switch (verdict.is) {
    case 'done':
      if (call.scope === 'rows') keepRecent(context, call)
      finish(context, settings, call, confirmedBy(from, { kind: 'updated', result: verdict.result, version, place }))
      return
    case 'lost':
      finish(context, settings, call, unknown(call.id, verdict.reason))
      return
    case 'data':
      receiveData(context, settings, call, from, answer, verdict)
      return
  }
}

const confirmedBy = (member: string, value: NodeReply): Outcome<NodeReply> =>
  ok(value, { got: 1, by: [member], refused: [] })

/** Completes a read, or runs the recipe of a write again on the member's data. */
function receiveData(
  context: StrongContext,
  settings: StrongSettings,
  call: StartedCall,
  from: string,
  { key, place, version }: RowsAnswer,
  verdict: DataVerdict,
): void {
  const { request } = call
  const { fields } = request.rows
  const versions = versionsKnownTo(context)
  const isPartial = verdict.partial.length > 0
  const data = answeredFields(fields, isPartial ? {} : call.whole, verdict.entries, versions)
  const whole = isPartial ? call.whole : (data ?? {})
  // If this client cannot compact the patches of a map, it drops them, and the next read fetches a new snapshot.
  if (!isPartial) keepFields(context, key, fields, withShortLogs(fields, whole, versions) ?? {})

  if (request.kind === 'read' && data !== undefined) {
    const kept = copyOf(context, key).whole
    const shown = fields.every(({ name }) => entryIn(kept, name) !== undefined) ? replacing({}, fields, kept) : data
    finish(context, settings, call, confirmedBy(from, { kind: 'data', data: shown, version, place }))
  } else if (call.isAbandoned) giveUp(context, settings, call)
  else if (call.answers >= answersMax && request.deadlineAtMs === undefined && request.otherwise !== 'queue') {
    const reason = `Other changes came first ${answersMax} times. Use fewer keys, or set a deadline.`
    finish(context, settings, call, failureOf(call, reason))
  } else {
    const next: StartedCall = {
      ...call,
      whole,
      partial: isPartial ? data : undefined,
      answers: call.answers + 1,
      scope: verdict.canPatch ? call.scope : 'plain',
      since: call.open === 0 ? place : call.since,
    }
    askNext(context, settings, next, from)
  }
}

/**
 * A member cannot serve the call. Without a reason, it does not have the register. A refusal is no progress, so it does
 * not postpone giving up.
 */
function receiveRefusal(
  context: StrongContext,
  settings: StrongSettings,
  before: StartedCall,
  from: string,
  given: string | undefined,
): void {
  const refusedBy = [...before.refusedBy, from]
  const reason = given ?? before.reason
  const call = setCall(context, { ...before, refusedBy, reason, misses: 0 })
  if (from !== call.to) return
  const other = reachable(context, settings).find(name => !refusedBy.includes(name))
  const { otherwise, deadlineAtMs } = call.request
  if (other !== undefined) sendAsk(context, settings, call, other)
  else if (otherwise === 'queue' || (reason !== undefined && deadlineAtMs !== undefined))
    wait(context, settings, { ...paused(call), refusedBy: [], misses: refusedMisses })
  else finish(context, settings, call, failureOf(call, reason ?? noMemberHasField))
}

const noMemberHasField = 'No member has this field. Too few replicas can be reached.'

/** A member has been silent, or a pause is over. */
export function callTimer(context: StrongContext, settings: StrongSettings, attempt: number): void {
  const before = runOf(callsOf(context), attempt)
  if (before === undefined || before.state === 'waiting') return
  if (isLineBusy(context, before.to)) {
    wait(context, settings, { ...before, aliveMs: nowMs(context) })
    return
  }
  const call = setCall(context, { ...before, misses: before.misses + 1 })
  if (isOverdue(context, call) || call.isAbandoned) {
    giveUp(context, settings, call)
    return
  }
  const members = reachable(context, settings)
  const next = call.state === 'paused' ? members[0] : members[(members.indexOf(call.to) + 1) % members.length]
  // The connection is reliable, so a second copy would only add to the wait.
  if (settings.isReliable && call.state === 'asking' && next === call.to) wait(context, settings, call)
  else sendAsk(context, settings, call, next)
}

const isOverdue = (context: StrongContext, { request, aliveMs }: StartedCall): boolean =>
  request.otherwise !== 'queue' && nowMs(context) >= giveUpAtMs(context, votersOf(context.members), 1, aliveMs, request)

/** A connection has opened or closed, or the members have changed. Operations without a member ask one soon. */
export function findMembers(context: StrongContext, peer?: string): void {
  const hasNewMember = peer !== undefined && isVoter(context, peer) && isReached(context, peer)
  const isUsable = (member: string): boolean => member !== peer && isVoter(context, member) && !needsProposer(context)
  for (const call of callsOf(context)) {
    if (call.state === 'waiting' || (call.state === 'asking' && isUsable(call.to))) continue
    setCall(context, { ...paused(call), misses: 0, aliveMs: hasNewMember ? nowMs(context) : call.aliveMs })
    // Not in this step: a new connection takes messages only after it.
    setTimer(context, timerOf(call), 0)
  }
}
