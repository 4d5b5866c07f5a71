/**
 * Converts a range of indices to the anchors of a mark.
 *
 * Source: Litt, Lim, Kleppmann & van Hardenberg, "Peritext" (CSCW 2022), section 3.2. A mark that grows ends before the
 * next element; any other ends after its last element. No mark grows at its start. The removal of a mark that does not
 * grow extends to the neighbours on both sides.
 */

import { dotAtIndex } from '../span-tree'
import type { TextState } from '../text/text'
import { type Anchor, anchorAt, type MarkRule } from './mark-op'

export interface MarkRange {
  readonly start: Anchor | null
  readonly end: Anchor | null
}

/** Returns the anchors for the non-empty range `from … to - 1`. O(log n). */
export function rangeOf(state: TextState, from: number, to: number, rule: MarkRule, isUnmark: boolean): MarkRange {
  const isSticky = rule.grows === 'none' || rule.overlaps === true
  const beside = (index: number, isAfter: boolean): Anchor | null =>
    index >= 0 && index < state.root.visible ? anchorAt(dotAtIndex(state, index), isAfter) : null
  return {
    start: isSticky && isUnmark ? beside(from - 1, true) : beside(from, false),
    end: isSticky && !isUnmark ? beside(to - 1, true) : beside(to, false),
  }
}
