/** Lists the rows that differ between two results of a view. */

import { champEach, champGet } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import { compareKeys, type Scalar } from '../core/collections/key'
import { itemChanges } from './item-tree'
import { isSorted } from './sorted-table'
import { findTable, newSeries, type Table, tableOf } from './table'
import type { Sorted } from './view-types'

/** One row that differs, from {@link changedRows}. */
export type ChangedRow<Key, Value> =
  | { readonly kind: 'added'; readonly key: Key; readonly before?: undefined; readonly after: Value }
  | { readonly kind: 'removed'; readonly key: Key; readonly before: Value; readonly after?: undefined }
  | { readonly kind: 'changed'; readonly key: Key; readonly before: Value; readonly after: Value }

/**
 * Returns the rows that were added, removed or changed between two results of a view, ordered by key.
 *
 * It costs O(log n) for each of those rows. If `before` is `undefined`, all rows count as added.
 *
 * @example
 * ```ts
 * import { changedRows, lwwMap, reconcile, replica, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * const [later] = reconcile(Prices, prices, { tea: 2, jam: 7 })
 * changedRows(view(Prices, prices), view(Prices, later)) // => [{ kind: 'removed', key: 'rye', before: 3 }]
 * ```
 *
 * @remarks
 * Values are compared by identity, and groups by their rows. A sorted row also counts as changed if its rank did.
 *
 * Results of two different views are compared row by row.
 *
 * @see docs/views.md#changed-rows
 */
export function changedRows<Key extends Scalar, Value = Key>(
  before: NoInfer<ReadonlyMap<Key, Value> | ReadonlySet<Key> | Sorted<Key, Value>> | undefined,
  after: ReadonlyMap<Key, Value> | ReadonlySet<Key> | Sorted<Key, Value>,
): readonly ChangedRow<Key, Value>[] {
  const changes = changesOf(before === undefined ? newSeries(false) : tableOf(before), tableOf(after))
  for (const change of changes) Object.freeze(change)
  return Object.freeze(changes.sort((a, b) => compareKeys(a.key, b.key))) as never
}

function changesOf(from: Table, to: Table): ChangedRow<Scalar, unknown>[] {
  const changes: ChangedRow<Scalar, unknown>[] = []
  eachCandidate(from, to, (key, a, b, hasMoved) => {
    const wasThere = a !== undefined && from.show.shows(a)
    const isThere = b !== undefined && to.show.shows(b)
    const before = wasThere ? from.show.value(a, key) : undefined
    const after = isThere ? to.show.value(b, key) : undefined
    if (wasThere !== isThere) changes.push(isThere ? { kind: 'added', key, after } : { kind: 'removed', key, before })
    else if (hasMoved || !isSame(before, after)) changes.push({ kind: 'changed', key, before, after })
  })
  return changes
}

/** Visits the pairs of rows that may differ. */
function eachCandidate(
  from: Table,
  to: Table,
  visit: (key: Scalar, a: unknown, b: unknown, hasMoved?: boolean) => void,
): void {
  if (isSorted(from) && isSorted(to) && from.order === to.order)
    for (const [key, [a, b]] of itemChanges(to.order, from.tree, to.tree))
      visit(key, a, b, Boolean(a && b && to.order.compare(a.rank, b.rank)))
  else if (from.show === to.show) eachDifference(from.map, to.map, visit)
  else {
    // Two types can read one row differently, so shared nodes prove nothing.
    champEach(from.map, (row, key) => visit(key, row, champGet(to.map, key)))
    champEach(to.map, (row, key) => {
      if (champGet(from.map, key) === undefined) visit(key, undefined, row)
    })
  }
}

/** A group that a row entered and left again is a new object, so groups are compared by their rows. */
function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true
  const from = findTable(a)
  const to = findTable(b)
  return from !== undefined && to !== undefined && changesOf(from, to).length === 0
}
