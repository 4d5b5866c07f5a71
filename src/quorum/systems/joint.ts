/** The combination of two quorum systems, for a change of members. */
import { type QuorumRule, type QuorumSystem, systemOf } from './quorums'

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
