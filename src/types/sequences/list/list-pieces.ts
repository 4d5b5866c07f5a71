/**
 * The draft of an array records its edits in a piece table, from which the changed ranges follow.
 *
 * Every item has a slot number. The items of the list have their index, and inserted items get the numbers after those.
 *
 * A *draft* is the mutable stand-in for a value that a callback (the *recipe*) edits, as in Immer.
 */

import { valuesEqual } from '../../../codec/value'
import type { KeyOf } from '../../contract'
import type { Replacement } from '../myers'
import type { Items } from './list-view'

/** Items in consecutive slots, from the index `start` up to the next piece. */
export interface Piece {
  start: number
  readonly slot: number
}

/** An edited array. */
export interface PieceTable {
  /** In order, and none is empty. The slots of the list ascend. */
  readonly pieces: Piece[]
  /** The value written to each slot, or the draft of its item. A new slot without a cell is undefined. */
  readonly cells: Map<number, unknown>
  /** The slots that the recipe has assigned to. */
  readonly assigned: Set<number>
}

/** The hints that a draft attaches to `keyOf`. */
export interface PieceHint {
  /** Returns how `next` was made from `now`, if it was. */
  readonly tableOf?: (now: Items, next: Items) => PieceTable | undefined
  /** Returns what the recipe did with the items of `now`. */
  readonly tracesOf?: (now: Items, next: Items) => Traces
}

/** The origins of the items of a new array, as a draft has recorded them. */
export interface Traces {
  at(index: number): Trace
  /** The indices of the old records that the recipe may have copied, as `{ ...row }` does. */
  readonly copied: ReadonlySet<number>
}

/** The origin of one item. */
export interface Trace {
  /** The index of the old item that it is, edited or not. */
  readonly from: number | undefined
  /** Its slot, if the recipe has edited the array and not replaced it. */
  readonly slot?: number
  /** True if the slot is new. */
  readonly isInserted?: boolean
}

/** A shorter stretch of untouched items is compared by content, together with the edits around it. */
const stretchMin = 16

/** Returns ascending ranges outside of which `next` has the very items of `now`, if they are known. */
function editedRanges(now: Items, next: Items, keyOf: KeyOf & PieceHint): readonly Replacement[] | undefined {
  const table = keyOf.tableOf?.(now, next)
  if (table === undefined) return undefined
  const ranges = rangesBetween(now, next, table, stretchMin)
  // Moving the items around a stretch must not cost more than moving the stretch.
  const moved = table.assigned.size > stretchMin ? countMoved(now, table, ranges, keyOf) : 0
  return moved > stretchMin ? rangesBetween(now, next, table, moved) : ranges
}

/** Returns the ranges between the untouched stretches of at least `least` items. */
function rangesBetween(now: Items, next: Items, { pieces, cells, assigned }: PieceTable, least: number): Replacement[] {
  const oldLength = now.length
  const length = next.length
  const touched: number[] = []
  cells.forEach((item, slot) => {
    // All empty rows share one value, so only `assigned` reveals that one has replaced another.
    if (slot < oldLength && (item !== now[slot] || assigned.has(slot))) touched.push(slot)
  })
  touched.sort((a, b) => a - b)
  const ranges: Replacement[] = []
  let at = 0
  let from = 0
  let passed = 0
  const endRange = (slot: number, index: number): void => {
    if (slot > at || index > from) ranges.push({ at, removed: slot - at, from, to: index })
  }
  pieces.forEach(({ start, slot }, i) => {
    if (slot >= oldLength) return
    const end = slot + (pieces[i + 1]?.start ?? length) - start
    for (let first = slot; first < end; ) {
      while ((touched[passed] ?? end) < first) passed++
      const last = Math.min(touched[passed] ?? end, end)
      if (last - first >= least) {
        endRange(first, start + first - slot)
        at = last
        from = start + last - slot
      }
      first = last + 1
    }
  })
  endRange(oldLength, length)
  return ranges
}

/** Counts the assigned items that the ranges held before, or edited copies of those. */
function countMoved(now: Items, { cells, assigned }: PieceTable, ranges: readonly Replacement[], keyOf: KeyOf): number {
  const old = new Set<unknown>()
  for (const { at, removed } of ranges) for (let i = at; i < at + removed; i++) old.add(now[i])
  const items = [...assigned].map(slot => cells.get(slot))
  const origins = keyOf.origins?.([...old], items)
  return items.filter((item, i) => old.has(origins?.[i] ?? item)).length
}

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
