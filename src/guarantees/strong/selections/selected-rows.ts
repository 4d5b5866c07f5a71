/**
 * The rows of a strong map that one client receives for one filter. `protocol/selection/` decides which these are.
 *
 * The client sees a selection as a map with its own log, so version ids and patches reveal nothing about other rows.
 */

import { memoByIdentity } from '../../../core/base/memo'
import { type AnyChamp, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { refusalsOf } from '../../../protocol/selection/budget'
import { type Cut, type Filter, isSameCut, listIdOf } from '../../../protocol/selection/filter'
import type { ReadRule } from '../../../protocol/selection/rights'
import { eachMoved, eachRow, type Selection, select } from '../../../protocol/selection/selection'
import type { Selector } from '../../../protocol/selection/selector'
import type { Slices } from '../../../protocol/selection/slices'
import { type Change, changeBetween, type Version } from '../../../protocol/selection/version'
import { withBlobs } from '../../../protocol/wire/blobs'
import { encode } from '../../../replica/encode'
import type { AnyCrdt } from '../../../types/contract'
import { isSameRow, patchBetween, type Rows, withState } from '../../row-log/patch'
import { idAfter, LogTail } from '../../row-log/row-log'

/** The rows that a client has after an answer, and the id of that version. The id is 0 before the first answer. */
export interface SentRows {
  readonly sent: AnyChamp
  readonly id: number
}

/** A selection with one filter, and its current rows. */
export interface SelectedRows extends SentRows {
  readonly selection: Selection
  readonly rows: AnyChamp
}

/**
 * Returns the name under which the rows of a filter are read and saved. `mapOf` reverses it. The name of a window ends
 * with its limit, so that a store finds the same window with other limits.
 */
export const selectionName: (filter: Filter) => string = /* @__PURE__ */ memoByIdentity((filter: Filter) => {
  const { field, id, limit } = filter
  const bytes = withBlobs(to => to.head.value(limit === undefined ? id : listIdOf(filter)))
  return `${field}\u0001rows ${idAfter(0, bytes)}${limit === undefined ? '' : limitMark + limit}`
})

const limitMark = '\u0001limit '

/** Returns the limit in the name of a window, and otherwise NaN. */
export const limitIn = (name: string): number => Number(name.split(limitMark)[1])

/** Returns a name without its limit. All limits of a window share it. */
export const listIn = (name: string): string => name.split(limitMark)[0] as string

/** Returns the name with the highest limit of each window, by `listIn`. */
export function longestByList(names: readonly string[]): ReadonlyMap<string, string> {
  const longest = new Map<string, string>()
  for (const name of names.filter(each => each.includes(limitMark)))
    if (limitIn(name) >= limitIn(longest.get(listIn(name)) ?? name)) longest.set(listIn(name), name)
  return longest
}

/** Each filter has its own log and its own reads, even if it only names keys. */
const filtersMax = 1000
const tooMany =
  'This store has too many filters: a strong field or group allows 1,000. Unsubscribe from some, or use lists.'

/** Returns the reasons for a client's filters that do not fit in one register. Earlier filters take precedence. */
export function refusalsInRegister(filters: readonly Filter[]): ReadonlyMap<string, string> {
  const refusals = new Map(refusalsOf(filters))
  for (const { id } of filters.filter(each => !refusals.has(each.id)).slice(filtersMax)) refusals.set(id, tooMany)
  return refusals
}

export function* selectRows(
  selector: Selector,
  version: Version,
  rule: ReadRule,
  filter: Filter,
): Slices<SelectedRows> {
  const selection = yield* select(selector, changeBetween(version, version), rule, [filter])
  const owner = {}
  let rows: AnyChamp = emptyChamp()
  yield* eachRow(selector, version, selection, (cell, key) => {
    rows = champUpdate(rows, key, () => cell, owner)
  })
  return { selection, rows, sent: emptyChamp(), id: 0 }
}

/** Returns the rows after a change of their register. */
export function* rowsAfter(
  selector: Selector,
  change: Change,
  before: SelectedRows,
  salt: number,
): Slices<SelectedRows> {
  const { rights, wanted, set } = before.selection
  const selection = yield* select(selector, change, rights.rule, wanted, before.selection)
  let { rows } = before
  yield* eachMoved(selector, change, before.selection, selection, (key, _, cell) => {
    // A map that has arrived whole from another member has copies of the same rows.
    if (!isSameRow(set.info.shownType, key, champGet(rows, key), cell, salt)) rows = champUpdate(rows, key, () => cell)
  })
  return { ...before, selection, rows }
}

export const cutIn = ({ selection }: SelectedRows): Cut | undefined => selection.filters[0]?.cut

/** Returns true if a client would see no difference. */
export const lookSame = (a: SelectedRows, b: SelectedRows): boolean =>
  a.rows === b.rows && isSameCut(cutIn(a), cutIn(b))

/**
 * Returns the update for a client that has the version `held`, and its version afterwards. The update contains no
 * overwritten values.
 */
export function entryFor(
  type: AnyCrdt,
  { sent, id }: SentRows,
  now: Rows,
  held: number,
): { readonly entry: Uint8Array | LogTail; readonly after: SentRows } {
  if (id === 0 || held !== id) {
    const bytes = encode(type, now)
    const next = idAfter(0, bytes)
    return { entry: held === next ? new LogTail(held, []) : bytes, after: { sent: now.state, id: next } }
  }
  const patch = patchBetween(type, withState(sent, now), now)
  if (!patch) return { entry: new LogTail(id, []), after: { sent: now.state, id } }
  return { entry: new LogTail(id, [patch]), after: { sent: now.state, id: idAfter(id, patch) } }
}
