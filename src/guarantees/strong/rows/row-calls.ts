/**
 * The state machine of a client's operations on maps and sets. `row-client.ts` feeds it events.
 *
 * | from             | event                                                    | to        |
 * |------------------|----------------------------------------------------------|-----------|
 * |                  | a request                                                | `waiting` |
 * | `waiting`        | it is the first of its register, and makes its request   | `paused`  |
 * | `asking`         | an answer has other rows, and it makes its next request  | `paused`  |
 * | `asking`         | all members have refused, or its member has left         | `paused`  |
 * | `asking`         | its member refuses or is silent, and another is reached  | `asking`  |
 * | `paused`         | a member is reached, at once or when the timer fires     | `asking`  |
 * | any              | an outcome, a cancellation or a handover to the proposer | removed   |
 *
 * Only the first call of a register leaves `waiting`, and no call returns to it. `setCall` asserts both.
 */

import { failed, type Outcome, unknown } from '../../../core/base/outcome'
import { votersOf } from '../../../protocol/base/members'
import { cancelTimer, nowMs, reply, setTimer } from '../../../protocol/kernel/effects'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import { hasVote, runOf, withoutRun, withRun } from '../../membership/operations'
import { answerWaitMs, reachedAmong } from '../../membership/round-trips'
import { sendNow } from '../../membership/send-window'
import { LogTail } from '../../row-log/row-log'
import { withDeadline } from '../consensus/deadlines'
import { isEarlierRelease } from '../consensus/earlier-releases'
import { requestStrong } from '../consensus/proposer'
import { versionsKnownTo } from '../register/field-data'
import type { Entries } from '../register/state-diff'
import type { CallProgress, PausedCall, RowCall, StartedCall, WaitingCall } from '../state/row-state'
import { type StrongContext, type StrongSettings, setRows } from '../state/strong-state'
import { type RowsAsk, signal } from '../wire/messages'
import { nextAttempt } from './row-attempt'
import { copyOf, firstGuess, nothing, setCopy } from './row-cache'

/**
 * A register forgets its oldest writers. So a write includes the register's operation count from at most this long ago.
 * A retry uses it to prove that the write was not applied.
 */
const placeMs = 10_000
/** The extra wait for a connected member, which sends a heartbeat twice a second while it is busy. */
const busyMs = 1000
/** A longer patch is sent only after a member has confirmed its rows, since a wrong guess would send it twice. */
const guessBytesMax = 64 * 1024

export const callsOf = ({ strong }: StrongContext): readonly RowCall[] => strong.rows.calls
export const timerOf = ({ attempt }: RowCall): readonly ['strong', 'call', number] => ['strong', 'call', attempt]
export const isAbandoned = (call: RowCall): boolean => call.state !== 'waiting' && call.isAbandoned === true

/** Returns a call without its member. */
export const paused = (call: StartedCall): PausedCall => ({ ...call, state: 'paused', to: undefined })

/** Replaces a call by its next state, and returns that. */
export function setCall<Call extends RowCall>(context: StrongContext, next: Call): Call {
  const calls = callsOf(context)
  const before = runOf(calls, next.attempt)
  const first = calls.find(call => call.request.key === next.request.key)
  const isAllowed = next.state === 'waiting' ? before?.state === 'waiting' : before !== undefined && before === first
  if (!isAllowed)
    throw new Error(`Invalid transition of a call from ${before?.state} to ${next.state}. Report this bug.`)
  setRows(context, { calls: withRun(calls, next) })
  return next
}

/** Returns true if this node has to send whole values: it votes itself, or a member is of an earlier release. */
export function needsProposer(context: StrongContext): boolean {
  return (
    context.isRemoved || hasVote(context) || votersOf(context.members).some(name => isEarlierRelease(context, name))
  )
}

/** Starts the first call of a register. */
export function begin(context: StrongContext, settings: StrongSettings, call: WaitingCall): void {
  const { id, request, attempt, open } = call
  const { place, aliveMs, late } = copyOf(context, request.key)
  if (late?.id === id) {
    finish(context, settings, call, late.outcome)
    return
  }
  const now = nowMs(context)
  const progress: CallProgress = {
    id,
    request,
    attempt,
    open,
    since: call.since ?? (now - aliveMs < placeMs ? place : undefined),
    startMs: now,
    ask: undefined,
    ...firstGuess(context, request),
    made: nothing,
    scope: request.kind === 'read' ? 'plain' : 'rows',
    answers: 0,
    fetches: 0,
    refusedBy: [],
    reason: undefined,
    aliveMs: now,
    misses: 0,
  }
  askNext(context, settings, progress, undefined)
}

