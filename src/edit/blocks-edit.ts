/**
 * Turns an edit in an editor into changes of the stored text.
 *
 * An editor shows every stored character, but maybe not its marks or its block. It may also add fillers: lines that it
 * needs but that are not stored, such as a missing table cell. So its lines are compared with those it had before, and
 * only that difference is written.
 */

import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import { findLast } from '../core/collections/arrays'
import {
  type Block,
  compact,
  filtered,
  type Parent,
  paragraph,
  readShape,
  type Shape,
  sharedDepth,
  type Values,
} from './blocks'
import { changedLines, filler, type Line, type Span, sliced, storedLength } from './blocks-lines'
import { commonItems, commonText, commonValues, type Run } from './blocks-match'
import { isCell, tableIds } from './blocks-tables'
import { treesOf } from './blocks-tree'
import type { Changes } from './changes'

/** Carries a change from `was` to `now` over to the stored attributes, which may be more than the editor shows. */
function mergedAttrs(stored?: Values, was: Values = {}, now?: Values): Values {
  return { ...filtered(stored, name => !Object.hasOwn(was, name)), ...now }
}

function mergedShape(stored: Shape, was: Shape, now: Shape): Shape {
  // `squared` may have shortened a colspan or rowspan for display. The stored one must not be kept as a hidden
  // attribute.
  const shown = isCell(was.type) ? { ...was.attrs, colspan: 1, rowspan: 1 } : was.attrs
  const attrs = mergedAttrs(was.type === now.type || was.type === stored.type ? stored.attrs : {}, shown, now.attrs)
  return compact<Shape>({ type: was.type === now.type && stored.type !== 'tableRow' ? stored.type : now.type, attrs })
}

/** Returns the marks that differ between `was` and `now`, with null for removed ones. */
function changedMarks(stored: Values, was: Values, now: Values): Values {
  const changed: Record<string, Json> = {}
  for (const name of Object.keys({ ...was, ...now })) {
    const values = [stored[name], was[name], now[name]]
    if (valuesEqual(was[name], now[name])) continue
    changed[name] = now[name] ?? null
    // Quill's `script` also shows these two.
    if (name === 'script')
      for (const other of ['superscript', 'subscript']) if (stored[other]) changed[other] = now[other] ?? null
    if (!values.every(Boolean) || !isPlainObject(stored[name]) || Array.isArray(now[name])) continue
    const [a, b, c] = values.map(value =>
      name === 'link' && typeof value === 'string' ? { href: value } : isPlainObject(value) ? (value as Values) : {},
    )
    if (name !== 'embed') changed[name] = mergedAttrs(a, b, c)
    else if (b?.type === c?.type)
      changed[name] = { ...c, ...mergedShape(readShape(a) as Shape, b as Shape, c as Shape) }
  }
  return changed
}

/** Maps the depths of one block's parents to those of another's. */
function sameParents({ parents: a = [] }: Block, { parents: b = [] }: Block): Map<number, number> {
  if (a.length === 0 || b.length === 0) return new Map()
  const kinds = (parents: readonly Parent[]): unknown[] => parents.map(({ type }) => isCell(type) || type).reverse()
  // The plain search takes the square of the differences, for each line.
  const search = a.length + b.length > 40 ? commonValues : commonItems
  // Reversed, so that the outermost parents match first.
  return new Map(search(kinds(a), kinds(b)).map(([i, j]) => [a.length - 1 - i, b.length - 1 - j]))
}

/** Returns the id that each parent of a shown block has in the stored one. */
function storedIds(shown: Block, stored: Block): (string | undefined)[] {
  const ids: (string | undefined)[] = []
  if (stored.parents?.some(parent => parent.id))
    for (const [depth, storedDepth] of sameParents(shown, stored)) ids[depth] = stored.parents[storedDepth]?.id
  return ids
}

/**
 * Returns the block to store for a line that showed as `was` and shows as `now`. Hidden parents and attributes stay.
 *
 * @param ids the ids for the parents of `now`.
 */
