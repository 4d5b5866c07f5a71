import { type Crdt, emitClear } from './contract'
import { addCount, type CounterState, checkStep, counterType } from './counter-rows'

/** The state of a `resettableCounter`: one row for each replica that ever wrote. */
export type ResettableCounterState = CounterState

/** The edit methods of a `resettableCounter`. */
export interface ResettableCounterEdit {
  /** Increases the counter. `by` is a safe integer of at least 0. Default: 1. */
  increment(by?: number): void
  /** Decreases the counter. `by` is a safe integer of at least 0. Default: 1. */
  decrement(by?: number): void
  /** Sets the counter to zero. Concurrent increments and decrements still count. */
  reset(): void
}

/** The type that {@link resettableCounter} returns. */
export interface ResettableCounter extends Crdt<ResettableCounterState, number, ResettableCounterEdit, 'causal'> {}

// Unlike in Baquero, Almeida & Lerche (PaPoC 2016), a row has one running sum and one baseline (the sum at the last
// reset). The join keeps the later of each, so a reset needs no new row.
/**
 * Creates a counter that can be reset to zero. A reset removes only the counts that it has seen.
 *
 * @throws InvariantError `value` when an amount is not a safe integer of at least 0, or a replica's total would exceed
 * 2^53 - 1.
 *
 * @example
 * ```ts
 * import { eventual, resettableCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ unread: eventual(resettableCounter()) })
 * store.unread.change(unread => unread.increment(5))
 * store.unread.change(unread => unread.reset())
 * store.unread.value // => 0
 * ```
 *
 * @remarks
 * An edit costs O(log w) for w writers. Deleting a counter from a map does not free it, so avoid keys such as dates.
 *
 * A reset costs O(w), and about 4 bytes per writer. Undoing it adds the removed amount again. If a reset should also
 * discard concurrent counts, use `lwwRegister`.
 *
 * @see docs/types/counters.md#resettablecounter
 */
export function resettableCounter(): ResettableCounter {
  return descriptor
}

const descriptor: ResettableCounter = /* @__PURE__ */ counterType('resettableCounter', scope => ({
  increment: (by = 1) => addCount(scope, checkStep(by)),
  decrement: (by = 1) => addCount(scope, -checkStep(by)),
  reset: () => emitClear(scope, descriptor),
}))
