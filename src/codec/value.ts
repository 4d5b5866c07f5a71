/**
 * The types, limits and equality of the plain values that registers hold: JSON, bytes and dates. `check-value.ts`
 * validates them.
 */

import { isWellFormed } from '../clocks/replica-id'
import { InvariantError } from '../core/base/error'
import { hasClass } from '../core/base/heap-size'
import { compactObject, isObject } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import { isBytes, sameBytes } from './byte-values'

// A `Date` is copied when it enters a replica.
//
// Freezing does not protect the time of a date, so the copy has setters that throw. They are hidden properties of the
// copy: a subclass would break deep equality, and libraries that clone a date through its constructor.

/** Returns true for a `Date`. Unlike `instanceof`, it accepts dates of other realms, and works with fake timers. */
export function isDate(value: unknown): value is Date {
  return typeof (value as Date | undefined)?.getTime === 'function'
}

/** Returns a read-only `Date` for a time in milliseconds. */
export function frozenDate(time: number): Date {
  const date = new Date(+time)
  for (const name of setters) Object.defineProperty(date, name, dateRefusal)
  return Object.freeze(date)
}

const setters: readonly string[] = /* @__PURE__ */ (() =>
  Object.getOwnPropertyNames(Object.getPrototypeOf(new Date(+0))).filter(name => name.startsWith('set')))()

const dateRefusal: PropertyDescriptor = {
  value() {
    throw new InvariantError('argument', 'A stored Date is read-only. Change a copy: new Date(date).')
  },
}

/** JSON, with `Uint8Array` allowed at any depth. `Storable` from `meldkit/rows` also allows `Date`. */
export type Json = string | number | boolean | null | Uint8Array | readonly Json[] | { readonly [key: string]: Json }

/** A value that a register can hold: JSON, with `Uint8Array` and `Date` allowed at any depth. */
export type Storable = Json | Date | readonly Storable[] | { readonly [key: string]: Storable }

/** How deep values may nest. */
export const valueDepthMax = 64
/** The maximum number of arrays and objects in a value. A shared part counts each time it occurs. */
export const valueSizeMax = 0x100000

/** Stored objects that look like the JSON of bytes or of a `Buffer`. `reconcile` keeps them as objects. */
export const bytesLookalikes: WeakSet<object> = /* @__PURE__ */ new WeakSet()

/** Creates a frozen plain object. Keys such as `__proto__` become own properties, as in `JSON.parse`. */
export function recordOf(keys: readonly string[], values: readonly unknown[]): object {
  const record = compactObject(keys, values)
  if (keys[0] === '$bytes' || values[1] === 'Buffer') bytesLookalikes.add(record)
  return frozen(record, values)
}

/** Freezes an array of stored values. */
export const frozenArray = <Items extends readonly unknown[]>(items: Items): Items => frozen(items, items)

/** Freezes an array or object, and notes if its parts have bytes. */
export function frozen<Whole extends object>(whole: Whole, parts: readonly unknown[]): Whole {
  for (let i = 0; i < parts.length; i++) if (containsBytes(parts[i])) holders.add(whole)
  return Object.freeze(whole)
}

const holders = /* @__PURE__ */ new WeakSet<object>()

/** Returns true for a stored value with bytes at any depth, in O(1). See `read-only.ts`. */
export const containsBytes = (stored: unknown): boolean => isObject(stored) && (isBytes(stored) || holders.has(stored))

/** Compares values deeply, ignoring key order. `known` must have passed `checkValue`, or be undefined. */
export function valuesEqual(known: unknown, other: unknown): boolean {
  if (known === other) return true
  if (typeof known !== 'object' || known === null) return false
  if (Array.isArray(known))
    return (
      Array.isArray(other) && known.length === other.length && known.every((item, i) => valuesEqual(item, other[i]))
    )
  if (isBytes(known)) return isBytes(other) && sameBytes(known, other)
  const keys = Object.keys(known)
  // A date has no keys, so most records skip the slower check.
  if (keys.length === 0 && isDate(known)) return isDate(other) && +known === +other
  if (Array.isArray(other) || !isPlainObject(other)) return false
  return (
    keys.length === Object.keys(other as object).length &&
    keys.every(
      key => Object.hasOwn(other as object, key) && valuesEqual((known as Fields)[key], (other as Fields)[key]),
    )
  )
}

type Fields = { readonly [key: string]: unknown }

/** Returns true for an object literal, and false for arrays and class instances. */
export function isPlainObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !hasClass(value)
}

/** Like `recordOf`, from pairs of key and value. */
export function recordFrom(entries: Iterable<readonly [unknown, unknown]>): object {
  const pairs = [...entries]
  return recordOf(
    pairs.map(([key]) => String(key)),
    pairs.map(([, value]) => value),
  )
}

/** Returns true for a value that can be stored as a key or set element. */
export function isScalar(value: unknown): value is Scalar {
  if (typeof value === 'string') return isWellFormed(value)
  return Number.isFinite(value) || typeof value === 'boolean' || value === null
}

/** Makes methods throw. The new ones are not enumerable, so the object still deep-equals an ordinary one. */
export function refusing<T extends object>(value: T, methods: readonly string[]): T {
  for (const name of methods) if (name in value) Object.defineProperty(value, name, refusal)
  return value
}

const refusal: PropertyDescriptor = {
  value() {
    throw new TypeError('This value is read-only. Edit it in a draft, or copy it with toPlain(value).')
  },
}

/** Freezes a native map or set, and makes its mutators throw. */
export function frozenCollection<T extends object>(collection: T): T {
  return Object.freeze(refusing(collection, ['add', 'clear', 'delete', 'getOrInsert', 'getOrInsertComputed', 'set']))
}

/** Creates a read-only native Map that `JSON.stringify` writes as an object. */
export function frozenMap<Key extends string, Value>(
  entries: Iterable<readonly [Key, Value]>,
): ReadonlyMap<Key, Value> {
  return frozenCollection(Object.defineProperty(new Map(entries), 'toJSON', toJson))
}

const toJson: PropertyDescriptor & ThisType<ReadonlyMap<string, unknown>> = {
  value() {
    return recordFrom(this)
  },
}
