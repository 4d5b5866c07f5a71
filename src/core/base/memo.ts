/**
 * Remembers what was computed from an immutable object, by the object's identity.
 *
 * This is how the pure core caches: a WeakMap from an immutable value to a thing computed
 * purely from it. It cannot be observed except as speed and as `===` of equal results, and it dies with its key.
 * Left out: any limit or eviction, since the garbage collector is the policy.
 */

/**
 * A function that computes `compute(key)` once per `key` object and then returns the same result.
 *
 * `compute` must be pure; a throw is not remembered.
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

/** Returns a function that calls `make` on first use, so unused constants cost nothing. `make` must be pure. */
export function once<Made extends object>(make: () => Made): () => Made {
  let made: Made | undefined
  return () => {
    made ??= make()
    return made
  }
}
