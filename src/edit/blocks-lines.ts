/**
 * The lines of a document, and how changes of the flat text update them.
 */

import { valuesEqual } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { countLeading } from '../core/collections/arrays'
import { type Block, filtered, paragraph, readBlock, type Values } from './blocks'
import { type Changes, changedRange, oldLength } from './changes'

/** Text with equal marks. */
export interface Span {
  readonly text: string
  readonly marks: Values
}

/** A line without its line feed. */
export interface Line {
  readonly text: string
  readonly spans: readonly Span[]
  readonly block: Block
  /** The line feed is not stored: the editor needs this line, for instance to fill a table. */
  readonly isFiller?: boolean
  /** Identifies a line of an editor across an edit. It distinguishes equal lines, such as empty cells. */
  readonly key?: unknown
}

export function lineOf(spans: readonly Span[], block: Block, isFiller = false): Line {
  return { text: spans.reduce((text, span) => text + span.text, ''), spans, block, isFiller }
}

/** Makes a line whose line feed is not stored. */
export function filler(spans: readonly Span[] = []): Line {
  return lineOf(spans, paragraph, true)
}

export function storedLength(line: Line): number {
  return line.text.length + (line.isFiller ? 0 : 1)
}

/** Returns the position in the flat text at which a line starts. */
export function lineStart(lines: readonly Line[], index: number): number {
  let start = 0
  for (let i = 0; i < index; i++) start += storedLength(lines[i] as Line)
  return start
}

/** Returns the line of a position in the flat text, and the offset in that line. */
export function lineAt(lines: readonly Line[], position: number): readonly [index: number, offset: number] {
  let index = 0
  let offset = position
  while (index < lines.length - 1 && offset >= storedLength(lines[index] as Line))
    offset -= storedLength(lines[index++] as Line)
  return [index, offset]
}

const startsOf = /* @__PURE__ */ memoByIdentity((spans: readonly Span[]): number[] => {
  const starts = [0]
  for (const { text } of spans) starts.push((starts.at(-1) as number) + text.length)
  return starts
})

/** Returns the spans between two offsets. Many spans are indexed, since an edit may slice them once for each. */
export function sliced(spans: readonly Span[], from: number, to: number): Span[] {
  const parts: Span[] = []
  const first = spans.length > 32 && from > 0 ? countLeading(startsOf(spans), start => start <= from) - 1 : 0
  let start = first && (startsOf(spans)[first] as number)
  for (let i = first; i < spans.length; i++) {
    const { text, marks } = spans[i] as Span
    if (start >= to) break
    if (Math.max(from, start) < Math.min(to, start + text.length))
      parts.push({ text: text.slice(Math.max(from - start, 0), to - start), marks })
    start += text.length
  }
  return parts
}

/**
 * Applies changes, and returns the lines `changed` that replace those from `from` up to `to`. None of them has
 * `isFiller`, and untouched lines keep their identity. `changedLines([], content)[2]` reads a whole document.
 */
export function changedLines(
  lines: readonly Line[],
  changes: Changes,
): readonly [from: number, to: number, changed: Line[]] {
  const [skipped] = changedRange(changes)
  let [from] = lineAt(lines, skipped)
  while (lines[from - 1]?.isFiller) from--
  const changed: Line[] = []
  let spans: Span[] = []
  let to = from
  let offset = 0
  const add = (text: string, marks: Values): void => {
    const last = spans.at(-1)
    if (last && valuesEqual(last.marks, marks)) spans[spans.length - 1] = { text: last.text + text, marks }
    else if (text) spans.push({ text, marks })
  }
  const end = (block: Block): void => {
    changed.push(lineOf(spans, block))
    spans = []
  }
  const pass = (count: number, isKept: boolean, marks?: Values): void => {
    for (let left = count; left > 0 && to < lines.length; ) {
      const line = lines[to] as Line
      const stop = Math.min(offset + left, storedLength(line))
      const isEnded = stop > line.text.length
      if (isKept && isEnded && !marks && offset + spans.length === 0) changed.push(line)
      else if (isKept) {
        for (const span of sliced(line.spans, offset, stop)) add(span.text, withMarks(span.marks, marks))
        if (isEnded) end(marks?.block === undefined ? line.block : readBlock(marks.block))
      }
      left -= stop - offset
      offset = stop < storedLength(line) ? stop : 0
      if (offset === 0) to++
    }
  }
  pass(skipped - lineStart(lines, from), true)
  for (const step of changes.slice(skipped && 1)) {
    if ('insert' in step)
      step.insert.split('\n').forEach((text, i) => {
        if (i > 0) end(readBlock(step.marks?.block))
        add(text, step.marks ?? {})
      })
    else pass(oldLength(step), 'retain' in step, (step as { readonly marks?: Values }).marks)
  }
  while (offset + spans.length > 0 && to < lines.length) pass(storedLength(lines[to] as Line) - offset || 1, true)
  if (spans.length > 0) end(paragraph)
  return [from, to, changed]
}

/** Applies changed marks, where null removes one. */
function withMarks(marks: Values, changed: Values | undefined): Values {
  const all = changed ? { ...marks, ...changed } : marks
  return Object.values(all).includes(null) ? filtered(all, (_, value) => value !== null) : all
}

/** Returns lines as they are stored. */
export function withoutFillers(lines: readonly Line[]): Line[] {
  let carried: readonly Span[] = []
  return lines.flatMap(line => {
    const whole = carried.length > 0 ? lineOf([...carried, ...line.spans], line.block) : line
    carried = line.isFiller ? whole.spans : []
    return line.isFiller ? [] : whole
  })
}
