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
export interface Work<V, Value> {
  phase: QuorumState<V>['phase']
  slots: Slot<V>[]
  calls: number
  spare: readonly string[]
  mayHold: boolean
  versioned: V | undefined
  readonly effects: QuorumEffect<V, Value>[]
}

export function newQuorumState<V>(): QuorumState<V> {
  return quorumState<V>('new', [], 0, [], false, undefined)
}

export function workOf<V, Value>({ phase, slots, calls, spare, mayHold, versioned }: QuorumState<V>): Work<V, Value> {
  return { phase, slots: slots.slice(), calls, spare, mayHold, versioned, effects: [] }
}

export function stateOfWork<V>(work: Work<V, unknown>): QuorumState<V> {
  return quorumState(work.phase, work.slots, work.calls, work.spare, work.mayHold, work.versioned)
}

/** Begins a phase with one slot per member. Members that are down start as `no`. */
export function enter<V>(
  work: Work<V, unknown>,
  phase: 'query' | 'store',
  { order, down, standIns }: QuorumPlan,
): void {
  work.phase = phase
  work.spare = standIns
  work.slots = []
  for (const member of order) {
    work.slots.push(slotOf<V>(member, member, 0, down.includes(member) ? 'no' : 'idle', undefined))
  }
}

/** Reports a rare state, which simulations count. */
export function note(work: Work<unknown, unknown>, text: string): void {
  work.effects.push({ kind: 'note', note: text })
}

function quorumState<V>(
  phase: QuorumState<V>['phase'],
  slots: readonly Slot<V>[],
  calls: number,
  spare: readonly string[],
  mayHold: boolean,
  versioned: V | undefined,
): QuorumState<V> {
  return { phase, slots, calls, spare, mayHold, versioned }
}
