/**
 * The ranges in which a next array may differ from a list. A draft knows them; for any other array there is one, the whole.
 */

import { valuesEqual } from '../../../core/codec/value'
import type { AnyCrdt, KeyOf } from '../../contract'
import type { Replacement } from '../myers'
import { originsOf } from './list-origins'
import { editedRanges } from './list-pieces'
import type { Items } from './list-view'

/** The items `old` of the list, from the index `at` on, are to become `wanted`, which start at `from` in the next array. */
export interface Range {
  readonly at: number
  readonly from: number
  readonly old: Items
  readonly wanted: Items
}

type IsEqual = (old: unknown, wanted: unknown) => boolean

/** Returns the ranges in ascending order. What is between them stays. */
export function rangesOf(now: Items, next: Items, keyOf: KeyOf, isEqual: IsEqual = valuesEqual): readonly Range[] {
  if (next === now) return []
  const known = editedRanges(now, next, keyOf)
  const ranges =
    known === undefined || isShiftedOntoItself(now, next, known, isEqual)
      ? [{ at: 0, removed: now.length, from: 0, to: next.length }]
      : known
  return ranges.map(({ at, removed, from, to }) => ({
    at,
    from,
    old: itemsIn(now, at, at + removed),
    wanted: itemsIn(next, from, to),
  }))
}

/** Whether items have shifted and yet the arrays are equal, as after `shift` and `push` among zeros. Then nothing may be written. */
function isShiftedOntoItself(now: Items, next: Items, ranges: readonly Replacement[], isEqual: IsEqual): boolean {
  const isEqualIn = (from: number, to: number): boolean => {
    for (let i = from; i < to; i++) if (!isEqual(now[i], next[i])) return false
    return true
  }
  return (
    now.length === next.length &&
    ranges.some(({ at, from }) => at !== from) &&
    ranges.every(({ from, to }) => isEqualIn(from, to)) &&
    isEqualIn((ranges[0] as Replacement).to, (ranges.at(-1) as Replacement).from)
  )
}

/** Returns, for each wanted item of each range, the old item of any range that it comes from, if that is known. */
export function originsIn(child: AnyCrdt, ranges: readonly Range[], keyOf: KeyOf): readonly Items[] {
  const origins = originsOf(
    child,
    joined(ranges.map(({ old }) => old)),
    joined(ranges.map(({ wanted }) => wanted)),
    keyOf,
  )
  let end = 0
  return ranges.map(({ wanted: { length } }) => {
    end += length
    return origins?.slice(end - length, end) ?? []
  })
}

/** Like `flat`, which is many times slower. */
export function joined<Item>(parts: readonly (readonly Item[])[]): readonly Item[] {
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
