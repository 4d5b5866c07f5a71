/** A counter that goes up and down. Each replica adds to its own row. */
import type { Crdt } from './contract'
import { addCount, type CounterState, checkStep, counterType } from './counter-rows'

/** The state of a `pnCounter`: one row for each replica that ever wrote. */
export type PnCounterState = CounterState

/** The edit methods of a `pnCounter`. */
export interface PnCounterEdit {
  /** Increases the counter. `by` is a safe integer of at least 0. Default: 1. */
  increment(by?: number): void
  /** Decreases the counter. `by` is a safe integer of at least 0. Default: 1. */
  decrement(by?: number): void
}

/** The type that {@link pnCounter} returns. */
export interface PnCounter extends Crdt<PnCounterState, number, PnCounterEdit, 'causal'> {}

// Unlike in Shapiro et al. (2011), a row has one running sum with the id of its last write, instead of two sums that
// only grow. See `counter-rows.ts`.
/**
 * Creates a counter that goes up and down. Concurrent increments and decrements all count.
 *
 * @throws InvariantError `value` when an amount is not a safe integer of at least 0, or a replica's total would exceed
 * 2^53 - 1.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ stock: eventual(pnCounter()) })
 * store.stock.change(stock => stock.increment(10))
 * store.stock.change(stock => stock.decrement(3))
 * store.stock.value // => 7
 * ```
 *
 * @remarks
 * An edit costs O(log w) for w writers. Deleting a counter from a map does not free it, so avoid keys such as dates.
 *
 * @see docs/types/counters.md#pncounter
 */
export function pnCounter(): PnCounter {
  return descriptor
}

const descriptor: PnCounter = /* @__PURE__ */ counterType('pnCounter', scope => ({
  increment: (by = 1) => addCount(scope, checkStep(by)),
  decrement: (by = 1) => addCount(scope, -checkStep(by)),
}))
