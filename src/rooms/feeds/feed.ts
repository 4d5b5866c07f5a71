/** The types of feeds, which copy the changed rows of rooms to another system. */

import type { Weak } from '../../schema/fields/weak'
import type { AnyCrdt, Value } from '../../types/contract'

/** The values of all fields that a room saves, by name. Weak fields are not saved. */
export type RoomValue<S> = {
  readonly [Name in keyof S as S[Name] extends Weak<AnyCrdt> ? never : Name]: S[Name] extends {
    readonly type: infer T extends AnyCrdt
  }
    ? Value<T>
    : never
}

/**
 * An entry of a map, an element of a set, or a whole field of another type, whose `key` is `''`.
 *
 * `value` is undefined if the row was deleted.
 */
export type FeedRow<S> = {
  [Field in keyof RoomValue<S> & string]: RoomValue<S>[Field] extends ReadonlyMap<infer Key, infer Row>
    ? { readonly field: Field; readonly key: Key; readonly value: Row | undefined }
    : RoomValue<S>[Field] extends ReadonlySet<infer Element>
      ? { readonly field: Field; readonly key: Element; readonly value: Element | undefined }
      : { readonly field: Field; readonly key: ''; readonly value: RoomValue<S>[Field] }
}[keyof RoomValue<S> & string]

/** The rows of a room that differ between two positions, with their saved values at the second. */
export interface FeedBatch<S> {
  readonly room: string
  /** The position that the copy must have. Undefined if it has none. */
  readonly from: string | undefined
  /** The position to store with these rows. */
  readonly to: string
  /** True if `rows` has all rows of the room, and replaces those of the copy. */
  readonly isWhole: boolean
  /** True if the room was deleted. The batch is then whole and has no rows. */
  readonly isDeleted: boolean
  readonly rows: readonly FeedRow<S>[]
}

/**
 * A copy of some fields of all rooms in another system, such as SQL tables.
 *
 * @see docs/feeds.md
 */
export interface Feed<S> {
  /** The fields to copy. They cannot be weak. */
  readonly fields: readonly (keyof S & string)[]
  /** Returns the position that `apply` has stored last for a room, or undefined or null if there is none. */
  readonly position: (room: string) => string | null | undefined | Promise<string | null | undefined>
  /** Writes the rows and moves the position in one transaction. It must throw if the stored position is not `from`. */
  readonly apply: (batch: FeedBatch<S>) => unknown
}
