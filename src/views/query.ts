/** Chains lazy views as methods, so that TypeScript infers the row type of every callback. */
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Value } from '../types/contract'
import { count, type Fold, fold, sum } from './fold'
import { groupBy, join } from './group-by'
import type { Entries, KeyOfEntries } from './incremental'
import { filter, mapValues } from './map-values'
import { type Rank, type Sorted, type SortOptions, sortBy } from './sort-by'

type AnyRows = ReadonlyMap<Scalar, unknown> | ReadonlySet<Scalar>
type KeyOf<Rows> = KeyOfEntries<Rows> & Scalar
type RowOf<Rows> = Rows extends ReadonlyMap<Scalar, infer Row> ? Row : KeyOfEntries<Rows>
type Callback<Rows, Result> = (row: RowOf<Rows>, key: KeyOf<Rows>) => Result
type Source = AnyCrdt | { readonly value: unknown }
type ValueOf<S extends Source> = S extends AnyCrdt ? Value<S> : S extends { readonly value: infer V } ? V : never

/** A lazy view from {@link query}. Call it with the current value, or call a method to create a longer chain. */
export interface Query<Input, Rows> {
  (input: Input): Rows
  /** Keeps the matching rows, like {@link filter}. */
  filter(keeps: Callback<Rows, boolean>): Query<Input, Rows>
  /** Computes a value for each row when it is read, like {@link mapValues}. */
  mapValues<Result>(compute: Callback<Rows, Result>): Query<Input, ReadonlyMap<KeyOf<Rows>, Result>>
  /** Combines each row with a row of the map that `pick` returns, like {@link join}. */
  join<Match, Result>(
    pick: (input: Input) => Entries<Scalar, Match>,
    keyOf: Callback<Rows, Scalar | undefined>,
    combine: (row: RowOf<Rows>, match: Match | undefined, key: KeyOf<Rows>) => Result,
  ): Query<Input, ReadonlyMap<KeyOf<Rows>, Result>>
  /** Groups the rows, like {@link groupBy}. `inGroup` runs once, and returns the view to apply to each group. */
  groupBy<GroupKey extends Scalar, Result = Rows>(
    keyOf: Callback<Rows, GroupKey>,
    inGroup?: (group: Query<Rows, Rows>) => (rows: Rows) => Result,
  ): Query<Input, ReadonlyMap<GroupKey, Result>>
  /** Ends the chain with the rows in order, like {@link sortBy}. */
  sortBy<R extends Rank>(
    rankOf: Callback<Rows, R>,
    options?: SortOptions<R>,
  ): (input: Input) => Sorted<KeyOf<Rows>, RowOf<Rows>>
  /** Ends the chain with one value, like {@link fold}. */
  fold<Sum>(monoid: Fold<RowOf<Rows>, Sum, KeyOf<Rows>>): (input: Input) => Sum
  /** Ends the chain with a total, like {@link sum}. */
  sum(amountOf: Callback<Rows, number>): (input: Input) => number
  /** Ends the chain with the number of matching rows, like {@link count}. By default, all rows match. */
  count(counts?: Callback<Rows, boolean>): (input: Input) => number
}

/**
 * Starts a chain of lazy views whose callbacks need no type annotations.
 *
 * @param source A data type, a field or a store. It only supplies the types: call the query with a value of it.
 *
 * @example
 * ```ts
 * import { lwwMap, query, reconcile, replica, view } from 'meldkit'
 *
 * const Cards = lwwMap<{ hours: number }>()
 * const longWork = query(Cards).filter(card => card.hours > 1).sum(card => card.hours)
 * const [cards] = reconcile(Cards, replica(Cards, 'alice'), { a: { hours: 1 }, b: { hours: 3 } })
 * longWork(view(Cards, cards)) // => 3
 * ```
 *
 * @see docs/views.md
 */
export function query<S extends Source>(source: S): Query<ValueOf<S>, ValueOf<S>>
/**
 * Starts a chain of lazy views on one of several fields. The chain can join the other fields.
 *
 * @param source A struct type or a store. It only supplies the types: call the query with a value of it.
 * @param pick Returns the map or set to start with.
 *
 * @example
 * ```ts
 * import { lwwMap, query, reconcile, replica, struct, view } from 'meldkit'
 *
 * const Team = struct({ owners: lwwMap<string>(), names: lwwMap<string>() })
 * const named = query(Team, team => team.owners).join(team => team.names, owner => owner, (_, name) => name)
 * const [team] = reconcile(Team, replica(Team, 'alice'), { owners: { t1: 'u1' }, names: { u1: 'Ann' } })
 * named(view(Team, team)) // => { t1: 'Ann' }
 * ```
 */
export function query<S extends Source, Rows extends AnyRows>(
  source: S,
  pick: (value: ValueOf<S>) => Rows,
): Query<ValueOf<S>, Rows>
export function query(_source: Source, pick: (value: never) => unknown = value => value): unknown {
  return chain(pick as (input: unknown) => Rows)
}

type Rows = ReadonlyMap<Scalar, unknown>

function chain(rowsOf: (input: unknown) => Rows): Query<unknown, Rows> {
  const then =
    <Result>(next: (rows: Rows) => Result) =>
    (input: unknown): Result =>
      next(rowsOf(input))
  const methods: Pick<Query<unknown, Rows>, keyof Query<unknown, Rows>> = {
    filter: keeps => chain(then(filter(keeps))),
    mapValues: compute => chain(then(mapValues(compute))) as never,
    join(pick, keyOf, combine) {
      const joined = join(keyOf, combine)
      return chain(input => joined(rowsOf(input), pick(input) as never)) as never
    },
    groupBy(keyOf, inGroup) {
      const groups = chain(then(groupBy(keyOf)))
      if (inGroup === undefined) return groups as never
      const resultOf = inGroup(chain(rows => rows as Rows) as never)
      return groups.mapValues(rows => resultOf(rows as Rows)) as never
    },
    sortBy: (rankOf, options) => then(sortBy(rankOf, options)),
    fold: monoid => then(fold(monoid)),
    sum: amountOf => then(sum(amountOf)),
    count: counts => then(counts === undefined ? rows => rows.size : count(counts)),
  }
  return Object.assign((input: unknown) => rowsOf(input), methods)
}
