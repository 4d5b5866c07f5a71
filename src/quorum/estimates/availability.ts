/** Computes the exact probability that a quorum is up, and the number of failures that it survives. */
import { show } from '../../core/base/error'
import { checkThat } from '../systems/checks'
import { foldRule } from '../systems/diagram'
import type { Quorums } from '../systems/quorums'

// Exact up to rounding, and the same on every engine. For counts it is the sum over i from `needed` to n of C(n, i) pⁱ
// (1 - p)ⁿ⁻ⁱ, and takes O(n²) partial rules. Source: Barbara, Garcia-Molina, "The Reliability of Voting Mechanisms"
// (IEEE Transactions on Computers, 1987). We differ in expanding the rule member by member instead of a formula for
// each kind of system.
/**
 * Returns the probability that a quorum is up, if members fail independently. To model the loss of a zone, treat it as
 * one member.
 *
 * @param up The probability that a member is up: one number for all, or a function of its name.
 * @throws InvariantError `argument` if a probability is not from 0 to 1.
 *
 * @example
 * ```ts
 * import { availability, majorities } from 'meldkit/quorum'
 *
 * const { reads } = majorities(['ann', 'bob', 'cy'])
 * availability(reads, 0.5) // => 0.5
 * availability(reads, member => (member === 'ann' ? 1 : 0.5)) // => 0.75
 * ```
 */
export function availability(quorums: Quorums, up: number | ((member: string) => number)): number {
  const chances = new Map(quorums.members.map(member => [member, typeof up === 'number' ? up : up(member)]))
  for (const [member, chance] of chances) {
    checkThat(
      chance >= 0 && chance <= 1,
      `Availability: the probability of ${show(member)} must be from 0 to 1`,
      chance,
    )
  }
  return foldRule(quorums.rule, Number, (member, ifAnswers, ifNot) => {
    const chance = chances.get(member) as number
    return chance * ifAnswers + (1 - chance) * ifNot
  })
}

/**
 * Returns how many arbitrary members can fail while a quorum remains.
 *
 * @example
 * ```ts
 * import { failuresTolerated, grid, majorities } from 'meldkit/quorum'
 *
 * failuresTolerated(majorities(['a', 'b', 'c', 'd', 'e']).reads) // => 2
 * failuresTolerated(grid([['a', 'b'], ['c', 'd']]).writes) // => 1
 * ```
 */
export function failuresTolerated({ rule }: Quorums): number {
  return fewest(rule, false) - 1
}

/**
 * Returns the number of failures that always leaves no quorum.
 *
 * For counts it is `failuresTolerated` + 1, and for other systems it can be more. Use `isPossible` to check specific
 * members.
 *
 * @example
 * ```ts
 * import { failThreshold, grid, majorities } from 'meldkit/quorum'
 *
 * failThreshold(majorities(['a', 'b', 'c', 'd', 'e']).reads) // => 3
 * failThreshold(grid([['a', 'b', 'c'], ['d', 'e', 'f'], ['g', 'h', 'i']]).reads) // => 7
 * ```
 */
export function failThreshold({ members, rule }: Quorums): number {
  return members.length - fewest(rule, true) + 1
}

/** Returns the fewest answers that satisfy a rule, or the fewest failures that make it impossible. */
function fewest(rule: Quorums['rule'], answers: boolean): number {
  return foldRule(
    rule,
    isFulfilled => (isFulfilled === answers ? 0 : Infinity),
    (_, ifAnswers, ifNot) => Math.min(ifAnswers + (answers ? 1 : 0), ifNot + (answers ? 0 : 1)),
  )
}
