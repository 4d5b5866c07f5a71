/**
 * Reduces all entries of a map or set to one value: a sum, a count or any other monoid.
 *
 * Each node of the trie caches the sum of its subtree. So a floating-point sum depends only on the content.
 * A running sum, which subtracts old values, would also depend on earlier versions.
 */
import { memoByIdentity } from '../core/base/memo'
import { type AnyChamp, dataLength } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { type Entries, perSeries, resultsOf } from './incremental'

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

/** Smaller nodes are not cached, because adding them again is cheaper than a lookup. */
const rememberedMin = 16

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
 * @see docs/views.md
 */
export function fold<Value, Sum, Key extends Scalar = string>({
  zero,
  of,
  plus,
}: Fold<Value, Sum, Key>): (input: Entries<Key, Value>) => Sum {
  const parts = perSeries(show => resultsOf(show, (value, key) => of(value as Value, key as Key)))
  const sumOf = (node: AnyChamp): Sum => {
    const { slots } = node
    const data = dataLength(node)
    let sum = zero
    for (let i = 1; i < data; i += 2) sum = plus(sum, slots[i] as Sum)
    for (let i = data; i < slots.length; i++) {
      const child = slots[i] as AnyChamp
      sum = plus(sum, child.size < rememberedMin ? sumOf(child) : remembered(child))
    }
    return sum
  }
  const remembered = memoByIdentity(sumOf)
  return input => remembered(parts(input))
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
): (input: Entries<Key, Value>) => number {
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
): (input: Entries<Key, Value>) => number {
  return sum((value: Value, key: Key) => (counts(value, key) ? 1 : 0))
}

function plus(a: number, b: number): number {
  return a + b
}
