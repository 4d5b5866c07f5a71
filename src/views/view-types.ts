/** The types of the inputs and results of lazy views. */
import type { Scalar } from '../core/collections/key'
import type { SortKey } from './rank'

/** The input of a lazy view: the value of a replicated map or set. In a set, each element is its own key. */
export type Entries<Key extends Scalar, Value> = ReadonlyMap<Key, Value> | ReadonlySet<Value>

/** The key type of a map or sorted list, or the element type of a set. */
export type KeyOfEntries<Input> =
  Input extends ReadonlyMap<infer Key, unknown>
    ? Key
    : Input extends ReadonlySet<infer Element>
      ? Element
      : Input extends Sorted<infer Key, unknown>
        ? Key
        : never

/** An immutable, array-like list of `[key, value]` entries. */
export interface Sorted<Key extends Scalar, Value> extends Iterable<readonly [Key, Value]> {
  readonly length: number
  /**
   * Returns the entry at an index. A negative index counts from the end. An unchanged entry keeps its identity. O(log
   * n).
   */
  at(index: number): readonly [Key, Value] | undefined
  /** Returns a range of entries as a new array, like `Array.prototype.slice`. O(entries + log n). */
  slice(from?: number, to?: number): readonly (readonly [Key, Value])[]
  /** Returns the index of a key, or -1 if it is absent. O(log n). */
  indexOf(key: Key): number
  toJSON(): readonly (readonly [Key, Value])[]
}

/**
 * The result of `sortBy`: a sorted list that can be narrowed, and that other views accept.
 *
 * `range` and `limit` remember their 512 most recent sets of arguments. An older call returns a new object.
 */
export interface SortedRows<Key extends Scalar, Value> extends Sorted<Key, Value> {
  /** Returns the rows from the rank `from` up to but not including `to`. `undefined` leaves an end open. */
  range(from?: SortKey, to?: SortKey, options?: RangeOptions): SortedRows<Key, Value>
  /** Returns the first `count` rows, after skipping `offset` rows. */
  limit(count: number, offset?: number): SortedRows<Key, Value>
}

/** Options for {@link range}. */
export interface RangeOptions {
  /** True to include the rows whose rank equals `to`. Default: false. */
  readonly inclusive?: boolean
}

/** Any input of a lazy view: a map, a set or a sorted list. */
export type ViewInput<Key extends Scalar, Value> = Entries<Key, Value> | Sorted<Key, Value>
