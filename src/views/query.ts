/** Chains lazy views as methods, so that TypeScript infers the row type of every callback. */
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Value } from '../types/contract'
import { average, count, type Fold, fold, max, min, sum } from './fold'
import { groupBy, groupByEach } from './group-by'
import { isGroup } from './group-table'
import { joinStep } from './join'
import { filter, mapValues } from './map-values'
import type { MissingAt, SortKey, SortOrder } from './rank'
import { limit, range, sortBy } from './sort-by'
import { isSorted } from './sorted-table'
import { findTable, isTable, publish, type Step, stepOf, viewOf } from './table'
import type { KeyOfEntries, RangeOptions, SortedRows, ViewInput } from './view-types'

type AnyRows = ReadonlyMap<Scalar, unknown> | ReadonlySet<Scalar>
type KeyOf<Rows> = KeyOfEntries<Rows> & Scalar
type RowOf<Rows> = Rows extends ReadonlyMap<Scalar, infer Row> ? Row : KeyOfEntries<Rows>
type Callback<Rows, Result> = (row: RowOf<Rows>, key: KeyOf<Rows>) => Result
type Declared = { readonly guarantee: string; readonly type: AnyCrdt }
type Declarations = { readonly [name: string]: { readonly guarantee: string; readonly type: unknown } }
type Source = AnyCrdt | { readonly value: unknown } | Declared | Declarations
type ValueOf<S> = S extends AnyCrdt
  ? Value<S>
  : S extends Declarations
    ? SchemaValue<S>
    : S extends { readonly value: infer V }
      ? V
      : S extends Declared
        ? Value<S['type']>
        : never
type SchemaValue<S extends Declarations> = {
  readonly [Name in keyof S as S[Name]['guarantee'] extends 'eventual' | 'causal' | 'session' | 'bounded'
    ? Name
    : never]: ValueOf<S[Name]>
}

/** A lazy view from {@link query}. Call it with the current value, or call a method to create a longer chain. */
export interface Query<Input, Rows> {
  (input: Input): Rows
  /** Keeps the matching rows, like {@link filter}. */
  filter(keeps: Callback<Rows, boolean>): Query<Input, Rows>
  /** Computes a value for each row when it is read, like {@link mapValues}. */
  mapValues<Result>(compute: Callback<Rows, Result>): Query<Input, ReadonlyMap<KeyOf<Rows>, Result>>
  /** Combines each row with a row of the map that `pick` returns, like {@link join}. */
  join<Match, Result>(
    pick: (input: Input) => ViewInput<Scalar, Match>,
    keyOf: Callback<Rows, Scalar | bigint | undefined>,
    combine: (row: RowOf<Rows>, match: Match | undefined, key: KeyOf<Rows>) => Result,
  ): Query<Input, ReadonlyMap<KeyOf<Rows>, Result>>
  /** Groups the rows, like {@link groupBy}. `inGroup` runs once, and returns the view to apply to each group. */
  groupBy<GroupKey extends Scalar, Result = Rows>(
    keyOf: Callback<Rows, GroupKey>,
    inGroup?: (group: Query<Rows, Rows>) => (rows: Rows) => Result,
  ): Query<Input, ReadonlyMap<GroupKey, Result>>
  /** Puts each row into several groups, like {@link groupByEach}. `inGroup` returns the view for each group. */
  groupByEach<GroupKey extends Scalar, Result = Rows>(
    keysOf: Callback<Rows, (Iterable<GroupKey> & object) | null | undefined>,
    inGroup?: (group: Query<Rows, Rows>) => (rows: Rows) => Result,
  ): Query<Input, ReadonlyMap<GroupKey, Result>>
  /** Puts the rows in order, like {@link sortBy}. */
  sortBy<R extends SortKey, Missing extends MissingAt = undefined>(
    rankOf: Callback<Rows, R>,
    options?: SortOrder<R, Missing>,
  ): SortedQuery<Input, KeyOf<Rows>, RowOf<Rows>>
  /** Ends the chain with one value, like {@link fold}. */
  fold<Sum>(monoid: Fold<RowOf<Rows>, Sum, KeyOf<Rows>>): (input: Input) => Sum
  /** Ends the chain with a total, like {@link sum}. */
  sum(amountOf: Callback<Rows, number>): (input: Input) => number
  /** Ends the chain with the number of matching rows, like {@link count}. By default, all rows match. */
  count(counts?: Callback<Rows, boolean>): (input: Input) => number
  /** Ends the chain with the smallest value, like {@link min}. */
  min<R extends SortKey>(rankOf: Callback<Rows, R>): (input: Input) => NonNullable<R> | undefined
  /** Ends the chain with the largest value, like {@link max}. */
  max<R extends SortKey>(rankOf: Callback<Rows, R>): (input: Input) => NonNullable<R> | undefined
  /** Ends the chain with a mean, like {@link average}. */
  average(amountOf: Callback<Rows, number | bigint | null | undefined>): (input: Input) => number | undefined
}

