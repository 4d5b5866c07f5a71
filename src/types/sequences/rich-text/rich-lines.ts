/**
 * Keeps concurrent text and formats on their lines when an editor, an undo or `reconcile` changes a rich document.
 *
 * A *spacer* is a tombstone at the start of a line, which separates text typed there from lines inserted before it. A
 * *stand-in* is a line feed that replaces a concurrently deleted one. See docs/internals/editors.md.
 */

import { type Dot, dotText } from '../../../clocks/dot'
import type { Json } from '../../../codec/value'
import type { Crdt, Facets, Scope } from '../../contract'
import { indexBeside } from '../cursor'
import { dotAtIndex, dotAtPath, pathIn, seekGap } from '../span-tree'
import { visiblePathTo } from '../state'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import type { TextEdit, TextState } from '../text/text'
import { type AnyStep, textChanges } from '../text/text-changes'
import { textBetween } from '../text/text-value'
import { formatsIn, indexOfAnchor, marksAt, marksFrom, originOf, winnersAfter, winnersOf } from './mark-lookup'
import { lineId, markNew, mergeMark } from './mark-merge'
import { type Anchor, anchorAt, deletedName, type MarkOp, markOp, opAt, opNamed, rangeOf, standInName } from './mark-op'
import { insertAfter, type OpenRich } from './rich-edit'
import { formatsNear, type Repair, repairsNear } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'

/** A step that inserts or deletes line feeds, and its index in the old and in the new text. */
type Cut = readonly [from: number, at: number, step: Repair]

/**
 * Marks the lines that changes delete from `before`, so that text typed there concurrently keeps its own line. Returns
 * the steps that insert or delete line feeds.
 *
 * @param present for an undo, the text that it started from. `before` is then an earlier version, whose lines count.
 */
