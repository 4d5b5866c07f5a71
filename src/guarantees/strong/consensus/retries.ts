/**
 * Decides when a strong operation retries, which member it tries, and when it gives up. All times follow the measured
 * round trips.
 */

import { votersOf } from '../../../protocol/base/members'
import { knowsTransfers } from '../../../protocol/base/traffic'
import { nowMs } from '../../../protocol/kernel/effects'
import { casStateWith } from '../../../quorum/protocols/cas-operation'
import { majorityOf } from '../../../quorum/systems/standard'
import { firstPieceMs, isLineBusy, isUnanswered } from '../../membership/in-transit'
import { connectionOf, withRun } from '../../membership/operations'
import { answerWaitMs, giveUpAtMs, isReached, majorityTripMs, type Timed } from '../../membership/round-trips'
import {
  acceptorOf,
  isFieldRequest,
  type RetryState,
  type RunningOperation,
  runningOn,
  type StrongContext,
  type StrongWork,
  setStrong,
} from '../state/strong-state'
import { topicOf } from '../wire/messages'
import { isLed, proxyOf } from './proxies'

/** The shortest wait for a proxy, which may have to contact the other members. */
const proxyMsMin = 500
/** The interval of a member's heartbeats to its queued clients. */
export const queuedNoticeMs = 1000
/** An operation without a deadline gives up after this many conflicts. */
const conflictsMax = 50
/** The minimum number of attempts per proxy. A single timeout may only mean a long queue. */
const missesMin = 2
/** A refused member waits up to this many round trips for its rival's value, which may be larger than most messages. */
const holdBackTrips = 4

export function newRetryState(context: StrongContext): RetryState {
  return { misses: 0, aliveMs: nowMs(context) }
}

/** Returns true if an operation is retried until it is answered. */
export function retriesForever(work: StrongWork): boolean {
  return isFieldRequest(work) && work.otherwise === 'queue'
}

/**
 * Returns the deadline of an operation's caller. The steps of a change of members share the latest one of their
 * callers.
 */
function timedOf({ strong }: StrongContext, work: StrongWork): Timed {
  if (work.kind !== 'transfer' && work.kind !== 'settle') return work as Timed
  const deadlinesMs = strong.move?.clients.map(client => (client.work as Timed).deadlineAtMs ?? 0) ?? []
  return { deadlineAtMs: Math.max(0, ...deadlinesMs) }
}

function endMs(context: StrongContext, { work, route, retries }: RunningOperation): number {
  if (retriesForever(work)) return Infinity
  const peers = route.kind === 'direct' ? votersOf(context.members) : route.proxies
  const needed = route.kind === 'direct' ? majorityOf(peers.length) : 1
  return giveUpAtMs(context, peers, needed, retries.aliveMs, timedOf(context, work))
}

/** Returns the number of attempts after which every member has been asked. */
const lapOf = ({ route }: RunningOperation): number => (route.kind === 'direct' ? 1 : route.proxies.length)

const missedLaps = (run: RunningOperation): number => Math.floor(run.retries.misses / lapOf(run))

/** The next step of an operation when its timer fires. `run` is its next state. */
export type TimerVerdict =
  | { readonly kind: 'wait'; readonly run: RunningOperation; readonly ms: number }
  | { readonly kind: 'retry'; readonly run: RunningOperation }
  /** Its leader is silent, so this member proposes directly. */
  | { readonly kind: 'leave leader'; readonly run: RunningOperation }
  | { readonly kind: 'give up'; readonly run: RunningOperation; readonly reason: string }

/** The timer is a back-off if the current round was refused, and otherwise a timeout. */
export function verdictOnTimer(context: StrongContext, before: RunningOperation): TimerVerdict {
  if (isBackingOff(before)) {
    const ms = holdBackMs(context, before)
    return ms > 0 ? { kind: 'wait', run: before, ms } : retryOrGiveUp(context, outbidding(context, before))
  }
  const waiting = stillWaiting(context, before)
  if (waiting !== undefined) return { kind: 'wait', run: waiting, ms: attemptMs(context, waiting) }
  const run = afterTimeout(context, before)
  return isLed(context, run) ? { kind: 'leave leader', run } : retryOrGiveUp(context, run)
}

function retryOrGiveUp(context: StrongContext, run: RunningOperation): TimerVerdict {
  const reason = reasonToGiveUp(context, run)
  return reason === undefined ? { kind: 'retry', run } : { kind: 'give up', run, reason }
}

/** Returns why an operation gives up now that its timer has fired; undefined if it goes on. */
export function reasonToGiveUp(context: StrongContext, run: RunningOperation): string | undefined {
  const now = nowMs(context)
  if (missedLaps(run) >= missesMin && now >= endMs(context, run)) return 'No majority of the members answered.'
  if (retriesForever(run.work) || now < (timedOf(context, run.work).deadlineAtMs ?? 0)) return undefined
  return run.state.conflicts < conflictsMax ? undefined : `Other changes came first ${conflictsMax} times.`
}

/** Returns how long an operation waits for the answers to its latest request. */
export function attemptMs(context: StrongContext, run: RunningOperation): number {
  const { route } = run
  const { misses } = run.retries
  const waitMs =
    route.kind === 'direct'
      ? answerWaitMs(context, votersOf(context.members), misses)
      : answerWaitMs(context, [route.proxy], missedLaps(run), proxyMsMin)
  const mayEnd = misses + 1 >= missesMin * lapOf(run)
  const leftMs = mayEnd ? endMs(context, run) - nowMs(context) : 0
  return leftMs > 0 ? Math.min(waitMs, leftMs) : waitMs
}

