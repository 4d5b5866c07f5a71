/** Reduces all rows to one value: a sum, a count, a mean, an extreme or any other monoid. */
import { invariant, show as showValue } from '../core/base/error'
import type { Scalar } from '../core/collections/key'
import { folding } from './folding'
import { compareRanks, isMissing, type PlainRank, plainRank, type SortKey } from './rank'
import type { ViewInput } from './view-types'

/**
 * A monoid for `fold`: `of` maps an entry, and `plus` combines results. `plus` must be associative, with `zero` as its
 * identity.
 */
export interface Fold<Value, Sum, Key extends Scalar = string> {
  /** The result for an empty map. */
  readonly zero: Sum
  /** Maps one entry to a result. */
  readonly of: (value: Value, key: Key) => Sum
  /** Combines two results. It must be associative. */
  readonly plus: (a: Sum, b: Sum) => Sum
}

/**
 * Creates a function that reduces a replicated map or set to one value, and recomputes only changed entries.
 *
 * `of` and `plus` must be pure, and `of` must not return `undefined`. Entries are combined in hash order.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, such as a plain `Map`.
 *
 * @example
 * ```ts
 * import { fold, orMap, pnCounter, reconcile, replica, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const most = fold({ zero: 0, of: (votes: number) => votes, plus: (a, b) => Math.max(a, b) })
 * const [votes] = reconcile(Votes, replica(Votes, 'alice'), { tea: 2, jam: 5 })
 * most(view(Votes, votes)) // => 5
 * ```
 *
 * @remarks
 * The first call visits every row, in O(n). After that, d changed rows among n cost O(32 d log n) additions. The same
 * holds for `sum`, `count`, `min`, `max` and `average`.
 *
 * `plus` must be associative, with `zero` as its identity. A fold never subtracts, so rounding errors do not
 * accumulate. Even sorted rows are combined in hash order, so floating-point sums are identical on replicas with equal
 * content.
 *
 * @see docs/views.md
 */
export function fold<Value, Sum, Key extends Scalar = string>(
  monoid: Fold<Value, Sum, Key>,
): (input: ViewInput<Key, Value>) => Sum {
  return folding(monoid, total => total)
}

/**
 * Creates a function that sums a number over a replicated map or set, and recomputes only changed entries.
 *
 * Equal content has exactly the same sum on every replica, including floating-point rounding. Throws like {@link fold}.
 *
 * @example
 * ```ts
 * import { orMap, pnCounter, reconcile, replica, sum, view } from 'meldkit'
 *
 * const Cart = orMap(pnCounter())
 * const total = sum((amount: number) => amount)
 * const [cart] = reconcile(Cart, replica(Cart, 'alice'), { tea: 2, jam: 5 })
 * total(view(Cart, cart)) // => 7
 * ```
 *
 * @see docs/views.md
 */
export function sum<Value, Key extends Scalar = string>(
  amountOf: (value: Value, key: Key) => number,
): (input: ViewInput<Key, Value>) => number {
  return fold({ zero: 0, of: amountOf, plus })
}

/**
 * Creates a function that counts the matching entries of a replicated map or set, and rechecks only changed entries.
 * Throws like {@link fold}.
 *
 * @example
 * ```ts
 * import { addWinsSet, count, reconcile, replica, view } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const countShort = count((tag: string) => tag.length < 4)
 * const [tags] = reconcile(Tags, replica(Tags, 'alice'), ['tea', 'jam', 'bread'])
 * countShort(view(Tags, tags)) // => 2
 * ```
 *
 * @see docs/views.md
 */
export function count<Value, Key extends Scalar = string>(
  counts: (value: Value, key: Key) => boolean,
): (input: ViewInput<Key, Value>) => number {
  return sum((value: Value, key: Key) => (counts(value, key) ? 1 : 0))
}

/**
 * Creates a function that returns the mean of a number over all rows, or `undefined` if no row has one.
 *
 * It skips `null`, `undefined` and NaN.
 *
 * @example
 * ```ts
 * import { average, lwwMap, reconcile, replica, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * average((price: number) => price)(view(Prices, prices)) // => 4
 * ```
 *
 * @see docs/views.md#count-and-sum-rows
 */
export function average<Value, Key extends Scalar = string>(
  amountOf: (value: Value, key: Key) => number | bigint | null | undefined,
): (input: ViewInput<Key, Value>) => number | undefined {
  const of = (value: Value, key: Key): number | undefined => {
    const amount = amountOf(value, key)
    if (isMissing(amount)) return undefined
    invariant(typeof amount === 'number' || typeof amount === 'bigint', 'argument', () => {
      return `average: got ${showValue(amount)} for the row ${showValue(key)}. Return a number or undefined.`
    })
    return Number(amount)
  }
  return folding({ zero: 0, of, plus }, (total, rows) => (rows === 0 ? undefined : total / rows))
}

/**
 * Creates a function that returns the smallest number, string or date of all rows, or `undefined` for none.
 *
 * It skips `null`, `undefined`, NaN and invalid dates.
 *
 * @example
 * ```ts
 * import { lwwMap, min, reconcile, replica, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * min((price: number) => price)(view(Prices, prices)) // => 2
 * ```
 *
 * @see docs/views.md#count-and-sum-rows
 */
export function min<Value, R extends SortKey, Key extends Scalar = string>(
  rankOf: (value: Value, key: Key) => R,
): (input: ViewInput<Key, Value>) => NonNullable<R> | undefined {
  return extreme('min', rankOf)
}

/**
 * Creates a function that returns the largest number, string or date of all rows, or `undefined` for none.
 *
 * It skips `null`, `undefined`, NaN and invalid dates.
 *
 * @example
 * ```ts
 * import { lwwMap, max, reconcile, replica, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * max((price: number) => price)(view(Prices, prices)) // => 7
 * ```
 *
 * @see docs/views.md#count-and-sum-rows
 */
export function max<Value, R extends SortKey, Key extends Scalar = string>(
  rankOf: (value: Value, key: Key) => R,
): (input: ViewInput<Key, Value>) => NonNullable<R> | undefined {
  return extreme('max', rankOf)
}

function extreme<Value, R extends SortKey, Key extends Scalar>(
  name: 'min' | 'max',
  rankOf: (value: Value, key: Key) => R,
): (input: unknown) => NonNullable<R> | undefined {
  // A primitive is its own rank, and needs no object.
  type Best = Scalar | bigint | { readonly result: R; readonly rank: PlainRank }
  const sign = name === 'min' ? 1 : -1
  const of = (value: Value, key: Key): Best | undefined => {
    const result = rankOf(value, key)
    const rank = plainRank(name, result, key)
    if (isMissing(rank)) return undefined
    return typeof result === 'object' ? { result, rank } : (rank as Best)
  }
  const rankIn = (best: Best): PlainRank => (typeof best === 'object' ? best?.rank : best)
  const better = (a: Best, b: Best): Best => (a === null || sign * compareRanks(rankIn(a), rankIn(b)) > 0 ? b : a)
  return folding({ zero: null, of, plus: better }, best => (typeof best === 'object' ? best?.result : best) as never)
}

function plus(a: number, b: number): number {
  return a + b
}
