/**
 * Replica ids: a name and an incarnation, as one string.
 *
 * Two running writers must never share an id, and an id must not be reused after state was lost. Otherwise two changes
 * get the same dot (write id), and replicas can diverge silently. The name stays readable, and each start uses a new
 * incarnation: `till-1`, `till-1#1`, `till-1#2`, or a random number. Only `resume` continues an id, under a lock.
 */

import type { Brand } from '../core/base/brand'
import { invariant, show } from '../core/base/error'

/** The id of one writer: `name`, or `name#incarnation` for an incarnation above 0. Ids sort by UTF-16 code units. */
export type ReplicaId = Brand<string, 'ReplicaId'>

/** In UTF-16 code units. Limits the memory that a hostile message can add to a version vector. */
export const replicaIdLengthMax = 128

/** A name without the two separators, then the incarnation if it is not 0. */
const form = /^[^@#]+(#[1-9][0-9]{0,15})?$/

// `@` is reserved because it separates a dot's counter from its replica.
/**
 * Creates a replica id from a name and an incarnation, or validates an existing id.
 *
 * @param name 1 to 128 well-formed UTF-16 code units without `@` or `#`, or a complete id.
 * @param incarnation A safe integer of at least 0. Use a new one at each start, unless you `resume` the writer.
 * Default: 0, which adds no suffix.
 * @throws InvariantError `replica-id` if either argument is invalid.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 *
 * replicaId('till-1') // => 'till-1'
 * replicaId('till-1', 7) // => 'till-1#7'
 * replicaId('till-1#7') // => 'till-1#7'
 * ```
 *
 * @remarks
 * The length of an id matters, because each encoded state or delta names its writers. A delta stream sends each id only
 * once.
 *
 * | replica id | a writer of a counter | the delta of one increment |
 * |---|---:|---:|
 * | 4 characters | 29 bytes | 50 bytes |
 * | a store's default, about 30 characters | about 55 bytes | about 76 bytes |
 * | a UUID | 61 bytes | 82 bytes |
 *
 * @see docs/verbs.md#save-and-restore
 */
export function replicaId(name: string, incarnation = 0): ReplicaId {
  const text = typeof name === 'string' && incarnation !== 0 ? `${name}#${incarnation}` : name
  invariant(isReplicaId(text), 'replica-id', () => `Replica id: expected ${replicaIdForm}, got ${show(text)}.`)
  return text
}

/** Splits a replica id into its name and incarnation. */
export function replicaIdParts(id: ReplicaId): { readonly name: string; readonly incarnation: number } {
  const at = id.indexOf('#')
  return at < 0 ? { name: id, incarnation: 0 } : { name: id.slice(0, at), incarnation: Number(id.slice(at + 1)) }
}

/** Describes a valid id in error messages. */
export const replicaIdForm =
  'a well-formed name of 1 to 128 UTF-16 units without "@" and "#", ' +
  'optionally followed by "#" and an incarnation from 1 to 2^53 - 1'

/** Validates without throwing, so that decoders can throw their own error. */
export function isReplicaId(text: unknown): text is ReplicaId {
  return (
    typeof text === 'string' &&
    text.length <= replicaIdLengthMax &&
    form.test(text) &&
    isWellFormed(text) &&
    replicaIdParts(text as ReplicaId).incarnation <= Number.MAX_SAFE_INTEGER
  )
}

// With the u flag, this matches only unpaired surrogates. It is hoisted because bundlers compile it to `new RegExp`.
const loneSurrogate = /\p{Surrogate}/u

/** Returns true if a string has no lone surrogate, and therefore survives UTF-8 encoding. */
export function isWellFormed(text: string): boolean {
  return !loneSurrogate.test(text)
}

/** Returns the index of `id` in sorted `ids`, or the bitwise complement of its insertion point. O(log ids). */
export function findReplica(ids: readonly ReplicaId[], id: ReplicaId): number {
  let low = 0
  let high = ids.length - 1
  while (low <= high) {
    const middle = (low + high) >> 1
    const at = ids[middle] as ReplicaId
    if (at === id) return middle
    if (at < id) low = middle + 1
    else high = middle - 1
  }
  return ~low
}
