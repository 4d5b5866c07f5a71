/** The standard quorum systems: counts, majorities, weighted votes, grids, hierarchies and joint quorums. */

import { invariant, show } from '../../core/base/error'
import { checkThat } from './checks'
import { type QuorumRule, type QuorumSystem, systemOf } from './quorums'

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
   * The number of members to add to the majority. If you change members without `jointConfiguration`, add one for each
   * changed member. Default: 0.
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

// Source: Cheung, Ammar, Ahamad, "The Grid Protocol: A High Performance Scheme for Maintaining Replicated Data" (ICDE
// 1990, extended in IEEE TKDE, 1992). Their columns are our rows.
/**
 * Creates a quorum system of rows. A read needs one member of every row, and a write also needs one full row.
 *
 * With n² members, a read needs n and a write 2n - 1. Rows may differ in length. Spread each row across zones, so that
 * reads survive the loss of a zone. Writes fail once every row has lost a member.
 *
 * @throws InvariantError `argument` if there are no rows, a row is empty, or there are duplicates or more than 64
 * members.
 *
 * @example
 * ```ts
 * import { grid, intersects } from 'meldkit/quorum'
 *
 * const system = grid([['a', 'b', 'c'], ['d', 'e', 'f'], ['g', 'h', 'i']])
 * system.reads.suffices(new Set(['a', 'f', 'h'])) // => true
 * system.writes.suffices(new Set(['a', 'd', 'e', 'f', 'h'])) // => true
 * intersects(system) // => true
 * ```
 */
export function grid(rows: readonly (readonly string[])[]): QuorumSystem {
  checkDisjoint(rows)
  const all = (of: readonly QuorumRule[]): QuorumRule => ({ needed: of.length, of })
  const any = (of: readonly QuorumRule[]): QuorumRule => ({ needed: 1, of })
  const oneOfEach = all(rows.map(any))
  return systemOf(oneOfEach, all([any(rows.map(all)), oneOfEach]))
}

/** Throws if a member is in two groups, where it would count twice. */
function checkDisjoint(groups: readonly (readonly string[])[]): void {
  const seen = new Set<string>()
  for (const member of groups.flat()) {
    invariant(!seen.has(member), 'argument', () => {
      return `Quorums: ${show(member)} appears twice in ${show(groups)}. Put each member into one group.`
    })
    seen.add(member)
  }
}

/** A member's name, or a group of members and groups. */
export type Hierarchy = string | readonly Hierarchy[]

// Source: Kumar, "Hierarchical Quorum Consensus: A New Algorithm for Managing Replicated Data" (IEEE Transactions on
// Computers, 1991). We differ in taking majorities on every layer; `quorumsOf` takes any other thresholds.
/**
 * Creates a quorum system that needs a majority of the groups, and a majority within each of them.
 *
 * With 3 groups of 3, a quorum has 4 members. With 27 members in three layers it has 8, instead of 14. A whole group
 * can fail, but 4 badly placed failures out of 9 leave no quorum.
 *
 * @throws InvariantError `argument` if a group is empty, or there are duplicates or more than 64 members.
 *
 * @example
 * ```ts
 * import { hierarchy } from 'meldkit/quorum'
 *
 * const { reads } = hierarchy([['a1', 'a2', 'a3'], ['b1', 'b2', 'b3'], ['c1', 'c2', 'c3']])
 * reads.suffices(new Set(['a1', 'a3', 'c1', 'c2'])) // => true
 * reads.suffices(new Set(['a1', 'a2', 'a3', 'b1', 'c1'])) // => false
 * ```
 */
export function hierarchy(groups: readonly Hierarchy[]): QuorumSystem {
  checkDisjoint([leavesOf(groups)])
  const rule = majorityRule(groups)
  return systemOf(rule, rule)
}

function majorityRule(part: Hierarchy): QuorumRule {
  return typeof part === 'string' ? part : { needed: majorityOf(part.length), of: part.map(majorityRule) }
}

function leavesOf(part: Hierarchy): readonly string[] {
  return typeof part === 'string' ? [part] : part.flatMap(leavesOf)
}

// Source: Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm" (USENIX ATC 2014), section 6, for
// counts. Here for any rules, since there is no log to carry the change.
/**
 * Creates a quorum system that requires a quorum of both systems. A member of both answers once and counts in each.
 *
 * @throws InvariantError `argument` if there are more than 64 members in total.
 *
 * @example
 * ```ts
 * import { joint, majorities } from 'meldkit/quorum'
 *
 * const { writes } = joint(majorities(['a', 'b', 'c']), majorities(['c', 'd', 'e']))
 * writes.suffices(new Set(['a', 'b', 'c'])) // => false
 * writes.suffices(new Set(['a', 'c', 'e'])) // => true
 * ```
 */
export function joint(a: QuorumSystem, b: QuorumSystem): QuorumSystem {
  return systemOf(bothRules(a.reads.rule, b.reads.rule), bothRules(a.writes.rule, b.writes.rule))
}

export function bothRules(a: QuorumRule, b: QuorumRule): QuorumRule {
  // A threshold must not name a member twice.
  return a === b ? a : { needed: 2, of: [a, b] }
}
