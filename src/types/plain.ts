/**
 * Validates the plain values passed to `reconcile`, and finds where they differ from the current view.
 *
 * All types share this, so they report a wrong shape alike, and skip parts that are identical to the view's. For the
 * values in registers, see `codec/value.ts`.
 */

import { checkValue } from '../codec/check-value'
import { isPlainObject } from '../codec/value'
import { InvariantError, show, showKind } from '../core/base/error'
import { hasMethod, isObject } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import type { KeyOf } from './contract'

/** A `Map`, or the view of a replicated map. */
export type MapLike = Pick<ReadonlyMap<string, unknown>, 'get' | 'has' | 'entries' | 'size'>
/** A `Set`, or the view of a replicated set. */
export type SetLike = Pick<ReadonlySet<Scalar>, 'has' | 'keys' | 'size'>

/** Accepts a `Map`, the view of a map, a plain object, or an array of records whose keys come from `keyOf`. */
export function readMap(next: unknown, keyOf: KeyOf): MapLike {
  if (hasMethods(next, 'get', 'has', 'entries')) return next as unknown as MapLike
  if (Array.isArray(next)) return readRecords(next, keyOf)
  if (isPlainObject(next)) return new Map(Object.entries(next as object))
  return refuse('a Map, a plain object, or an array of records and a key', next)
}

/** Accepts a `Set`, the view of a set, or an array. */
export function readSet(next: unknown): SetLike {
  if (hasMethods(next, 'has', 'keys') && !hasMethods(next, 'get')) return next as unknown as SetLike
  return Array.isArray(next) ? new Set<Scalar>(next) : refuse('a Set or an array', next)
}

/** Accepts a plain object with any subset of the fields in `names`. */
export function readStruct(next: unknown, names: ReadonlySet<string>): Readonly<Record<string, unknown>> {
  if (!isPlainObject(next)) return refuse('a plain object', next)
  for (const name of Object.keys(next as object))
    if (!names.has(name)) refuse(`only the fields ${[...names].join(', ')}`, name)
  return next as Record<string, unknown>
}

/** Returns the keys that were added, removed or replaced (`!==`). A hint in `keyOf` saves the comparison. */
export function changedKeys(now: MapLike, next: MapLike, keyOf: KeyOf): Iterable<string> {
  return (keyOf.changed?.(now, next) as Iterable<string> | undefined) ?? compareMaps(now, next)
}

/** The elements that only one of the two sets has. */
export function changedElements(now: SetLike, next: SetLike, keyOf: KeyOf): Iterable<Scalar> {
  return keyOf.changed?.(now, next) ?? compareSets(now, next)
}

/** Runs `read` with one more step on `keyOf.path`. If it throws, the step stays there for the error message. */
export function reconcilePart(keyOf: KeyOf, step: unknown, read: () => void): void {
  keyOf.path?.push(typeof step === 'string' || typeof step === 'number' ? step : show(step))
  read()
  keyOf.path?.pop()
}

/** Returns the value to store for a part of a next value: in an import, with its bytes restored. */
export function storedValue(keyOf: KeyOf | undefined, next: unknown, now?: unknown): unknown {
  return keyOf?.restoreBytes?.(next, now) ?? next
}

/** Validates an item of a list. An error includes its index. */
export function checkItem(item: unknown, index: number, keyOf: KeyOf): unknown {
  let checked: unknown
  reconcilePart(keyOf, index, () => {
    checked = checkValue(item)
  })
  return checked
}

/** Throws for a value of the wrong shape. */
export function refuse(expected: string, got: unknown): never {
  throw new InvariantError('value', `Expected ${expected}, got ${showKind(got)}. Nothing was written.`, got)
}

function readRecords(items: readonly unknown[], keyOf: KeyOf): MapLike {
  const records = new Map<string, unknown>()
  for (const item of items) {
    const key = keyOf(item)
    if (typeof key !== 'string') refuse('records with a string key (see the option "key")', item)
    if (records.has(key)) refuse('records with different keys', key)
    records.set(key, item)
  }
  return records
}

// A key or element of the wrong type counts as changed, so that the caller validates and rejects it.
function* compareMaps(now: MapLike, next: MapLike): Iterable<string> {
  for (const [key] of now.entries()) if (!next.has(key)) yield key
  for (const [key, value] of next.entries())
    if (typeof key !== 'string' || !now.has(key) || now.get(key) !== value) yield key
}

function* compareSets(now: SetLike, next: SetLike): Iterable<Scalar> {
  for (const element of now.keys()) if (!next.has(element)) yield element
  for (const element of next.keys()) if (isObject(element) || !now.has(element)) yield element
}

// Views of maps and sets are not instances of Map and Set, so they are recognized by their methods.
function hasMethods(value: unknown, ...names: readonly string[]): value is object {
  return isObject(value) && names.every(name => hasMethod(value, name))
}
