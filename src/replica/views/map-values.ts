/**
 * Maps of results: another value for each entry, and the entries that satisfy a condition.
 *
 * What comes out is the view of a map or a set like any other, so it can be an input again. Left out: changing keys;
 * computing a value only when it is read, which could not tell that nothing has changed.
 */
import type { AnyChamp } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import { mapView, type Show, setView } from '../../types/champ-view'
import { type Entries, mapped } from './incremental'

/** Stands for undefined, which persistent maps do not hold. */
const undefinedResult: unique symbol = /* @__PURE__ */ Symbol('undefined')

const show: Show<unknown, unknown> = {
  shows: () => true,
  value: result => (result === undefinedResult ? undefined : result),
}

const store = (value: unknown): unknown => (value === undefined ? undefinedResult : value)
const size = (map: AnyChamp): number => map.size
const mapOf = /* @__PURE__ */ mapView<Scalar, unknown, unknown>(show, size)
const setOf = /* @__PURE__ */ setView<Scalar, unknown>(show, size)

/**
 * Creates a function that maps the values of a replicated map, and recomputes only changed entries.
 *
 * `compute` must be pure. If no result changed (`===`), the function returns the same map as before.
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
  const results = mapped((value: Value, key: Key) => store(compute(value, key)))
  return map => mapOf(results(map)) as ReadonlyMap<Key, Result>
}

/**
 * Creates a function that filters a replicated map or set, and rechecks only changed entries.
 *
 * `keeps` must be pure. For a set, it receives the element as both value and key. The result is in hash order, which may differ from
 * the input's order.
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
  const kept = mapped((value: Value, key: Key) => (keeps(value, key) ? store(value) : undefined))
  return <Input extends Entries<Key, Value>>(input: Input) => {
    const entries = kept(input)
    return ('get' in input ? mapOf(entries) : setOf(entries)) as unknown as Input
  }
}
