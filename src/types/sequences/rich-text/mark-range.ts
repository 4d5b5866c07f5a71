/**
 * Ranges of marks by element: the anchors of a range of indices, and the order of anchors.
 *
 * Source: Litt, Lim, Kleppmann & van Hardenberg, "Peritext" (CSCW 2022), section 3.2: what grows ends before the next
 * element, what does not ends behind its last one, and no mark grows at its start. An unmark ends where a mark would begin: of
 * what does not grow it reaches out to its neighbours on both sides.
 */

import type { Dot } from '../../../core/clock/dot'
import { getOf } from '../../../core/clock/replica-map'
import { comparePositions, type Run } from '../run'
import { findRun } from '../run-index'
import { dotAtIndex, pathIn, seekElement } from '../span-tree'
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
export function locate(state: TextState, { id, counter }: Dot): Located | undefined {
  const runs = getOf(state.writerLogs, id)?.runs
  const run = runs && findRun(runs, counter)
  if (run === undefined || !seekElement(pathIn(state.root, null), run, counter - run.start)) return undefined
  return { run, offset: counter - run.start }
}

/** Whether the range of one operation lies within that of another; not where anchors are missing. O(log n). */
export function isWithinRange(state: TextState, inner: MarkOp, outer: MarkOp): boolean {
  const from = compareAnchors(state, outer.start, inner.start, -1)
  const to = compareAnchors(state, inner.end, outer.end, 1)
  return from !== undefined && to !== undefined && from <= 0 && to <= 0
}

/** Null is the edge of the text that `edge` says: -1 its start, 1 its end. */
function compareAnchors(state: TextState, a: Anchor | null, b: Anchor | null, edge: -1 | 1): number | undefined {
  const [x, y] = [a && locate(state, a), b && locate(state, b)]
  if (x === undefined || y === undefined) return undefined
  if (x === null || y === null) return (x === null ? edge : 0) - (y === null ? edge : 0)
  return comparePositions(x.run, x.offset, y.run, y.offset) || Number(a?.isAfter) - Number(b?.isAfter)
}
