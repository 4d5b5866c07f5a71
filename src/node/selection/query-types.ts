/** The types of the filters that applications write. */

import type { Scalar } from '../../core/collections/key'

type AnyRow = { readonly [property: string]: Scalar }

/** The row of an `mvMap` is an array of values. */
type ValueOfRow<Row> = Row extends readonly (infer Sibling)[] ? Sibling : Row

/**
 * Selects rows of a map by their keys and by equal properties. {@link RowQuery} has all kinds of conditions.
 *
 * @see docs/rows.md#load-some-rows
 */
export interface RowFilter<Row = AnyRow> {
  /** The keys of the rows. */
  readonly keys?: readonly string[]
  /** The start of their keys. */
  readonly prefix?: string
  /** Properties that must have exactly these strings, numbers, booleans or nulls. */
  readonly where?: Equalities<ValueOfRow<Row>>
}

type Equalities<Row> = { readonly [Name in keyof Row]?: Extract<Row[Name], Scalar> }

/**
 * Selects rows of a map. A row must meet all conditions, so `{}` selects every row.
 *
 * @see docs/rows.md#load-some-rows
 */
export interface RowQuery<Row = unknown> extends Pick<RowFilter, 'keys' | 'prefix'> {
  /** For each property: a value, a list of values, a range such as `{ $gte: 4 }`, or conditions on its properties. */
  readonly where?: Where<ValueOfRow<Row>>
}

/**
 * Selects rows in an order, and counts them, if it has `sortBy` or `limit`.
 *
 * @see docs/rows.md#windows
 */
export interface WindowQuery<Row = unknown> extends RowQuery<Row> {
  /** The property to sort by, such as `'position.rank'`. Default: the key. Ties ascend by key. */
  readonly sortBy?: SortPath<Row>
  /** True to put the largest values first. */
  readonly descending?: boolean
  /** The number of rows to load. With 0, the rows are only counted. Default: all. */
  readonly limit?: number
}

/** The argument of `rows`. `Sort` and `Limit` are inferred, and stay `unknown` if their property is absent. */
export type AnyQuery<Row, Sort, Limit> =
  | (WindowQuery<Row> & { readonly sortBy?: Sort; readonly limit?: Limit })
  | RowFilter<Row>

/** Chooses the result of `rows`. Overloads would do that too, but could not be called on a union of two maps. */
export type IfOrdered<Sort, Limit, Ordered, Plain> = unknown extends Sort
  ? unknown extends Limit
    ? Plain
    : Ordered
  : Ordered

/** Filters do not look into these objects. */
type Opaque = Date | Uint8Array | readonly unknown[] | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>

type Nested<Value> = Exclude<Extract<Value, object>, Opaque | Scalar>

type Where<Row> = unknown extends Row ? AnyWhere : { readonly [Name in keyof Row]?: ConditionOn<Row[Name]> }

interface AnyWhere {
  readonly [property: string]: Scalar | readonly Scalar[] | Range<string | number | Date> | AnyWhere
}

type ConditionOn<Value> = unknown extends Value
  ? AnyWhere[string]
  : Extract<Value, Scalar> | readonly Extract<Value, Scalar>[] | RangeOn<Value> | Where<Nested<Value>>

type RangeOn<Value> = Value extends string ? Range<string> : Value extends number | Date ? Range<number | Date> : never

interface Range<Bound> {
  readonly $gt?: Bound
  readonly $gte?: Bound
  readonly $lt?: Bound
  readonly $lte?: Bound
}

/** The paths of the sortable properties. Below four levels, any name is accepted, so that recursive types end. */
type SortPath<Row, Levels extends readonly 0[] = []> = unknown extends Row
  ? string
  : Row extends Opaque | Scalar | undefined
    ? never
    : Levels['length'] extends 4
      ? string
      : { [Name in keyof Row & string]-?: PathsOf<Name, Row[Name], [...Levels, 0]> }[keyof Row & string]

type PathsOf<Name extends string, Value, Levels extends readonly 0[]> = Name extends `${string}.${string}`
  ? never
  : unknown extends Value
    ? Name | `${Name}.${string}`
    : Value extends NonNullable<Scalar> | Date
      ? Name
      : `${Name}.${SortPath<Value, Levels>}`
