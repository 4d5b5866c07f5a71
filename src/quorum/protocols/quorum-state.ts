/** The state of a plain quorum operation, and the mutable draft that one step works on. */

import type { Operation, OperationEffect, OperationEvent } from './operation'
import type { QuorumAnswer, QuorumAsk } from './quorum-ask'
import type { QuorumPlan } from './quorum-plan'
import { type Slot, slotOf } from './slots'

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
