/** The types of the rules that applications write. */

import type { RowQuery, WindowQuery } from '../protocol/selection/query-types'
import type { RuledChange } from '../runtime/access/rule-check'
import type { NamesOf } from '../schema/schema'
import type { ChangedValues } from './store'

/** The argument of a read rule. */
export interface RowRead<Row, User> {
  /** The `user` that `authorize` returned for the reader. */
  readonly user: User
  readonly key: string
  readonly row: Row
}

/** The argument of a write rule. `before` is undefined for a new row, and `after` for a deleted one. */
export interface RowChange<Row, User> extends RuledChange<Row | undefined, User> {
  readonly key: string
  /** The server's time, in milliseconds since 1970. */
  readonly now: number
}

/**
 * The rules for the rows of a map.
 *
 * @see docs/rows.md#rules-per-row
 */
export interface RowRules<Row, User> {
  /** Returns true if a user may read a row. It must depend only on its argument. Default: all rows are readable. */
  readonly read?: (row: RowRead<Row, User>) => boolean
  /**
   * Returns `true` to allow a change of a row, or the reason to reject it. Changing an existing row also needs `read`.
   */
  readonly write?: (change: RowChange<Row, User>) => boolean | string
}

/** Content rules by field name. A rule returns `true` to allow a change, or the reason to reject it. */
export type FieldRules<S, User> = {
  readonly [Name in keyof S]?: (change: RuledChange<Required<ChangedValues<S>>[Name], User>) => boolean | string
}

/** Rules by field name: a function for the whole field, or `{ read, write }` for each row of a map. */
export type SchemaRules<S, User> = {
  readonly [Name in keyof S]?:
    | NonNullable<FieldRules<S, User>[Name]>
    | (Required<ChangedValues<S>>[Name] extends ReadonlyMap<string, infer Row> ? RowRules<Row, User> : never)
}

type StrongNames<S> = { [Name in keyof S]: S[Name] extends { readonly guarantee: 'strong' } ? Name : never }[keyof S]

type IfAmong<Name, Names> = Name extends Names ? Names : never

/**
 * The `value` in the rules of one field: all eventual fields, all causal ones, or those of its strong group.
 *
 * @see docs/row-rules.md#what-value-has
 */
export type RuleValue<S, Name extends keyof S> = Pick<
  Required<ChangedValues<S>>,
  keyof S &
    (IfAmong<Name, NamesOf<S, 'eventual'>> | IfAmong<Name, NamesOf<S, 'causal'>> | IfAmong<Name, StrongNames<S>>)
>

/** An alias, so that the declarations of an application's rules can spell it out. */
type WithValue<Value> = {
  /** The other fields that this rule can read. A write rule sees them as they were before the change. */
  readonly value: Value
}

/**
 * A rule that receives `value`. A unit test can call it without `value`, if the rule does not read that.
 *
 * `Role` is only a switch. Inside a rule it counts as its constraint, and in a call as its default.
 */
type RuleWithValue<Argument, Value, Answer> = <Role extends 'rule' = never>(
  argument: {
    readonly rule: Argument & WithValue<Value>
    readonly [call: string]: Argument & Partial<WithValue<Value>>
  }[Role],
) => Answer

type RuleFilter<Row> = RowQuery<Row> & { readonly [Option in 'sortBy' | 'descending' | 'ignoreCase' | 'limit']?: never }

type MapNames<Value> = {
  [Name in keyof Value]: Value[Name] extends ReadonlyMap<string, unknown> ? Name : never
}[keyof Value]

/** The properties that can hold a string, and the nested paths that `sortBy` accepts. */
type KeyPath<Row> = unknown extends Row
  ? string
  : Row extends object
    ?
        | ({ [Name in keyof Row]-?: [Row[Name] & string] extends [never] ? never : Name }[keyof Row] & PathIn<Row>)
        | Extract<PathIn<Row>, `${string}.${string}`>
    : never

type PathIn<Row> = NonNullable<WindowQuery<Row>['sortBy']>

/**
 * The rules for the rows of a map, which may depend on other fields of the room.
 *
 * @see docs/row-rules.md
 */
export interface RoomRowRules<Row, User, Value> extends Pick<RowRules<Row, User>, 'read'> {
  /** Returns a filter for the rows that a user may read, or a list of alternatives. */
  readonly readRows?: (
    reader: Pick<RowRead<Row, User>, 'user'> & WithValue<Value>,
  ) => RuleFilter<Row> | readonly RuleFilter<Row>[]
  /** Makes a row readable only while its parent is. `by` is the path of the parent's key. Default: the same key. */
  readonly parent?: { readonly map: MapNames<Value>; readonly by?: KeyPath<Row> }
  /** Returns `true` to allow a change of a row, or the reason to reject it. An existing row must also be readable. */
  readonly write?: RuleWithValue<RowChange<Row, User>, Value, boolean | string>
}

/** The argument of a weak field's read rule. */
export interface WeakRead<Value, User> {
  /** The `user` that `authorize` returned for the reader. */
  readonly user: User
  /** The reader's own value in this field, if it has one. */
  readonly own: Value | undefined
  /** The value that the reader would see. */
  readonly other: Value
  /** The replica name of the store that has set `other`. */
  readonly writer: string
}

/**
 * The rules of a weak field.
 *
 * @see docs/guarantees/weak.md#choose-who-sees-an-entry
 */
export interface WeakRules<Value, User> {
  /** Returns true if a user may see an entry. It must depend only on its argument. Default: all entries are visible. */
  readonly read?: (entry: WeakRead<Value, User>) => boolean
  /** Returns `true` to allow a new value, or the reason to reject it. */
  readonly write?: (change: {
    readonly user: User
    readonly before: Value | undefined
    readonly after: Value
  }) => boolean | string
}

/**
 * The `value` in the read rule of a weak field: all eventual and causal fields.
 *
 * @see docs/guarantees/weak.md#follow-memberships
 */
export type WeakRuleValue<S> = Pick<Required<ChangedValues<S>>, keyof S & NamesOf<S, 'eventual' | 'causal'>>

/**
 * The rules of a weak field, whose `read` may depend on other fields of the room.
 *
 * @see docs/guarantees/weak.md#follow-memberships
 */
export interface RoomWeakRules<Entry, User, Value> extends Pick<WeakRules<Entry, User>, 'write'> {
  /** Returns true if a user may see an entry. It runs again when a field of `value` that it has read changes. */
  readonly read?: RuleWithValue<WeakRead<Entry, User>, Value, boolean>
}

/** The argument of `rulesOf`: {@link SchemaRules} with `readRows`, `parent`, `value` and rules for weak fields. */
export type RoomRules<S, User> = {
  readonly [Name in keyof S]?:
    | RuleWithValue<RuledChange<Required<ChangedValues<S>>[Name], User>, RuleValue<S, Name>, boolean | string>
    | (Required<ChangedValues<S>>[Name] extends ReadonlyMap<string, infer Row>
        ? RoomRowRules<Row, User, RuleValue<S, Name>>
        : never)
    | (S[Name] extends { readonly guarantee: 'weak' }
        ? RoomWeakRules<Required<ChangedValues<S>>[Name], User, WeakRuleValue<S>>
        : never)
}
