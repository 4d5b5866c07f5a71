/** A register that keeps the largest number written. */
import type { Crdt } from './contract'
import { type OrderedRegisterState, orderedRegister } from './ordered-register'

/** The state of a `maxRegister`: the writes that no larger write has seen. */
export type MaxRegisterState = OrderedRegisterState

/** The edit methods of a `maxRegister`. */
export interface MaxRegisterEdit {
  /** Writes a number if it is larger than the current value. Otherwise does nothing. */
  raise(value: number): void
}

/** The type that {@link maxRegister} returns. */
export interface MaxRegister extends Crdt<MaxRegisterState, number | undefined, MaxRegisterEdit, 'causal'> {}

/**
 * Creates a register that keeps the largest number written. Its value is undefined before the first write.
 *
 * @throws InvariantError `value` when a number is not finite.
 *
 * @example
 * ```ts
 * import { eventual, maxRegister } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ highScore: eventual(maxRegister()) })
 * store.highScore.change(highScore => highScore.raise(45))
 * store.highScore.change(highScore => highScore.raise(12))
 * store.highScore.value // => 45
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * `latticeRegister(maxLattice)` is smaller, but cannot be removed.
 *
 * @see docs/types/registers.md#maxregister-and-minregister
 */
export function maxRegister(): MaxRegister {
  return orderedRegister('maxRegister', 1, raise => ({ raise }))
}
