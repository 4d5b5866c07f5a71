/**
 * Ranges of marks by element: the anchors of a range of indices.
 *
 * Source: Litt, Lim, Kleppmann & van Hardenberg, "Peritext" (CSCW 2022), section 3.2: what grows ends before the next
 * element, what does not ends behind its last one, and no mark grows at its start. An unmark ends where a mark would
 * begin: of what does not grow it reaches out to its neighbours on both sides.
 */

import type { Dot } from '../../../clocks/dot'
import { pathTo } from '../cursor'
import type { Run } from '../run'
import { dotAtIndex, type Path, spanAt } from '../span-tree'
import type { TextState } from '../text/text'
import { type Anchor, anchorAt, type MarkRule } from './mark-op'

/** Where a range begins and ends. */
export interface MarkRange {
  readonly start: Anchor | null
  readonly end: Anchor | null
}

/** The range of the elements that show at indices `from … to - 1`, at least one. O(log n). */
export function rangeOf(state: TextState, from: number, to: number, rule: MarkRule, isUnmark: boolean): MarkRange {
  const isSticky = rule.grows === 'none' || rule.overlaps === true
  const beside = (index: number, isAfter: boolean): Anchor | null =>
    index >= 0 && index < state.root.visible ? anchorAt(dotAtIndex(state, index), isAfter) : null
  return {
    start: isSticky && isUnmark ? beside(from - 1, true) : beside(from, false),
    end: isSticky && !isUnmark ? beside(to - 1, true) : beside(to, false),
  }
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