/** Returns how long an operation waits after a `queued` heartbeat. */
export function queuedMs(context: StrongContext, member: string): number {
  return queuedNoticeMs + answerWaitMs(context, [member], 0, queuedNoticeMs)
}

/** Returns the operation after a sign that its peers are alive: a finished round, a refusal or a late answer. */
export function afterProgress(context: StrongContext, run: RunningOperation): RunningOperation {
  const { misses, aliveMs } = run.retries
  return misses === 0 && aliveMs === nowMs(context) ? run : { ...run, retries: newRetryState(context) }
}

/**
 * Returns the connected members whose answers the current round waits for. Returns none if one has missed the request,
 * since a retry may then succeed sooner.
 */
function awaitedMembers(context: StrongContext, { key, route, state }: RunningOperation): readonly string[] {
  const { yes, no } = state.round
  const asked = route.kind === 'direct' ? votersOf(context.members) : [route.proxy]
  const silent = asked.filter(name => connectionOf(context, name) && !yes.includes(name) && !no.includes(name))
  return silent.every(name => isUnanswered(context, name, topicOf(key))) ? silent : []
}

/** Returns true if the current round waits for a transfer, which a new ballot would waste. */
export function awaitsTransfer(context: StrongContext, run: RunningOperation): boolean {
  return awaitedMembers(context, run).some(name => isLineBusy(context, name))
}

/** Returns the operation after a timeout that needs no new request; undefined if it should retry. */
function stillWaiting(context: StrongContext, run: RunningOperation): RunningOperation | undefined {
  if (awaitsTransfer(context, run)) return afterProgress(context, run)
  const next = afterTimeout(context, run)
  const hasOtherRoute = proxyOf(next) !== proxyOf(run) || isLed(context, run)
  if (hasOtherRoute || run.state.phase !== 'prepare' || nowMs(context) - run.retries.aliveMs >= firstPieceMs)
    return undefined
  return awaitedMembers(context, run).some(name => knowsTransfers(connectionOf(context, name))) ? next : undefined
}

/** Counts a timeout, and moves on to the next connected proxy. */
export function afterTimeout(context: StrongContext, run: RunningOperation): RunningOperation {
  const { route } = run
  const retries: RetryState = { misses: run.retries.misses + 1, aliveMs: run.retries.aliveMs }
  if (route.kind === 'direct') return { ...run, retries }
  const at = route.proxies.indexOf(route.proxy) + 1
  const inTurn = [...route.proxies.slice(at), ...route.proxies.slice(0, at)]
  const proxy = inTurn.find(name => isReached(context, name)) ?? (inTurn[0] as string)
  return { ...run, route: { ...route, proxy }, retries }
}

/** Returns true if the current round was refused, so that its timer is a back-off and no timeout. */
export function isBackingOff({ state: { round } }: RunningOperation): boolean {
  return round.no.length > round.lost.length
}

/** Returns true if another member has prepared a ballot here, and has not sent its value yet. */
function isRivalMidway(context: StrongContext, { key, route, state, retries }: RunningOperation): boolean {
  const held = acceptorOf(context, key)
  if (held === undefined || route.kind === 'proxied' || held.promised === retries.sentBallot) return false
  return held.promised.proposer !== held.accepted.proposer && held.promised.proposer !== state.ballot.proposer
}

/** A rival's value has arrived, but this member lacks its base. Waiting for the repetition would cost it its turn. */
export function stopHoldingBack(context: StrongContext, key: string): void {
  const run = runningOn(context, key)
  if (run === undefined) return
  const sentBallot = acceptorOf(context, key)?.promised
  setStrong(context, { running: withRun(context.strong.running, { ...run, retries: { ...run.retries, sentBallot } }) })
}

/**
 * Returns how much longer a refused member waits, or 0 if it may prepare again.
 *
 * A new ballot would void a rival's round, and on a slow connection the two would duel forever. So the rival may finish
 * first.
 */
export function holdBackMs(context: StrongContext, run: RunningOperation): number {
  const tripMs = majorityTripMs(context)
  const leftMs = run.retries.aliveMs + holdBackTrips * tripMs - nowMs(context)
  return leftMs > 0 && isRivalMidway(context, run) ? Math.ceil(Math.min(leftMs, tripMs / 8)) : 0
}

/**
 * Returns the operation before it receives a refusal. A first conflict is retried at once, unless a rival is midway.
 */
export function beforeRefusal(context: StrongContext, run: RunningOperation): RunningOperation {
  if (run.state.conflicts > 0 || holdBackMs(context, run) === 0) return run
  return { ...run, state: casStateWith(run.state, { conflicts: 1 }) }
}

/**
 * Returns the back-off after a conflict. If this member cannot observe its rival's progress, it waits a random fraction
 * of two round trips.
 */
export function backOffMs(context: StrongContext, { key, route, state }: RunningOperation, drawnMs: number): number {
  const isUnseen = route.kind === 'direct' && acceptorOf(context, key)?.promised.proposer === state.ballot.proposer
  if (!isUnseen || state.conflicts < 2) return drawnMs
  return drawnMs + Math.floor((context.moment.random / 4_294_967_296) * 2 * majorityTripMs(context))
}

/**
 * Returns the operation before its next ballot. Of members that prepare at once, the one with the most conflicts wins.
 */
export function outbidding(context: StrongContext, run: RunningOperation): RunningOperation {
  const { key, route, state } = run
  if (route.kind === 'proxied') return run
  const seen = Math.max(state.counter, acceptorOf(context, key)?.promised.counter ?? 0)
  return { ...run, state: casStateWith(state, { counter: seen + 2 * (state.conflicts - 1) }) }
}
