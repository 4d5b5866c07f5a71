/**
 * Ranges of a persistent map: what both sides of a reconciliation compare.
 */
import { type AnyChamp, champEntries, champOf, childAt } from '../../collections/champ'
import type { Fingerprint, Fingerprinter } from './fingerprint'
import type { Children } from './range-body'

/** Up to so many entries are compared by a list of them, more by the fingerprints of parts. */
export const listMax = 32

/** The parts of a node at a level. */
export function childrenOf(prints: Fingerprinter, node: AnyChamp, level: number): Children {
  const bits = (node.dataMap | node.nodeMap) >>> 0
  const held: Fingerprint[] = []
  for (let rest = bits; rest !== 0; rest &= rest - 1) held.push(prints.node(childAt(node, rest & -rest, level)))
  return { kind: 'children', bits, prints: held }
}

/** Calls `visit` for each part that either side holds, with what is held here, and with the fingerprint there. */
export function eachChild(
  node: AnyChamp,
  level: number,
  theirs: Pick<Children, 'bits' | 'prints'>,
  visit: (digit: number, child: AnyChamp, theirs: Fingerprint | undefined) => void,
): void {
  let at = 0
  for (let digit = 0; digit < 32; digit++) {
    const bit = 1 << digit
    const print = theirs.bits & bit ? theirs.prints[at++] : undefined
    if (print !== undefined || (node.dataMap | node.nodeMap) & bit) visit(digit, childAt(node, bit, level), print)
  }
}

/** The entries of any node as a map. */
export function mapOf(node: AnyChamp): AnyChamp {
  return champOf(champEntries(node))
}
