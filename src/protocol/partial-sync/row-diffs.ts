/**
 * Finds the deltas of long rows by comparing two versions, where the delta of a step does not serve. Sent whole, a long
 * row that keeps changing would fill a slow connection forever.
 */

import { contextLeq, contextsDisjoint } from '../../clocks/causal-context'
import { aheadIn, hashOfState } from '../../codec/hash-writer'
import { champGet, champOf } from '../../core/collections/champ'
import { diff } from '../../replica/diff'
import type { Delta } from '../../replica/replica'
import { type AnyCrdt, namedSeen } from '../../types/contract'
import { needsReset } from '../replicated/partial-copies'
import { bytesOf } from '../sync/core/item-size'
import { cellsIn, type RowMap, stateOf, type Table, tableOf, withCells, withoutPast } from './fields'
import type { Entry, RowUpdate } from './updates'

/** A shorter row costs little more than its delta. */
const rowBytesMin = 256

interface ChangedRow {
  readonly update: RowUpdate
  readonly key: string
  readonly was: unknown
  readonly now: unknown
}

function longRowsOf(update: RowUpdate): ChangedRow[] {
  const held = new Map(update.held)
  return update.whole.flatMap(([key, now]) =>
    held.has(key) && bytesOf(update.map.cell, now) >= rowBytesMin ? { update, key, was: held.get(key), now } : [],
  )
}

/**
 * Replaces long rows that the follower holds by edits. Returns undefined if there are none.
 *
 * @param bytesMax The limit for all edits, which travel in one message.
 */
export function withRowDiffs(
  type: AnyCrdt,
  base: Delta<AnyCrdt>,
  version: Delta<AnyCrdt>,
  updates: readonly RowUpdate[],
  bytesMax: number,
): { readonly delta: Delta<AnyCrdt>; readonly updates: readonly RowUpdate[] } | undefined {
  if (updates.every(({ held }) => held.length === 0)) return undefined
  const rows = updates.flatMap(longRowsOf)
  if (rows.length === 0) return undefined
  const maps = updates.map(({ map }) => map)
  const stateAt = (time: 'was' | 'now'): unknown => {
    const entriesOf = (map: RowMap): Entry[] =>
      rows.flatMap(row => (row.update.map === map ? [[row.key, row[time]]] : []))
    return stateOf(
      type,
      tableOf(maps, map => champOf(entriesOf(map))),
    )
  }
  const delta = diff(type, { ...version, state: stateAt('now') }, { ...base, state: stateAt('was') })
  const isNext = contextsDisjoint(delta.seen, base.seen) && contextsDisjoint(delta.seen, base.ahead)
  if (!isNext || !contextLeq(delta.ahead, version.seen)) return undefined
  let room = bytesMax
  const withEdits = (update: RowUpdate): RowUpdate => {
    const edits = new Map<string, unknown>()
    for (const [key, edit] of rows.flatMap(row =>
      row.update === update ? checkedEdit(row, base, version, delta) : [],
    )) {
      const bytes = key.length + bytesOf(update.map.cell, edit)
      if (bytes > room) continue
      room -= bytes
      edits.set(key, edit)
    }
    const changed = [...edits].filter(([, edit]) => edit !== update.map.cell.bottom)
    return { ...update, whole: update.whole.filter(([key]) => !edits.has(key)), edits: [...update.edits, ...changed] }
  }
  const edited = updates.map(withEdits)
  const state = stateOf(
    type,
    edited.reduce<Table>((table, { map, edits }) => withCells(table, map, champOf(edits)), []),
  )
  return { delta: { ...delta, ahead: aheadIn(type, state), state }, updates: edited }
}

/** Returns the edit of a row, but only if the follower's join leads to exactly the new row. */
function checkedEdit(
  { update, key, was, now }: ChangedRow,
  base: Delta<AnyCrdt>,
  version: Delta<AnyCrdt>,
  delta: Delta<AnyCrdt>,
): Entry[] {
  const { map, isStripped } = update
  const edit = champGet(cellsIn(delta.state, map), key) ?? map.cell.bottom
  if (isStripped && needsReset({ ...version, state: champGet(cellsIn(version.state, map), key) }, base.seen)) return []
  const joined = edit === map.cell.bottom ? was : map.cell.join(was, edit, base.seen, namedSeen(delta.seen), null)
  const isExact = hashOfState(map.cell, isStripped ? withoutPast(map, joined) : joined) === hashOfState(map.cell, now)
  return isExact ? [[key, edit]] : []
}
