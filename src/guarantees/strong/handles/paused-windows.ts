/**
 * Keeps the windows of a strong map that nobody shows from costing a count on each new connection. Such a window is
 * *paused*: it keeps its stale value, and is not read. A *check* counts only the rows that it holds. If one of those is
 * deleted or hidden, the window is read again, so that the row leaves the device.
 */

import { type Cut, type Filter, filterOf } from '../../../protocol/selection/filter'
import type { AnyRows } from '../../../protocol/selection/shown-rows'
import type { LiveHandle } from '../../live/handle'
import { selectionName } from '../selections/selected-rows'

/** The value of a selection. */
export interface LoadedRows {
  readonly rows: AnyRows
  readonly cut: Cut | undefined
}

/** A selection that a store follows. */
export interface HeldSelection {
  readonly filter: Filter
  readonly live: LiveHandle<LoadedRows>
}

type Held = ReadonlyMap<string, HeldSelection>

/** It ends with a subscriber, with the filter, or when `mustResume`. */
export interface Pause {
  readonly rows: AnyRows | undefined
  /** Undefined if the window has no rows. */
  readonly check: Filter | undefined
}

/** The windows of a map are read as usual while they have at most this many rows past their limits, in all. */
const countedRowsMax = 4000

export const valueIn = (held: Held, name: string): LoadedRows | undefined => held.get(name)?.live.value.value

/** Returns a pause for each of some unused selections that is a window on a map with long counts. */
export function pausesFor(held: Held, unused: readonly string[]): (readonly [name: string, Pause])[] {
  const counted = new Map<string, number>()
  for (const [name, { filter }] of unused.length > 0 ? held : [])
    counted.set(filter.field, (counted.get(filter.field) ?? 0) + (valueIn(held, name)?.cut?.rest ?? 0))
  return unused.flatMap(name => {
    const { field, limit } = (held.get(name) as HeldSelection).filter
    if (limit === undefined || Number(counted.get(field)) <= countedRowsMax) return []
    const rows = valueIn(held, name)?.rows
    const check = rows?.size ? filterOf(field, { keys: [...rows.keys()], limit: 0 }) : undefined
    return [[name, { rows, check }]]
  })
}

/** Returns true if a row of a paused window has left, or if its check would not notice that. */
export function mustResume(held: Held, name: string, { rows, check }: Pause): boolean {
  // Another tab may have read the window.
  if (valueIn(held, name)?.rows !== rows) return true
  if (check === undefined) return false
  const counted = valueIn(held, selectionName(check))
  return counted ? (counted.cut?.rest ?? 0) < Number(check.keys?.size) : !held.has(selectionName(check))
}
