/** Views that keep the keys of their input: `mapValues` and `filter`. Their results are valid inputs of other views. */
import { type AnyChamp, type Champ, emptyChamp } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import {
  type Cell,
  cellReader,
  cellReplacer,
  type Entries,
  incremental,
  newSeries,
  perSeries,
  resultsOf,
  rowOf,
  updateResults,
} from './incremental'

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
 * @see docs/views.md
 */
export function mapValues<Value, Result, Key extends Scalar = string>(
  compute: (value: Value, key: Key) => Result,
): (map: ReadonlyMap<Key, Value>) => ReadonlyMap<Key, Result> {
  return perSeries(show => {
    const reader = cellReader((row, key) => compute(show.value(row, key) as Value, key as Key))
    const wrap = newSeries(false, reader.value)
    const cellsOf = incremental<[AnyChamp], Champ<Scalar, Cell>>(emptyChamp(), (cells, from, to) =>
      updateResults(cells, show, from[0], to[0], cellReplacer(reader)),
    )
    return map => wrap(cellsOf(map)) as ReadonlyMap<Key, Result>
  })
}

/**
 * Creates a function that filters a replicated map or set, and rechecks only changed entries.
 *
 * `keeps` must be pure. For a set, it receives the element as both value and key. The result is in hash order, which
 * may differ from the input's order.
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
 * @see docs/views.md
 */
export function filter<Value, Key extends Scalar = string>(
  keeps: (value: Value, key: Key) => boolean,
): <Input extends Entries<Key, Value>>(input: Input) => Input {
  return perSeries((show, isSet) => {
    const wrap = newSeries(isSet)
    const keptOf = resultsOf(show, (value, key) => (keeps(value as Value, key as Key) ? rowOf(value) : undefined))
    return map => wrap(keptOf(map))
  }) as never
}