/** Runs the recipe on what the call has now, and sends the result. `wanted` is the member that has answered last. */
export function askNext(
  context: StrongContext,
  settings: StrongSettings,
  call: CallProgress,
  wanted: string | undefined,
): void {
  const { id: operation, attempt, request, since } = call
  const { uses, run, scope, fetches } = nextAttempt(call, versionsKnownTo(context), nowMs(context))
  const turnMs = call.answers === 0 ? 0 : answerWaitMs(context, wanted === undefined ? [] : [wanted])
  const isBlind = call.answers === 0 && call.whole === nothing
  const canWrite = run !== undefined && since !== undefined && !(isBlind && hasLongPatch(run.entries))
  const write = canWrite ? { entries: run.entries, result: run.result, since, turnMs } : undefined
  const name = { operation, attempt, call: (call.ask?.name.call ?? 0) + 1 }
  const ask: RowsAsk = { to: 'strong', kind: 'rows ask', key: request.key, name, uses, write }
  const made = run?.data ?? nothing
  const next: PausedCall = {
    ...call,
    state: 'paused',
    to: undefined,
    ask,
    scope,
    fetches,
    made,
    refusedBy: [],
    misses: 0,
  }
  sendAsk(context, settings, setCall(context, next), wanted)
}

const hasLongPatch = (entries: Entries): boolean =>
  Object.values(entries).some(
    entry => entry instanceof LogTail && entry.patches.some(({ length }) => length > guessBytesMax),
  )

/** Returns the members that can be asked now. All clients prefer the same one, so that members do not compete. */
export function reachable(context: StrongContext, { isReliable }: StrongSettings): readonly string[] {
  const voters = votersOf(context.members)
  return isReliable ? reachedAmong(context, voters) : voters
}

/** Sends a call's request to the wanted member, or else to the first reachable one. Without any, the call pauses. */
export function sendAsk(
  context: StrongContext,
  settings: StrongSettings,
  call: StartedCall,
  wanted: string | undefined,
): void {
  if (call.isAbandoned) {
    giveUp(context, settings, call)
    return
  }
  if (needsProposer(context)) {
    handOver(context, settings, call.request.key)
    return
  }
  const members = reachable(context, settings)
  const to = wanted !== undefined && members.includes(wanted) ? wanted : members[0]
  if (to === undefined) {
    wait(context, settings, paused(call))
    return
  }
  sendNow(context, to, withDeadline(context, to, call.ask, call.request))
  const open = call.ask.write === undefined ? call.open : call.open + 1
  wait(context, settings, { ...call, state: 'asking', to, open })
}

/** Stores a call, and restarts its timer. */
export function wait(context: StrongContext, { isReliable }: StrongSettings, call: StartedCall): void {
  setCall(context, call)
  const asked = call.state === 'asking' ? [call.to] : []
  const extraMs = isReliable && call.state === 'asking' ? busyMs : 0
  setTimer(context, timerOf(call), answerWaitMs(context, asked, call.misses) + extraMs)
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

/** Ends a call with a reply. If its caller has left, a successful write is kept for the retry. */
export function finish(
  context: StrongContext,
  settings: StrongSettings,
  call: RowCall,
  outcome: Outcome<NodeReply>,
): void {
  if (!isAbandoned(call)) reply(context, call.id, outcome)
  else if (outcome.kind === 'ok' && call.request.kind === 'update')
    setCopy(context, call.request.key, { late: { id: call.id, outcome } })
  remove(context, settings, call)
}

/** Ends a call that no member has completed. */
export function giveUp(context: StrongContext, settings: StrongSettings, call: StartedCall): void {
  releaseRows(context, call)
  finish(context, settings, call, unanswered(call))
}

/** Ends a call without a reply, and starts the next one of its register. */
export function remove(context: StrongContext, settings: StrongSettings, call: RowCall): void {
  const calls = withoutRun(callsOf(context), call)
  setRows(context, { calls })
  cancelTimer(context, timerOf(call))
  const next = calls.find(each => each.request.key === call.request.key)
  if (next?.state === 'waiting') begin(context, settings, next)
}

/** Releases the rows that a member may have reserved for a write. */
export function releaseRows(context: StrongContext, call: RowCall): void {
  if (call.state === 'asking' && call.ask.write) signal(context, call.to, 'refusal', call.ask.name)
}

/** A write is `failed` only if each copy of it was answered. */
export const failureOf = ({ id, open }: RowCall, reason: string): Outcome<never> =>
  open > 0 ? unknown(id, reason) : failed(reason)

/** Returns the outcome of a call that has run out of time. */
export function unanswered(call: RowCall): Outcome<never> {
  const reason = call.state === 'waiting' ? undefined : call.reason
  return failureOf(call, reason ?? 'No member answered in time.')
}
