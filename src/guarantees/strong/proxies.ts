/**
 * Chooses the member that runs a node's strong operations (its proxy), and keeps the hint that saves the next operation
 * a round trip.
 */

import { orderedMap } from '../../core/collections/ordered-map'
import { votersOf } from '../../node/members'
import { ballotOf } from '../../quorum/protocols/ballot'
import type { CasHint } from '../../quorum/protocols/cas-operation'
import type { CasState } from '../../quorum/protocols/cas-state'
import { isReached } from '../membership/round-trips'
import type { RegisterValue } from './register-value'
import { type RunningOperation, type StrongContext, strongWith } from './state'

/** Returns the proxies to try, starting with the last one used. Returns undefined if this node proposes directly. */
export function proxiesOf(context: StrongContext): readonly string[] | undefined {
  const { self, members } = context
  const { proxy } = context.strong
  const voters = votersOf(members)
  if (proxy === undefined || voters.includes(self) || !voters.includes(proxy)) return undefined
  const others = voters.filter(name => name !== proxy)
  const { peers } = context.eventual.sync
  return [proxy, ...others.filter(name => peers.has(name)), ...others.filter(name => !peers.has(name))]
}

/** A member of the current release would only offer to be the proxy, so a node without a vote saves that round trip. */
export function chooseProxy(context: StrongContext): void {
  const voters = votersOf(context.members)
  if (voters.includes(context.self) || voters.includes(context.strong.proxy as string)) return
  const first = voters.find(name => isReached(context, name))
  if (first !== undefined && context.outbox.contacts.get(first)?.event.hasOutbox) setProxy(context, first)
}

/**
 * Hints are dropped when switching between a proxy and direct proposals, because neither honors the other's promises.
 */
export function setProxy(context: StrongContext, proxy: string | undefined): void {
  const { strong } = context
  const isSameWay = (proxy === undefined) === (strong.proxy === undefined)
  context.strong = strongWith(strong, { proxy, hints: isSameWay ? strong.hints : orderedMap() })
}

export function setHint(context: StrongContext, key: string, hint: CasHint<RegisterValue>): void {
  context.strong = strongWith(context.strong, { hints: context.strong.hints.with(key, hint) })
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
