/**
 * Marks the lines that a change deletes from a rich document, so that text which others type there keeps a line of its own.
 */
import type { Json } from '../../../core/codec/value'
import type { Scope } from '../../contract'
import { dotAtIndex, dotAtPath, pathIn, seekGap } from '../span-tree'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import type { TextState } from '../text/text'
import { type AnyStep, textChanges } from '../text/text-changes'
import { textBetween } from '../text/text-value'
import { indexOfAnchor, marksAt, winnersBehind } from './mark-lookup'
import { type Anchor, anchorAt, deletedName, type MarkOp, markOp, opNamed } from './mark-op'
import { rangeOf } from './mark-range'
import { formatsNear, type Repair } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'

/** A step that inserts or deletes line feeds, and its index in the old and in the new text. */
export type Cut = readonly [from: number, at: number, step: Repair]

/**
 * Marks the lines that changes delete on the way from `before` to `text`. Returns the steps that insert or delete line feeds.
 *
 * @param startOf returns where the mark of the line at an index starts.
 */
export function markDeletedLines(
  scope: Scope<RichTextState>,
  before: RichTextState,
  text: TextState,
  changes: readonly Repair[] = textChanges(before[0], text),
  startOf = veryStart,
): Cut[] {
  const [old] = before
  const mark = (from: number, to: number, end: Anchor | null): unknown =>
    writeOp(scope, markOp(deletedName, marksAt(before, to - 1).block ?? true, startOf(before, from), end, null))
  const cuts: Cut[] = []
  let [from, at, kept] = [0, 0, 0]
  for (const step of changes) {
    const { retain = 0, insert = '', delete: count = 0 } = step as AnyStep
    let start = from
    for (const { index } of count > 0 ? textBetween(old, from, from + count).matchAll(/\n/g) : []) {
      const end = from + index + 1
      if (isLineStart(old, start)) mark(start, end, anchorAt(dotAtIndex(old, end - 1), true))
      start = end
    }
    // After a join, the lines that others insert at that boundary would continue the first half.
    if (start > from && !isLineStart(old, from)) mark(start, start, behindSpacer(before, start))
    // Text that replaces deleted lines is not part of them.
    if (start > from && at > kept) writeTight(scope, text, kept, at, deletedName, null)
    if (start > from || insert.includes('\n')) cuts.push([from, at, step])
    from += retain + count
    at += retain + insert.length
    if (retain) kept = at
  }
  return cuts
}

/** Returns the anchor behind the tombstones at an index, the last of which is the spacer of a line. Null is the start of the text. */
export function behindSpacer([{ root }]: RichTextState, index: number): Anchor | null {
  const path = pathIn(root, null)
  return seekGap(path, index) ? anchorAt(dotAtPath(path), true) : null
}

/** Returns the anchor at the very start of a line, but behind the lines that were deleted there. Those keep their own marks. */
function veryStart(state: RichTextState, index: number): Anchor | null {
  const [text] = state
  let start = index > 0 ? anchorAt(dotAtIndex(text, index - 1), true) : null
  for (let other: MarkOp | undefined; ; start = other.end) {
    other = opNamed(winnersBehind(state, start), deletedName)
    if (!other?.end || indexOfAnchor(text, other.end) !== index) return start
  }
}

/** Removes the mark of deleted lines from the lines near a range. */
export function unmarkDeleted(scope: Scope<RichTextState>, start: number, end: number): void {
  const state = scope.read()
  const [text] = state
  for (const { from, to, winners } of formatsNear(state, start, end)) {
    const mark = winners.find(entry => opNamed([entry], deletedName))
    if (!mark) continue
    const lineEnd = Math.min(lineFeedFrom(text, to - 1, 1) + 1, text.root.visible)
    // It ranks just above that mark, so that a concurrent deletion of the line still counts.
    const stamp = Math.min(mark.stamp + 1, scope.stamp)
    writeTight(scope, text, lineFeedFrom(text, from - 1, -1) + 1, lineEnd, deletedName, null, stamp)
  }
}

/** Writes a hidden operation that covers nothing beside its range, even if it removes a mark. */
export function writeTight(
  scope: Scope<RichTextState>,
  text: TextState,
  from: number,
  to: number,
  name: string,
  value: Json,
  stamp?: number,
): void {
  const { start, end } = rangeOf(text, from, to, { grows: 'none' }, false)
  writeOp(scope, markOp(name, value, start, end, null), stamp)
}
