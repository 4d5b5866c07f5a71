/** Marks the lines that a change deletes from a rich document, so that concurrently typed text keeps its own line. */

import type { Json } from '../../../codec/value'
import type { Scope } from '../../contract'
import { dotAtIndex, dotAtPath, pathIn, seekGap } from '../span-tree'
import { visiblePathTo } from '../state'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import type { TextState } from '../text/text'
import type { AnyStep } from '../text/text-changes'
import { textBetween } from '../text/text-value'
import { formatsIn, indexOfAnchor, marksAt, winnersAfter } from './mark-lookup'
import { type Anchor, anchorAt, deletedName, type MarkOp, markOp, opNamed } from './mark-op'
import { rangeOf } from './mark-range'
import { formatsNear, type Repair } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'

/** A step that inserts or deletes line feeds, and its index in the old and in the new text. */
export type Cut = readonly [from: number, at: number, step: Repair]

/**
 * Marks the lines that changes delete from `before`. Returns the steps that insert or delete line feeds.
 *
 * @param present for an undo, the text that it started from. `before` is then an earlier version, whose lines count.
 */
export function markDeletedLines(
  scope: Scope<RichTextState>,
  before: RichTextState,
  changes: readonly Repair[],
  present?: TextState,
): Cut[] {
  const [old] = before
  const mark = (to: number, start: Anchor | null, end: Anchor | null): unknown =>
    writeOp(scope, markOp(deletedName, marksAt(before, to - 1).block ?? true, start, end, null))
  const cuts: Cut[] = []
  let [from, at] = [0, 0]
  for (const step of changes) {
    const { retain = 0, insert = '', delete: count = 0 } = step as AnyStep
    const to = from + count
    let start = from
    for (const { index } of count > 0 ? textBetween(old, from, to).matchAll(/\n/g) : []) {
      const end = from + index + 1
      const lineFeed = dotAtIndex(old, end - 1)
      // An undo skips a line that another user has joined since, and the lines that were inserted before it.
      if (isLineStart(old, start) && visiblePathTo(present ?? old, lineFeed))
        mark(end, (present ? behindSpacer : veryStart)(before, start), anchorAt(lineFeed, true))
      start = end
    }
    // After two lines are joined, concurrent lines at that boundary would continue the first half. So would text in a
    // deleted second half.
    if (start > from && !isLineStart(old, from) && to < old.root.visible) {
      const end = isLineStart(old, to + 1) ? anchorAt(dotAtIndex(old, to), false) : behindSpacer(before, start)
      mark(start, veryStart(before, start), end)
    }
    if (start > from || insert.includes('\n')) cuts.push([from, at, step])
    from = to + retain
    at += retain + insert.length
  }
  return cuts
}

/**
 * Returns the anchor behind the tombstones at an index, the last of which is the spacer of a line. Null is the start of
 * the text.
 */
function behindSpacer([{ root }]: RichTextState, index: number): Anchor | null {
  const path = pathIn(root, null)
  return seekGap(path, index) ? anchorAt(dotAtPath(path), true) : null
}

/**
 * Returns the anchor at the very start of a line, but behind the lines that were deleted there. Those keep their own
 * marks.
 */
function veryStart(state: RichTextState, index: number): Anchor | null {
  const [text] = state
  let start = index > 0 ? anchorAt(dotAtIndex(text, index - 1), true) : null
  for (let other: MarkOp | undefined; ; start = other.end) {
    other = opNamed(winnersAfter(state, start), deletedName)
    if (!other?.end || indexOfAnchor(text, other.end) !== index) return start
  }
}

/**
 * Removes the mark of deleted lines from the lines that changes touch. An undo only removes its user's marks from what
 * it restores.
 */
export function unmarkDeleted(scope: Scope<RichTextState>, changes: readonly Repair[], isUndo?: boolean): void {
  const state = scope.read()
  const [text] = state
  let [start, end] = [0, 0]
  changes.forEach((step, i) => {
    const { retain = 0, insert = '' } = step as AnyStep
    end += retain + insert.length
    if (retain) start = end
    else if (!changes[i + 1] || (changes[i + 1] as AnyStep).retain)
      for (const { from, to, winners } of (isUndo ? formatsIn : formatsNear)(state, start, end)) {
        const mark = winners.find(entry => opNamed([entry], deletedName))
        if (!mark || (isUndo && mark.id !== scope.writer)) continue
        const first = isUndo ? from : lineFeedFrom(text, from - 1, -1) + 1
        const last = isUndo ? to : Math.min(lineFeedFrom(text, to - 1, 1) + 1, text.root.visible)
        // It ranks just above that mark, so that a concurrent deletion of the line still counts.
        writeTight(scope, first, last, deletedName, null, Math.min(mark.stamp + 1, scope.stamp))
      }
  })
}

/** Writes a hidden operation that covers nothing beside its range, even if it removes a mark. */
export function writeTight(
  scope: Scope<RichTextState>,
  from: number,
  to: number,
  name: string,
  value: Json,
  stamp?: number,
): void {
  const { start, end } = rangeOf(scope.peek()[0], from, to, { grows: 'none' }, false)
  writeOp(scope, markOp(name, value, start, end, null), stamp)
}
