/**
 * Writes an editor's changes to a rich document, so that concurrent text and formats stay on their lines.
 *
 * docs/internals/editors.md explains the spacers, the ids of lines, and the marks of deleted lines.
 */

import { type Dot, dotText } from '../core/clock/dot'
import type { Json } from '../core/codec/value'
import { deletedName, opNamed, standInName } from '../types/sequences/rich-text/mark-op'
import type { DocumentTools } from '../types/sequences/rich-text/rich-document'
import type { OpenRich } from '../types/sequences/rich-text/rich-edit'
import type { Repair } from '../types/sequences/rich-text/rich-repairs'
import { dotAtIndex } from '../types/sequences/span-tree'
import { isLineStart, lineFeedFrom } from '../types/sequences/text/pairs'
import type { TextEdit, TextState } from '../types/sequences/text/text'
import { textBetween } from '../types/sequences/text/text-value'
import { type Changes, changedRange, moved, newLength, oldLength } from './changes'

/** Returns methods that put a deleted spacer at the start of each new line. */
export function spaced(tools: DocumentTools, edit: OpenRich, changes: readonly Repair[]): TextEdit {
  const edges = changes.flatMap(step => step.after ?? [])
  const insert: TextEdit['insert'] = (at, text) => {
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) {
      const [[now], edge] = [edit.scope.peek(), edges.shift()]
      const isWhole = isLineStart(now, at)
      const lines = (isWhole ? ' ' : '') + text.slice(0, end).replaceAll('\n', '\n ')
      if (edge || isWhole) tools.insertAfter(edit, edge ?? (at > 0 ? dotAtIndex(now, at - 1) : undefined), lines)
      else edit.insert(at, lines)
      for (let i = lines.length; i--; ) if (i ? lines[i - 1] === '\n' : isWhole) edit.delete(at + i)
    }
    edit.insert(at + end, text.slice(end))
  }
  return Object.assign(Object.create(edit), { insert })
}

/** Runs `write`, which applies the changes, and notes which lines they delete, split and join. */
export function trackLines(tools: DocumentTools, edit: OpenRich, changes: Changes, write: () => boolean): boolean {
  const before = edit.scope.read()
  const [old] = before
  const deleted: [from: number, to: number, block: Json][] = []
  const cuts: [from: number, at: number, line?: string | undefined][] = []
  let [from, at] = [0, 0]
  for (const step of changes as readonly Repair[]) {
    const gone = 'delete' in step ? textBetween(old, from, from + step.delete) : ''
    let start = from
    for (const { index } of gone.matchAll(/\n/g)) {
      if (isLineStart(old, start)) deleted.push([start, from + index + 1, [edit.marksAt(from + index).block ?? null]])
      start = from + index + 1
    }
    if (('insert' in step ? step.insert : gone).includes('\n')) cuts.push([from, at, step.line])
    from += oldLength(step)
    at += newLength(step)
  }
  for (const line of deleted) tools.markDeleted(edit, before, ...line)

  const result = write()

  const state = edit.scope.read()
  const [text] = state
  const setLine = (index: number, line: string, base?: Json): void =>
    tools.mergeMark(edit, index, index + 1, 'block', edit.marksAt(index).block ?? null, [line, base])
  let [oldEnd, newEnd] = [-1, -1]
  for (const [from, at, repaired] of cuts) {
    if (repaired) {
      setLine(at, repaired)
      tools.writeRange(edit.scope, [at, at + 1], { grows: 'none' }, standInName, repaired, null)
    }
    // Only the first cut inside a line counts.
    if (repaired || from <= oldEnd || at <= newEnd || isLineStart(old, from) || isLineStart(text, at)) continue
    oldEnd = lineFeedFrom(old, from, 1)
    newEnd = lineFeedFrom(text, at, 1)
    if (newEnd === text.root.visible) break
    const id = tools.lineId(old, oldEnd)
    const [line = id, base] = tools.originAt(before, oldEnd)
    setLine(newEnd, line, base)
    // If the start of the line is newer than its end, others may know only the second half. Then both halves keep the id.
    const [first, last] = [lineFeedFrom(old, from - 1, -1) + 1, oldEnd - 1].map(i => dotAtIndex(old, i)) as [Dot, Dot]
    const rest = moved(oldEnd + 1, changes) - 1
    if (
      rest > newEnd &&
      rest < text.root.visible &&
      tools.lineId(text, rest) === id &&
      first.id === last.id &&
      first.counter <= last.counter
    )
      setLine(rest, tools.lineId(text, newEnd))
  }
  // What this user wrote or joined is not a deleted line.
  for (const { from, to, winners } of tools.formatsNear(state, ...changedRange(changes)))
    if (opNamed(winners, deletedName))
      tools.markDeleted(
        edit,
        state,
        lineFeedFrom(text, from - 1, -1) + 1,
        Math.min(lineFeedFrom(text, to - 1, 1) + 1, text.root.visible),
        null,
      )
  return result
}

/** Returns the id of a last line without a line feed. All users who store its line feed choose the same one. */
export function endId(text: TextState): string {
  const previous = lineFeedFrom(text, text.root.visible - 1, -1)
  return `$${previous < 0 ? '' : dotText(dotAtIndex(text, previous))}`
}
