/**
 * Finds the line feeds that concurrent edits have removed or doubled. Editors show the repaired text, and store it with
 * their next edit.
 */

import { type Dot, dotText } from '../../../clocks/dot'
import type { Json } from '../../../codec/value'
import { dotAtIndex } from '../span-tree'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import { type Format, formatsIn, indexOfAnchor, marksAt, marksFrom } from './mark-lookup'
import { type Anchor, deletedName, opNamed, standInName } from './mark-op'
import { type RichChange, restyledRanges } from './rich-changes'
import type { RichTextState } from './rich-state'

/** A step that may insert a line feed with a given id, right after a deleted one. */
export type Repair = RichChange & { readonly line?: string; readonly after?: Dot }

/** Returns the formats of a range, and of one more character on each side. */
export function formatsNear(state: RichTextState, from: number, to: number): readonly Format[] {
  return formatsIn(state, Math.max(from - 1, 0), Math.min(to + 1, state[0].root.visible))
}

/**
 * Returns the repairs, as steps over the stored text. `older` needed none, and its text differs only from `first` to
 * `last`.
 */
export function repairsNear(state: RichTextState, first: number, last: number, older = state): readonly Repair[] {
  const [text] = state
  const ranges = restyledRanges(older, state)
  const start = Math.min(first, ranges[0]?.[0] ?? first)
  const end = ranges.reduce((most, range) => Math.max(most, range[1]), last)
  const repairs: Repair[] = []
  let at = 0
  const push = (index: number, step: Repair): void => {
    repairs.push({ retain: index - at }, step)
    at = index + Number('delete' in step)
  }
  /** Restores the deleted line feed at an anchor, if that is at `index` and inside a line. */
  const restore = (after: Anchor | null, index: number, block: Json | undefined): void => {
    const hasBlock = block && block !== true
    // Editors end the last line themselves, as a paragraph.
    const isNeeded = index > at && (index < text.root.visible || hasBlock) && !isLineStart(text, index)
    if (after && isNeeded && indexOfAnchor(text, after) === index)
      push(index, { insert: '\n', marks: hasBlock ? { block } : {}, line: dotText(after), after })
  }
  for (const { from, to, winners } of formatsNear(state, start, end)) {
    const deleted = opNamed(winners, deletedName)
    const line = opNamed(winners, standInName)?.value
    // The duplicate of a newly received replacement line feed may be anywhere after it.
    if (line && to > start && to <= end && end < text.root.visible) return repairsNear(state, start, Infinity)
    // Text that was typed into a deleted line keeps that line, even if the lines around it were joined.
    if (deleted) {
      // The line feed of the joined line has its block. Any before the end of the mark belong to new lines.
      const markEnd = (deleted.end && indexOfAnchor(text, deleted.end)) ?? to
      restore(deleted.start, from, marksAt(state, lineFeedFrom(text, markEnd, 1)).block)
      if (deleted.end?.isAfter) restore(deleted.end, to, deleted.value)
    }
    if (
      line &&
      to > 1 &&
      isLineStart(text, to) &&
      isLineStart(text, to - 1) &&
      // An undo has restored the line feed that this one replaces, or several users have stored the same one.
      (line === dotText(dotAtIndex(text, to - 2)) ||
        formatsIn(state, 0, to - 1).some(other => opNamed(other.winners, standInName)?.value === line))
    )
      push(to - 1, { delete: 1, marks: marksFrom(winners) } as Repair)
  }
  return repairs
}
