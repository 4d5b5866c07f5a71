/** Lists minimal quorums, and checks exactly whether every read quorum overlaps every write quorum. */

import { invariant } from '../../core/base/error'
import { decided, nextMember, type Residual, residualKey } from './diagram'
import { pairOf, type QuorumSystem, type Quorums } from './quorums'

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
function minimize(quorums: Quorums, members: readonly string[]): readonly string[] {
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

// Decided by assigning each member to one quorum or the other: O(n²) partial rules for counts, exponential only for
// contrived rules.
/**
 * Returns true if every read quorum overlaps every write quorum. For counts, that means R + W > N.
 *
 * @example
 * ```ts
 * import { intersects, weights } from 'meldkit/quorum'
 *
 * // 4 + 4 does not exceed 9, but 4 votes always need two of the three members.
 * intersects(weights([['a', 3], ['b', 3], ['c', 3]], { read: 4, write: 4 })) // => true
 * ```
 */
export function intersects({ reads, writes }: Pick<QuorumSystem, 'reads' | 'writes'>): boolean {
  return findDisjoint(reads.rule, writes.rule, new Set()) === undefined
}

/**
 * Returns a minimal read quorum and write quorum that share no member, or `undefined` if all overlap.
 *
 * @example
 * ```ts
 * import { counts, disjointQuorums } from 'meldkit/quorum'
 *
 * disjointQuorums(counts(['ann', 'bob', 'cy'], { read: 1, write: 2 })) // => { read: ['ann'], write: ['bob', 'cy'] }
 * ```
 */
export function disjointQuorums(
  system: Pick<QuorumSystem, 'reads' | 'writes'>,
): { readonly read: readonly string[]; readonly write: readonly string[] } | undefined {
  const { reads, writes } = system
  const sides = findDisjoint(reads.rule, writes.rule, new Set())
  if (sides === undefined) return undefined
  return { read: minimize(reads, sides[0]), write: minimize(writes, sides[1]) }
}

// Source: Howard, Malkhi, Spiegelman, "Flexible Paxos: Quorum Intersection Revisited" (OPODIS 2016).
/**
 * Creates a quorum system for Flexible Paxos, after checking that every read quorum overlaps every write quorum.
 *
 * CASPaxos and ABD need nothing more. For example, 10 members can use 9 for phase 1 (`reads`) and 2 for phase 2
 * (`writes`).
 *
 * @throws InvariantError `argument` if two quorums do not overlap. The message names them.
 *
 * @example
 * ```ts
 * import { counts, flexible } from 'meldkit/quorum'
 *
 * const five = ['a', 'b', 'c', 'd', 'e']
 * flexible(counts(five, { read: 4, write: 2 })).writes.suffices(new Set(['a', 'e'])) // => true
 * flexible(counts(five, { read: 3, write: 2 })) // => throws InvariantError
 * ```
 */
export function flexible({ reads, writes }: { readonly reads: Quorums; readonly writes: Quorums }): QuorumSystem {
  const missed = disjointQuorums({ reads, writes })
  invariant(missed === undefined, 'argument', () => {
    return (
      'Quorums: expected every read (phase 1) to overlap every write (phase 2), ' +
      `but ${missed?.read.join(', ')} and ${missed?.write.join(', ')} do not. Use larger quorums.`
    )
  })
  return pairOf(reads, writes)
}

/** Searches for disjoint sets that satisfy the two rules. `hopeless` memoizes the failed searches. */
function findDisjoint(
  read: Residual,
  write: Residual,
  hopeless: Set<string>,
): readonly [string[], string[]] | undefined {
  if (read === false || write === false) return undefined
  if (read === true && write === true) return [[], []]
  const key = `${residualKey(read)} ${residualKey(write)}`
  if (hopeless.has(key)) return undefined
  const member = nextMember(typeof read === 'boolean' ? (write as string) : read)
  const toReads = findDisjoint(decided(read, member, true), decided(write, member, false), hopeless)
  if (toReads !== undefined) return [[member, ...toReads[0]], toReads[1]]
  const toWrites = findDisjoint(decided(read, member, false), decided(write, member, true), hopeless)
  if (toWrites !== undefined) return [toWrites[0], [member, ...toWrites[1]]]
  hopeless.add(key)
  return undefined
}
