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

/** One maker for all slots, so that they share a shape. */
export function slotOf<Found>(
  member: string,
  at: string,
  call: number,
  state: Slot<Found>['state'],
  found: Found | undefined,
): Slot<Found> {
  return { member, at, call, state, found }
}

/** The slot in another state. */
export function slotAs<Found>(slot: Slot<Found>, state: Slot<Found>['state'], found = slot.found): Slot<Found> {
  return slotOf(slot.member, slot.at, slot.call, state, found)
}

/** How far a slot has come on its way to a yes: 3 said yes, 2 is asked, 1 may still be asked, 0 is out. */
function progress(state: Slot<unknown>['state']): number {
  return state === 'yes' ? 3 : state === 'open' ? 2 : state === 'idle' ? 1 : 0
}

/**
 * The members that have come so far, as a set that is looked up in place: `yes`, `open` or yes, `idle` or one of these.
 */
export function membersFrom(slots: readonly Slot<unknown>[], least: 'yes' | 'open' | 'idle'): MemberSet {
  const far = progress(least)
  return {
    has(name) {
      for (const { member, state } of slots) if (member === name) return progress(state) >= far
      return false
    },
  }
}

/** How many members were asked and have not failed. */
export function countStanding(slots: readonly Slot<unknown>[]): number {
  let count = 0
  for (const { state } of slots) if (progress(state) >= 2) count++
  return count
}