function markDeletedLines(
  scope: Scope<RichTextState>,
  before: RichTextState,
  changes: readonly Repair[],
  present?: TextState,
): Cut[] {
  const [old] = before
  const mark = (to: number, start: Anchor | null, end: Anchor | null): unknown =>
    writeOp(scope, markOp(deletedName, marksAt(before, to - 1).block ?? true, start, end, null))
  const cuts: Cut[] = []
  let from = 0
  let at = 0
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
 * Returns the anchor after the tombstones at an index, the last of which is a line's spacer. Null is the start of the
 * text.
 */
function behindSpacer([{ root }]: RichTextState, index: number): Anchor | null {
  const path = pathIn(root, null)
  return seekGap(path, index) ? anchorAt(dotAtPath(path), true) : null
}

/** Returns the anchor at the very start of a line, but after any lines deleted there. Those keep their own marks. */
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
function unmarkDeleted(scope: Scope<RichTextState>, changes: readonly Repair[], isUndo?: boolean): void {
  const state = scope.read()
  const [text] = state
  let start = 0
  let end = 0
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
function writeTight(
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

/** Records which lines of `before` were deleted, split or joined. Call it after writing the changes. */
function trackLines(edit: OpenRich, before: RichTextState, changes: readonly Repair[]): void {
  passOnIds(edit, before, markDeletedLines(edit.scope, before, changes))
  unmarkDeleted(edit.scope, changes)
}

/**
 * Returns methods that put a deleted spacer at the start of each new line. A step that restores a line feed names the
 * tombstone to insert it after.
 */
function spaced(edit: OpenRich, changes: readonly Repair[]): TextEdit {
  const edges = changes.flatMap(step => step.after ?? [])
  const insert: TextEdit['insert'] = (at, inserted) => {
    const end = inserted.lastIndexOf('\n') + 1
    const state = edit.scope.read()
    const [text] = state
    if (end > 0) {
      const isWhole = isLineStart(text, at)
      const edge = edges.shift()
      // An anchor may also be before a visible character. Inserting after that character would shift the deletions
      // below.
      const after = edge && indexBeside(text, edge, true) === at ? edge : undefined
      const lines = (isWhole ? ' ' : '') + inserted.slice(0, end).replaceAll('\n', '\n ')
      if (after || isWhole) insertAfter(edit, after ?? (at > 0 ? dotAtIndex(text, at - 1) : undefined), lines)
      else edit.insert(at, lines)
      for (let i = lines.length; i--; ) if (i ? lines[i - 1] === '\n' : isWhole) edit.delete(at + i)
    }
    // Text before a stand-in also goes before the deleted line feed, which an undo may restore.
    if (!end && inserted && at > 0 && at < text.root.visible && opNamed(winnersOf(state, at), standInName))
      insertAfter(edit, dotAtIndex(text, at - 1), inserted)
    else edit.insert(at + end, inserted.slice(end))
  }
  return { __proto__: edit, insert } as unknown as TextEdit
}

/** Gives a line feed the id of a line. It keeps its block, unless `marks` has another one. */
function setLine(edit: OpenRich, index: number, line?: string, base?: Json, marks = edit.marksAt(index)): void {
  mergeMark(edit, index, index + 1, 'block', marks.block ?? null, [line, base])
}

/** Hands the id of each split or joined line to the line feed that now ends its first character. */
function passOnIds(edit: OpenRich, before: RichTextState, cuts: readonly Cut[]): void {
  const [old] = before
  const [text] = edit.scope.read()
  let oldEnd = -1
  let newEnd = -1
  for (const [from, at, { line: repaired }] of cuts) {
    if (repaired) {
      setLine(edit, at, repaired)
      writeTight(edit.scope, at, at + 1, standInName, repaired)
    }
    // Only the first cut inside a line counts.
    if (repaired || from <= oldEnd || at <= newEnd || isLineStart(old, from) || isLineStart(text, at)) continue
    oldEnd = lineFeedFrom(old, from, 1)
    newEnd = lineFeedFrom(text, at, 1)
    if (newEnd === text.root.visible) break
    const [line = lineId(old, oldEnd), base] = originOf(winnersOf(before, oldEnd), 'block')
    setLine(edit, newEnd, line, base)
    // If the start of the line is newer than its end, peers may know only the second half. Then both halves keep the
    // id.
    const indices = [lineFeedFrom(old, from - 1, -1) + 1, oldEnd - 1, oldEnd]
    const [first, last, lineFeed] = indices.map(index => dotAtIndex(old, index)) as [Dot, Dot, Dot]
    const rest = indexBeside(text, lineFeed, false) as number
    const isKept = rest > newEnd && visiblePathTo(text, lineFeed)
    if (isKept && first.id === last.id && first.counter <= last.counter) setLine(edit, rest, lineId(text, newEnd))
  }
}

/** After the undo of a split, gives the joined line the block that another user has given to its first half since. */
function rejoin(edit: OpenRich, split: RichTextState, from: number): void {
  const { scope } = edit
  const state = scope.read()
  const [text] = state
  const oldEnd = lineFeedFrom(split[0], from, 1)
  const lineFeed = dotAtIndex(split[0], oldEnd)
  const index = lineFeedFrom(text, indexBeside(text, lineFeed, false) ?? Infinity, 1)
  if (index >= text.root.visible || opNamed(winnersOf(split, oldEnd), standInName)) return
  const since = winnersAfter(state, anchorAt(lineFeed, false))
  const [line, base] = originOf(since, 'block')
  if (since.some(op => op.id !== scope.writer && op.value?.name === 'block' && !opAt(split[1], dotText(op))))
    setLine(edit, index, line, base, marksFrom(since))
}

/** Adds line tracking to the `reconcile` and undo of a rich text. */
export function lineFacets({ facets, edit }: Crdt<RichTextState, unknown, unknown>): Facets<RichTextState> {
  const flat = facets as Facets<RichTextState>
  return {
    ...flat,
    reconcile(scope, next, keyOf) {
      const before = scope.read()
      flat.reconcile(scope, next, keyOf)
      const changes = textChanges(before[0], scope.read()[0])
      markDeletedLines(scope, before, changes)
      unmarkDeleted(scope, changes)
    },
    inverse(scope, before, after, restored) {
      if (restored.revertedTexts?.has(after)) return
      const [present] = scope.read()
      flat.inverse(scope, before, after, restored)
      // A line counts as deleted if the change had created all of it, even if other users have typed there since.
      for (const [from, , step] of markDeletedLines(scope, after, textChanges(after[0], before[0]), present))
        if ('delete' in step && !isLineStart(after[0], from)) rejoin(edit(scope) as OpenRich, after, from)
      unmarkDeleted(scope, textChanges(present, scope.read()[0]), true)
    },
  }
}

/** Bindings get these from the type, so that a binding for a plain text does not include them. */
export const tools = { lineId, markNew, mergeMark, repairsNear, spaced, trackLines }

export type DocumentTools = typeof tools
