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
import { batchMax, limitFor, noDeadline, overloadedResult, paceFor, withRound } from './rounds'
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

function* timingsOf({ actions, voting, moment }: ActionsContext): Generator<Timing & { readonly position: number }> {
  for (let position = voting.stopped ? actions.unseen : actions.first; position < actions.end; position++) {
    const waiting = champGet(actions.waiting, position)
    if (waiting === undefined) continue
    const { sinceMs, deadlineAtMs } = waiting.timing ?? noDeadline
    yield { position, deadlineAtMs, sinceMs: position < actions.heldEnd ? sinceMs : moment.monotonicMs }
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
  const { started, refused } = admit(pace, timingsOf(context), count, context.moment.monotonicMs)
  const positions = refused.map(({ position }) => position)
  refuse(context, settings, positions)
  // A call may have spent most of its time in its client, so the shortest deadline would make batches too small.
  return { count, allowedMs: started.reduce((ms, call) => Math.max(ms, allowedMs([call])), 0) || allowedMs([latest]) }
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
  updateActions(context, { round: undefined, rounds: withRound(rounds, measured, waiting.size > rounds.pace.limit) })
}
