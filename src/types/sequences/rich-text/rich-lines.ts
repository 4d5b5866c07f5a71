/**
 * Keeps concurrent text and formats on their lines when an editor, an undo or `reconcile` changes a rich document.
 *
 * A *spacer* is a tombstone at the start of a line, which separates text typed there from lines inserted before it. A
 * *stand-in* is a line feed that replaces a concurrently deleted one. See docs/internals/editors.md.
 */

import { type Dot, dotText } from '../../../clocks/dot'
import type { Json } from '../../../codec/value'
import type { Crdt, Facets } from '../../contract'
import { indexBeside } from '../cursor'
import { dotAtIndex } from '../span-tree'
import { visiblePathTo } from '../state'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import type { TextEdit } from '../text/text'
import { textChanges } from '../text/text-changes'
import { originOf } from './mark-fields'
import { marksFrom, winnersAfter, winnersOf } from './mark-lookup'
import { lineId, mergeMark } from './mark-merge'
import { anchorAt, opAt, opNamed, standInName } from './mark-op'
import { type Cut, markDeletedLines, unmarkDeleted, writeTight } from './rich-deletions'
import { insertAfter, type OpenRich } from './rich-edit'
import { type Repair, repairsNear } from './rich-repairs'
import type { RichTextState } from './rich-state'

/** Notes what changes did to the lines of `before`, once they are written. */
function trackLines(edit: OpenRich, before: RichTextState, changes: readonly Repair[]): void {
  passOnIds(edit, before, markDeletedLines(edit.scope, before, changes))
  unmarkDeleted(edit.scope, changes)
}

/**
 * Returns methods that put a deleted spacer at the start of each new line. A repair names the tombstone that its line
 * feed follows.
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
      // An edge may also lie before a visible character. Inserting behind that one would shift the deletions below.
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
  let [oldEnd, newEnd] = [-1, -1]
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

/** Returns the facets of a document, given it as a flat rich text. */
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
export const tools = { lineId, mergeMark, repairsNear, spaced, trackLines }

export type DocumentTools = typeof tools
