/** Turns a plain next value into the edits that produce it. */

import { fromBase64Url } from '../codec/byte-values'
import { fromCaller } from '../codec/caller-stack'
import { bytesLookalikes, isPlainObject, valueDepthMax, valueSizeMax } from '../codec/value'
import { named, pathText } from '../core/base/error'
import { copyFields } from '../core/base/objects'
import type { AnyCrdt, KeyOf, Scope } from '../types/contract'
import { facetsOf } from '../types/facets'
import type { PieceHint } from '../types/sequences/list/list-pieces'
import type { ChangeOptions } from './change'
import type { Delta, Replica } from './replica'
import { changeInScope } from './verbs'

type Fields = Readonly<Record<string, unknown>>

/**
 * Replaces `{ $bytes }` and `{ type: 'Buffer', data }` with bytes, at any depth. Unchanged parts keep their identity.
 *
 * Such an object stays an object if it was read from a replica, or if `now` holds one at the same path.
 */
export function restoreBytes(next: unknown, now?: unknown): unknown {
  if (typeof next !== 'object') return next
  // Cycles and oversized values end the search. `checkValue` rejects them afterwards.
  let left = valueSizeMax
  const visit = (value: unknown, known: unknown, depth: number): unknown => {
    const isArray = Array.isArray(value)
    if (depth > valueDepthMax) left = -1
    if (value === known || !(isArray || isPlainObject(value)) || left-- < 0) return value
    const isStored = bytesLookalikes.has(value as object) || bytesLookalikes.has(known as object)
    const bytes = isArray || isStored ? undefined : bytesOf(value as Fields)
    if (bytes !== undefined) return bytes
    let copy: object | undefined
    for (const key of isArray ? value.keys() : Object.keys(value as Fields)) {
      const part = (value as Fields)[key]
      const restored = typeof part === 'object' ? visit(part, (known as Fields | undefined)?.[key], depth + 1) : part
      if (Object.is(restored, part)) continue
      // The copy has each key as its own property, so assigning `__proto__` is safe.
      copy ??= isArray ? [...value] : copyFields(value as Fields)
      ;(copy as Record<string, unknown>)[key] = restored
    }
    return copy ?? value
  }
  return visit(next, now, 0)
}

function bytesOf(record: Fields): Uint8Array | undefined {
  const { $bytes, type, data } = record
  if (typeof $bytes === 'string' && Object.keys(record).length === 1) return fromBase64Url($bytes)
  const isBuffer = type === 'Buffer' && Array.isArray(data) && Object.keys(record).length === 2
  return isBuffer && data.every(byte => typeof byte === 'number' && byte === (byte & 255))
    ? Uint8Array.from(data)
    : undefined
}

/** Options for {@link reconcile}. */
export interface ReconcileOptions extends ChangeOptions {
  /**
   * The key of each record when an array represents a map: a field name, or a function that returns the key.
   *
   * A named field is not stored in the entry, unless the entry's struct declares it.
   *
   * @remarks
   * With a function, the struct must declare every field of the record. Keys must be unique strings, and a map does not
   * keep the array's order.
   *
   * Without `key`, plain items are matched to the rows of a list by these rules, in order:
   *
   * - An equal item is the same row.
   * - An item with the row's `id` field is the same row. Without an `id`, a string that only this row has counts, or
   *   else such a number.
   * - An item at the row's position edits it, unless it overwrites the `id`, or all the strings or numbers that
   *   identify the row. Then the row is deleted and a new one is inserted.
   *
   * The last rule needs as many items as rows between the same neighbours. There, these always count as edits unless
   * the `id` differs: a record that omits fields, any item for an empty row, and a value that is no record, such as a
   * text.
   */
  readonly key?: string | ((record: unknown) => unknown)
}

