/**
 * Holds the stored lines next to the lines of a ProseMirror document, and translates changes of either.
 *
 * An edit within a line looks at that line. Any other edit looks at the blocks between the nearest top-level lines of
 * text.
 */

import { type ContentMatch, Fragment, type Node } from 'prosemirror-model'
import type { EditorState, Transaction } from 'prosemirror-state'
import { Mapping, StepMap } from 'prosemirror-transform'
import { findLastIndex } from '../../core/collections/arrays'
import { paragraph } from '../blocks'
import { changedLines, filler, type Line, lineAt, lineStart, withoutFillers } from '../blocks-lines'
import { editLines, splice, type ValidEnds, withoutRange } from '../blocks-mirror'
import type { Changes } from '../changes'
import { built } from './prosemirror-build'
import {
  endOf,
  lineAround,
  lineIndex,
  positionIn,
  readLine,
  type ShownLine,
  shownLine,
  shownLines,
  unitsOf,
} from './prosemirror-lines'
import type { Translator } from './prosemirror-schema'
import { type InlinePatch, patchBlocks, patchInline, type Range, replace, rewrap } from './prosemirror-steps'

/** The stored and the displayed lines of one editor. */
export interface Mirror {
  /** Returns the changes for a transaction of the user. */
  readonly read: (tr: Transaction) => Changes
  /**
   * Notes an empty last block that a plugin added or changed, to store it once the user edits it. Returns false if it
   * is stored.
   */
  readonly keepTail: (tr: Transaction) => boolean
  /** Returns a transaction that shows changes of the store. */
  readonly show: (state: EditorState, changes: Changes) => Transaction
  /**
   * Redraws the edited blocks as other users see them. With `isForeign`, for a document of unknown origin, redraws
   * everything.
   */
  readonly settle: (state: EditorState, isForeign: boolean) => Transaction | undefined
  readonly toStored: (position: number) => number
  readonly toShown: (position: number) => number
  /** Returns the ranges of the blocks that stand in for another type, and that type. */
  readonly standIns: () => (readonly [from: number, to: number, type: string])[]
}

