/** The common changes of a CASPaxos register, as pure functions. */
import type { CasChange } from './cas-state'

/**
 * Returns a change for `casChange` that sets the value unconditionally.
 *
 * @example
 * ```ts
 * import { casPut } from 'meldkit/quorum'
 *
 * casPut(9)(4, 1) // => { value: 9, result: null }
 * ```
 */
export function casPut<Value>(value: Value): CasChange<Value, null> {
  return () => ({ value, result: null })
}

/**
 * Returns a change that sets the value only if the register has the expected version. Its result is true if it did.
 *
 * A new register has version 0, or a higher one if `acceptors` has erased other keys, so read it first. Versions are
 * never reused.
 *
 * @example
 * ```ts
 * import { casIfVersion } from 'meldkit/quorum'
 *
 * casIfVersion(1, 9)(4, 1) // => { value: 9, result: true }
 * casIfVersion(1, 9)(4, 2) // => { value: 4, result: false }
 * ```
 */
export function casIfVersion<Value>(expected: number, next: Value): CasChange<Value, boolean> {
  return (value, version) => (version === expected ? { value: next, result: true } : { value, result: false })
}

/**
 * Returns a change that sets the value only if the register has none. Its result is true if it did.
 *
 * @example
 * ```ts
 * import { casInit } from 'meldkit/quorum'
 *
 * casInit(9)(undefined, 0) // => { value: 9, result: true }
 * casInit(9)(4, 1) // => { value: 4, result: false }
 * ```
 */
export function casInit<Value>(first: Value): CasChange<Value, boolean> {
  return value => (value === undefined ? { value: first, result: true } : { value, result: false })
}

// Source: Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 3.1. The removal of the tombstone
// is an operation of its own, `casRemove`.
/**
 * Returns a change that deletes the value. Its result is true if there was one. A tombstone remains until `casRemove`
 * erases it.
 *
 * @example
 * ```ts
 * import { casDelete } from 'meldkit/quorum'
 *
 * casDelete<number>()(4, 1) // => { value: undefined, result: true }
 * ```
 */
export function casDelete<Value>(): CasChange<Value, boolean> {
  return value => ({ value: undefined, result: value !== undefined })
}
