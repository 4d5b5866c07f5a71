/**
 * Writes an editor's changes to a rich document, so that concurrent text and formats stay on their lines.
 *
 * docs/internals/editors.md explains the spacers, the ids of lines, and the marks of deleted lines.
 */
import type { Dot } from '../../../core/clock/dot'
import type { Json } from '../../../core/codec/value'
import { indexBeside } from '../cursor'
import { dotAtIndex } from '../span-tree'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import type { TextEdit } from '../text/text'
import { textBetween } from '../text/text-value'
import { type Probe, winnersAt } from './boundary-tree'
import { originOf } from './mark-fields'
import { layoutOf, probeOf } from './mark-layout'
import { indexOfAnchor, marksAt, winnersOf } from './mark-lookup'
import { lineId, mergeMark } from './mark-merge'
import { anchorAt, deletedName, type MarkOp, markOp, opNamed, standInName } from './mark-op'
import { rangeOf } from './mark-range'
import { insertAfter, type OpenRich } from './rich-edit'
import { formatsNear, type Repair, repairsNear } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'

/** Where a step splits or joins lines, in the old and in the new text. `line` is the id of a line feed that a repair stores. */
type Cut = readonly [from: number, at: number, line: string | undefined]

/** Runs `write`, which applies the changes with the methods that it gets, and notes which lines they delete, split and join. */
function trackLines(edit: OpenRich, changes: readonly Repair[], write: (edit: TextEdit) => boolean): boolean {
  const before = edit.scope.read()
  const [old] = before
  const cuts: Cut[] = []
  let [from, at] = [0, 0]
  let first: number | undefined
  for (const step of changes) {
    const { retain = 0, insert = '', delete: count = 0 } = step as { retain?: number; insert?: string; delete?: number }
    let start = from
    if (!retain || 'marks' in step) first ??= at
    for (const { index } of count > 0 ? textBetween(old, from, from + count).matchAll(/\n/g) : []) {
      if (isLineStart(old, start)) markDeleted(edit, before, start, from + index + 1)
      start = from + index + 1
    }
    if (start > from || insert.includes('\n')) cuts.push([from, at, step.line])
    from += retain + count
    at += retain + insert.length
  }
  const result = write(spaced(edit, changes))
  passOnIds(edit, before, cuts)
  // What this user wrote or joined is not a deleted line.
  unmarkDeleted(edit, first ?? at, at)
  return result
}

/** Returns methods that put a deleted spacer at the start of each new line. A repair names the tombstone that its line feed follows. */
function spaced(edit: OpenRich, changes: readonly Repair[]): TextEdit {
  const edges = changes.flatMap(step => step.after ?? [])
  const insert: TextEdit['insert'] = (at, inserted) => {
    const end = inserted.lastIndexOf('\n') + 1
    if (end > 0) {
      const [text] = edit.scope.peek()
      const isWhole = isLineStart(text, at)
      const after = edges.shift()
      const lines = (isWhole ? ' ' : '') + inserted.slice(0, end).replaceAll('\n', '\n ')
      if (after || isWhole) insertAfter(edit, after ?? (at > 0 ? dotAtIndex(text, at - 1) : undefined), lines)
      else edit.insert(at, lines)
      for (let i = lines.length; i--; ) if (i ? lines[i - 1] === '\n' : isWhole) edit.delete(at + i)
    }
    edit.insert(at + end, inserted.slice(end))
  }
  return { __proto__: edit, insert } as unknown as TextEdit
}

/** Hands the id of each split or joined line to the line feed that now ends its first character. */
function passOnIds(edit: OpenRich, before: RichTextState, cuts: readonly Cut[]): void {
  const [old] = before
  const [text] = edit.scope.read()
  const setLine = (index: number, line: string, base?: Json): void =>
    mergeMark(edit, index, index + 1, 'block', edit.marksAt(index).block ?? null, [line, base])
  let [oldEnd, newEnd] = [-1, -1]
  for (const [from, at, repaired] of cuts) {
    if (repaired) {
      setLine(at, repaired)
      writeTight(edit, at, at + 1, standInName, repaired)
    }
    // Only the first cut inside a line counts.
    if (repaired || from <= oldEnd || at <= newEnd || isLineStart(old, from) || isLineStart(text, at)) continue
    oldEnd = lineFeedFrom(old, from, 1)
    newEnd = lineFeedFrom(text, at, 1)
    if (newEnd === text.root.visible) break
    const [line = lineId(old, oldEnd), base] = originOf(winnersOf(before, oldEnd), 'block')
    setLine(newEnd, line, base)
    // If the start of the line is newer than its end, others may know only the second half. Then both halves keep the id.
    const indices = [lineFeedFrom(old, from - 1, -1) + 1, oldEnd - 1, oldEnd]
    const [first, last, lineFeed] = indices.map(index => dotAtIndex(old, index)) as [Dot, Dot, Dot]
    const rest = indexBeside(text, lineFeed, false) as number
    const isKept = rest > newEnd && indexBeside(text, lineFeed, true) !== rest
    if (isKept && first.id === last.id && first.counter <= last.counter) setLine(rest, lineId(text, newEnd))
  }
}

/** Marks a line of `state` as deleted, with all that others insert from its very start. */
function markDeleted({ scope }: OpenRich, state: RichTextState, from: number, to: number): void {
  const [text] = state
  let start = from > 0 ? anchorAt(dotAtIndex(text, from - 1), true) : null
  // Lines that were deleted right before this one keep their own marks.
  for (let other: MarkOp | undefined; ; start = other.end) {
    other = opNamed(winnersAt(layoutOf(state).tree, probeOf(text, start) as Probe), deletedName)
    if (!other?.end || indexOfAnchor(text, other.end) !== from) break
  }
  const end = anchorAt(dotAtIndex(text, to - 1), true)
  writeOp(scope, markOp(deletedName, marksAt(state, to - 1).block ?? true, start, end, null))
}

/** Writes a hidden operation that covers nothing beside its range, even if it removes a mark. */
function writeTight({ scope }: OpenRich, from: number, to: number, name: string, value: Json): void {
  const { start, end } = rangeOf(scope.peek()[0], from, to, { grows: 'none' }, false)
  writeOp(scope, markOp(name, value, start, end, null))
}

/** Removes the mark of deleted lines from the lines near a range. */
function unmarkDeleted(edit: OpenRich, start: number, end: number): void {
  const state = edit.scope.read()
  const [text] = state
  for (const { from, to, winners } of formatsNear(state, start, end))
    if (opNamed(winners, deletedName))
      writeTight(
        edit,
        lineFeedFrom(text, from - 1, -1) + 1,
        Math.min(lineFeedFrom(text, to - 1, 1) + 1, text.root.visible),
        deletedName,
        null,
      )
}

/** Bindings get these from the type, so that a binding for a plain text does not include them. */
export const tools = { lineId, mergeMark, repairsNear, trackLines }

export type DocumentTools = typeof tools
