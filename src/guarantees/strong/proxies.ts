/**
 * What a node remembers between its strong operations: the member that carries them out, and the hint for the next one.
 */

import { orderedMap } from '../../core/collections/ordered-map'
import { votersOf } from '../../node/members'
import { ballotOf } from '../../quorum/protocols/ballot'
import type { CasHint } from '../../quorum/protocols/cas-operation'
import type { CasState } from '../../quorum/protocols/cas-state'
import { isReached } from '../membership/round-trips'
import type { RegisterValue } from './register-value'
import { type RunningOperation, type StrongContext, strongWith } from './state'

/**
 * The members that carry out the operations of this node, the one that did it last first; undefined for a node that
 * proposes itself.
 */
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
 * Remembers which member carries out operations for this node. What acceptors have promised is nothing to a proxy, and
 * the other way round.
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
 * Remembers what the next change may build on without asking for a turn. Where others change the register too, that
 * would be out of date, so only its place is kept; a proxy needs no counter, so it stands there.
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
