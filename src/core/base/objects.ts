/** Small helpers that check, transform and allocate objects. */

/** Makes the instances of a class inherit from `methods`, and applies {@link withShapeKept}. */
export function withPrototype<Made extends new (...args: never[]) => object>(made: Made, methods: object): Made {
  Object.setPrototypeOf(made.prototype, methods)
  return withShapeKept(made)
}

/**
 * Keeps one blank instance of a class alive. Its constructor must only store its arguments.
 *
 * If a full garbage collection finds no instance, V8 discards their hidden class and all code compiled for it.
 */
export function withShapeKept<Made extends new (...args: never[]) => object>(made: Made): Made {
  return Object.assign(made, { blank: new made(0 as never, 0 as never) })
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

/** Returns true for a safe integer of at least 0. */
export function isUint(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

/** Recognizes an object by a method. For example, the views of maps and sets are not instances of Map and Set. */
export function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Record<string, unknown> | undefined)?.[name] === 'function'
}

/** Returns a plain object with the same keys, and with `change` applied to each value. */
export function mapFields(fields: object, change: (value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, change(value)]))
}

/** Parses a property name as an array index, or returns -1. */
export function arrayIndex(key: string | symbol): number {
  const index = typeof key === 'string' ? Number(key) >>> 0 : -1
  return String(index) === key ? index : -1
}

/** Returns the value of a key in a `Map` or `WeakMap`, and creates it first if it is missing. */
export function getOrAdd<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  create: () => NoInfer<Value>,
): Value {
  let value = map.get(key)
  if (value === undefined) {
    value = create()
    map.set(key, value)
  }
  return value
}
