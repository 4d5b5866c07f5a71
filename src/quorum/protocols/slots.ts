/** One slot per member, so that no answer is counted twice. A stand-in answers in the slot of its member. */
import type { MemberSet } from '../systems/quorums'

/** The status of the request for one member. */
export interface Slot<Found> {
  readonly member: string
  /** The replica that was queried last: the member or its stand-in. */
  readonly at: string
  /** The number of the request, or 0 before the first. */
  readonly call: number
  /**
   * `no` means that the request certainly had no effect. `lost` means that it failed, but an answer may still arrive.
   */
  readonly state: 'idle' | 'open' | 'yes' | 'no' | 'lost'
  readonly found: Found | undefined
}

/** Creates all slots, so that they share one hidden class. */
export function slotOf<Found>(
  member: string,
  at: string,
  call: number,
  state: Slot<Found>['state'],
  found?: Found,
): Slot<Found> {
  return { member, at, call, state, found }
}

export function slotAs<Found>(slot: Slot<Found>, state: Slot<Found>['state'], found = slot.found): Slot<Found> {
  return slotOf(slot.member, slot.at, slot.call, state, found)
}

/** Ranks the states from failed (0) to agreed (3). */
function progress(state: Slot<unknown>['state']): number {
  return state === 'yes' ? 3 : state === 'open' ? 2 : state === 'idle' ? 1 : 0
}

/** Returns a live view of the members whose state ranks at least as high as `least`. */
export function membersFrom(slots: readonly Slot<unknown>[], least: 'yes' | 'open' | 'idle'): MemberSet {
  const far = progress(least)
  return {
    has(name) {
      for (const { member, state } of slots) if (member === name) return progress(state) >= far
      return false
    },
  }
}

/** Counts the members that were queried and have not failed. */
export function countStanding(slots: readonly Slot<unknown>[]): number {
  let count = 0
  for (const { state } of slots) if (progress(state) >= 2) count++
  return count
}
