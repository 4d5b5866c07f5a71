/** The data that rows are selected from. */

import { getOrAdd } from '../../core/base/objects'
import type { Champ } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { Show } from '../../types/champ-view'
import type { AnyCrdt } from '../../types/contract'

export type Cells = Champ<string, unknown>

/** Describes a map. It is the same for all versions. */
export interface MapInfo {
  /** Its stored name. */
  readonly name: string
  /** Its type, with the names that the application uses. */
  readonly shownType: AnyCrdt
  readonly show: Show<unknown, unknown>
  /** Returns the row in a cell, or undefined. For a deleted row, it may return content that can be restored. */
  readonly rowIn: (cell: unknown, key: string) => unknown
}

export interface FieldValue {
  readonly value: unknown
  /** The state behind it, which may hold more than a validator shows. It may be absent if there is no validator. */
  readonly state?: unknown
}

export const isSameValue = (a: FieldValue | undefined, b: FieldValue | undefined): boolean =>
  a && b ? Object.is(a.value, b.value) && a.state === b.state : a === b

/** One version of the fields that commit together: all eventual ones, all causal ones, or a strong group. */
export interface Version {
  /** Returns the value under a stored name. Undefined if that is not one of these fields, or is not held whole. */
  readonly field: (name: string) => FieldValue | undefined
  readonly infoOf: (map: string) => MapInfo
  readonly cellsOf: (map: string) => Cells
}

/** Returns the row in a cell, unless it is absent or deleted. */
export const liveRow = ({ show }: MapInfo, cell: unknown, key: string): unknown =>
  cell !== undefined && show.shows(cell) ? show.value(cell, key) : undefined

export interface ChangedCell {
  readonly key: string
  readonly was: unknown
  readonly now: unknown
}

/** A changed row on one side of its change. */
export interface TouchedRow {
  readonly version: Version
  readonly key: string
  readonly cell: unknown
  readonly row: unknown
}

/** Two versions and their differences. All clients that had the older one share it. */
export interface Change {
  readonly from: Version
  readonly to: Version
  readonly changedIn: (map: string) => readonly ChangedCell[]
  readonly touchedIn: (map: string) => readonly TouchedRow[]
}

export function changedCells(from: Cells, to: Cells): ChangedCell[] {
  const changed: ChangedCell[] = []
  eachDifference(from, to, (key, was, now) => changed.push({ key, was, now }))
  return changed
}

function oncePerMap<Result>(compute: (map: string) => Result): (map: string) => Result {
  const known = new Map<string, Result>()
  return map => known.get(map) ?? getOrAdd(known, map, () => compute(map))
}

export function changeBetween(from: Version, to: Version): Change {
  const changedIn = oncePerMap(map => changedCells(from.cellsOf(map), to.cellsOf(map)))
  const touchedIn = oncePerMap(map => {
    const { rowIn } = to.infoOf(map)
    const side = (version: Version, key: string, cell: unknown): TouchedRow => ({
      version,
      key,
      cell,
      row: rowIn(cell, key),
    })
    return changedIn(map)
      .flatMap(({ key, was, now }) => [side(from, key, was), side(to, key, now)])
      .filter(({ row }) => row !== undefined)
  })
  return { from, to, changedIn, touchedIn }
}
