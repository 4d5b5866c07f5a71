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
  return compactObject(
    Object.keys(fields),
    Object.values(fields).map(value => change(value)),
  )
}

/** An index this large makes V8 keep all numeric keys of an object in a hash table, even after it is deleted. */
const farIndex = 0x4000_0000

/**
 * Creates a plain object whose memory follows the number of its keys. With a spread, an assignment or
 * `Object.fromEntries`, V8 reserves a slot for each lower index, so `{ 917: 2 }` takes 11 KB.
 *
 * Keys such as `__proto__` become own properties, as in `JSON.parse`.
 */
export function compactObject(keys: readonly string[], values: readonly unknown[]): Record<string, unknown> {
  const record: Record<string, unknown> = {}
  if (keys.some(key => indexOfKey(key) > 4 * keys.length)) {
    record[farIndex] = 0
    delete record[farIndex]
  }
  keys.forEach((key, i) => {
    // Assigning is faster, but calls inherited setters, and turns a wide object into a hash table.
    if (i < 12 && !(key in record)) record[key] = values[i]
    else Object.defineProperty(record, key, { value: values[i], enumerable: true, configurable: true, writable: true })
  })
  return record
}

/** Like `arrayIndex`, but faster for keys that are mostly names. */
export const indexOfKey = (key: string): number => (key.charCodeAt(0) <= 0x39 ? arrayIndex(key) : -1)

/** Returns a shallow copy of a plain object. */
export function copyFields<Fields extends object>(fields: Fields): Fields {
  // Numeric keys come first.
  for (const key in fields) return indexOfKey(key) < 0 ? { ...fields } : (mapFields(fields, value => value) as Fields)
  return { ...fields }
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
