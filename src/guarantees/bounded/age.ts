/**
 * Computes the maximum staleness of a node's data from the members' answers to its polls. `part.ts` sends the polls.
 */

import { type CausalContext, countDots, joinContexts, subtractContexts } from '../../clocks/causal-context'
import type { Moment } from '../../core/base/protocol'
import { votersOf } from '../../node/members'
import type { DataClass } from '../../node/node-message'
import type { NodeState } from '../../node/node-state'
import type { WithAges } from './state'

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
export function isSetBack(aheadMs: number, { wallMs, monotonicMs }: Now): boolean {
  return wallMs - monotonicMs < aheadMs - setBackMsMin
}

/**
 * Returns an age such that this node has everything that any member had that long ago, or undefined if none is proven.
 * O(m) for m members.
 *
 * A sole member is never stale. A node that knows no members cannot prove any age.
 */
export function ageIn(
  state: Pick<NodeState, 'self' | 'members'> & WithAges & Partial<Pick<NodeState, 'aheadMs'>>,
  of: DataClass,
  now: Now,
): number | undefined {
  const { members, aheadMs } = state
  if (members.members.length === 0 || (aheadMs !== undefined && isSetBack(aheadMs, now))) return undefined
  let ageMs = 0
  for (const name of othersIn(state)) {
    const at = state.ages[of].members.get(name)?.proven
    if (at === undefined) return undefined
    ageMs = Math.max(ageMs, passedMs(at, now))
  }
  return ageMs
}

/** Returns the other members whose data of `boundMs` ago is proven to have arrived. */
export function provenBy(state: NodeState & WithAges, of: DataClass, now: Now, boundMs: number): readonly string[] {
  if (isSetBack(state.aheadMs, now)) return []
  return othersIn(state).filter(name => {
    const at = state.ages[of].members.get(name)?.proven
    return at !== undefined && passedMs(at, now) <= boundMs
  })
}

/** Returns the members except this node, including those that are being added. */
export function othersIn({ self, members }: Pick<NodeState, 'self' | 'members'>): readonly string[] {
  return votersOf(members).filter(name => name !== self)
}

/** Counts the writes that members are known to have and this node lacks. O(m w) for m members and w writers. */
export function missingWrites(state: NodeState & WithAges, of: DataClass): number {
  const { replica, peers } = state[of].sync
  let missing: CausalContext = { ids: [], values: [] }
  for (const name of othersIn(state)) {
    const told = state.ages[of].members.get(name)?.open.at(-1)?.lacking
    for (const has of [peers.get(name)?.seen, told])
      if (has !== undefined) missing = joinContexts(missing, subtractContexts(has, replica.seen))
  }
  return countDots(missing)
}
