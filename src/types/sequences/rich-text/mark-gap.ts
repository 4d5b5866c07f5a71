/**
 * Finds the marks for text that is typed where marks begin or end on deleted characters.
 *
 * The text goes after the tombstones, but continues the formatting of its left neighbour. If that differs, it gets its
 * own mark operations. An overlapping mark cannot be removed from a range, so then the text goes before the tombstones.
 */

import type { Dot } from '../../../clocks/dot'
import type { Json } from '../../../codec/value'
import type { Scope } from '../../contract'
import { isIndex } from '../arrays'
import { dotAtIndex, dotAtPath, pathIn, seekGap, spanAt } from '../span-tree'
import { entriesOf, type Probe, visitBoundaries, winnersAt } from './boundary-tree'
import { conflictKey, layoutOf, probeOf } from './mark-layout'
import { marksFrom, probeOfIndex, winnersAfter } from './mark-lookup'
import { type Anchor, anchorAt, compareRanks, deletedName, type MarkEntry, type MarkOp, opNamed } from './mark-op'
import { opsBetween } from './mark-search'
import type { RichTextState } from './rich-state'

/** Consecutive tombstones with mark anchors among them. */
interface MarkedGap {
  /** Text inserted after this element inherits the right marks. Undefined is the start. */
  readonly edge: Dot | undefined
  /** Those marks, without the overlapping ones. */
  readonly values: Readonly<Record<string, Json>>
  /** True if the end of the gap has different overlapping marks, or is inside a deleted line. */
  readonly isBlocked: boolean
}

/** Describes the gap at an index. Returns undefined if marks make no difference there, or the index is out of range. */
export function markedGap(scope: Scope<RichTextState>, index: number): MarkedGap | undefined {
  const [{ root }, { size }] = scope.peek()
  if (size === 0 || !isIndex(index, root.visible)) return undefined
  const path = pathIn(root, null)
  if (!seekGap(path, index) || spanAt(path).isLive) return undefined
  const last = dotAtPath(path)
  const state = scope.read()
  const edge = index > 0 ? (edgeBefore(state, index) ?? dotAtIndex(state[0], index - 1)) : undefined
  const behind = (dot: Dot | undefined): readonly MarkEntry[] => winnersAfter(state, dot ? anchorAt(dot, true) : null)
  const [near, far] = [behind(edge), behind(last)]
  if (near === far) return undefined
  return {
    edge,
    values: marksFrom(near.filter(op => !op.value?.overlaps)),
    isBlocked:
      !!opNamed(far, deletedName) ||
      [...near, ...far].some(op => op.value?.overlaps && near.includes(op) !== far.includes(op)),
  }
}

/**
 * Returns the last tombstone in a gap after which a mark on a neighbour begins or ends. Before it, a link would grow.
 *
 * Source: "Peritext" (CSCW 2022), section 4.2. We differ: an operation counts only if it reaches visible text, and no
 * later one covers all of it. So a tombstone that compaction drops never becomes a parent. O(log n) for each anchor.
 */
function edgeBefore(state: RichTextState, index: number): Dot | undefined {
  const [text] = state
  const left = probeOfIndex(text, index - 1)
  const right = index < text.root.visible ? probeOfIndex(text, index) : null
  let edge: Anchor | undefined
  visitBoundaries(layoutOf(state).tree, left, right, ({ anchor, anchored }) => {
    const reaches = (op: MarkEntry): boolean => counts(state, op, left) || (right !== null && counts(state, op, right))
    if (anchor?.isAfter && entriesOf(anchored).some(reaches)) edge = anchor
    return undefined
  })
  return edge
}

/** Returns true if an operation covers an element, and is neither ended nor within a later one. */
function counts(state: RichTextState, entry: MarkEntry, element: Probe): boolean {
  const op = entry.value as MarkOp
  if (element(op.start) > 0 || (op.end !== null && element(op.end) < 0)) return false
  const winners = winnersAt(layoutOf(state).tree, element)
  if (winners.includes(entry)) return true
  const hides = (other: MarkEntry): boolean => {
    const { start, end } = other.value as MarkOp
    return (
      conflictKey(other) === op.name &&
      compareRanks(other, entry) > 0 &&
      (probeOf(state[0], op.start) as Probe)(start) <= 0 &&
      (!end || (!!op.end && (probeOf(state[0], op.end) as Probe)(end) >= 0))
    )
  }
  // The hidden operations are searched only for one that the winner hides in part.
  return !op.overlaps && !winners.some(hides) && ![...opsBetween(state, element, element)].some(hides)
}