/** Starts with the content of the store. Call `settle` first. */
export function mirror(schema: Translator, content: Changes): Mirror {
  let lines = changedLines([], content)[2]
  let shown: ShownLine[] = []
  let settled: ValidEnds | undefined
  let hasTail = false

  const isBorder = (i: number): boolean => {
    const line = lines[i] as Line
    const { node, block } = shown[i] as ShownLine
    return (
      !line.isFiller &&
      !line.block.parents &&
      !block.parents &&
      node.isTextblock &&
      !schema.isCode(line.block.type) &&
      !schema.isCode(block.type) &&
      !unitsOf(node.content).includes('\n')
    )
  }

  /** Widens a range of lines to top-level blocks that do not depend on their neighbours. Adds their positions. */
  function widened(doc: Node, first: number, last: number): readonly [number, number, number, number] {
    let [from, to] = lines.length === shown.length ? [first, last] : [0, shown.length]
    while (from > 0 && !isBorder(from - 1)) from--
    while (to < shown.length && !isBorder(to)) to++
    const before = shown[from - 1]
    const after = shown[to]
    return [from, to, before ? endOf(before) + 1 : 0, after ? after.at - 1 : doc.content.size]
  }

  const readBlocks = (doc: Node, start: number, end: number): ShownLine[] =>
    doc.inlineContent ? shownLines(schema, [doc], -1) : shownLines(schema, doc.content.cut(start, end).content, start)

  /** Replaces shown lines, and moves the later ones by `growth` positions. */
  function update(from: number, to: number, now: ShownLine[], growth: number): void {
    for (let i = to; i < shown.length; i++) (shown[i] as ShownLine).at += growth
    splice(shown, [from, to], now)
  }

  /** Shows `changed` in place of some lines. */
  function redraw(state: EditorState, first: number, last: number, changed: Line[], isWhole = false): Transaction {
    const { doc } = state
    const [from, to, start, end] = isWhole ? widened(doc, 0, shown.length) : widened(doc, first, last)
    const isLast = to === shown.length
    const stored = withoutFillers(lines.slice(from, first).concat(changed, lines.slice(last, isLast ? undefined : to)))
    let { tr } = state
    if (doc.inlineContent) {
      patchInline(tr, [{ at: 0, older: doc.content, newer: schema.inlineOf(stored[0]?.spans ?? [], doc.type) }])
      lines = stored
      shown = readBlocks(tr.doc, 0, 0)
      return tr
    }
    const matchAt = (position: number): ContentMatch => doc.contentMatchAt(doc.resolve(position).index(0))
    const result = built(schema, stored, doc.type, matchAt(start), isLast)
    if (!isLast && result.match !== matchAt(end)) return redraw(state, first, last, changed, true)
    const tail = isLast && hasTail && lines.at(-1)?.isFiller && doc.lastChild
    const before = result.nodes.at(-1) ?? shown[from - 1]?.node
    if (tail && !tail.childCount && tail.type !== before?.type && result.match?.matchType(tail.type)) {
      result.nodes.push(tail)
      result.lines.push(lines.at(-1) as Line)
    }
    const wanted = Fragment.from(result.nodes)
    const now = shownLines(schema, result.nodes, start)
    const finder = (all: ShownLine[], own: Line[]) => (position: number) => all[0] && own[lineIndex(all, position)]
    const moved = rewrapped(shown.slice(from, to), now)
    const current = doc.content.cut(start, end)
    let isPatched = false
    try {
      if (!current.eq(wanted) && (!moved || !rewrap(tr, start, current, wanted, ...moved)))
        patchBlocks(tr, [current, start, finder(shown, lines)], [wanted, start, finder(now, result.lines)])
      isPatched = tr.doc.content.cut(start, end + growthOf(tr)).eq(wanted)
    } catch {
      // The single replacement below has no invalid intermediate states.
    }
    if (!isPatched) {
      tr = state.tr
      replace(tr, start, end, wanted)
    }
    splice(lines, [from, isLast ? lines.length : to], result.lines)
    update(from, to, now, growthOf(tr))
    return tr
  }

  return {
    read(tr) {
      const [start, end] = changedRange(tr)
      const growth = growthOf(tr)
      let [from] = lineAround(shown, start)
      let to = from + 1
      const line = shown[from] as ShownLine
      const isWithin = line.content.size > 0 && line.at <= start && end <= endOf(line)
      const slice = isWithin ? tr.doc.slice(line.at, endOf(line) + growth) : undefined
      const isInline =
        slice?.content.firstChild?.isInline && !unitsOf(slice.content).includes('\n') && !lines[from]?.isFiller
      let older: Line[] = [readLine(schema, line)]
      let newer: ShownLine[]
      if (isInline) newer = [shownLine({ ...line, content: slice.content }, line.block)]
      else {
        const range = widened(tr.before, from, lineAround(shown, end)[0] + 1)
        ;[from, to] = range
        newer = readBlocks(tr.doc, range[2], range[3] + growth)
        // A format has a step for each line, and none of them moves a position.
        const mapping = new Mapping(tr.mapping.maps.filter(map => map !== StepMap.empty))
        older = shown.slice(from, to).map(old => {
          const { pos, deleted } = mapping.mapResult(endOf(old), old.node.isLeaf ? -1 : 1)
          return readLine(schema, old, deleted || pos)
        })
      }
      const [index, offset] = newer[0] ? lineAround(newer, end + growth) : [0, 0]
      const keyed = newer.map(now => readLine(schema, now, isInline ? undefined : endOf(now)))
      const unsettled = withoutRange(settled, [from, to], lines.length)
      const changes = editLines(lines, [from, to], older, keyed, lineStart(keyed, index) + offset)
      if (!isInline || changes.some(step => 'retain' in step && step.marks)) settled = unsettled
      update(from, to, newer, growth)
      return changes
    },
    keepTail(tr) {
      const { doc } = tr
      const growth = growthOf(tr)
      if (growth !== 2 && (growth || !lines.at(-1)?.isFiller)) return false
      const tail = readBlocks(doc, doc.content.size - 2, doc.content.size)
      hasTail = true
      const range = [shown.length - Number(growth === 0), shown.length] as const
      splice(lines, range, [filler()])
      splice(shown, range, tail)
      return true
    },
    show(state, changes) {
      const { tr } = state
      if (changes.length === 0) return tr
      const [from, to, changed] = changedLines(lines, changes)
      const patches = new Map<number, InlinePatch>()
      const isInline =
        changed.length === to - from &&
        changed.every((line, i) => {
          const old = lines[from + i] as Line
          const view = shown[from + i]
          if (line === old) return true
          // How a line shows may depend on whether it is empty.
          if (!view?.content.size || !line.text || old.isFiller || old.block !== line.block) return false
          const content = schema.inlineOf(line.spans, view.node.type)
          patches.set(from + i, { at: view.at, older: view.content, newer: content })
          return view.node.type.validContent(content)
        })
      if (!isInline) return redraw(state, from, to, changed)
      patchInline(tr, [...patches.values()])
      let growth = 0
      const now = shown.slice(from, to).map(({ at, content, node, block }, i) => {
        const line = shownLine({ at: at + growth, content: patches.get(from + i)?.newer ?? content, node }, block)
        growth += line.content.size - content.size
        return line
      })
      splice(lines, [from, to], changed)
      update(from, to, now, growth)
      return tr
    },
    settle(state, isForeign) {
      if (isForeign) {
        lines = withoutFillers(lines)
        shown = []
        settled = [0, 0]
      }
      if (!settled) return undefined
      const from = settled[0]
      const to = lines.length - settled[1]
      settled = undefined
      return redraw(state, from, to, lines.slice(from, to))
    },
    toStored(position) {
      const [index, offset] = shown[0] ? lineAround(shown, position) : [0, 0]
      return lineStart(lines, index) + offset
    },
    toShown(position) {
      const [index, offset] = lineAt(lines, position)
      const line = shown[index] ?? shown.at(-1)
      return line ? positionIn(line, offset) : 0
    },
    standIns: () =>
      shown.flatMap((line, i) => {
        const { type } = (lines[i] as Line).block
        return type === line.block.type || type === paragraph.type
          ? []
          : [[line.at - 1, endOf(line) + 1, type] as const]
      }),
  }
}

