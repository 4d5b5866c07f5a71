/**
 * Recognizes built-in objects of any realm. Each iframe, `vm` context and Jest test file has its own classes, so
 * `instanceof` misses what Node or another frame has made. `isBytes` and `isDate` are in codec/.
 */

const hasTag = (value: unknown, tag: string): boolean => Object.prototype.toString.call(value) === `[object ${tag}]`

export function isError(value: unknown): value is Error {
  return value instanceof Error || hasTag(value, 'Error') || hasTag(value, 'DOMException')
}

/** Returns true for the errors that the engine throws at faulty code. */
export function isProgramError(value: unknown): value is Error {
  if (value instanceof TypeError || value instanceof ReferenceError) return true
  return isError(value) && (value.name === 'TypeError' || value.name === 'ReferenceError')
}

/** Returns false for other objects with `then`, such as a query that starts when it is awaited. */
export function isNativePromise(value: unknown): value is Promise<unknown> {
  return value instanceof Promise || hasTag(value, 'Promise')
}

export function isArrayBuffer(value: unknown): value is ArrayBuffer {
  return hasTag(value, 'ArrayBuffer')
}

export function isMapOrSet(value: unknown): value is ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> {
  return value instanceof Map || value instanceof Set || hasTag(value, 'Map') || hasTag(value, 'Set')
}
