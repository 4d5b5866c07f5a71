/**
 * A read-only array that is created in O(1) and loads its entries on demand.
 *
 * It behaves like a frozen array, and passes `Array.isArray`. Its length, single entries, short slices and loops that
 * stop early read from a source. Any other use fills it once. As a Proxy, it does not support `structuredClone`.
 */

import { arrayIndex } from '../base/objects'

export interface ArraySource<Item> {
  readonly length: number
  at(index: number): Item
  /** All entries, in order, as chunks. */
  chunks(visit: (items: readonly Item[]) => void): void
}

/** The key under which an array returns its tag. It is not a real property, so copies and comparisons ignore it. */
export const tagKey: unique symbol = /* @__PURE__ */ Symbol()

export function lazyArray<Item>(source: ArraySource<Item>, tag?: unknown): readonly Item[] {
  // Inheriting the traps allocates two objects instead of ten.
  const handler: { readonly __proto__: object; source: unknown; tag: unknown } = { __proto__: traps, source, tag }
  return new Proxy<Item[]>(Object.setPrototypeOf([], unread) as Item[], handler as ProxyHandler<Item[]>)
}

/**
 * The prototype until the array is filled: `console.log` in Node looks behind a proxy, and would show an empty array.
 */
const unread = /* @__PURE__ */ Object.create(Array.prototype, {
  [Symbol.for('nodejs.util.inspect.custom')]: {
    value(this: Iterable<unknown>) {
      return [...this]
    },
  },
}) as object

type Items = unknown[]

interface Handler extends ProxyHandler<Items> {
  /** Null once the array is filled. */
  source: ArraySource<unknown> | null
  readonly tag?: unknown
  full(items: Items): Items
}

/** Creates a trap that fills the array, and then applies the default behavior. */
function afterFill<Args extends unknown[], Result>(trap: (items: object, ...args: Args) => Result) {
  return function (this: unknown, items: Items, ...args: Args): Result {
    return trap((this as Handler).full(items), ...args)
  }
}

const traps: Omit<Handler, 'source'> & ThisType<Handler> = {
  full(items) {
    const { source } = this
    if (source === null) return items
    this.source = null
    Object.setPrototypeOf(items, Array.prototype)
    source.chunks(chunk => {
      for (const item of chunk) items.push(item)
    })
    return Object.freeze(items) as Items
  },
  get(items, key, array: Items) {
    const { source } = this
    if (source !== null) {
      if (key === 'length') return source.length
      const index = arrayIndex(key)
      if (index >= 0) return index < source.length ? source.at(index) : undefined
    }
    if (key === tagKey) return this.tag
    if (source !== null && source.length >= share && Object.hasOwn(partial, key))
      return (partial[key] as Method).bind(readingOf(array, source, () => this.full(items)))
    if (key === 'constructor' || !(key in items)) return Reflect.get(items, key)
    const value: unknown = Reflect.get(this.full(items), key)
    // Methods are much faster on the underlying array than through the proxy.
    return typeof value === 'function' && Object.hasOwn(Array.prototype, key) ? value.bind(items) : value
  },
  has(items, key) {
    const { source } = this
    const index = arrayIndex(key)
    return source !== null && index >= 0 ? index < source.length : key in items
  },
  ownKeys: /* @__PURE__ */ afterFill(Reflect.ownKeys),
  getOwnPropertyDescriptor: /* @__PURE__ */ afterFill(Reflect.getOwnPropertyDescriptor),
  getPrototypeOf: () => Array.prototype,
  isExtensible: /* @__PURE__ */ afterFill(Reflect.isExtensible),
  preventExtensions: /* @__PURE__ */ afterFill(Reflect.preventExtensions),
  set: () => false,
  // `Object.freeze` defines each entry again, which a frozen array allows.
  defineProperty: /* @__PURE__ */ afterFill(Reflect.defineProperty),
  deleteProperty: () => false,
  setPrototypeOf: () => false,
}

/** A method reads at most one in this many entries singly. Filling the array is cheaper than reading more. */
const share = 16

/** The `this` of one call of a method in `partial`. */
interface Reading {
  readonly array: Items
  readonly length: number
  at(index: number): unknown
}

function readingOf(array: Items, source: ArraySource<unknown>, fill: () => Items): Reading {
  const { length } = source
  let left = length / share
  let all: Items | undefined
  return {
    array,
    length,
    at(index) {
      if (left-- > 0) return source.at(index)
      all ??= fill()
      return all[index]
    },
  }
}

type Method = (this: Reading, ...args: never[]) => unknown
type Test = (item: unknown, index: number, array: Items) => unknown

/** The array methods that may need only some entries. */
const partial: Readonly<Record<PropertyKey, Method>> = {
  at(index: number) {
    const at = position(this, index)
    return at >= 0 && at < this.length ? this.at(at) : undefined
  },
  slice(start = 0, end = Infinity) {
    const part: Items = []
    const to = Math.min(position(this, end), this.length)
    for (let i = Math.max(position(this, start), 0); i < to; i++) part.push(this.at(i))
    return part
  },
  find(test: Test, self: unknown) {
    return search(this, 0, 1, test, self)[1]
  },
  findIndex(test: Test, self: unknown) {
    return search(this, 0, 1, test, self)[0]
  },
  findLast(test: Test, self: unknown) {
    return search(this, this.length, -1, test, self)[1]
  },
  findLastIndex(test: Test, self: unknown) {
    return search(this, this.length, -1, test, self)[0]
  },
  some(test: Test, self: unknown) {
    return search(this, 0, 1, test, self)[0] >= 0
  },
  every(test: Test, self: unknown) {
    return search(this, 0, 1, (item, i, array) => !test.call(self, item, i, array))[0] < 0
  },
  includes(value: unknown, from = 0) {
    return search(this, from, 1, item => item === value || Object.is(item, value))[0] >= 0
  },
  indexOf(value: unknown, from = 0) {
    return search(this, from, 1, item => item === value)[0]
  },
  lastIndexOf(value: unknown, ...from: number[]) {
    return search(this, from.length > 0 ? (from[0] as number) : this.length, -1, item => item === value)[0]
  },
  keys() {
    return iterator(this, i => i)
  },
  entries() {
    return iterator(this, i => [i, this.at(i)])
  },
  values,
  [Symbol.iterator]: values,
}

function values(this: Reading): unknown {
  return iterator(this, this.at)
}

/** Converts an index as array methods do: to an integer, counted from the end if it is negative. */
function position({ length }: Reading, index: number): number {
  const whole = Math.trunc(index) || 0
  return whole < 0 ? whole + length : whole
}

/** Returns the index and the value of the first match in a direction, or `[-1]`. */
function search(of: Reading, from: number, step: 1 | -1, test: Test, self?: unknown): readonly [number, unknown?] {
  const start = position(of, from)
  for (let i = step > 0 ? Math.max(start, 0) : Math.min(start, of.length - 1); i >= 0 && i < of.length; i += step) {
    const item = of.at(i)
    if (test.call(self, item, i, of.array)) return [i, item]
  }
  return [-1]
}

/** Not a generator, which is slower, and which a `break` would close. */
function iterator({ length }: Reading, valueAt: (index: number) => unknown): unknown {
  let index = 0
  return {
    __proto__: Object.getPrototypeOf([].values()) as object,
    next: () => (index < length ? { value: valueAt(index++), done: false } : { value: undefined, done: true }),
  }
}
