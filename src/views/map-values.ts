/** Views that keep the keys of their input: `mapValues` and `filter`. Their results are valid inputs of other views. */
import type { Scalar } from '../core/collections/key'
import { cellReplacer, cellSeries } from './cells'
import { incremental, updateResults } from './incremental'
import { newSeries, publish, rowOf, stepOf, type Table, tableOf, viewOf, withRows } from './table'
import type { Sorted, SortedRows, ViewInput } from './view-types'

/**
 * Creates a function that maps the values of a replicated map, and computes each entry when it is first read.
 *
 * `compute` must be pure. If no result changed, the function returns the same map as before.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, such as a plain `Map`.
 *
 * @example
 * ```ts
 * import { mapValues, orMap, pnCounter, reconcile, replica, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const stars = mapValues((votes: number) => '*'.repeat(votes))
 * const [votes] = reconcile(Votes, replica(Votes, 'alice'), { tea: 2, jam: 1 })
 * stars(view(Votes, votes)) // => { tea: '**', jam: '*' }
 * ```
 *
 * @remarks
 * The first call takes O(n) time, but computes no row. After that, d changed rows among n cost O(d log n). A later view
 * that needs every row computes them all.
 *
 * To find out if the result changed, it computes changed rows at once, until one differs. If the callback throws, you
 * get the error when you read that row.
 *
 * @see docs/views.md
 */
export function mapValues<Value, Result, Key extends Scalar = string>(
  compute: (value: Value, key: Key) => Result,
): {
  (map: ReadonlyMap<Key, Value>): ReadonlyMap<Key, Result>
  (sorted: Sorted<Key, Value>): SortedRows<Key, Result>
  // TypeScript uses the first signature for `any`, and the last one when the view is an argument.
  (map: ReadonlyMap<Key, Value>): ReadonlyMap<Key, Result>
} {
  const step = stepOf(compute)
  return keepingOrder(
    incremental(
      ({ show }) =>
        // A view of each group reads the group's table, which then needs no facade.
        step !== undefined && show.value === publish
          ? cellSeries(group => publish(step(group)))
          : cellSeries((row, key) => compute(show.value(row, key) as Value, key as Key)),
      ({ map, state }, input) =>
        withRows(state, updateResults(state.map, input.show, map, input.map, cellReplacer(state.show))),
    ),
  )
}

/**
 * Creates a function that filters a replicated map or set, and rechecks only changed entries.
 *
 * `keeps` must be pure. For a set, it receives the element as both value and key. A sorted input keeps its order.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, such as a plain `Map`.
 *
 * @example
 * ```ts
 * import { filter, orMap, pnCounter, reconcile, replica, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const popular = filter((votes: number) => votes >= 10)
 * const [votes] = reconcile(Votes, replica(Votes, 'alice'), { tea: 12, jam: 1 })
 * popular(view(Votes, votes)) // => { tea: 12 }
 * ```
 *
 * @remarks
 * The first call checks every row, in O(n). After that, d changed rows among n cost O(d log n).
 *
 * @see docs/views.md
 */
export function filter<Value, Key extends Scalar = string>(
  keeps: (value: Value, key: Key) => boolean,
): <Input extends ViewInput<Key, Value>>(input: Input) => Input {
  return keepingOrder(
    incremental(
      input => newSeries(input.isSet),
      ({ map: from, state }, { map, show }) => {
        const kept = updateResults(state.map, show, from, map, (row, key) => {
          if (row === undefined) return undefined
          const value = show.value(row, key)
          return keeps(value as Value, key as Key) ? rowOf(value) : undefined
        })
        return withRows(state, kept)
      },
    ),
  )
}

function keepingOrder<View>(resultOf: (input: Table) => Table): View {
  return viewOf(input => {
    const table = tableOf(input)
    const result = resultOf(table)
    return table.inOrder?.(result) ?? result
  })
}
