/**
 * Quorum rules as data, and the predicate that an operation checks after each answer.
 *
 * Counts, weighted votes, grids, hierarchies and joint quorums are all nested thresholds. So one interpreter serves
 * them all, and a rule can be stored as JSON and analyzed exactly.
 */
import { invariant, show } from '../../core/base/error'
import { checkThat } from './checks'

/** A rule for quorums, as plain JSON: a member that must answer, or a threshold over other rules. */
export type QuorumRule = string | QuorumThreshold

/** A rule that holds if its satisfied parts have at least `needed` votes. */
export interface QuorumThreshold {
  readonly needed: number
  readonly of: readonly QuorumRule[]
  /** The votes of each part, as whole numbers from 1. Default: one each. */
  readonly votes?: readonly number[]
}

/** A set of member names. Any `Set` or `Map` with names as keys fits. */
export interface MemberSet {
  has(member: string): boolean
}

/** The sets of members that form a quorum. */
export interface Quorums {
  /** All members of the rule, in order and without duplicates. */
  readonly members: readonly string[]
  readonly rule: QuorumRule
  /** Returns true if these members contain a quorum. It ignores non-members. */
  readonly suffices: (answered: MemberSet) => boolean
  /** Returns true if a quorum is still possible without these members. */
  readonly isPossible: (failed: MemberSet) => boolean
}

/** The read and write quorums of a set of members. In consensus, they serve phase 1 and phase 2. */
export interface QuorumSystem {
  /** All members of the read and write quorums, without duplicates. */
  readonly members: readonly string[]
  readonly reads: Quorums
  readonly writes: Quorums
}

/**
 * The maximum number of members in a rule. Up to this size, overlap and availability can be computed exactly.
 *
 * @example
 * ```ts
 * import { quorumMembersMax } from 'meldkit/quorum'
 *
 * quorumMembersMax // => 64
 * ```
 */
export const quorumMembersMax = 64

// Each check is O(rule), without a table: well under a microsecond for five members.
/**
 * Creates quorums from a custom rule. For the common rules, use `counts`, `weights`, `grid`, `hierarchy` or `joint`.
 *
 * @throws InvariantError `argument` if a name is empty, not a string or repeated in a threshold, or there are more than
 * 64 members.
 * @throws InvariantError `argument` if a threshold has no parts or invalid votes, or `needed` is not from 1 to the
 * total of its votes.
 *
 * @example
 * ```ts
 * import { quorumsOf } from 'meldkit/quorum'
 *
 * // The leader, and one of its followers.
 * const quorums = quorumsOf({ needed: 2, of: ['lea', { needed: 1, of: ['ann', 'bob'] }] })
 * quorums.suffices(new Set(['ann', 'bob'])) // => false
 * quorums.suffices(new Set(['lea', 'bob'])) // => true
 * quorums.isPossible(new Set(['bob'])) // => true
 * ```
 */
export function quorumsOf(rule: QuorumRule): Quorums {
  const found = new Set<string>()
  collect(rule, found)
  checkThat(found.size <= quorumMembersMax, `Quorums: expected at most ${quorumMembersMax} members`, found.size)
  return {
    members: [...found],
    rule,
    suffices: answered => holds(rule, answered),
    isPossible: failed => holds(rule, { has: member => !failed.has(member) }),
  }
}

export function systemOf(reads: QuorumRule, writes: QuorumRule): QuorumSystem {
  return pairOf(quorumsOf(reads), quorumsOf(writes))
}

export function pairOf(reads: Quorums, writes: Quorums): QuorumSystem {
  return { members: [...new Set([...reads.members, ...writes.members])], reads, writes }
}

export function votesOf({ votes }: QuorumThreshold, part: number): number {
  return votes === undefined ? 1 : (votes[part] as number)
}

function holds(rule: QuorumRule, answered: MemberSet): boolean {
  if (typeof rule === 'string') return answered.has(rule)
  let missing = rule.needed
  for (let part = 0; part < rule.of.length; part++) {
    if (!holds(rule.of[part] as QuorumRule, answered)) continue
    missing -= votesOf(rule, part)
    if (missing <= 0) return true
  }
  return false
}

/** Checks a rule and gathers its members. */
function collect(rule: QuorumRule, found: Set<string>): void {
  if (typeof rule === 'string') {
    checkThat(rule !== '', 'Quorums: a member must have a name', rule)
    found.add(rule)
    return
  }
  const isThreshold = typeof rule === 'object' && rule !== null && Array.isArray(rule.of) && rule.of.length > 0
  checkThat(isThreshold, "Quorums: expected a member's name, or a threshold of one part or more", rule)
  checkVotes(rule)
  const direct = new Set<QuorumRule>()
  for (const part of rule.of) {
    invariant(!(typeof part === 'string' && direct.has(part)), 'argument', () => {
      return `Quorums: ${show(part)} appears twice in ${show(rule.of)}, and would count twice. Name each member once.`
    })
    direct.add(part)
    collect(part, found)
  }
}

function checkVotes(rule: QuorumThreshold): void {
  const { needed, of, votes } = rule
  const isVote = (vote: number) => Number.isInteger(vote) && vote >= 1
  const isWhole = votes === undefined || (votes.length === of.length && votes.every(isVote))
  checkThat(isWhole, `Quorums: expected a whole number of votes from 1 for each of ${of.length} parts`, votes)
  const total = of.reduce((sum, _, part) => sum + votesOf(rule, part), 0)
  const isFair = Number.isSafeInteger(total) && Number.isInteger(needed) && needed >= 1 && needed <= total
  checkThat(isFair, `Quorums: needed must be a whole number from 1 to ${total}, the total of all votes`, needed)
}
