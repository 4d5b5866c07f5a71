/**
 * Computes the maximum staleness of a node's data from the members' answers to its polls. `part.ts` sends the polls.
 */

import { countDots, emptyContext, joinContexts, subtractContexts } from '../../clocks/causal-context'
import type { Moment } from '../../core/base/protocol'
import { votersOf } from '../../node/members'
import type { DataClass } from '../../node/node-message'
import type { NodeState } from '../../node/node-state'
import type { WithAges } from './state'

type PolledNode = Pick<NodeState, 'self' | 'members'> & WithAges & Partial<Pick<NodeState, 'aheadMs'>>

export type Now = Pick<Moment, 'wallMs' | 'monotonicMs'>

/**
 * Returns an upper bound of the elapsed time. The monotonic clock may stop during sleep, and the wall clock may be set
 * back, so the larger difference counts.
 */
export function passedMs(since: Now, now: Now): number {
  return Math.max(0, now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs)
}

/** A wall clock that loses more than this between two readings was set back. Ordinary drift is far smaller. */
const setBackMsMin = 1000

/**
 * Returns true if the wall clock was set back since it led the monotonic clock by `aheadMs`. The machine may also have
 * slept meanwhile, and then neither clock shows the elapsed time.
 */
export function isSetBack(aheadMs: number | undefined, { wallMs, monotonicMs }: Now): boolean {
  return aheadMs !== undefined && wallMs - monotonicMs < aheadMs - setBackMsMin
}

/**
 * Returns an age such that this node has everything that any member had that long ago, or undefined if none is proven.
 * O(m) for m members.
 *
 * A sole member is never stale. A node that knows no members cannot prove any age.
 */
export function ageIn(state: PolledNode, of: DataClass, now: Now): number | undefined {
  const { members, aheadMs } = state
  if (members.members.length === 0 || isSetBack(aheadMs, now)) return undefined
  const ageMs = Math.max(0, ...othersIn(state).map(name => memberAge(state, of, name, now)))
  return ageMs < Infinity ? ageMs : undefined
}

/** Returns the time since this node last had everything that a member had. Infinite without a valid proof. */
export function memberAge({ ages, aheadMs }: PolledNode, of: DataClass, name: string, now: Now): number {
  const at = ages[of].members.get(name)?.proven
  return at === undefined || isSetBack(aheadMs, now) ? Infinity : passedMs(at, now)
}

/** Returns the members except this node, including those that are being added. */
export function othersIn({ self, members }: Pick<NodeState, 'self' | 'members'>): readonly string[] {
  return votersOf(members).filter(name => name !== self)
}

/** Counts the writes that members are known to have and this node lacks. O(m w) for m members and w writers. */
export function missingWrites(state: NodeState & WithAges, of: DataClass): number {
  const { replica, peers } = state[of].sync
  let missing = emptyContext()
  for (const name of othersIn(state)) {
    const announced = state.ages[of].members.get(name)?.open.at(-1)?.lacking
    for (const has of [peers.get(name)?.seen, announced])
      if (has !== undefined) missing = joinContexts(missing, subtractContexts(has, replica.seen))
  }
  return countDots(missing)
}
