/** Text diffs and cursors for a sequence that may be nested in other types. */

import { InvariantError, show } from '../core/base/error'
import type { Scalar } from '../core/collections/key'
import { type AnyCrdt, shownState } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import { type Cursor, cursorOf, indexOf } from '../types/sequences/cursor'
import { emptyState, type SequenceState } from '../types/sequences/state'
import type { TextState } from '../types/sequences/text/text'
import { type TextChange, textChanges } from '../types/sequences/text/text-changes'
import { isStruct } from '../types/shape'
import { usable } from './copies'
import type { Delta } from './replica'

/** The field names and keys that lead to a nested value. An empty path refers to the whole value. */
export type Path = readonly Scalar[]

/**
 * Returns the retain, insert and delete steps that turn the text of `older` into the text of `newer`.
 *
 * The versions may be in any order, or on different branches. At one position, inserts come before deletes. A final
 * retain is omitted, so equal texts produce no steps.
 *
 * @param path The path to a text inside a struct or map, such as `['notes']`.
 * @throws InvariantError `argument` if there is no text at the path.
 *
 * @example
 * ```ts
 * import { change, replica, text, textDelta } from 'meldkit'
 *
 * const Note = text()
 * const [one] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'green tea'))
 * const [two] = change(Note, one, note => note.replace(0, 5, 'black'))
 * textDelta(Note, one, two) // => [{ insert: 'black' }, { delete: 5 }]
 * textDelta(Note, two, one) // => [{ insert: 'green' }, { delete: 5 }]
 * ```
 *
 * @remarks
 * It costs O(d log n) for d differences among n entries, if the versions share structure. Unrelated snapshots and diffs
 * with gaps cost O(n).
 *
 * @see docs/editors.md
 */
export function textDelta<T extends AnyCrdt>(
  type: T,
  older: Delta<T>,
  newer: Delta<T>,
  path: Path = [],
): readonly TextChange[] {
  return textChanges(sequenceIn(type, older, path, true), sequenceIn(type, newer, path, true) as TextState)
}

/** Options for {@link cursorAt}. */
export interface CursorOptions {
  /** Attaches the cursor to the element on its left (`'after'`) or on its right (`'before'`). Default: `'after'`. */
  readonly side?: Cursor['side']
  /** The path to a text or list inside a struct or map. */
  readonly path?: Path
}

/**
 * Creates a cursor: a position in a text or list that follows edits. It is plain JSON, so you can save and send it.
 *
 * If its element is deleted, the cursor stays in the gap.
 *
 * @throws InvariantError `argument` if the index is not a whole number from 0 to the length, or there is no text or
 * list at the path.
 *
 * @example
 * ```ts
 * import { change, cursorAt, indexOfCursor, replica, text } from 'meldkit'
 *
 * const Note = text()
 * const [one] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const cursor = cursorAt(Note, one, 3)
 * cursor // => { side: 'after', dot: '3@alice' }
 * const [two] = change(Note, one, note => note.insert(0, 'green '))
 * indexOfCursor(Note, two, cursor) // => 9
 * ```
 *
 * @remarks
 * It costs O(log n).
 *
 * @see docs/cursors.md
 */
export function cursorAt<T extends AnyCrdt>(
  type: T,
  version: Delta<T>,
  index: number,
  { side = 'after', path = [] }: CursorOptions = {},
): Cursor {
  return checkedCursor(sequenceIn(type, version, path, false), index, side)
}

/** Returns the cursor at an index that an application has passed. */
export function checkedCursor(state: SequenceState, index: number, side: Cursor['side']): Cursor {
  if (!Number.isInteger(index) || index < 0 || index > state.root.visible)
    throw new InvariantError(
      'argument',
      `Cursor: expected an index from 0 to ${state.root.visible}, got ${show(index)}.`,
    )
  return cursorOf(state, index, side)
}

/**
 * Returns the current index of a cursor, or `undefined` if its element has not arrived or was removed by compaction.
 *
 * @throws InvariantError `argument` if the cursor is invalid, or there is no text or list at the path.
 *
 * @example
 * ```ts
 * import { cursorAt, change, indexOfCursor, replica, text } from 'meldkit'
 *
 * const Note = text()
 * const [one] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const end = cursorAt(Note, one, 3, { side: 'before' })
 * const [two] = change(Note, one, note => note.insert(3, 's'))
 * indexOfCursor(Note, two, end) // => 4
 * ```
 *
 * @remarks
 * It costs O(log n).
 *
 * @see docs/cursors.md
 */
export function indexOfCursor<T extends AnyCrdt>(
  type: T,
  version: Delta<T>,
  cursor: Cursor,
  path: Path = [],
): number | undefined {
  return indexOf(sequenceIn(type, version, path, false), cursor)
}

function sequenceIn<T extends AnyCrdt>(type: T, version: Delta<T>, path: Path, isText: boolean): SequenceState<string> {
  let part: readonly [AnyCrdt, unknown] = [type, shownState(type, usable(type, version).state)]
  for (const step of path) {
    const [parent, state]: readonly [AnyCrdt, unknown] = part
    const found: typeof part | undefined = reasonsOf(parent).part?.(state, step)
    // A missing map key counts as an empty sequence. A missing struct field is an error.
    if (found === undefined && !isStruct(parent) && parent.children.length > 0) return emptyState()
    if (found === undefined) throw notThere(isText, path, 'nothing')
    part = found
  }
  if (part[0].tag !== 'text' && (isText || part[0].tag !== 'list')) throw notThere(isText, path, `a ${part[0].tag}`)
  return part[1] as SequenceState<string>
}

export function notThere(isText: boolean, path: Path, what: string): InvariantError {
  const expected = isText ? 'a text' : 'a text or a list'
  return new InvariantError('argument', `Expected the path to ${expected}, got ${show(path)}, which leads to ${what}.`)
}
