/**
 * Compares two values of a field.
 */

import { isDate, valuesEqual } from '../codec/value'
import type { Scalar } from '../core/collections/key'
import type { Path } from '../replica/cursors'
import { replacements } from '../types/sequences/myers'

/**
 * One difference between two values.
 *
 * A `set` reports a changed field, key or set element, where undefined means absent. A `splice` reports replaced list
 * elements. Its `index` assumes that the earlier differences were applied.
 */
export type Difference =
  | { readonly kind: 'set'; readonly path: Path; readonly before: unknown; readonly after: unknown }
  | {
      readonly kind: 'splice'
      readonly path: Path
      readonly index: number
      readonly before: readonly unknown[]
      readonly after: readonly unknown[]
    }

/** Parts that both values share are skipped. A changed map or list costs its size. */
export function differences(before: unknown, after: unknown, path: Path = []): readonly Difference[] {
  if (before === after) return []
  if (Array.isArray(before) && Array.isArray(after)) {
    const isSame = (i: number, j: number): boolean => differences(before[i], after[j]).length === 0
    return replacements(before.length, after.length, isSame).map(({ at, removed, from, to }) => {
      return { kind: 'splice', path, index: from, before: before.slice(at, at + removed), after: after.slice(from, to) }
    })
  }
  const old = entriesOf(before)
  const now = entriesOf(after)
  if (!old || !now) return valuesEqual(before, after) ? [] : [{ kind: 'set', path, before, after }]
  return [...new Set([...old.keys(), ...now.keys()])].flatMap(key =>
    differences(old.get(key), now.get(key), [...path, key]),
  )
}

function entriesOf(value: unknown): ReadonlyMap<Scalar, unknown> | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || ArrayBuffer.isView(value)) return undefined
  if (isDate(value)) return undefined
  if (Symbol.iterator in value) return new Map((value as ReadonlyMap<Scalar, unknown>).entries())
  return new Map(Object.entries(value).filter(([, part]) => typeof part !== 'function'))
}
