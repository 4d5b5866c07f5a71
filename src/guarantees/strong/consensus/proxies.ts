/**
 * Chooses the proxy of a node's strong operations, and keeps the hint that saves the next operation a round trip.
 *
 * | route of an operation | event                                                 | next route                      |
 * |-----------------------|-------------------------------------------------------|---------------------------------|
 * |                       | it begins on a client that has chosen a proxy         | `proxied`, by all members       |
 * |                       | it begins on a member that follows a leader           | `proxied`, by the leader        |
 * |                       | it begins anywhere else                               | `direct`                        |
 * | `direct`              | a client receives a `proxy offer` during `prepare`    | it begins again                 |
 * | `proxied`             | a client's proxy is silent or disconnects             | `proxied`, with the next member |
 * | `proxied`             | a member's leader is silent, disconnects or refuses   | it begins again, `direct`       |
 * | any                   | the members change                                    | it begins again                 |
 */

import { orderedMap } from '../../../core/collections/ordered-map'
import { votersOf } from '../../../protocol/base/members'
import { nowMs } from '../../../protocol/kernel/effects'
import { isReachable } from '../../../protocol/sync/core/queries'
import { ballotOf } from '../../../quorum/protocols/acceptor'
import type { CasHint } from '../../../quorum/protocols/cas-operation'
import type { CasState } from '../../../quorum/protocols/cas-state'
import { hasVote, isVoter } from '../../membership/operations'
import { majorityTripMs, reachedAmong } from '../../membership/round-trips'
import type { RegisterValue } from '../register/register-value'
import {
  type ClientQueue,
  isFieldRequest,
  queueOf,
  type Route,
  type RunningOperation,
  type StrongContext,
  type StrongWork,
  setStrong,
} from '../state/strong-state'
import { servesAsProxy } from './earlier-releases'

// While a member earlier in the list (the leader) serves clients of a register, this member's own operations join that
// queue.
//
// A client needs a whole round trip for its turn. Any change that another member proposes meanwhile voids the turn, so
// a busy member would starve a slow client.

/** The longest turn of a client. A member follows a leader for as long after one of its rounds. */
export const slowTurnMsMax = 10_000

/**
 * A member may run rounds for its clients for `leadMs` while other members wait. It counts as idle after `restMs`
 * without a round. Concurrent rounds would preempt each other.
 */
export const leadMs = (context: StrongContext): number => Math.max(600, 6 * majorityTripMs(context))
export const restMs = (context: StrongContext): number => Math.max(150, 1.5 * majorityTripMs(context))

/**
 * Returns true if a member has just run a round for its clients. Rounds yield only to those, not to a member's own
 * changes.
 */
export function isLeading(context: StrongContext, key: string, name: string): boolean {
  const { other } = queueOf(context, key)
  return other?.name === name && nowMs(context) - other.lastMs < leadMs(context)
}

/**
 * Returns the leader of a register after another member's round for clients. If that member comes later in the list
 * than this one, there is no leader.
 */
export function leaderAfterRound(context: StrongContext, key: string, from: string): ClientQueue['leader'] {
  const { members, self, strong } = context
  const voters = votersOf(members)
  if (members.next !== undefined || voters.indexOf(from) > voters.indexOf(self)) return undefined
  // The round may serve only this member. Extending the lead then would make it follow forever.
  if (strong.running.some(run => run.key === key && isLed(context, run))) return queueOf(context, key).leader
  return { name: from, untilMs: nowMs(context) + slowTurnMsMax }
}

/** Returns the member that is to carry out an operation of this member; undefined if it proposes itself. */
export function leaderFor(context: StrongContext, key: string, work: StrongWork): string | undefined {
  const { members, self, eventual } = context
  const { leader } = queueOf(context, key)
  if (leader === undefined || leader.untilMs <= nowMs(context)) return undefined
  // Operations on maps and sets skip the leader's queue. Their clients take no turns, and the queue would send the
  // whole map.
  if (!isFieldRequest(work) || work.rows !== undefined || members.next !== undefined) return undefined
  const areMembers = members.members.includes(self) && members.members.includes(leader.name)
  return areMembers && isReachable(eventual.sync, leader.name) ? leader.name : undefined
}

const direct: Route = { kind: 'direct' }

/** Returns the route of an operation that begins now, through a leader if it has one. */
export function newRoute(context: StrongContext, leader: string | undefined): Route {
  const proxies = leader === undefined ? proxiesOf(context) : ([leader] as const)
  return proxies === undefined ? direct : { kind: 'proxied', proxy: proxies[0], proxies }
}

/** Returns the member that an operation asks now; undefined if it asks all. */
export const proxyOf = ({ route }: RunningOperation): string | undefined =>
  route.kind === 'proxied' ? route.proxy : undefined

/** Returns true if a leader carries out this operation of a member. */
export const isLed = (context: StrongContext, run: RunningOperation): boolean =>
  run.route.kind === 'proxied' && hasVote(context)

/** Returns the proxies to try, starting with the last one used. Returns undefined if this node proposes directly. */
export function proxiesOf(context: StrongContext): readonly [string, ...string[]] | undefined {
  const { proxy } = context.strong
  if (proxy === undefined || hasVote(context) || !isVoter(context, proxy)) return undefined
  const others = votersOf(context.members).filter(name => name !== proxy)
  const { peers } = context.eventual.sync
  return [proxy, ...others.filter(name => peers.has(name)), ...others.filter(name => !peers.has(name))]
}

/** A member of the current release would only offer to be the proxy, so a node without a vote saves that round trip. */
export function chooseProxy(context: StrongContext): void {
  if (hasVote(context) || isVoter(context, context.strong.proxy as string)) return
  const [first] = reachedAmong(context, votersOf(context.members))
  if (first !== undefined && servesAsProxy(context, first)) setProxy(context, first)
}

/**
 * Hints are dropped when switching between a proxy and direct proposals, because neither honors the other's promises.
 */
export function setProxy(context: StrongContext, proxy: string | undefined): void {
  const { strong } = context
  const isSameRoute = (proxy === undefined) === (strong.proxy === undefined)
  setStrong(context, { proxy, hints: isSameRoute ? strong.hints : orderedMap() })
}

export function setHint(context: StrongContext, key: string, hint: CasHint<RegisterValue>): void {
  setStrong(context, { hints: context.strong.hints.with(key, hint) })
}

/**
 * Keeps the state on which the next change may build without `prepare`, unless other writers are active. A proxy
 * ignores ballots, so `counter` holds the register's operation count instead.
 */
export function setServedHint(
  context: StrongContext,
  run: RunningOperation,
  place: number,
  state: CasState<RegisterValue> | undefined,
): void {
  const isAlone = run.operation.initial.counter + (run.work.kind === 'read' ? 0 : 1) === place
  const promised = isAlone && state ? { promised: { ballot: ballotOf(place + 1, context.self), state } } : {}
  setHint(context, run.key, { counter: place, ...promised })
}
