/**
 * Quorums of quorums: a majority of groups, and in each of them a majority of members.
 */
import { majorityOf } from './counts'
import { checkDisjoint } from './grid'
import { type QuorumRule, type QuorumSystem, systemOf } from './quorums'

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
