/** Reads the value of a version, lazily and with memoization. */

import { memoByIdentity } from '../core/base/memo'
import { usable } from '../replica/copies'
import type { Delta } from '../replica/replica'
import { type AnyCrdt, shownState, type Value } from '../types/contract'

/**
 * Returns the read-only value of a replica or delta. Unchanged parts keep their identity (`===`) between versions.
 *
 * Maps and sets are a `ReadonlyMap` or `ReadonlySet`, structs are plain objects, and counters and registers are plain
 * values.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, orMap, replica, struct, view } from 'meldkit'
 *
 * const Todos = orMap(struct({ title: lwwRegister('') }))
 * const [todos] = change(Todos, replica(Todos, 'alice'), todos => todos.at('t1').title.set('tea'))
 * view(Todos, todos).get('t1') // => { title: 'tea' }
 * ```
 *
 * @remarks
 * It costs O(1) per map or set.
 *
 * @see docs/verbs.md
 */
export function view<T extends AnyCrdt>(type: T, version: Delta<T>): Value<T> {
  return type.view(shownState(type, usable(type, version).state)) as Value<T>
}

/**
 * Creates a memoized selector for replicas. `compute` runs again only when the part that `pick` returns has changed.
 *
 * Results are cached in a `WeakMap` by that part. If the part is a scalar, `compute` runs on every call.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, pnCounter, replica, select, struct } from 'meldkit'
 *
 * const Shop = struct({ cart: addWinsSet<string>(), visits: pnCounter() })
 * const sortedCart = select(Shop, shop => shop.cart, cart => [...cart].sort())
 * const [one] = change(Shop, replica(Shop, 'till'), shop => shop.cart.add('milk'))
 * const [two] = change(Shop, one, shop => shop.visits.increment())
 * sortedCart(two) === sortedCart(one) // => true
 * ```
 *
 * @see docs/views.md
 */
export function select<T extends AnyCrdt, Part, Result>(
  type: T,
  pick: (value: Value<T>) => Part,
  compute: (part: Part) => Result,
): (version: Delta<T>) => Result {
  const memoized = memoIfObject(compute)
  return version => memoized(pick(view(type, version)))
}

/** Like `memoByIdentity`, but also accepts primitives, for which it runs `compute` each time. */
export function memoIfObject<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const memoized = memoByIdentity<Key & object, Result>(compute)
  return key => (typeof key === 'object' && key !== null ? memoized(key) : compute(key))
}

/**
 * Memoizes a function by the identity of its arguments, which must be objects such as views or replicas.
 *
 * The cache is weak, so it serves any number of versions and keeps none of them in memory.
 *
 * @example
 * ```ts
 * import { addWinsSet, derive, replica, view } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const union = derive((a: ReadonlySet<string>, b: ReadonlySet<string>) => new Set([...a, ...b]))
 * const tags = view(Tags, replica(Tags, 'alice'))
 * union(tags, tags) === union(tags, tags) // => true
 * ```
 *
 * @see docs/views.md
 */
export function derive<Inputs extends readonly object[], Result>(
  compute: (...inputs: Inputs) => Result,
): (...inputs: Inputs) => Result {
  const root = makeStep<Result>()
  return (...inputs) => {
    let step = root
    for (const input of inputs) step = step.next(input)
    step.result ??= { value: compute(...inputs) }
    return step.result.value
  }
}

/** A node of the cache trie, with one level per argument. */
interface Step<Result> {
  next(input: object): Step<Result>
  result: { readonly value: Result } | undefined
}

function makeStep<Result>(): Step<Result> {
  return { next: memoByIdentity(() => makeStep<Result>()), result: undefined }
}
