/** Finds the ranges in which a new array may differ from a list. Without a draft, that is the whole array. */

import { valuesEqual } from '../../../codec/value'
import type { KeyOf } from '../../contract'
import type { Replacement } from '../myers'
import { editedRanges } from './list-pieces'
import type { Items } from './list-view'

/**
 * The items `old` of the list, from the index `at` on, are to become `wanted`, which start at `from` in the next array.
 */
export interface Range {
  readonly at: number
  readonly from: number
  readonly old: Items
  readonly wanted: Items
}

/** Returns the changed ranges in ascending order. `isPlain` is true for a list of plain values. */
export function rangesOf(now: Items, next: Items, keyOf: KeyOf, isPlain = true): readonly Range[] {
  if (next === now) return []
  const known = editedRanges(now, next, keyOf)
  const ranges =
    known === undefined || (isPlain && isShiftedOntoItself(now, next, known))
      ? [{ at: 0, removed: now.length, from: 0, to: next.length }]
      : known
  return ranges.map(({ at, removed, from, to }) => ({
    at,
    from,
    old: itemsIn(now, at, at + removed),
    wanted: itemsIn(next, from, to),
  }))
}

/**
 * Detects equal arrays whose items have shifted, as after `shift` and `push` among zeros. Nothing may be written then.
 */
function isShiftedOntoItself(now: Items, next: Items, ranges: readonly Replacement[]): boolean {
  const isEqualIn = (from: number, to: number): boolean => {
    for (let i = from; i < to; i++) if (!valuesEqual(now[i], next[i])) return false
    return true
  }
  return (
    now.length === next.length &&
    ranges.some(({ at, from }) => at !== from) &&
    ranges.every(({ from, to }) => isEqualIn(from, to)) &&
    isEqualIn((ranges[0] as Replacement).to, (ranges.at(-1) as Replacement).from)
  )
}

/** Like `flat`, which is many times slower. */
export function flattened<Item>(parts: readonly (readonly Item[])[]): readonly Item[] {
  if (parts.length === 1) return parts[0] as readonly Item[]
  const all: Item[] = []
  for (const part of parts) for (const item of part) all.push(item)
  return all
}

function itemsIn(items: Items, from: number, to: number): Items {
  if (to - from === items.length) return [...items]
  const part: unknown[] = []
  for (let i = from; i < to; i++) part.push(items[i])
  return part
}