/** Returns the old and new range of the lines whose depth changed, if the number of lines stayed. */
function rewrapped(older: ShownLine[], newer: ShownLine[]): readonly [Range, Range] | undefined {
  const isMoved = ({ block }: ShownLine, i: number): boolean =>
    block.parents?.length !== newer[i]?.block.parents?.length
  const first = older.findIndex(isMoved)
  const last = findLastIndex(older, isMoved)
  const rangeIn = (lines: ShownLine[]): Range => {
    const line = lines[last] as ShownLine
    return [(lines[first] as ShownLine).at - 1, endOf(line) + Number(!line.node.isLeaf)]
  }
  return older.length === newer.length && first >= 0 ? [rangeIn(older), rangeIn(newer)] : undefined
}

/** Returns by how many positions a transaction lengthens the document. */
export function growthOf(tr: Transaction): number {
  return tr.doc.content.size - tr.before.content.size
}

/** Returns the range of the old document that a transaction touched. A step of an unknown kind touches everything. */
function changedRange({ steps, docs, before }: Transaction): readonly [number, number] {
  let start = before.content.size
  let rest = before.content.size
  steps.forEach((step, i) => {
    const { size } = (docs[i] as Node).content
    const {
      pos,
      from = pos ?? 0,
      to = pos === undefined ? size : pos + 1,
    } = step as { pos?: number; from?: number; to?: number }
    start = Math.min(start, from)
    rest = Math.min(rest, size - to)
  })
  return [start, before.content.size - rest]
}
