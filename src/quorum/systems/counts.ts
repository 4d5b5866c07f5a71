/**
 * Quorums by count: any R members for a read, any W for a write.
 */
import { checkThat } from './checks'
import { type QuorumSystem, systemOf } from './quorums'

/** The number of answers that a read and a write need. */
export interface ReadWrite {
  /** The number of answers that a read needs, or their total weight. */
  readonly read: number
  /** The number of answers that a write needs, or their total weight. */
  readonly write: number
}

/** Options for quorums larger than a majority. */
export interface MajorityOptions {
  /**
   * The number of members to add to the majority. Without joint epochs, add one for each changed member. Default: 0.
   */
  readonly plus?: number
  /** The minimum size of a quorum. Default: 0. */
  readonly least?: number
}

/**
 * Returns the size of a majority, `floor(count / 2) + 1`. Options can raise it up to `count`.
 *
 * @param count The number of configured members. If you count only reachable ones, each partition has its own majority.
 * @throws InvariantError `argument` if `plus` is below 0.
 *
 * @example
 * ```ts
 * import { majorityOf } from 'meldkit/quorum'
 *
 * majorityOf(5) // => 3
 * majorityOf(4) // => 3
 * majorityOf(5, { plus: 1 }) // => 4
 * majorityOf(3, { least: 9 }) // => 3
 * ```
 */
export function majorityOf(count: number, options: MajorityOptions = {}): number {
  const { plus = 0, least = 0 } = options
  // With fewer than a majority reads would miss writes.
  checkThat(plus >= 0, 'Majority: plus must be at least 0', plus)
  return Math.min(count, Math.max(Math.floor(count / 2) + 1 + plus, least))
}

// Source: Thomas, "A Majority Consensus Approach to Concurrency Control for Multiple Copy Databases" (ACM TODS, 1979).
// `plus` and `least` are Akka's `ReadMajorityPlus` and `minCap`; we differ in counting configured members only.
/**
 * Creates a quorum system in which reads and writes each need a majority.
 *
 * @throws InvariantError `argument` if there are no members, more than 64 or duplicates, or if `plus` or `least` is not
 * a whole number.
 *
 * @example
 * ```ts
 * import { majorities } from 'meldkit/quorum'
 *
 * const { reads, writes } = majorities(['ann', 'bob', 'cy'])
 * reads.suffices(new Set(['ann', 'cy'])) // => true
 * writes.isPossible(new Set(['ann', 'cy'])) // => false
 * ```
 */
export function majorities(members: readonly string[], options: MajorityOptions = {}): QuorumSystem {
  const needed = majorityOf(members.length, options)
  return counts(members, { read: needed, write: needed })
}

// Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store" (SOSP 2007), section 4.5.
/**
 * Creates a quorum system in which a read needs R members and a write needs W, as in Dynamo and Cassandra.
 *
 * Reads overlap writes only if R + W > N, which is not enforced. `levelOf` returns the resulting guarantee. Reads
 * survive N - R failures, and writes N - W.
 *
 * @throws InvariantError `argument` if there are no members, more than 64 or duplicates, or if R or W is not a whole
 * number from 1 to N.
 *
 * @example
 * ```ts
 * import { counts, intersects } from 'meldkit/quorum'
 *
 * const members = ['ann', 'bob', 'cy']
 * intersects(counts(members, { read: 1, write: 3 })) // => true
 * intersects(counts(members, { read: 1, write: 2 })) // => false
 * counts(members, { read: 4, write: 2 }) // => throws InvariantError
 * ```
 */
export function counts(members: readonly string[], { read, write }: ReadWrite): QuorumSystem {
  // Copied, so that N stays fixed if the caller changes the array.
  const of = [...members]
  return systemOf({ needed: read, of }, { needed: write, of })
}
