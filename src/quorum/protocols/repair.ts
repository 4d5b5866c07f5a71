/**
 * Read repair sends the join of all answers to the stale replicas. They merge it, so a repair never undoes a concurrent
 * write. Replicas that answer after the quorum is reached are left to anti-entropy.
 */

import { openAt, openEnough, standIn } from './asking'
import { enter, note, type Work } from './quorum-state'
import { membersFrom, type Slot } from './slots'
import type { Versioning } from './versioning'

/** Returns `store` if the read must wait, because repair is `awaited` and no write quorum holds the result yet. */
export function repairStale<V>(work: Work<V>, join: Versioning<V>): 'done' | 'store' {
  const { repair, configuration } = work.plan
  const { writes } = configuration.system
  const { versioned, slots: heard } = work
  if (repair === 'none' || versioned === undefined) return 'done'
  const isStale = ({ state, found }: Slot<V>) =>
    state === 'yes' && (found === undefined || join(found, versioned) !== found)
  const hasStale = heard.some(isStale)
  const isWaiting =
    repair === 'awaited' &&
    !writes.suffices(membersFrom(hasStale ? heard.filter(slot => !isStale(slot)) : heard, 'yes'))
  if (!hasStale && !isWaiting) return 'done'
  enter(work, 'store')
  work.spare = work.spare.filter(standIn => !heard.some(({ at }) => at === standIn))
  if (hasStale) note(work, 'repair sent')
  heard.forEach((slot, i) => {
    if (isStale(slot)) openAt(work, i, slot.at)
    else if (slot.state === 'yes') work.slots[i] = slot
  })
  if (!isWaiting) return 'done'
  // The replicas that answered may not form a write quorum. Add more members, and then stand-ins.
  openEnough(work, 0)
  for (let i = 0; i < heard.length; i++) {
    if (writes.suffices(membersFrom(work.slots, 'open'))) break
    if (work.slots[i]!.state === 'no') standIn(work, i)
  }
  return 'store'
}
