/** `sortBy`, and the views that take a part of its result. For two orders, create two views. */

import { invariant } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import type { Scalar } from '../core/collections/key'
import { incremental, updateResults } from './incremental'
import { type MissingAt, orderOf, type SortKey, type SortOrder } from './rank'
import { edited, isSorted, type Parts, partOf, sortedSeries } from './sorted-table'
import { limitSpan, rangeSpan, type Span } from './span'
import { findTable, tableOf, viewOf } from './table'
import type { KeyOfEntries, RangeOptions, Sorted, SortedRows, ViewInput } from './view-types'

/**
 * Creates a function that sorts a replicated map or set by `rankOf`, and moves only changed entries.
 *
 * `rankOf` must be pure. Ties are broken by key, so every replica has the same order.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, if a rank has no order, or if
 * `compare` is found to be inconsistent.
 *
 * @example
 * ```ts
 * import { orMap, pnCounter, reconcile, replica, sortBy, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const ranking = sortBy((votes: number) => votes, { descending: true })
 * const [votes] = reconcile(Votes, replica(Votes, 'alice'), { tea: 2, jam: 7, rye: 1 })
 * ranking(view(Votes, votes)).slice(0, 2) // => [['jam', 7], ['tea', 2]]
 * ```
 *
 * @remarks
 * The first call ranks every row, in O(n log n). After that, d changed rows among n cost O(d log n) comparisons.
 * Unchanged rows keep their identity.
 *
 * Ranks ascend in this order: `null`, booleans, numbers, NaN, strings, `undefined`. A bigint is a number, a `Date`
 * counts as its time, and an invalid date as NaN. Strings compare by UTF-16 code units. A plain object throws.
 *
 * @see docs/views.md#sort-rows
 */
export function sortBy<Value, R extends SortKey, Key extends Scalar = string, Missing extends MissingAt = undefined>(
  rankOf: (value: Value, key: Key) => R,
  options: SortOrder<R, Missing> = {},
): <Input extends ViewInput<Key, Value>>(input: Input) => SortedRows<KeyOfEntries<Input> & Scalar, Value> {
  const order = orderOf(options as SortOrder<unknown>)
  const sortedOf = incremental(
    () => sortedSeries(order, value => value),
    ({ map: from, state }, { map, show }) =>
      edited(state, replace =>
        updateResults(state.map, show, from, map, (row, key, old) => {
          if (row === undefined) return replace(old)
          const value = show.value(row, key)
          const rank = order.prepare('sortBy', rankOf(value as Value, key as Key), key)
          return replace(old, { key, rank, row: value, entry: undefined })
        }),
      ),
  )
  return viewOf(input => sortedOf(tableOf(input)))
}

/**
 * Creates a function that keeps the rows of a sorted list from the rank `from` up to but not including `to`.
 *
 * The bounds follow the list's order, so `from` is the larger one if it descends. `undefined` leaves an end open.
 *
 * @example
 * ```ts
 * import { lwwMap, range, reconcile, replica, sortBy, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * const byPrice = sortBy((price: number) => price)
 * range(3, 7)(byPrice(view(Prices, prices))).slice() // => [['rye', 3]]
 * ```
 *
 * @remarks
 * The first call costs O(log n). A change also visits at most the selected rows. The result copies no rows, and is the
 * same object while they do not change.
 *
 * An open end includes any rows with missing ranks at that end. Swapped bounds select nothing. A bound may name only
 * the first fields of a rank, unless `compare` is a single function.
 *
 * @see docs/views.md#pages-and-ranges
 */
export function range(
  from?: SortKey,
  to?: SortKey,
  options?: RangeOptions,
): <Key extends Scalar, Value>(sorted: Sorted<Key, Value>) => SortedRows<Key, Value> {
  return partView('range', rangeSpan(from, to, options))
}

/**
 * Creates a function that keeps the first `count` rows of a sorted list, after skipping `offset` rows.
 *
 * @throws InvariantError `argument` if `count` or `offset` is negative or not a whole number.
 *
 * @example
 * ```ts
 * import { limit, lwwMap, reconcile, replica, sortBy, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 3 })
 * const byPrice = sortBy((price: number) => price)
 * limit(2)(byPrice(view(Prices, prices))).slice() // => [['tea', 2], ['rye', 3]]
 * ```
 *
 * @remarks
 * The first call costs O(log n). A change also visits at most the selected rows. The result copies no rows, and is the
 * same object while they do not change.
 *
 * @see docs/views.md#pages-and-ranges
 */
export function limit(
  count: number,
  offset?: number,
): <Key extends Scalar, Value>(sorted: Sorted<Key, Value>) => SortedRows<Key, Value> {
  return partView('limit', limitSpan(count, offset))
}

function partView<View>(name: string, span: Span): View {
  const partsOf = memoByIdentity((_series: object): Parts => ({}))
  return viewOf(input => {
    const table = findTable(input)
    invariant(isSorted(table), 'argument', () => `${name}: the input is not sorted. Apply sortBy first.`)
    return partOf(table, partsOf(table.series), span)
  })
}
