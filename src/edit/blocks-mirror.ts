/**
 * Keeps the stored lines of a document beside the lines that an editor shows for them.
 *
 * Quill and Lexical use `mirror`. ProseMirror's lines also carry positions, and its schema may leave some unshown. So
 * it keeps its own lists, and shares the functions that update them.
 */

import { valuesEqual } from '../codec/value'
import { type Block, compact, sharedDepth } from './blocks'
import { editOf } from './blocks-edit'
import { type Line, lineStart } from './blocks-lines'
import type { Changes } from './changes'

/** The lines `from` up to `to`. */
export type LineRange = readonly [from: number, to: number]

/**
 * The stored and the displayed lines of one editor. Lines at the same index have the same text, but their formatting
 * may differ.
 */
export interface Mirror<Shown extends Line> {
  readonly stored: readonly Line[]
  readonly shown: readonly Shown[]
  /** Widens a range by a line, and then to whole top-level blocks. */
  readonly around: (from: number, to: number) => LineRange
  /** Notes that the editor now shows other stored lines in a range. */
  readonly replace: (range: LineRange, stored: readonly Line[], shown: readonly Shown[]) => void
  /** Notes an edit of a range, and returns its changes. `caret` counts from the start of the range. */
  readonly edit: (range: LineRange, shown: readonly Shown[], caret?: number) => Changes
  /** Notes, before `edit`, that other users may see the edited range differently. */
  readonly invalidate: (range: LineRange) => void
  /** Returns, once, the invalidated lines. Showing them again makes all editors equal. */
  readonly takeInvalid: () => LineRange | undefined
}

/** Returns true if one line replaces another and only its text or marks differ. */
export function isInlineChange(older: readonly Line[], [from, to]: LineRange, newer: readonly Line[]): boolean {
  return to - from === 1 && newer.length === 1 && valuesEqual(older[from]?.block, newer[0]?.block)
}

/** @param areTied returns true for neighbouring lines that the editor has in one top-level node. */
export function mirror<Shown extends Line>(areTied?: (a: Shown, b: Shown) => boolean): Mirror<Shown> {
  const stored: Line[] = []
  const shown: Shown[] = []
  /** Further paragraphs of an item or a cell, which the editor has to show as items or cells of their own. */
  const continuing = new WeakSet<Line>()
  let valid: ValidEnds | undefined

  const isNested = (i: number): boolean =>
    [stored[i], shown[i]].some(line => line?.block.parents || line?.block.type === 'codeBlock')
  const isInside = (i: number): boolean =>
    i > 0 &&
    i < shown.length &&
    ((isNested(i - 1) && isNested(i)) || !!areTied?.(shown[i - 1] as Shown, shown[i] as Shown))

  function continued(line: Shown): Shown {
    if ((line.block.opens ?? 0) > 1) return line
    const joined = { ...line, block: compact<Block>({ ...line.block, opens: 0 }) }
    continuing.add(joined)
    return joined
  }

  return {
    stored,
    shown,
    around(start, end) {
      let from = Math.max(start - 1, 0)
      let to = Math.min(end + 1, shown.length)
      while (isInside(from)) from--
      while (isInside(to)) to++
      return [from, to]
    },
    replace(range, lines, read) {
      splice(stored, range, lines)
      const marked = read.map((line, i) => {
        const { block } = stored[range[0] + i] as Line
        const depth = sharedDepth(stored[range[0] + i - 1]?.block.parents ?? [], block)
        return depth === block.parents?.length ? continued(line) : line
      })
      splice(shown, range, marked)
    },
    edit(range, read, caret) {
      const older = shown.slice(...range)
      const parents = new Map(older.filter(line => continuing.has(line)).map(line => [line.key, line.block.parents]))
      const newer = read.map(line =>
        valuesEqual(parents.get(line.key), line.block.parents ?? []) ? continued(line) : line,
      )
      splice(shown, range, newer)
      return editLines(stored, range, older, newer, caret)
    },
    invalidate(range) {
      valid = withoutRange(valid, range, shown.length)
    },
    takeInvalid() {
      const range = valid && ([valid[0], shown.length - valid[1]] as const)
      valid = undefined
      return range
    },
  }
}

/** Spreading the lines of a long paste into `Array.splice` would overflow the stack. */
export function splice<T>(list: T[], [from, to]: LineRange, items: readonly T[]): void {
  const rest = items.length === to - from ? [] : list.splice(from).slice(to - from)
  let at = from
  for (const item of items.concat(rest)) list[at++] = item
}

/** Applies an editor's edit of a range to the stored lines, and returns it as changes of the whole text. */
export function editLines(
  stored: Line[],
  range: LineRange,
  older: readonly Line[],
  newer: readonly Line[],
  caret?: number,
): Changes {
  const [changes, lines] = editOf(stored.slice(...range), older, newer, caret)
  splice(stored, range, lines)
  return changes.length > 0 ? [{ retain: lineStart(stored, range[0]) }, ...changes] : []
}

/** How many lines at the start and at the end need no redraw. Unlike a range, this survives edits between them. */
export type ValidEnds = readonly [head: number, tail: number]

/** Marks a range of `length` lines for a redraw. Undefined means that all lines were valid. */
export function withoutRange(valid: ValidEnds | undefined, [from, to]: LineRange, length: number): ValidEnds {
  return [Math.min(from, valid?.[0] ?? from), Math.min(length - to, valid?.[1] ?? length)]
}
