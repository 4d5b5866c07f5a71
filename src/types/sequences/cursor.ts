/**
 * Stable cursors: positions in a sequence that follow their elements during concurrent edits.
 */

import { type Dot, dot, dotText } from '../../clocks/dot'
import { invariant, show } from '../../core/base/error'
import type { Content } from './span'
import { dotAtIndex, indexAtPath, spanAt } from './span-tree'
import { pathTo, type SequenceState } from './state'

// A type, not an interface, so that it is assignable to `Json`.
/**
 * A stable position in a text or list, as plain JSON. It moves with its element when the text is edited.
 *
 * The position is on one `side` of the element whose id is `dot`. With a null `dot`, `after` is the start and `before`
 * is the end.
 *
 * @see docs/cursors.md
 */
export type Cursor = {
  readonly side: 'before' | 'after'
  readonly dot: string | null
}

/** Returns the cursor at an index. `after` sticks to the element on the left, `before` to the right. O(log n). */
export function cursorOf<C extends Content>(state: SequenceState<C>, index: number, side: Cursor['side']): Cursor {
  const at = side === 'after' ? index - 1 : index
  if (at < 0 || at >= state.root.visible) return { side, dot: null }
  return { side, dot: dotText(dotAtIndex(state, at)) }
}

/**
 * Returns the current index of a cursor, even if its element is deleted. Returns undefined if the element has not
 * arrived, or was dropped by compaction. O(log n).
 */
export function indexOf<C extends Content>(state: SequenceState<C>, { side, dot: text }: Cursor): number | undefined {
  if (text === null) return side === 'after' ? 0 : state.root.visible
  // Cursors come from peers, so their type cannot be trusted.
  invariant(
    typeof text === 'string',
    'argument',
    () => `Cursor: expected a dot such as "3@alice" or null, got ${show(text)}.`,
  )
  const split = text.indexOf('@')
  return indexBeside(state, dot(text.slice(split + 1), Number(text.slice(0, split))), side === 'after')
}

/** Returns the index before or after an element. */
export function indexBeside<C extends Content>(state: SequenceState<C>, at: Dot, isAfter: boolean): number | undefined {
  const path = pathTo(state, at)
  return path && indexAtPath(path) + Number(isAfter && spanAt(path).isLive)
}