/** A {@link Query} whose rows are in order. */
export interface SortedQuery<Input, Key extends Scalar, Row>
  extends Omit<Query<Input, ReadonlyMap<Key, Row>>, 'filter' | 'mapValues' | 'join' | 'groupBy' | 'groupByEach'> {
  (input: Input): SortedRows<Key, Row>
  /** Keeps the rows from the rank `from` up to but not including `to`, like {@link range}. */
  range(from?: SortKey, to?: SortKey, options?: RangeOptions): SortedQuery<Input, Key, Row>
  /** Keeps the first `count` rows after `offset`, like {@link limit}. */
  limit(count: number, offset?: number): SortedQuery<Input, Key, Row>
  /** Keeps the matching rows, in order. */
  filter(keeps: (row: Row, key: Key) => boolean): SortedQuery<Input, Key, Row>
  /** Computes a value for each row when it is read, and keeps the order. */
  mapValues<Result>(compute: (row: Row, key: Key) => Result): SortedQuery<Input, Key, Result>
  /** Combines each row with a row of the map that `pick` returns, and keeps the order. */
  join<Match, Result>(
    pick: (input: Input) => ViewInput<Scalar, Match>,
    keyOf: (row: Row, key: Key) => Scalar | bigint | undefined,
    combine: (row: Row, match: Match | undefined, key: Key) => Result,
  ): SortedQuery<Input, Key, Result>
  /** Groups the rows. Each group keeps their order. */
  groupBy<GroupKey extends Scalar, Result = SortedRows<Key, Row>>(
    keyOf: (row: Row, key: Key) => GroupKey,
    inGroup?: (group: SortedQuery<SortedRows<Key, Row>, Key, Row>) => (rows: SortedRows<Key, Row>) => Result,
  ): Query<Input, ReadonlyMap<GroupKey, Result>>
  /** Puts each row into several groups. Each group keeps their order. */
  groupByEach<GroupKey extends Scalar, Result = SortedRows<Key, Row>>(
    keysOf: (row: Row, key: Key) => (Iterable<GroupKey> & object) | null | undefined,
    inGroup?: (group: SortedQuery<SortedRows<Key, Row>, Key, Row>) => (rows: SortedRows<Key, Row>) => Result,
  ): Query<Input, ReadonlyMap<GroupKey, Result>>
}

/**
 * Starts a chain of lazy views whose callbacks need no type annotations.
 *
 * @param source A data type, or a field of a schema or store. It only supplies the types: call the query with a value.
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
 * @remarks
 * A view keeps its two newest inputs, and caches older results until their inputs are garbage-collected. It compares a
 * new input with the closer of the two, so alternating between two distant branches is cheap. A view may recompute all
 * rows that differ between its inputs if you alternate between two similar branches or three branches. The same applies
 * if one view serves many maps that are nested in an `orMap`.
 *
 * @see docs/views.md
 */
export function query<S extends Source>(source: S): Query<ValueOf<S>, ValueOf<S>>
/**
 * Starts a chain of lazy views on one of several fields. The chain can join the other fields.
 *
 * @param source A struct type, a schema or a store. It only supplies the types: call the query with a value of it.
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
export function query(_source: Source, pick?: (value: never) => unknown): unknown {
  return chain(pick === undefined ? same : asStep(pick))
}

type Rows = ReadonlyMap<Scalar, unknown>
type AnyView = (input: never) => unknown
type Chain = SortedQuery<unknown, Scalar, unknown>

const same: Step = input => input

/** A function of the application receives facades, never tables. */
const asStep = (view: AnyView): Step => stepOf(view) ?? (input => view(publish(input) as never))

function chain(rowsOf: Step): Chain {
  const then = (view: AnyView): Step => {
    const next = asStep(view)
    return rowsOf === same ? next : input => next(rowsOf(input))
  }
  const grouped = (view: AnyView, inGroup?: (group: never) => AnyView): Chain => {
    const groups = chain(then(view))
    if (inGroup === undefined) return groups
    return groups.mapValues(viewOf(asStep(inGroup(chain(same) as never))))
  }
  const methods: Pick<Chain, keyof Chain> = {
    filter: keeps => chain(then(filter(keeps))),
    mapValues: compute => chain(then(mapValues(compute))) as never,
    join(pick, keyOf, combine) {
      const joined = joinStep(keyOf, combine as never)
      const othersOf = asStep(pick)
      return chain(input => joined(rowsOf(input), othersOf(input))) as never
    },
    groupBy: (keyOf, inGroup) => grouped(groupBy(keyOf), inGroup) as never,
    groupByEach: (keysOf, inGroup) => grouped(groupByEach(keysOf), inGroup) as never,
    sortBy: (rankOf, options) => chain(then(sortBy(rankOf, options))),
    range: (from, to, options) => chain(then(range(from, to, options))),
    limit: (rows, offset) => chain(then(limit(rows, offset))),
    fold: monoid => viewOf(then(fold(monoid))),
    sum: amountOf => viewOf(then(sum(amountOf))),
    count: counts => viewOf(counts === undefined ? input => sizeOf(rowsOf(input)) : then(count(counts))),
    min: rankOf => viewOf(then(min(rankOf))),
    max: rankOf => viewOf(then(max(rankOf))),
    average: amountOf => viewOf(then(average(amountOf))),
  }
  return Object.assign(viewOf<Chain>(rowsOf), methods)
}

/** The tables that steps return have no hidden rows. */
function sizeOf(rows: unknown): number {
  const table = findTable(rows)
  if (isSorted(table)) return table.tree.root.count
  if (table && isGroup(table)) return table.size
  return isTable(rows) ? rows.map.size : (rows as Rows).size
}
