/**
 * Stable cursors: positions in a sequence that follow their elements during concurrent edits.
 */

import { invariant, show } from '../../core/base/error'
import { dot, dotText } from '../../core/clock/dot'
import { edit, runsOf } from './editor'
import { findRun } from './run-index'
import type { Content } from './span'
import { dotAtIndex, type Node, type Path, seekElement, spanAt } from './span-tree'
import type { SequenceState } from './state'

// A type, not an interface, so that it is assignable to `Json`.
/**
 * A stable position in a text or list, as plain JSON. It moves with its element when the text is edited.
 *
 * The position is on one `side` of the element whose id is `dot`. With a null `dot`, `after` is the start and `before` is the end.
 *
 * @see docs/cursors.md
 */
export type Cursor = {
  readonly side: 'before' | 'after'
  readonly dot: string | null
}

/** The cursor at an index. `after` holds on to the element on the left, `before` to the one on the right. O(log n). */
export function cursorOf<C extends Content>(state: SequenceState<C>, index: number, side: Cursor['side']): Cursor {
  const at = side === 'after' ? index - 1 : index
  if (at < 0 || at >= state.root.visible) return { side, dot: null }
  return { side, dot: dotText(dotAtIndex(state, at)) }
}

/**
 * The index at which a cursor stands now; where its element was deleted, that of the gap. Undefined when the state does not
 * have the element: it has not arrived, or a compaction dropped it. O(log n).
 */
export function indexOf<C extends Content>(state: SequenceState<C>, { side, dot: text }: Cursor): number | undefined {
  if (text === null) return side === 'after' ? 0 : state.root.visible
  // Cursors come from other programs.
  invariant(
    typeof text === 'string',
    'argument',
    () => `Cursor: expected a dot such as "3@alice" or null, got ${show(text)}.`,
  )
  const split = text.indexOf('@')
  const { id, counter } = dot(text.slice(split + 1), Number(text.slice(0, split)))
  const editor = edit(state, null)
  const run = findRun(runsOf(editor, id), counter)
  if (run === undefined || !seekElement(editor.path, run, counter - run.start)) return undefined
  const index = indexAtPath(editor.path)
  return side === 'after' && spanAt(editor.path).isLive ? index + 1 : index
}

/** The index of the element at a path, or of the gap where it was deleted. O(log n) with a fan-out of 32. */
export function indexAtPath<C>(path: Path<C>): number {
  const { nodes, at, depth, within } = path
  let index = 0
  for (let level = 0; level < depth; level++) {
    const { kids } = nodes[level] as Node<C>
    for (let i = 0; i < (at[level] as number); i++) index += (kids[i] as Node<C>).visible
  }
  const { spans } = nodes[depth] as Node<C>
  for (let i = 0; i < (at[depth] as number); i++) if (spans[i]?.isLive) index += spans[i]?.length ?? 0
  return spanAt(path).isLive ? index + within : index
}
