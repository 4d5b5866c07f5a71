/** Turns two versions of a document in an external format, such as HTML, into changes of the stored text. */

import { valuesEqual } from '../../codec/value'
import { countLeading } from '../../core/collections/arrays'
import { pushTo } from '../../types/sequences/arrays'
import { sharedDepth } from '../blocks'
import { editOf } from '../blocks-edit'
import { type Line, lineOf, lineStart, type Span, sliced } from '../blocks-lines'
import { commonText } from '../blocks-match'
import { linesOf, type Tree } from '../blocks-tree'
import { type Changes, oldLength, total } from '../changes'
import { commonKeys, type FormatLine } from './match'

/** Two lists of changes, to apply one after the other. */
export interface Difference {
  /** The edits within matched lines. They never move text to another line. */
  readonly inline: Changes
  /** The new, removed and changed blocks. */
  readonly structure: Changes
}

/**
 * Returns the difference between two documents. Each old line has its stored line as `key`, and so does a new line that
 * matches it.
 */
export function difference(
  before: readonly Tree[],
  after: readonly Tree[],
  isCode?: (type: string) => boolean,
): Difference {
  const [older, newer] = [before, after].map(trees =>
    linesOf(trees, isCode).map(([line, block]) => ({ ...line, block })),
  ) as [FormatLine[], FormatLine[]]
  const stored = older.map(line => line.key as Line)
  // A filler is a line whose line feed is not stored yet. That must be written together with its text.
  const pairs = commonKeys(older, newer).filter(([i, j]) => !stored[i]?.isFiller || hasSameText(older[i], newer[j]))
  const inline = changeList()
  const structure = changeList()

  let from = 0
  let to = 0
  for (const [i, j] of [...pairs, [older.length, newer.length] as const]) {
    restoreHidden(older, from, i, newer, to, j, false)
    inline.add([], stored.slice(from, i))
    if (i === older.length) break
    const line = stored[i] as Line
    if (hasSameText(older[i], newer[j])) inline.add([], [line])
    else {
      restoreHidden(older, i, i + 1, newer, j, j + 1, true)
      const [was, now] = [older[i], newer[j]] as [Line, Line]
      const [changes, [edited]] = editOf([line], [was], [{ ...now, block: was.block }])
      inline.add(changes, [line])
      stored[i] = edited as Line
    }
    const { text, spans } = stored[i] as Line
    for (const shown of [older[i], newer[j]]) Object.assign(shown as Line, { text, spans })
    from = i + 1
    to = j + 1
  }

  // The search of `editOf` is bounded, so it gets as few top-level blocks at a time as possible.
  const cuts = pairs
    .flatMap(([i, j]) => [[i, j] as const, [i + 1, j + 1] as const])
    .filter(([i, j]) => isStart(stored, i) && isStart(older, i) && isStart(newer, j))
  for (const [i, j] of pairs)
    if (isStart(stored, i + 1) && !isStart(newer, j + 1) && !newer[j + 1]?.key) revealParents(older, i, newer, j)
  from = 0
  to = 0
  for (const [i, j] of [...cuts, [older.length, newer.length] as const]) {
    const lines = stored.slice(from, i)
    const was = older.slice(from, i)
    const now = newer.slice(to, j)
    const isSame = (line: Line, k: number): boolean =>
      line.key === now[k]?.key && hasSameText(line, now[k]) && valuesEqual(line.block, now[k]?.block)
    structure.add(was.length === now.length && was.every(isSame) ? [] : editOf(lines, was, now)[0], lines)
    from = i
    to = j
  }
  return { inline: inline.steps, structure: structure.steps }
}

/** Returns true at the start of a top-level block, and at the end of the document. */
function isStart(lines: readonly Line[], i: number): boolean {
  const before = lines[i - 1]
  const line = lines[i]
  return !line || (!before?.isFiller && sharedDepth(before?.block.parents ?? [], line.block) === 0)
}

/**
 * Adds the hidden outer containers of a line to its whole top-level block, in both versions. Otherwise a new last item
 * of a list in a callout would land after the callout.
 */
