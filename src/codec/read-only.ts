/**
 * Protects stored bytes, which cannot be frozen.
 *
 * Nothing can stop `bytes[0] = 1`, and a proxy would not work with `Blob` or `crypto`. So readers never get the bytes
 * of a state. They share one copy, which is made at the first read. A copy for each read would cost O(n), and break the
 * identity that views promise.
 */

import { getOrAdd } from '../core/base/objects'
import { isBytes, ownBytes } from './byte-values'
import { containsBytes, frozenArray, recordOf, refusing } from './value'

/** Returns a stored value as applications see it: the value itself, unless it has bytes. Always the same object. */
export function forReaders<T>(stored: T): T {
  return containsBytes(stored) ? (sharedCopy(stored as object) as T) : stored
}

const sharedCopies = /* @__PURE__ */ new WeakMap<object, object>()

function sharedCopy(stored: object): object {
  return getOrAdd(sharedCopies, stored, () => {
    const copy = isBytes(stored) ? readOnlyBytes(ownBytes(stored)) : mapParts(stored, forReaders)
    sharedCopies.set(copy, copy)
    return copy
  })
}

/** Returns a value with new bytes, which a recipe may edit and then write. Its objects and arrays stay frozen. */
export function forWriter<T>(value: T): T {
  if (!containsBytes(value)) return value
  return (isBytes(value) ? ownBytes(value) : mapParts(value as object, forWriter)) as T
}

function mapParts(value: object, map: (part: unknown) => unknown): object {
  const parts = Object.values(value).map(map)
  return Array.isArray(value) ? frozenArray(parts) : recordOf(Object.keys(value), parts)
}

function readOnlyBytes(bytes: Uint8Array): Uint8Array {
  Object.defineProperty(bytes, 'subarray', subarray)
  return Object.preventExtensions(refusing(bytes, ['copyWithin', 'fill', 'reverse', 'set', 'sort']))
}

const subarray: PropertyDescriptor & ThisType<Uint8Array> = {
  value(start?: number, end?: number) {
    return readOnlyBytes(Uint8Array.prototype.subarray.call(this, start, end))
  },
}
