/**
 * Decides which waiting calls a server refuses as overloaded, and how many its next batch takes.
 *
 * A refusal is sent without a storage write, since writes are what an overloaded server lacks. The caller decides
 * whether that is enough (`takeRefusal` in `calls-part.ts`).
 */

import { admit, allowedMs, type Pace, type Timing } from '../../core/base/admission'
import { champGet } from '../../core/collections/champ'
import { setTimer } from '../../protocol/kernel/effects'
import type { Mutable } from '../../protocol/kernel/part'
import { sendAnswers, unsavedRefusal } from './messages'
import { findResult, keepRefusal } from './results'
import { batchMax, limitFor, noDeadline, overloadedResult, paceFor, slowActionMs, withRound } from './rounds'
import { withoutFirst } from './schedule'
import {
  type ActionsContext,
  type ActionsSettings,
  type ActionsState,
  hasDueFollowUps,
  isFullFor,
  mayCall,
  removeCall,
  updateActions,
  type Waiting,
} from './state'

/** Refuses the calls at these positions. Those that deserve another answer stay for the next batch. */
function refuse(context: ActionsContext, settings: ActionsSettings, positions: readonly number[]): void {
  if (positions.length === 0) return
  const results = { ...context.actions.results }
  const state: Mutable<ActionsState> = { ...context.actions, results }
  for (const position of positions) {
    const { from, ask } = champGet(state.waiting, position) as Waiting
    const { operation, action } = ask
    const rights = settings.rightsOf(from)
    if (rights === undefined || !mayCall(rights, action) || isFullFor(rights, state, settings)) continue
    if (findResult(results, operation, context.moment.wallMs) !== undefined) continue
    keepRefusal(results, operation, { result: overloadedResult, action, owner: rights.owner, read: rights.read })
    removeCall(state, position)
    sendAnswers(context, from, [{ operation, ...unsavedRefusal }])
    state.refusedAtMs = context.moment.monotonicMs
    if (!rights.isTrusted) state.refusedCount++
  }
  context.actions = state
}

/** Refuses the calls whose time runs out while no batch can start. */
export function refuseExpired(context: ActionsContext, settings: ActionsSettings): void {
  const expired: number[] = []
  let { expiries } = context.actions
  for (; expiries !== undefined; expiries = withoutFirst(expiries)) {
    if (champGet(context.actions.waiting, expiries.item) === undefined) continue
    if (expiries.atMs > context.moment.monotonicMs) break
    expired.push(expiries.item)
  }
  updateActions(context, { expiries, expiryMs: Infinity })
  refuse(context, settings, expired)
}

/** Notes that the calls in the queue cannot start now, and sets the timer for `refuseExpired`. */
export function holdCalls(context: ActionsContext): void {
  const { waiting, end, heldEnd, expiries, expiryMs } = context.actions
  if (heldEnd < end) updateActions(context, { heldEnd: end, heldCount: waiting.size })
  if (expiries === undefined || expiries.atMs >= expiryMs) return
  updateActions(context, { expiryMs: expiries.atMs })
  setTimer(context, ['actions', 'expiry'], Math.max(0, expiries.atMs - context.moment.monotonicMs))
}

/** A call that was never held counts as having waited after this time, which it has spent in a socket or a queue. */
const promptMs = 25

/** @param hopeless receives the positions of the calls that have waited until their own action takes too long. */
function* timingsOf(
  { actions, voting, moment }: ActionsContext,
  { times }: ActionsSettings,
  hopeless: number[],
): Generator<Timing & { readonly position: number }> {
  const nowMs = moment.monotonicMs
  for (let position = voting.stopped ? actions.unseen : actions.first; position < actions.end; position++) {
    const waiting = champGet(actions.waiting, position)
    if (waiting === undefined) continue
    const { sinceMs, deadlineAtMs } = waiting.timing ?? noDeadline
    const isHeld = position < actions.heldEnd
    const hasWaited = nowMs - sinceMs > (isHeld ? 0 : promptMs)
    if (hasWaited && deadlineAtMs - nowMs < 1.25 * (times?.expectedMs(waiting.ask.action) ?? 0)) hopeless.push(position)
    else yield { position, deadlineAtMs, sinceMs: isHeld ? sinceMs : nowMs }
  }
}

const calmMs = 5000

/** Returns true if no call was refused lately. */
export const isCalm = ({ actions, moment }: ActionsContext): boolean =>
  moment.monotonicMs - actions.refusedAtMs > calmMs

