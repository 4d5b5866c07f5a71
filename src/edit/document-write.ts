/**
 * Writes an editor's changes to a rich document, so that concurrent text and formats stay on their lines.
 *
 * docs/internals/editors.md explains the spacers, the ids of lines, and the marks of deleted lines.
 */

import type { Dot } from '../core/clock/dot'
import type { Json } from '../core/codec/value'
import { standInName } from '../types/sequences/rich-text/mark-op'
import type { OpenRich } from '../types/sequences/rich-text/rich-edit'
import type { DocumentTools } from '../types/sequences/rich-text/rich-lines'
import type { Repair } from '../types/sequences/rich-text/rich-repairs'
import { dotAtIndex } from '../types/sequences/span-tree'
import { isLineStart, lineFeedFrom } from '../types/sequences/text/pairs'
import type { TextEdit } from '../types/sequences/text/text'
import { type Changes, changedRange, moved, newLength, oldLength } from './changes'

/** Returns true if a step inserts a line feed. */
export function insertsLine(step: Repair): boolean {
  return 'insert' in step && step.insert.includes('\n')
}

/** Returns methods that put a deleted spacer at the start of each new line. */
export function spaced(tools: DocumentTools, edit: OpenRich, changes: readonly Repair[]): TextEdit {
  const edges = changes.flatMap(step => step.after ?? [])
  const insert: TextEdit['insert'] = (at, text) => {
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) tools.insertLines(edit, at, text.slice(0, end), edges.shift())
    edit.insert(at + end, text.slice(end))
  }
  return { __proto__: edit, insert } as unknown as TextEdit
}

/** Runs `write`, which applies the changes, and notes which lines they delete, split and join. */
export function trackLines(tools: DocumentTools, edit: OpenRich, changes: Changes, write: () => boolean): boolean {
  const before = edit.scope.read()
  const [old] = before
  const blockAt = (index: number): Json => edit.marksAt(index).block ?? null
  const deleted: [from: number, to: number, block: Json][] = []
  const cuts: [from: number, at: number, line?: string | undefined][] = []
  let [from, at] = [0, 0]
  for (const step of changes as readonly Repair[]) {
    let start = from
    for (let end = from + 1; 'delete' in step && end <= from + step.delete; end++) {
      if (!isLineStart(old, end)) continue
      if (isLineStart(old, start)) deleted.push([start, end, blockAt(end - 1)])
      start = end
    }
    if (start > from || insertsLine(step)) cuts.push([from, at, step.line])
    from += oldLength(step)
    at += newLength(step)
  }
  for (const line of deleted) tools.markDeleted(edit, before, ...line)

  const result = write()

  const [text] = edit.scope.read()
  const setLine = (index: number, line: string, base?: Json): void =>
    tools.mergeMark(edit, index, index + 1, 'block', blockAt(index), [line, base])
  let [oldEnd, newEnd] = [-1, -1]
  for (const [from, at, repaired] of cuts) {
    if (repaired) {
      setLine(at, repaired)
      tools.writeTight(edit, at, at + 1, standInName, repaired)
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
    const isKept = rest > newEnd && tools.lineId(text, rest) === id
    if (isKept && first.id === last.id && first.counter <= last.counter) setLine(rest, tools.lineId(text, newEnd))
  }
  // What this user wrote or joined is not a deleted line.
  tools.unmarkDeleted(edit, ...changedRange(changes))
  return result
}
