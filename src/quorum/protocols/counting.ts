/** Counts answers by member. An answer counts only if it has the plan's epoch and durability. */
import type { Moment } from '../../core/base/protocol'
import { type Asking, openEnough, standIn } from './asking'
import type { QuorumAnswer } from './quorum-ask'
import { note, type Work } from './quorum-state'
import { countStanding, slotAs } from './slots'

interface Came<V> extends Moment {
  readonly from: string
  readonly call: number
  readonly answer: QuorumAnswer<V>
}

/** Returns true if the answer changed the state. */
export function countAnswer<V>(work: Work<V, unknown>, asking: Asking, came: Came<V>): boolean {
  const { answer } = came
  const i = slotAwaiting(work, came)
  if (i < 0) return false
  const { plan } = asking
  const { epoch } = plan.configuration
  if (answer.kind === 'refused') {
    // A replica in an earlier epoch may catch up, and then apply a duplicate that is still in flight.
    return countNo(work, asking, came, i, answer.epoch < epoch ? 'lost' : 'no')
  }
  if (answer.epoch !== epoch) {
    // The replica may have stored the write, although its answer does not count.
    note(work, 'other epoch')
    return countNo(work, asking, came, i, 'lost')
  }
  if ((answer.kind === 'found') !== (work.phase === 'query')) return false
  if (answer.kind === 'stored' && answer.durability === 'applied' && plan.durability === 'durable') {
    note(work, 'not durable yet')
    return false
  }
  work.slots[i] = slotAs(work.slots[i]!, 'yes', answer.kind === 'found' ? answer.found : undefined)
  return true
}

/** Returns true if the failure changed the state. */
export function countFailure<V>(
  work: Work<V, unknown>,
  asking: Asking,
  event: Moment & { readonly from: string; readonly call: number; readonly isCertain: boolean },
): boolean {
  const i = slotAwaiting(work, event)
  return i >= 0 && work.slots[i]!.state === 'open' && countNo(work, asking, event, i, event.isCertain ? 'no' : 'lost')
}

/** Returns the index of the slot that waits for this answer, or -1. */
function slotAwaiting<V>({ slots, effects }: Work<V, unknown>, { from, call }: { from: string; call: number }): number {
  let i = slots.length - 1
  while (i >= 0 && (slots[i]!.call !== call || slots[i]!.at !== from)) i--
  if (i < 0) effects.push({ kind: 'note', note: 'late answer' })
  const state = slots[i]?.state
  return state === 'open' || state === 'lost' ? i : -1
}

/** Marks a slot as failed, and tries a stand-in or a member that was not queried yet. */
function countNo<V>(work: Work<V, unknown>, asking: Asking, moment: Moment, i: number, as: 'no' | 'lost'): true {
  const slot = work.slots[i]!
  const before = countStanding(work.slots)
  work.slots[i] = slotAs(slot, as)
  if (slot.state === 'lost') return true
  standIn(work, asking, moment, i)
  openEnough(work, asking, moment, before)
  return true
}