/**
 * Edits a replica so that its value becomes `next`, writing only the differences. Returns `[replica, delta]`, like
 * `change`.
 *
 * Omitted struct fields keep their value. Omitted map keys and set elements are removed.
 *
 * @param next A plain value, such as form data or an API response, or a view.
 * @throws InvariantError `value` if part of `next` does not fit its type. The message includes the path.
 * @throws InvariantError `argument` if a custom type has no facets. Also throws like `change`.
 *
 * @example
 * ```ts
 * import { lwwRegister, orMap, reconcile, replica, struct, view } from 'meldkit'
 *
 * const Todos = orMap(struct({ title: lwwRegister('') }))
 * const [todos] = reconcile(Todos, replica(Todos, 'alice'), [{ id: 't1', title: 'tea' }], { key: 'id' })
 * view(Todos, todos) // => { t1: { title: 'tea' } }
 * ```
 *
 * @remarks
 * Each type applies the difference by its own rule, also in drafts and `setRow`:
 *
 * - A `struct` edits the fields that differ. Omitted or deleted fields keep their value, and undeclared ones throw.
 * - An `orMap` creates new rows and edits existing ones. Assigning another row copies its value.
 * - An `lwwMap` sets or deletes the keys that differ.
 * - In an `mvRegister` or `mvMap`, `[value]` replaces all concurrent values. Changing to zero or several values throws,
 *   but map keys can be deleted.
 * - An `lwwRegister` or `register` writes the whole value once, unless it is equal JSON in any key order.
 * - A `maxRegister` is raised, and a `minRegister` is lowered. The opposite direction throws.
 * - A `latticeRegister` joins a greater state. Other states throw.
 * - A flag is enabled or disabled.
 * - A set adds and removes the elements that differ. Deleting from a `growOnlySet` throws.
 * - A counter increments or decrements by the difference. A non-integer throws, and so does lowering a `gCounter`. To
 *   reset a `resettableCounter`, use `change`.
 * - A `boundedCounter` applies the difference in `value`, and ignores `rights`. Exceeding this replica's rights throws.
 * - `presence` sets or leaves your own slot. Changing another replica's slot throws.
 * - A `list` keeps equal values. It deletes and inserts a reordered element.
 * - A `movableList` inserts, deletes and edits rows. Reordering moves as few as possible.
 *
 * Fields from other schema versions stay unchanged. One exception: a record that you read from Meldkit carries those
 * fields invisibly, and passing it restores them.
 *
 * @see docs/drafts.md#save-a-form-or-an-api-response
 */
export function reconcile<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  next: unknown,
  options: ReconcileOptions = {},
): readonly [Replica<T>, Delta<T>] {
  try {
    return changeInScope(type, replica, scope => reconcileIn(type, scope, next, importHints(options)), options)
  } catch (error) {
    throw fromCaller(error, reconcile)
  }
}

/** Optional knowledge about how the next value relates to the current one. */
export type ReconcileHints = Pick<ReconcileOptions, 'key'> &
  Pick<KeyOf, 'changed' | 'origins' | 'restoreBytes'> &
  PieceHint

/** Returns the hints for a value from the application. Only these restore bytes: replays of stored values do not. */
export function importHints({ key }: ReconcileOptions = {}): ReconcileHints {
  return { ...(key !== undefined && { key }), restoreBytes }
}

/** Reconciles within a change. `path` leads to the scope, for error messages. */
export function reconcileIn(
  type: AnyCrdt,
  scope: Scope<unknown>,
  next: unknown,
  { key, ...hints }: ReconcileHints,
  path: (string | number)[] = [],
): void {
  // Without the `key` option, items have no key, so an array is rejected as the value of a map.
  const read = (item: unknown): unknown =>
    typeof key === 'function'
      ? key(item)
      : key === undefined
        ? undefined
        : (item as Record<string, unknown> | null)?.[key]
  const keyOf: KeyOf = Object.assign(read, hints, typeof key === 'string' && { field: key }, { path })
  named(
    () => (path.length === 0 ? '' : `At ${pathText(path)}`),
    () => facetsOf(type).reconcile(scope, next, keyOf),
  )
}
