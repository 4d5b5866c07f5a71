/**
 * The rows of a strong map that one client receives: those that its filter selects and that its user may read.
 *
 * The client sees a selection as a map with its own log, so version ids and patches reveal nothing about other rows.
 */

import { type AnyChamp, champEach, champGet, champUpdate, emptyChamp } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import { type Filter, matches } from '../../node/selection/filter'
import type { ReadRule } from '../../node/selection/rights'
import { withBlobs } from '../../node/wire/blobs'
import { encode } from '../../replica/encode'
import type { AnyCrdt } from '../../types/contract'
import { isSameRow, patchBetween, type Rows, withState } from './patch'
import { idAfter, LogTail } from './row-log'

export interface Selection {
  /** The stored name of the map. */
  readonly field: string
  readonly filter: Filter | undefined
  readonly reader: ReadRule | undefined
  readonly rows: AnyChamp
  /** The rows of the last answer, and the id of that version. The id is 0 before the first answer. */
  readonly sent: AnyChamp
  readonly id: number
}

/**
 * A row as it is stored and as the application sees it. `row` is undefined if it is deleted, even if its CRDT state
 * keeps content.
 */
export interface StoredRow {
  readonly key: string
  readonly cell: unknown
  readonly row: unknown
}

/** Returns the name under which the rows of a filter are read and saved. `mapOf` reverses it. */
export function selectionName({ field, id }: Filter): string {
  const bytes = withBlobs(to => to.head.value(id))
  return `${field}\u0001rows ${idAfter(0, bytes)}`
}

/** Returns the function that looks up the rows of one version of a map. */
export function storedRows(type: AnyCrdt, { state }: Rows): (key: Scalar) => StoredRow {
  const view = type.view(state) as ReadonlyMap<Scalar, unknown>
  return key => ({ key: key as string, cell: champGet(state, key), row: view.get(key) })
}

/** The criteria of a selection. */
export type Wanted = Pick<Selection, 'field' | 'filter' | 'reader'>

export const selects = ({ filter, reader }: Wanted, { key, row, cell }: StoredRow): boolean =>
  row !== undefined && (filter === undefined || matches(filter, key, row)) && (reader?.read?.(key, row, cell) ?? true)

/** Makes a selection. It scans the map, unless the filter has keys. */
export function selectionOf(type: AnyCrdt, all: Rows, wanted: Wanted): Selection {
  const { keys, prefix = '' } = wanted.filter ?? {}
  const [owner, rowAt] = [{}, storedRows(type, all)]
  let rows: AnyChamp = emptyChamp()
  const visit = (key: Scalar): void => {
    const stored = (key as string).startsWith(prefix) ? rowAt(key) : undefined
    if (stored && selects(wanted, stored)) rows = champUpdate(rows, key, () => stored.cell, owner)
  }
  if (keys === undefined) champEach(all.state as AnyChamp, (_, key) => visit(key))
  else for (const key of keys) visit(key)
  return { ...wanted, rows, sent: emptyChamp(), id: 0 }
}

/** Returns a selection after some rows of its map have changed. It is the same object if none of its own has. */
export function withChanges(
  type: AnyCrdt,
  selection: Selection,
  changes: readonly StoredRow[],
  salt: number,
): Selection {
  let { rows } = selection
  for (const stored of changes) {
    const { key } = stored
    const [old, cell] = [champGet(rows, key), selects(selection, stored) ? stored.cell : undefined]
    // A map that has arrived whole from another member has copies of the same rows.
    if (!isSameRow(type, key, old, cell, salt)) rows = champUpdate(rows, key, () => cell)
  }
  return rows === selection.rows ? selection : { ...selection, rows }
}

/**
 * Returns the update for a client that has the version `held`, and the selection after sending it. The update contains
 * no overwritten values.
 */
export function entryFor(
  type: AnyCrdt,
  selection: Selection,
  all: Rows,
  held: number,
): readonly [Uint8Array | LogTail, Selection] {
  const { rows, sent, id } = selection
  const now = withState(rows, all)
  if (id === 0 || held !== id) {
    const bytes = encode(type, now)
    const next = idAfter(0, bytes)
    return [held === next ? new LogTail(held, []) : bytes, { ...selection, sent: rows, id: next }]
  }
  const patch = patchBetween(type, withState(sent, all), now)
  return [new LogTail(id, patch ? [patch] : []), { ...selection, sent: rows, id: patch ? idAfter(id, patch) : id }]
}
