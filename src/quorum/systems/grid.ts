/**
 * Quorums in a grid: about √N members for a read instead of N/2.
 */
import { invariant, show } from '../../core/base/error'
import { type QuorumRule, type QuorumSystem, systemOf } from './quorums'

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
export function checkDisjoint(groups: readonly (readonly string[])[]): void {
  const seen = new Set<string>()
  for (const member of groups.flat()) {
    invariant(!seen.has(member), 'argument', () => {
      return `Quorums: ${show(member)} appears twice in ${show(groups)}. Put each member into one group.`
    })
    seen.add(member)
  }
}
