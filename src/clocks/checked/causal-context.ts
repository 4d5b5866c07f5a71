/**
 * The public functions on dots (write ids) and causal contexts (sets of dots). Each validates its arguments, then calls
 * the internal one.
 */

import type { CausalContext } from '../causal-context'
import * as contexts from '../causal-context'
import * as dots from '../dot'
import { counterMax, type Dot } from '../dot'
import { contextInput, readDot, readRangeEnd, readRangeStart } from '../input/clocks'
import { type VectorLike, vectorInput } from '../input/maps'
import { readId, readInteger } from '../input/scalars'
import type { VersionVector } from '../version-vector'

/**
 * Formats a dot as `counter@replica`.
 *
 * @example
 * ```ts
 * import { dot, dotText } from 'meldkit/clocks'
 *
 * dotText(dot('alice', 3)) // => '3@alice'
 * ```
 */
export function dotText(of: Dot): string {
  return dots.dotText(readDot(of))
}

/**
 * Compares two dots for sorting: by replica id (UTF-16 code units), then by counter. Encodings use this order.
 *
 * @example
 * ```ts
 * import { compareDots, dot } from 'meldkit/clocks'
 *
 * compareDots(dot('alice', 9), dot('bob', 1)) < 0 // => true
 * ```
 */
export function compareDots(a: Dot, b: Dot): number {
  return dots.compareDots(readDot(a), readDot(b))
}

/**
 * Returns the causal context that contains exactly the dots `from` to `to` of one replica, inclusive.
 *
 * @throws InvariantError `argument` if the range is reversed, or outside 1 to `counterMax`.
 *
 * @example
 * ```ts
 * import { rangeContext } from 'meldkit/clocks'
 *
 * rangeContext('alice', 2, 4) // => { ids: ['alice'], values: [[2, 4]] }
 * ```
 */
export function rangeContext(id: string, from: number, to: number): CausalContext {
  const replica = readId(id, contextInput.name)
  const first = readRangeStart(from, replica)
  // A range that ends just before its start is empty, such as 1 to 0 for a replica without writes.
  const last = readRangeEnd(to === Infinity ? counterMax : to, replica, first - 1)
  return last < first ? contexts.emptyContext() : contexts.rangeContext(replica, first, last)
}

/**
 * Returns true if the context contains the dot.
 *
 * @example
 * ```ts
 * import { hasSeen, rangeContext } from 'meldkit/clocks'
 *
 * hasSeen(rangeContext('alice', 2, 4), 'alice', 3) // => true
 * ```
 */
export function hasSeen(context: CausalContext, id: string, counter: number): boolean {
  const { name } = contextInput
  const wanted = readInteger(counter, name, { part: 'a counter' })
  return contexts.hasSeen(contextInput.read(context), readId(id, name), wanted)
}

/**
 * Adds the dots `from` to `to` of one replica. Returns the same context if it already contains them.
 *
 * @example
 * ```ts
 * import { addRange, rangeContext } from 'meldkit/clocks'
 *
 * addRange(rangeContext('alice', 1, 2), 'alice', 3, 5).values // => [[1, 5]]
 * ```
 */
export function addRange(context: CausalContext, id: string, from: number, to: number): CausalContext {
  return joinContexts(context, rangeContext(id, from, to))
}

/**
 * Returns the union of two contexts, or `a` itself if `b` adds nothing.
 *
 * @example
 * ```ts
 * import { joinContexts, rangeContext } from 'meldkit/clocks'
 *
 * joinContexts(rangeContext('alice', 1, 2), rangeContext('alice', 5, 6)).values // => [[1, 2, 5, 6]]
 * ```
 */
export function joinContexts(a: CausalContext, b: CausalContext): CausalContext {
  return contexts.joinContexts(contextInput.read(a), contextInput.read(b))
}

/**
 * Returns true if every dot of `a` is in `b`.
 *
 * @example
 * ```ts
 * import { contextLeq, rangeContext } from 'meldkit/clocks'
 *
 * contextLeq(rangeContext('alice', 2, 3), rangeContext('alice', 1, 5)) // => true
 * ```
 */
export function contextLeq(a: CausalContext, b: CausalContext): boolean {
  return contexts.contextLeq(contextInput.read(a), contextInput.read(b))
}

/**
 * Returns true if two contexts have no dot in common.
 *
 * @example
 * ```ts
 * import { contextsDisjoint, rangeContext } from 'meldkit/clocks'
 *
 * contextsDisjoint(rangeContext('alice', 1, 2), rangeContext('alice', 3, 4)) // => true
 * ```
 */
export function contextsDisjoint(a: CausalContext, b: CausalContext): boolean {
  return contexts.contextsDisjoint(contextInput.read(a), contextInput.read(b))
}

/**
 * Returns the dots of `a` that are not in `b`, or `a` itself if they have none in common.
 *
 * @example
 * ```ts
 * import { rangeContext, subtractContexts } from 'meldkit/clocks'
 *
 * subtractContexts(rangeContext('alice', 1, 5), rangeContext('alice', 1, 3)).values // => [[4, 5]]
 * ```
 */
export function subtractContexts(a: CausalContext, b: CausalContext): CausalContext {
  return contexts.subtractContexts(contextInput.read(a), contextInput.read(b))
}

/**
 * Returns the counter up to which the context has all dots of a replica, or 0 if the first dot is missing.
 *
 * @example
 * ```ts
 * import { addRange, prefixOf, rangeContext } from 'meldkit/clocks'
 *
 * prefixOf(addRange(rangeContext('alice', 1, 2), 'alice', 5, 6), 'alice') // => 2
 * ```
 */
export function prefixOf(context: CausalContext, id: string): number {
  return contexts.prefixOf(contextInput.read(context), readId(id, contextInput.name))
}

/**
 * Returns the highest counter of a replica in the context, ignoring gaps, or 0 if there is none.
 *
 * @example
 * ```ts
 * import { highestOf, rangeContext } from 'meldkit/clocks'
 *
 * highestOf(rangeContext('alice', 5, 6), 'alice') // => 6
 * ```
 */
export function highestOf(context: CausalContext, id: string): number {
  return contexts.highestOf(contextInput.read(context), readId(id, contextInput.name))
}

/**
 * Returns the version vector of a causal context: for each replica, the last counter before the first gap.
 *
 * @example
 * ```ts
 * import { change, pnCounter, replica, versionOf } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [after] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * versionOf(after.seen) // => { ids: ['alice'], values: [1] }
 * ```
 *
 * @see docs/deltas-and-sync.md
 */
export function versionOf(context: CausalContext): VersionVector {
  return contexts.versionOf(contextInput.read(context))
}

/**
 * Returns the causal context of all dots that a version vector covers.
 *
 * @example
 * ```ts
 * import { contextOf, versionVector } from 'meldkit/clocks'
 *
 * contextOf(versionVector({ alice: 3 })) // => { ids: ['alice'], values: [[1, 3]] }
 * ```
 */
export function contextOf(vector: VectorLike): CausalContext {
  // The result is checked too, since a vector clock may count beyond the largest dot.
  return contextInput.read(contexts.contextOf(vectorInput.read(vector)))
}

/**
 * Returns the number of dots in a context.
 *
 * @example
 * ```ts
 * import { contextOf, countDots, versionVector } from 'meldkit/clocks'
 *
 * countDots(contextOf(versionVector({ alice: 3, bob: 2 }))) // => 5
 * ```
 */
export function countDots(context: CausalContext): number {
  return contexts.countDots(contextInput.read(context))
}