function revealParents(older: FormatLine[], i: number, newer: FormatLine[], j: number): void {
  const parents = older[i]?.key?.block.parents ?? []
  const depth = parents.findIndex(({ type }) => type === older[i]?.block.parents?.[0]?.type)
  if (depth < 1) return
  const blockAround = (lines: FormatLine[], at: number): FormatLine[] => {
    let from = at
    let to = at + 1
    while (!isStart(lines, from)) from--
    while (!isStart(lines, to)) to++
    return lines.slice(from, to)
  }
  for (const line of blockAround(older, i).concat(blockAround(newer, j))) {
    const all = [...parents.slice(0, depth), ...(line.block.parents ?? [])]
    const { opens = 0, parents: own = [] } = line.key?.block ?? {}
    const outer = opens - own.length + depth
    Object.assign(line, {
      block: {
        ...line.block,
        parents: all,
        ...(line.key && outer > 0 && own.length > 0 && { opens: all.length - depth + outer }),
      },
    })
  }
}

/** Collects the changes of consecutive groups of lines. */
function changeList(): { readonly steps: Changes; readonly add: (changes: Changes, lines: readonly Line[]) => void } {
  const steps: Changes[number][] = []
  let skipped = 0
  return {
    steps,
    add(changes, lines) {
      if (changes.length > 0 && skipped > 0) steps.push({ retain: skipped })
      if (changes.length > 0) skipped = 0
      for (const step of changes) steps.push(step)
      skipped += lineStart(lines, lines.length) - total(changes, oldLength)
    },
  }
}

/** Compares the text and marks, however they are cut into spans. */
function hasSameText(a: Line | undefined, b: Line | undefined): boolean {
  const runs = (line: Line | undefined): unknown[] => {
    let end = 0
    return (line?.spans ?? []).flatMap(({ text, marks }, i, all) => {
      end += text.length
      return valuesEqual(marks, all[i + 1]?.marks) ? [] : [end, marks]
    })
  }
  return a?.text === b?.text && (a?.spans === b?.spans || valuesEqual(runs(a), runs(b)))
}

/** Puts the hidden objects of some old lines back. The new lines get those next to kept text, or all if `keepsAll`. */
function restoreHidden(
  older: FormatLine[],
  from: number,
  to: number,
  newer: FormatLine[],
  start: number,
  end: number,
  keepsAll: boolean,
): void {
  const was = older.slice(from, to)
  const now = newer.slice(start, end)
  if (!was.some(line => line.hidden?.length)) return
  const joined = (lines: Line[]): string => lines.map(line => `${line.text}\n`).join('')
  const runs = now.length > 0 ? commonText(joined(was), joined(now)) : []
  const restored = new Map<Line, Hidden[]>()
  let oldStart = 0
  let newStart = 0
  let j = 0
  for (const line of was) {
    for (const [offset, span] of line.hidden ?? []) {
      pushTo(restored, line, [offset, span])
      const run = runs[countLeading(runs, ([at]) => at <= oldStart + offset) - 1]
      const into = run ? oldStart + offset - run[0] : 0
      if (!run || (!keepsAll && (into > run[2] || run[2] === 0))) continue
      const position = run[1] + Math.min(into, run[2])
      while (j < now.length - 1 && position > newStart + (now[j] as Line).text.length)
        newStart += (now[j++] as Line).text.length + 1
      if (keepsAll || now[j]?.text) pushTo(restored, now[j] as Line, [position - newStart, span])
    }
    oldStart += line.text.length + 1
  }
  for (const [line, objects] of restored) insertObjects(line, objects)
}

type Hidden = readonly [offset: number, span: Span]

/** Inserts inline objects, which ascend by offset. */
function insertObjects(line: Line, objects: readonly Hidden[]): void {
  const parts = objects.flatMap(([offset, span], i) => [...sliced(line.spans, objects[i - 1]?.[0] ?? 0, offset), span])
  const { text, spans } = lineOf(parts.concat(sliced(line.spans, objects.at(-1)?.[0] ?? 0, Infinity)), line.block)
  Object.assign(line, { text, spans })
}
