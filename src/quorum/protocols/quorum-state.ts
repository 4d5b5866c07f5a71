/** The state of a plain quorum operation, and the mutable draft that one step works on. */

import type { MemberSet } from '../systems/quorums'
import type { Operation, OperationEffect, OperationEvent } from './operation'
import type { QuorumAnswer, QuorumAsk } from './quorum-ask'
import type { QuorumPlan } from './quorum-plan'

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

/** The state of a running `quorumRead` or `quorumWrite`. It is plain data if the versions are. */
export interface QuorumState<V> {
  /** The operation reads in the phase `query`, and writes or repairs in the phase `store`. */
  readonly phase: 'new' | 'query' | 'store' | 'done'
  readonly slots: readonly Slot<V>[]
  /** The number of request numbers used so far. */
  readonly calls: number
  /** Stand-ins that are not in use. */
  readonly spare: readonly string[]
  /** True if a replica that no slot tracks any more may hold the write. */
  readonly mayHold: boolean
  /** The value found or being stored. To resume a write, pass this value as `write`. */
  readonly versioned: V | undefined
}

/** An operation that `quorumRead` or `quorumWrite` creates. */
export type QuorumOperation<V, Value> = Operation<QuorumState<V>, QuorumAsk<V>, QuorumAnswer<V>, Value>

export type QuorumEvent<V> = OperationEvent<QuorumAnswer<V>>

export type QuorumEffect<V, Value> = OperationEffect<QuorumAsk<V>, Value>

/** A mutable copy of the state, which exists only during one step. */
export interface Work<V> {
  phase: QuorumState<V>['phase']
  slots: Slot<V>[]
  calls: number
  spare: readonly string[]
  mayHold: boolean
  versioned: V | undefined
  readonly key: string
  readonly plan: QuorumPlan
  /** The wall-clock time of the step's event. */
  readonly wallMs: number
  readonly effects: QuorumEffect<V, V | undefined>[]
}

/** Begins a phase with one slot per member. Members that are down start as `no`. */
export function enter<V>(work: Work<V>, phase: 'query' | 'store'): void {
  const { order, down, standIns } = work.plan
  work.phase = phase
  work.spare = standIns
  work.slots = order.map(member => slotOf<V>(member, member, 0, down.includes(member) ? 'no' : 'idle'))
}

/** Reports a rare state, which simulations count. */
export function note(work: Work<unknown>, text: string): void {
  work.effects.push({ kind: 'note', note: text })
}
