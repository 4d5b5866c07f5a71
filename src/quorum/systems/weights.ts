/** Quorums by weighted votes, so that nearer or more reliable members can count more. */
import type { ReadWrite } from './counts'
import { type QuorumSystem, systemOf } from './quorums'

// Source: Gifford, "Weighted Voting for Replicated Data" (SOSP 1979). We differ in refusing members without votes: they
// are caches, and a request to them never counts toward a quorum.
/**
 * Creates a quorum system of weighted votes. A read needs `read` votes, and a write needs `write` votes.
 *
 * They overlap if `read + write` exceeds the total, and sometimes with less. `intersects` checks it exactly.
 *
 * @param votes The votes of each member, as a `Map` or a list of pairs.
 * @throws InvariantError `argument` if there are no members, more than 64 or duplicates.
 * @throws InvariantError `argument` if a vote is not a whole number from 1, or `read` or `write` is not one from 1 to
 * the total.
 *
 * @example
 * ```ts
 * import { weights } from 'meldkit/quorum'
 *
 * const { reads } = weights([['main', 2], ['ann', 1], ['bob', 1]], { read: 2, write: 3 })
 * reads.suffices(new Set(['main'])) // => true
 * reads.suffices(new Set(['ann'])) // => false
 * ```
 */
export function weights(votes: Iterable<readonly [member: string, votes: number]>, needed: ReadWrite): QuorumSystem {
  const pairs = [...votes]
  const parts = { of: pairs.map(([member]) => member), votes: pairs.map(([, count]) => count) }
  return systemOf({ needed: needed.read, ...parts }, { needed: needed.write, ...parts })
}
