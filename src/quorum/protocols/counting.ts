/** Counts answers by member. An answer counts only if it has the plan's epoch and durability. */

import { isAwaited, requestEnough, standIn } from './asking'
import { note, type QuorumEvent, type Work } from './quorum-state'
import { countStanding, slotAs } from './slots'

/** Counts an answer or a failure. Returns true if it changed the state. */
export function countResponse<V>(
  work: Work<V>,
  event: Extract<QuorumEvent<V>, { kind: 'answer' | 'failure' }>,
): boolean {
  const { plan, slots } = work
  const i = slots.findIndex(({ call, at }) => call === event.call && at === event.from)
  const slot = slots[i]
  if (slot === undefined) note(work, 'late answer')
  if (slot === undefined || !isAwaited(slot)) return false
  if (event.kind === 'failure') return slot.state === 'open' && countNo(work, i, event.isCertain ? 'no' : 'lost')

  const { answer } = event
  const { epoch } = plan.configuration
  // A replica in an earlier epoch may catch up, and then apply a duplicate that is still in flight.
  if (answer.kind === 'refused') return countNo(work, i, answer.epoch < epoch ? 'lost' : 'no')
  if (answer.epoch !== epoch) {
    // The replica may have stored the write, although its answer does not count.
    note(work, 'other epoch')
    return countNo(work, i, 'lost')
  }
  const isFound = answer.kind === 'found'
  if (isFound !== (work.phase === 'query')) return false
  if (!isFound && answer.durability === 'applied' && plan.durability === 'durable') {
    note(work, 'not durable yet')
    return false
  }
  slots[i] = slotAs(slot, 'yes', isFound ? answer.found : undefined)
  return true
}

/** Marks a slot as failed, and tries a stand-in or a member that was not queried yet. */
function countNo<V>(work: Work<V>, i: number, as: 'no' | 'lost'): true {
  const slot = work.slots[i]!
  const before = countStanding(work.slots)
  work.slots[i] = slotAs(slot, as)
  if (slot.state === 'lost') return true
  standIn(work, i)
  requestEnough(work, before)
  return true
}