/** Under overload there are always calls that would just fit a usual round. Half of them would be `unknown`. */
const withMargin = (pace: Pace): Pace => ({ ...pace, recentMs: pace.recentMs.map(ms => 1.5 * ms) })

/** The size of a batch, and the time that it should take. */
export interface BatchLimits {
  readonly count: number
  readonly allowedMs: number
}

/** Refuses the calls that the next batch cannot finish in time. */
export function admitCalls(context: ActionsContext, settings: ActionsSettings): BatchLimits {
  const { rounds, latest, waiting } = context.actions
  if (latest === undefined) return { count: batchMax, allowedMs: allowedMs([]) }
  const count = limitFor(rounds, latest)
  const shared = settings.turn?.sharedPace()
  const expected = shared ?? paceFor(rounds, Math.min(count, waiting.size))
  const pace = shared === undefined && isCalm(context) ? expected : withMargin(expected)
  const hopeless: number[] = []
  const { started, refused } = admit(pace, timingsOf(context, settings, hopeless), count, context.moment.monotonicMs)
  refuse(context, settings, [...hopeless, ...refused.map(({ position }) => position)])
  // A call may have spent most of its time in its client, so the shortest deadline would make batches too small.
  return { count, allowedMs: started.reduce((ms, call) => Math.max(ms, allowedMs([call])), 0) || allowedMs([latest]) }
}

/**
 * Refuses calls like `admitCalls`. Returns undefined if the batch should wait for the next step, because its slow
 * actions would delay those refusals.
 */
export function startBatch(context: ActionsContext, settings: ActionsSettings): BatchLimits | undefined {
  if (!settings.times?.isSlow()) return admitCalls(context, settings)
  const { waiting, hasYielded } = context.actions
  refuseExpired(context, settings)
  const limits = admitCalls(context, settings)
  const mustYield = !hasYielded && context.actions.waiting.size < waiting.size
  updateActions(context, { hasYielded: mustYield })
  return mustYield ? undefined : limits
}

/** The actions of a batch may take ten times as long as a write, within these limits. */
const runMsMin = 50
const runMsMax = 250

/** Returns true if the actions of this step have blocked the process for long enough. */
export function isBatchOver({ actions, moment }: ActionsContext, { times }: ActionsSettings): boolean {
  const allowedMs = Math.min(runMsMax, Math.max(runMsMin, 10 * actions.writeMs))
  return times !== undefined && times.nowMs() - moment.monotonicMs >= allowedMs
}

/** Returns a test for each call of a batch in turn. A slow action must not make an earlier result late, or its own. */
export function batchFilter(context: ActionsContext, settings: ActionsSettings): (call: Waiting) => boolean {
  const { times } = settings
  let earliestMs: number | undefined
  return ({ ask, timing = noDeadline }) => {
    const isFirst = earliestMs === undefined
    earliestMs = Math.min(earliestMs ?? Infinity, timing.deadlineAtMs)
    if (isFirst || times === undefined) return true
    const expectedMs = times.expectedMs(ask.action)
    const isLate = expectedMs >= slowActionMs && times.nowMs() + 2 * (expectedMs + context.actions.writeMs) > earliestMs
    return !isLate && !isBatchOver(context, settings)
  }
}

/** Returns the times of the work that can wait longest. */
export function timingOfRoom(context: ActionsContext): Timing {
  const { latest = noDeadline, timedCount, waiting } = context.actions
  return timedCount < waiting.size || hasDueFollowUps(context, context.moment.wallMs) ? noDeadline : latest
}

/** Times the first write of a store, so that even its first burst knows the speed of the storage. */
export function timeFirstWrite(context: ActionsContext): void {
  const { token, saved, actions, moment } = context
  if (token > saved && actions.round === undefined && actions.rounds.load === 0)
    updateActions(context, { round: { token, startMs: moment.monotonicMs, load: 1, allowedMs: allowedMs([]) } })
}

/** Measures the write that is being timed, if it is saved. */
export function endRound(context: ActionsContext, token: number): void {
  const { round, rounds, waiting } = context.actions
  if (round === undefined || round.token > token) return
  const measured = { ...round, tookMs: context.moment.monotonicMs - round.startMs }
  const writeMs = Math.max(0, measured.tookMs - (round.runMs ?? 0))
  updateActions(context, {
    round: undefined,
    writeMs,
    rounds: withRound(rounds, measured, waiting.size > rounds.pace.limit),
  })
}
