/**
 * Caches a large value on a short-lived object, such as the array that a state shows.
 *
 * In a `WeakMap`, V8 keeps the value of a dead key until a full garbage collection. For a long array, that costs five
 * times as much as copying it. A private field is as invisible, and dies with its object.
 */

/** Values by the identity of their keys, as in a `WeakMap`. */
export interface Attached<Key extends object, Value> {
  get(key: Key): Value | undefined
  set(key: Key, value: Value): void
}

/** A base class whose constructor returns its argument, so that a subclass adds its private fields to that object. */
export class OnObject {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: this is the purpose of the class
    return target
  }
}

const Holder = /* @__PURE__ */ (() => {
  return class Holder extends OnObject {
    readonly #cache: object
    #value: unknown
    constructor(key: object, cache: object) {
      super(key)
      this.#cache = cache
    }
    static get(cache: WeakMap<object, unknown>, key: object): unknown {
      return #cache in key && key.#cache === cache ? key.#value : cache.get(key)
    }
    static set(cache: WeakMap<object, unknown>, key: object, value: unknown): void {
      if (!(#cache in key) && Object.isExtensible(key)) new Holder(key, cache)
      if (#cache in key && key.#cache === cache) key.#value = value
      else cache.set(key, value)
    }
  }
})()

/** Creates a cache. It falls back on a `WeakMap` for a key that is frozen, or that another cache used first. */
export function attached<Key extends object, Value>(): Attached<Key, Value> {
  const cache = new WeakMap<object, unknown>()
  return {
    get: key => Holder.get(cache, key) as Value | undefined,
    set: (key, value) => Holder.set(cache, key, value),
  }
}
