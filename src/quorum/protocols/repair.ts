/**
 * Read repair sends the join of all answers to the stale replicas. They merge it, so a repair never undoes a concurrent
 * write. Replicas that answer after the quorum is reached are left to anti-entropy.
 */

import { requestAt, requestEnough, standIn } from './asking'
import { enter, note, type Work } from './quorum-state'
import { membersFrom, type Slot } from './slots'
import type { Versioning } from './versioning'

/** Returns `store` if the read must wait, because repair is `awaited` and no write quorum holds the result yet. */
export function repairStale<V>(work: Work<V>, join: Versioning<V>): 'done' | 'store' {
  const { repair, configuration } = work.plan
  const { writes } = configuration.system
  const { versioned, slots: queried } = work
  if (repair === 'none' || versioned === undefined) return 'done'
  const isStale = ({ state, found }: Slot<V>) =>
    state === 'yes' && (found === undefined || join(found, versioned) !== found)
  const hasStale = queried.some(isStale)
  const isWaiting =
    repair === 'awaited' &&
    !writes.suffices(membersFrom(hasStale ? queried.filter(slot => !isStale(slot)) : queried, 'yes'))
  if (!hasStale && !isWaiting) return 'done'
  enter(work, 'store')
  work.spare = work.spare.filter(standIn => !queried.some(({ at }) => at === standIn))
  if (hasStale) note(work, 'repair sent')
  queried.forEach((slot, i) => {
    if (isStale(slot)) requestAt(work, i, slot.at)
    else if (slot.state === 'yes') work.slots[i] = slot
  })
  if (!isWaiting) return 'done'
  // The replicas that answered may not form a write quorum. Add more members, and then stand-ins.
  requestEnough(work, 0)
  for (let i = 0; i < queried.length; i++) {
    if (writes.suffices(membersFrom(work.slots, 'open'))) break
    if (work.slots[i]!.state === 'no') standIn(work, i)
  }
  return 'store'
}
