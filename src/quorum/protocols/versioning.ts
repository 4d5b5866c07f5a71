/**
 * Versioned values and how to merge them. `clocks/dotted-values.ts` handles values with siblings.
 *
 * Tags do not come from the wall clock, because last-write-wins is not linearizable.
 */

import { contentKey } from '../../core/base/content-key'

/** A value with its version. Each write should have a version of its own. */
export interface Versioned<Version, Value> {
  readonly version: Version
  readonly value: Value
}

/**
 * A function that merges two versioned values, and returns `held` itself if nothing is new.
 *
 * It must be total, associative, commutative and idempotent.
 */
export type Versioning<V> = (held: V, offered: V) => V

/** A totally ordered version, compared by `seq` and then by `writer`. */
export interface Tag {
  /** The sequence number, which is 0 before any write. */
  readonly seq: number
  /** The operation id of the write, or the empty string before any write. */
  readonly writer: string
}

/**
 * The tag of a register that was never written.
 *
 * @example
 * ```ts
 * import { firstTag } from 'meldkit/quorum'
 *
 * firstTag // => { seq: 0, writer: '' }
 * ```
 */
export const firstTag: Tag = /* @__PURE__ */ Object.freeze({ seq: 0, writer: '' })

/**
 * Returns true if tag `a` is larger than `b`, by `seq` and then by `writer` in code unit order.
 *
 * @example
 * ```ts
 * import { isLargerTag } from 'meldkit/quorum'
 *
 * isLargerTag({ seq: 2, writer: 'alice/1' }, { seq: 1, writer: 'bob/9' }) // => true
 * isLargerTag({ seq: 2, writer: 'alice/1' }, { seq: 2, writer: 'bob/9' }) // => false
 * ```
 */
export function isLargerTag(a: Tag, b: Tag): boolean {
  return a.seq > b.seq || (a.seq === b.seq && a.writer > b.writer)
}

/**
 * Returns true if two tags belong to the same write.
 *
 * @example
 * ```ts
 * import { firstTag, isSameTag } from 'meldkit/quorum'
 *
 * isSameTag(firstTag, { seq: 0, writer: '' }) // => true
 * ```
 */
export function isSameTag(a: Tag, b: Tag): boolean {
  return a.seq === b.seq && a.writer === b.writer
}

/**
 * Returns the value with the larger tag. Use it as the `join` of quorum reads and writes.
 *
 * If two different values have the same tag, their content decides, so all replicas keep the same one.
 *
 * @example
 * ```ts
 * import { largerTag } from 'meldkit/quorum'
 *
 * const open = { version: { seq: 2, writer: 'alice/1' }, value: 'open' }
 * const shut = { version: { seq: 2, writer: 'bob/9' }, value: 'shut' }
 * largerTag(open, shut).value // => 'shut'
 * largerTag(shut, open) === shut // => true
 * ```
 */
export function largerTag<Value>(held: Versioned<Tag, Value>, offered: Versioned<Tag, Value>): Versioned<Tag, Value> {
  return compareTagged(offered, held) > 0 ? offered : held
}

/** Orders values by tag, and by content if a reused operation id gave two of them the same tag. */
export function compareTagged<Value>(a: Versioned<Tag, Value>, b: Versioned<Tag, Value>): number {
  if (!isSameTag(a.version, b.version)) return isLargerTag(a.version, b.version) ? 1 : -1
  if (a.value === b.value) return 0
  const ofA = contentKey(a.value)
  const ofB = contentKey(b.value)
  return ofA === ofB ? 0 : ofA > ofB ? 1 : -1
}
