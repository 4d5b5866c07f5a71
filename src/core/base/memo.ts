/**
 * Caches results by the identity of an immutable object.
 *
 * This is the cache of the pure core. It only affects speed and the identity of results. It has no size limit, because
 * an entry is garbage-collected with its key.
 */

/**
 * Wraps a pure function so that it runs once for each argument object. Errors are not cached.
 *
 * @example
 * ```ts
 * import { memoByIdentity } from 'meldkit/types'
 *
 * const sorted = memoByIdentity((items: readonly string[]) => [...items].sort())
 * const items = ['b', 'a']
 * sorted(items) === sorted(items) // => true
 * ```
 */
export function memoByIdentity<Key extends object, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const known = new WeakMap<Key, Result>()
  return key => {
    const hit = known.get(key)
    if (hit !== undefined || known.has(key)) return hit as Result
    const result = compute(key)
    known.set(key, result)
    return result
  }
}

/** Like `memoByIdentity`, for large results. It keeps those of the last `count` to `2 * count` keys. */
export function memoOfRecent<Key extends object, Result extends object>(
  count: number,
  compute: (key: Key) => Result,
): (key: Key) => Result {
  let young = new WeakMap<Key, Result>()
  let old = young
  let added = 0
  return key => {
    const hit = young.get(key)
    if (hit !== undefined) return hit
    const result = old.get(key) ?? compute(key)
    if (added++ % count === 0) [old, young] = [young, new WeakMap()]
    young.set(key, result)
    return result
  }
}

/** Returns a function that calls `make` on first use, so unused constants cost nothing. `make` must be pure. */
export function once<Made extends object>(make: () => Made): () => Made {
  let made: Made | undefined
  return () => {
    made ??= make()
    return made
  }
}
