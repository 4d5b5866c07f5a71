/**
 * The operations on the lines of a document that editor bindings use. docs/internals/editors.md explains them.
 */
import type { Dot } from '../../../core/clock/dot'
import type { Json } from '../../../core/codec/value'
import { dotAtIndex } from '../span-tree'
import { isLineStart, lineFeedFrom } from '../text/pairs'
import { type Probe, winnersAt } from './boundary-tree'
import { originOf } from './mark-fields'
import { layoutOf, probeOf } from './mark-layout'
import { indexOfAnchor, winnersOf } from './mark-lookup'
import { lineId, mergeMark } from './mark-merge'
import { anchorAt, deletedName, type MarkOp, markOp, opNamed } from './mark-op'
import { rangeOf } from './mark-range'
import { insertAfter, type OpenRich } from './rich-edit'
import { formatsNear, repairsNear } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'

/** Inserts text that ends with a line feed. Each new line starts with a deleted spacer. `after` is the tombstone to follow, if any. */
function insertLines(edit: OpenRich, at: number, lines: string, after?: Dot): void {
  const [text] = edit.scope.peek()
  const isWhole = isLineStart(text, at)
  const spaced = (isWhole ? ' ' : '') + lines.replaceAll('\n', '\n ')
  if (after || isWhole) insertAfter(edit, after ?? (at > 0 ? dotAtIndex(text, at - 1) : undefined), spaced)
  else edit.insert(at, spaced)
  for (let i = spaced.length; i--; ) if (i ? spaced[i - 1] === '\n' : isWhole) edit.delete(at + i)
}

/** Marks a line of `state` as deleted, with all that others insert from its very start. */
function markDeleted({ scope }: OpenRich, state: RichTextState, from: number, to: number, block: Json): void {
  const [text] = state
  let start = from > 0 ? anchorAt(dotAtIndex(text, from - 1), true) : null
  // Lines that were deleted right before this one keep their own marks.
  for (let other: MarkOp | undefined; ; start = other.end) {
    other = opNamed(winnersAt(layoutOf(state).tree, probeOf(text, start) as Probe), deletedName)
    if (!other?.end || indexOfAnchor(text, other.end) !== from) break
  }
  writeOp(scope, markOp(deletedName, block ?? true, start, anchorAt(dotAtIndex(text, to - 1), true), null))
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
export const tools = {
  insertLines,
  lineId,
  markDeleted,
  mergeMark,
  repairsNear,
  unmarkDeleted,
  writeTight,
  originAt: (state: RichTextState, index: number) => originOf(winnersOf(state, index), 'block'),
}

export type DocumentTools = typeof tools
