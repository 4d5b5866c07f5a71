/** Compares versions by the changes that they have seen, which determine their states. */
import { contextLeq } from '../clocks/causal-context'
import type { AnyCrdt } from '../types/contract'
import type { Delta } from './replica'

/**
 * Returns true if `b` contains every change in `a`, so merging `a` into `b` would do nothing.
 *
 * @example
 * ```ts
 * import { change, leq, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const empty = replica(Likes, 'alice')
 * const [one] = change(Likes, empty, (likes) => likes.increment())
 * leq(Likes, empty, one) // => true
 * leq(Likes, one, empty) // => false
 * ```
 */
export function leq<T extends AnyCrdt>(_type: T, a: Delta<T>, b: Delta<T>): boolean {
  return contextLeq(a.seen, b.seen)
}

/**
 * Returns true if two versions contain the same changes, and therefore the same state and bytes. Their own ids are
 * ignored.
 *
 * @example
 * ```ts
 * import { change, equal, merge, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice, delta] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * equal(Likes, alice, merge(Likes, replica(Likes, 'bob'), delta)) // => true
 * ```
 */
export function equal<T extends AnyCrdt>(type: T, a: Delta<T>, b: Delta<T>): boolean {
  return leq(type, a, b) && leq(type, b, a)
}
