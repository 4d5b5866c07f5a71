/** A register that keeps the smallest number written. */
import type { Crdt } from './contract'
import { type OrderedRegisterState, orderedRegister } from './ordered-register'

/** The state of a `minRegister`: the writes that no smaller write has seen. */
export type MinRegisterState = OrderedRegisterState

/** The edit methods of a `minRegister`. */
export interface MinRegisterEdit {
  /** Writes a number if it is smaller than the current value. Otherwise does nothing. */
  lower(value: number): void
}

/** The type that {@link minRegister} returns. */
export interface MinRegister extends Crdt<MinRegisterState, number | undefined, MinRegisterEdit, 'causal'> {}

/**
 * Creates a register that keeps the smallest number written. Its value is undefined before the first write.
 *
 * @throws InvariantError `value` when a number is not finite.
 *
 * @example
 * ```ts
 * import { eventual, minRegister } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ bestTime: eventual(minRegister()) })
 * store.bestTime.change(bestTime => bestTime.lower(12))
 * store.bestTime.change(bestTime => bestTime.lower(45))
 * store.bestTime.value // => 12
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * `latticeRegister(minLattice)` is smaller, but cannot be removed.
 *
 * @see docs/types/registers.md#maxregister-and-minregister
 */
export function minRegister(): MinRegister {
  return orderedRegister('minRegister', -1, lower => ({ lower }))
}
