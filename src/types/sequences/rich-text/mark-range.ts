/**
 * Ranges of marks by element: the anchors of a range of indices, and the order of anchors.
 *
 * Source: Litt, Lim, Kleppmann & van Hardenberg, "Peritext" (CSCW 2022), section 3.2: what grows ends before the next
 * element, what does not ends behind its last one, and no mark grows at its start. An unmark ends where a mark would begin: of
 * what does not grow it reaches out to its neighbours on both sides.
 */

import type { Dot } from '../../../core/clock/dot'
import { pathTo } from '../cursor'
import { comparePositions, type Run } from '../run'
import { dotAtIndex, type Path, spanAt } from '../span-tree'
import type { TextState } from '../text/text'
import { type Anchor, anchorAt, type MarkOp, type MarkRule } from './mark-op'

/** Where a range begins and ends. */
export interface MarkRange {
  readonly start: Anchor | null
  readonly end: Anchor | null
}

/** The range of the elements that show at indices `from … to - 1`, at least one. O(log n). */
export function rangeOf(state: TextState, from: number, to: number, rule: MarkRule, isUnmark: boolean): MarkRange {
  const { visible } = state.root
  const isSticky = rule.grows === 'none' || rule.overlaps === true
  const next = (): Anchor | null => (to < visible ? anchorAt(dotAtIndex(state, to), false) : null)
  if (!isSticky) return { start: anchorAt(dotAtIndex(state, from), false), end: next() }
  if (!isUnmark)
    return { start: anchorAt(dotAtIndex(state, from), false), end: anchorAt(dotAtIndex(state, to - 1), true) }
  return { start: from > 0 ? anchorAt(dotAtIndex(state, from - 1), true) : null, end: next() }
}

/** An element by its place in the Fugue tree. */
export interface Located {
  readonly run: Run
  readonly offset: number
}

/** Where an element is, tombstones included; undefined when it is not placed. O(log n). */
export function locate(state: TextState, dot: Dot): Located | undefined {
  const path = pathTo(state, dot)
  return path && locatedAt(path)
}

/** Returns the element that a path points at. */
export function locatedAt(path: Path<string>): Located {
  const { run, offset } = spanAt(path)
  return { run, offset: offset + path.within }
}

/** Whether the range of one operation lies within that of another; not where anchors are missing. O(log n). */
export function isWithinRange(state: TextState, inner: MarkOp, outer: MarkOp): boolean {
  const from = compareAnchors(state, outer.start, inner.start, -1)
  const to = compareAnchors(state, inner.end, outer.end, 1)
  return from !== undefined && to !== undefined && from <= 0 && to <= 0
}

function compareAnchors(state: TextState, a: Anchor | null, b: Anchor | null, edge: -1 | 1): number | undefined {
  const [x, y] = [placeOf(state, a, edge), placeOf(state, b, edge)]
  return x && y && comparePlaces(x, y)
}

/** The position of an anchor: -1 for the start of the text, 1 for its end, or a side of an element. */
type Place = -1 | 1 | (Located & Pick<Anchor, 'isAfter'>)

/** Returns the position of an anchor, or `edge` for null. Undefined if the text lacks its element. O(log n). */
export function placeOf(state: TextState, anchor: Anchor | null, edge: -1 | 1): Place | undefined {
  if (anchor === null) return edge
  const element = locate(state, anchor)
  return element && { ...element, isAfter: anchor.isAfter }
}

/** Negative if `a` comes first in the text. */
export function comparePlaces(a: Place, b: Place): number {
  if (typeof a === 'number') return typeof b === 'number' ? a - b : a
  if (typeof b === 'number') return -b
  return comparePositions(a.run, a.offset, b.run, b.offset) || Number(a.isAfter) - Number(b.isAfter)
}