function mergedBlock(stored: Block, was: Block, now: Block, ids: readonly string[] = []): Block {
  const shownAt = sameParents(stored, was)
  const keptAt = sameParents(was, now)
  const { parents: wanted = [], opens = 0 } = now
  const parents: Parent[] = []
  const opening: boolean[] = []
  let depth = 0
  const add = ({ type, attrs }: Shape): void => {
    opening.push(!ids[depth] && depth >= wanted.length - opens)
    parents.push(readShape({ type, attrs, id: ids[depth++] }) as Parent)
  }
  stored.parents?.forEach((parent, i, all) => {
    const shown = shownAt.get(i) ?? -1
    const kept = keptAt.get(shown)
    if (shown < 0) {
      opening.push(i >= all.length - (stored.opens ?? 0))
      parents.push(parent)
    } else if (kept !== undefined) {
      wanted.slice(depth, kept).forEach(add)
      add(mergedShape(parent, was.parents?.[shown] as Shape, wanted[kept] as Shape))
    }
  })
  wanted.slice(depth).forEach(add)
  const shape = mergedShape(stored, was, now)
  return compact<Block>({
    ...shape,
    parents,
    opens: parents.length - [...opening, true].indexOf(true),
    separate: (shape.type === now.type ? now : stored).separate,
  })
}

/** A range of text that an edit kept, within one old line and one new line. It may include their line feeds. */
type Piece = readonly [line: number, ...Run]

/**
 * Compares the lines of an editor before and after an edit. Pass whole top-level blocks, or one line if only its text
 * changed.
 *
 * @param stored the stored lines with the editor's fillers: the same texts as `older`.
 * @param caret where the edit ended, counted over `newer` with line feeds.
 * @returns changes from the start of the first line, and the lines that replace `stored`: one for each of `newer`.
 */
export function editOf(
  stored: readonly Line[],
  older: readonly Line[],
  newer: readonly Line[],
  caret?: number,
): readonly [changes: Changes, stored: Line[]] {
  const pieces = keptPieces(older, newer, caret)
  const blocks = blocksToStore(stored, older, newer, pieces)
  keepLineFeeds(stored, newer, blocks, pieces)
  const changes: Changes[number][] = []
  const push = (step: Changes[number], marks: Values = {}): void => {
    const last = changes.at(-1)
    if ('retain' in step && last && 'retain' in last && valuesEqual(last.marks ?? {}, marks))
      Object(last).retain += step.retain
    else changes.push(Object.keys(marks).length > 0 ? Object.assign(step, { marks }) : step)
  }
  let index = 0
  let offset = 0
  const deleteUpTo = (line: number, from: number): void => {
    let count = from - offset
    for (const each of stored.slice(index, line)) count += storedLength(each)
    if (count > 0) push({ delete: count })
    index = line
    offset = from
  }
  newer.forEach(({ text, spans }, j) => {
    let at = 0
    let ended: Line | undefined
    const insertUpTo = (to: number): void => {
      for (const span of sliced(spans, at, to))
        push({ insert: span.text }, typedMarks(span.marks, stored[index], older[index], offset))
    }
    for (const [i, from, to, length] of pieces[j] as Piece[]) {
      deleteUpTo(i, from)
      insertUpTo(to)
      const parts = [stored[i], older[i]].map(line => sliced((line as Line).spans, from, from + length))
      eachStretch([...parts, sliced(spans, to, to + length)], (retain, marks) =>
        push({ retain }, changedMarks(...(marks as [Values, Values, Values]))),
      )
      offset += length
      at = to + length
      if (at > text.length) {
        ended = stored[index++]
        offset = 0
      }
    }
    insertUpTo(text.length)
    const block = blocks[j]
    if (!block) return
    const mark = valuesEqual(block, paragraph) ? null : block
    if (!ended || ended.isFiller) push({ insert: '\n' }, mark ? { block } : {})
    else push({ retain: 1 }, valuesEqual(block, ended.block) ? {} : { block: mark })
  })
  deleteUpTo(stored.length, 0)
  // The empty step keeps the first lines from being skipped.
  const lines = changedLines(stored, [{ retain: 0 }, ...changes])[2].values()
  const last = changes.at(-1)
  if (last && 'retain' in last && !last.marks) changes.pop()
  return [changes, blocks.map(block => (block ? (lines.next().value as Line) : filler()))]
}

