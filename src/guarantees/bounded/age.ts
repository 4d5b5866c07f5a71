/**
 * How old the data of a node may be, by what its members have said.
 *
 * Left out: how they are asked, and what an answer proves (`part.ts`, `state.ts`).
 */

import { type CausalContext, countDots, joinContexts, subtractContexts } from '../../clocks/causal-context'
import type { Moment } from '../../core/base/protocol'
import { votersOf } from '../../node/members'
import type { DataClass } from '../../node/node-message'
import type { NodeState } from '../../node/node-state'
import type { WithAges } from './state'

/** Two clocks, when somebody looks. */
export type Now = Pick<Moment, 'wallMs' | 'monotonicMs'>

/**
 * How many milliseconds have passed since a moment, at most. The monotonic clock stands still while some machines
 * sleep, the wall clock may be set back: the one that counted more is believed.
 */
export function passedMs(since: Now, now: Now): number {
  return Math.max(0, now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs)
}

/**
 * A wall clock that falls behind by more, from one look to the next, was set back: clocks that differ in their rates do
 * not.
 */
const setBackMsMin = 1000

/**
 * Whether the wall clock was set back since it was ahead by `aheadMs`. The machine may have slept meanwhile, and no
 * clock tells how long.
 */
export function isSetBack(aheadMs: number, { wallMs, monotonicMs }: Now): boolean {
  return wallMs - monotonicMs < aheadMs - setBackMsMin
}

/**
 * How many milliseconds ago any member had something of a class that is not here, at most; undefined when that cannot
 * be said. O(m) for m members.
 *
 * A member alone is never behind; who knows no members never knows.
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

/** The other members of whom it is proven that nothing is missing that they had so long ago. */
export function provenBy(state: NodeState & WithAges, of: DataClass, now: Now, boundMs: number): readonly string[] {
  if (isSetBack(state.aheadMs, now)) return []
  return othersIn(state).filter(name => {
    const at = state.ages[of].members.get(name)?.proven
    return at !== undefined && passedMs(at, now) <= boundMs
  })
}

/** The members but this node, those to be included. */
export function othersIn({ self, members }: Pick<NodeState, 'self' | 'members'>): readonly string[] {
  return votersOf(members).filter(name => name !== self)
}

/** How many writes of a class members are known to have that are not here. O(m w) for m members and w writers. */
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
