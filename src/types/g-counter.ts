/** A counter that only goes up. Each replica adds to its own row. */
import type { Crdt } from './contract'
import { addCount, type CounterState, checkStep, counterType } from './counter-rows'

/** The state of a `gCounter`: one row for each replica that ever wrote. */
export type GCounterState = CounterState

/** The edit methods of a `gCounter`. */
export interface GCounterEdit {
  /** Increases the counter. `by` is a safe integer of at least 0. Default: 1. */
  increment(by?: number): void
}

/** The type that {@link gCounter} returns. */
export interface GCounter extends Crdt<GCounterState, number, GCounterEdit, 'causal'> {}

// Unlike in Shapiro et al. (2011), a row keeps the id of its last write and the sum that was last cleared, so that the
// counter can be the child of an `orMap`.
/**
 * Creates a grow-only counter, which only goes up. Concurrent increments all count, and cannot be undone.
 *
 * @throws InvariantError `value` when an amount is not a safe integer of at least 0, or a replica's total would exceed
 * 2^53 - 1.
 *
 * @example
 * ```ts
 * import { eventual, gCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ visits: eventual(gCounter()) })
 * store.visits.change(visits => visits.increment())
 * store.visits.value // => 1
 * ```
 *
 * @remarks
 * An edit costs O(log w) for w writers. Deleting a counter from a map does not free it, so avoid keys such as dates.
 *
 * @see docs/types/counters.md#gcounter
 */
export function gCounter(): GCounter {
  return descriptor
}

const descriptor: GCounter = /* @__PURE__ */ counterType(
  'gCounter',
  scope => ({ increment: (by = 1) => addCount(scope, checkStep(by)) }),
  0,
)
