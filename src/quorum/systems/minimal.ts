/** Minimal quorums, from which no member can be removed. */
import { decided, nextMember, type Residual } from './diagram'
import type { Quorums } from './quorums'

// O(rule) for each member of each quorum found. With unequal votes or repeated members, it also finds and skips some
// that are not minimal.
/**
 * Iterates over all minimal quorums, in member order. There can be many: majorities of 15 members have 6,435.
 *
 * @example
 * ```ts
 * import { majorities, minimalQuorums } from 'meldkit/quorum'
 *
 * Array.from(minimalQuorums(majorities(['a', 'b', 'c']).reads)) // => [['a', 'b'], ['a', 'c'], ['b', 'c']]
 * ```
 */
export function* minimalQuorums(quorums: Quorums): IterableIterator<readonly string[]> {
  for (const quorum of satisfyingSets(quorums.rule, [])) {
    if (minimize(quorums, quorum).length === quorum.length) yield quorum
  }
}

/** Reduces a quorum to a minimal one. O(members · rule). */
export function minimize(quorums: Quorums, members: readonly string[]): readonly string[] {
  const left = new Set(members)
  for (const member of members) {
    left.delete(member)
    if (!quorums.suffices(left)) left.add(member)
  }
  return [...left]
}

/** Yields sets that satisfy a rule, including all minimal ones. */
function* satisfyingSets(rest: Residual, chosen: readonly string[]): IterableIterator<readonly string[]> {
  if (rest === true) yield chosen
  else if (rest !== false) {
    const member = nextMember(rest)
    yield* satisfyingSets(decided(rest, member, true), [...chosen, member])
    yield* satisfyingSets(decided(rest, member, false), chosen)
  }
}