/**
 * New text with the mark of the character before it gets that mark as stored, such as a link with a title that the
 * editor hides.
 */
function typedMarks(marks: Values, stored: Line | undefined, shown: Line | undefined, offset: number): Values {
  if (offset === 0) return marks
  const [full, seen] = [stored, shown].map(line => sliced(line?.spans ?? [], offset - 1, offset)[0]?.marks)
  return Object.fromEntries(
    Object.entries(marks).map(([name, value]) => [name, (valuesEqual(value, seen?.[name]) && full?.[name]) || value]),
  )
}

/** Takes several formattings of one text, and visits each range in which none of them changes. */
function eachStretch(lists: readonly (readonly Span[])[], visit: (length: number, marks: Values[]) => void): void {
  for (const stacks = lists.map(spans => [...spans].reverse()); stacks[0]?.length; ) {
    const tops = stacks.map(stack => stack.pop() as Span)
    const length = Math.min(...tops.map(({ text }) => text.length))
    visit(
      length,
      tops.map(({ marks }) => marks),
    )
    tops.forEach((top, i) => stacks[i]?.push(...sliced([top], length, Infinity)))
  }
}

/** Returns true if the editor kept all lines, and changed the text of many. */
function editsManyLines(older: readonly Line[], newer: readonly Line[]): boolean {
  return (
    older.length === newer.length &&
    older.every(({ key }, i) => key !== undefined && key === newer[i]?.key) &&
    older.filter(({ text }, i) => text !== newer[i]?.text).length > 50
  )
}

/** Returns, for each new line, what it keeps of the old ones. */
function keptPieces(older: readonly Line[], newer: readonly Line[], caret = Infinity): Piece[][] {
  const pieces = newer.map((): Piece[] => [])
  const size = (line: Line | undefined): number => (line as Line).text.length + 1
  const joined = (lines: readonly Line[]): string => lines.map(line => `${line.text}\n`).join('')
  // Compared as one text, the edits of a replace-all would exceed the bound, and rewrite everything between them.
  if (editsManyLines(older, newer))
    return older.map((line, i) =>
      commonText(joined([line]), joined([newer[i] as Line])).flatMap<Piece>(run => (run[2] > 0 ? [[i, ...run]] : [])),
    )
  const same = commonItems(older, newer, (a, b) => a.key === b.key && a.text === b.text)
  let i = 0
  let j = 0
  let passed = 0
  for (const [oldEnd, newEnd] of [...same, [older.length, newer.length] as const]) {
    const a = joined(older.slice(i, oldEnd))
    const b = joined(newer.slice(j, newEnd))
    let oldStart = 0
    let newStart = 0
    for (let [from, to, left] of a && b ? commonText(a, b, Math.min(caret - passed, b.length - 1)) : [])
      while (left > 0) {
        while (from >= oldStart + size(older[i])) oldStart += size(older[i++])
        while (to >= newStart + size(newer[j])) newStart += size(newer[j++])
        const length = Math.min(left, oldStart + size(older[i]) - from)
        pieces[j]?.push([i, from - oldStart, to - newStart, length])
        from += length
        to += length
        left -= length
      }
    if (newEnd === newer.length) break
    pieces[newEnd] = [[oldEnd, 0, 0, size(newer[newEnd])]]
    passed += b.length + size(newer[newEnd])
    i = oldEnd + 1
    j = newEnd + 1
  }
  return pieces
}

/**
 * Gives each line the line feed that followed its last kept text, unless the line was split. So Enter at the end of a
 * line adds a whole line after it, and text typed there concurrently stays before the new line.
 */
