/**
 * Chooses the member that runs a node's strong operations (its proxy), and keeps the hint that saves the next operation
 * a round trip.
 */

import { orderedMap } from '../../core/collections/ordered-map'
import { votersOf } from '../../node/members'
import { ballotOf } from '../../quorum/protocols/ballot'
import type { CasHint } from '../../quorum/protocols/cas-operation'
import type { CasState } from '../../quorum/protocols/cas-state'
import { connectionOf, hasVote, isVoter } from '../membership/operations'
import { reachedAmong } from '../membership/round-trips'
import type { RegisterValue } from './register-value'
import { type RunningOperation, type StrongContext, setStrong } from './state'

/** Returns the proxies to try, starting with the last one used. Returns undefined if this node proposes directly. */
export function proxiesOf(context: StrongContext): readonly string[] | undefined {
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
  if (first !== undefined && connectionOf(context, first)?.hasOutbox) setProxy(context, first)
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
 * ignores ballots, so `counter` holds the register's position instead.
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