function keepLineFeeds(
  stored: readonly Line[],
  newer: readonly Line[],
  blocks: readonly (Block | undefined)[],
  pieces: Piece[][],
): void {
  const lengthOf = (i: number): number => (stored[i] as Line).text.length
  const isLineFeed = ([i, from]: Piece): boolean => from === lengthOf(i)
  pieces.forEach((own, j) => {
    const [i, from = 0, , length = 0] = findLast(own, piece => !isLineFeed(piece)) ?? []
    if (i === undefined || from + length > lengthOf(i)) return
    let next = j + 1
    while (pieces[next]?.length === 0) next++
    const later = pieces[next]?.[0]
    if (later?.[0] === i && !isLineFeed(later)) return
    if (later?.[0] === i) pieces[next]?.shift()
    if (isLineFeed(own.at(-1) as Piece)) own.pop()
    own.push([i, lengthOf(i), (newer[j] as Line).text.length, 1])
  })
  // A cell keeps its last line feed at its end, or a concurrent column could separate a new line from its cell.
  pieces.forEach((own, j) => {
    const [i, from = 0, to = 0, length = 0] = own.at(-1) ?? []
    const { parents = [] } = blocks[j] ?? paragraph
    const isInCell = parents.at(-1)?.id && sharedDepth(parents, blocks[j + 1] ?? paragraph) === parents.length
    if (i === undefined || from + length <= lengthOf(i) || pieces[j + 1]?.length !== 0 || !isInCell) return
    own[own.length - 1] = [i, from, to, length - 1]
    pieces[j + 1] = [[i, lengthOf(i), (newer[j + 1] as Line).text.length, 1]]
  })
}

/** Returns the block to store for each new line, or undefined if it remains a filler. */
function blocksToStore(
  stored: readonly Line[],
  older: readonly Line[],
  newer: readonly Line[],
  pieces: readonly (readonly Piece[])[],
): (Block | undefined)[] {
  let next = 0
  let isBetween = false
  // A new line inherits its block from the old line of its first kept character, or else from the line that it was
  // inserted into.
  const heirs = newer.map((line, j) => {
    const first = pieces[j]?.[0]
    const last = pieces[j]?.at(-1)
    const i = first?.[0] ?? next
    const isEnded = !!last && last[2] + last[3] > line.text.length
    const follows = i === next
    if (last) {
      next = last[0] + Number(isEnded)
      isBetween = isEnded
    }
    const { block, isFiller } = stored[i] ?? filler()
    const was = older[i]?.block ?? paragraph
    const isSame = isEnded && next === i + 1 && valuesEqual(was, line.block) && !(isFiller && line.text)
    return { line, i, block: isFiller ? was : block, was, isFiller, isSame, follows, isBetween, isNew: !first }
  })
  // The previous line decides if a line starts a container.
  const isTouched = heirs.map(({ isSame, follows }, j) => !isSame || !follows || heirs[j - 1]?.isSame === false)
  const isReshaped = isTouched.includes(true) || older.length !== newer.length
  const hasTables = newer.some(({ block }) => block.parents?.some(({ type }) => type.startsWith('table')))
  const hasIds = hasTables || stored.some(({ block }) => block.parents?.some(parent => parent.id))
  const inTables = isReshaped && hasIds ? heirs : []
  const oldIds = new Map(inTables.map(({ line, block, isNew }) => [line, isNew ? [] : storedIds(line.block, block)]))
  const ids = tableIds(treesOf(inTables.map(({ line }) => line)), (line, depth) => oldIds.get(line)?.[depth])
  let isAfterFiller = false
  return heirs.map(({ line, i, block, was, isFiller, isSame, isBetween, isNew }, j) => {
    const isSplit = heirs[j - 1]?.i === i
    const isWritten = isTouched[j] || ids.has(line) || isAfterFiller
    isAfterFiller = false
    if (isFiller && isSame) {
      const isPadding = isCell(was.parents?.at(-1)?.type)
      const isNeeded = isPadding
        ? heirs[j + 1]?.isNew
        : j + 1 < heirs.length && (isWritten || isTouched[j + 1] || ids.has(newer[j + 1] as Line))
      if (!isNeeded && !(isSplit && (isPadding || valuesEqual(newer[j - 1]?.block, was)))) return undefined
      isAfterFiller = true
    } else if (!isWritten) return block
    if ([line.block, was, block].every(each => valuesEqual(paragraph, each))) return paragraph
    // A new line before a hidden container, such as a footnote, stays outside of it.
    const isOutside = isBetween && !was.parents && !sharedDepth(stored[i - 1]?.block.parents ?? [], block)
    const base = isNew ? { ...(isOutside ? was : block), type: was.type, attrs: {} } : block
    return mergedBlock(isSplit ? { ...base, opens: 0, separate: false } : base, was, line.block, ids.get(line))
  })
}
