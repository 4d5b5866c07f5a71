/**
 * Turns one ProseMirror content into another in small steps, so that node views, decorations and selections survive.
 *
 * Steps run from the end to the start, which keeps the old positions valid.
 */

import { Fragment, type Node, Slice } from 'prosemirror-model'
import { ReplaceAroundStep, ReplaceStep, type Step, type Transform } from 'prosemirror-transform'
import { commonItems, commonText } from '../blocks-match'
import { isContainer, unitsOf } from './prosemirror-lines'

/** Blocks at a position. `lineAt` returns the stored line at a position, which distinguishes equal nodes. */
type Side = readonly [content: Fragment, at: number, lineAt: (position: number) => unknown]

/** The start and end of a range, as ProseMirror positions. */
export type Range = readonly [from: number, to: number]

/** Replaces a range, exactly or not at all. */
export function replace(tr: Transform, from: number, to: number, content: Fragment): void {
  if (from < to || content.size > 0) tr.step(new ReplaceStep(from, to, new Slice(content, 0, 0)))
}

/** Changes the inline content at a position. */
export function patchInline(tr: Transform, at: number, older: Fragment, newer: Fragment): void {
  if ([older, newer].some(({ content }) => content.some(node => node.childCount)))
    return void patchRange(tr, at, older, newer)
  let oldEnd = older.size
  let newEnd = newer.size
  for (const [from, to, length] of commonText(unitsOf(older), unitsOf(newer)).reverse()) {
    replace(tr, at + from + length, at + oldEnd, newer.cut(to + length, newEnd))
    const was = older.cut(from, from + length)
    const now = newer.cut(to, to + length)
    if (!was.eq(now))
      now.forEach((node, offset) => {
        const start = at + from + offset
        const end = at + from + offset + node.nodeSize
        for (const old of was.cut(offset, offset + node.nodeSize).content) {
          if (old.sameMarkup(node)) continue
          if (old.type !== node.type) replace(tr, start, end, Fragment.from(node))
          else patchAttrs(tr, start, old, node)
          // Marks of one type have an order.
          for (const mark of old.marks) tr.removeMark(start, end, mark)
          for (const mark of node.marks) tr.addMark(start, end, mark)
        }
      })
    oldEnd = from
    newEnd = to
  }
}

function patchAttrs(tr: Transform, at: number, older: Node, newer: Node): void {
  for (const [name, value] of Object.entries(newer.attrs))
    if (older.attrs[name] !== value) tr.setNodeAttribute(at, name, value)
}

/** Replaces what lies between the first and the last difference. For a split or a join, that is only the boundary. */
function patchRange(tr: Transform, at: number, older: Fragment, newer: Fragment): void {
  const start = older.findDiffStart(newer)
  const end = older.findDiffEnd(newer)
  if (start === null || !end) return
  const overlap = Math.max(start - Math.min(end.a, end.b), 0)
  const step = new ReplaceStep(at + start, at + end.a + overlap, tr.doc.copy(newer).slice(start, end.b + overlap))
  if (!stepTo(tr, step, at, newer)) replace(tr, at, at + older.size, newer)
}

/** Applies a step and returns true, but only if the resulting document has `content` at the position `at`. */
function stepTo(tr: Transform, step: Step, at: number, content: Fragment): boolean {
  return (
    !!step
      .apply(tr.doc)
      .doc?.slice(at, at + content.size)
      .content.eq(content) && !!tr.step(step)
  )
}

/** Wraps, lifts or indents blocks without replacing them. Returns false if the change is of another kind. */
export function rewrap(tr: Transform, at: number, older: Fragment, newer: Fragment, was: Range, now: Range): boolean {
  const start = older.findDiffStart(newer)
  const end = older.findDiffEnd(newer)
  if (start === null || !end) return true
  const from = Math.min(start, was[0] - at, now[0] - at)
  const rest = Math.min(older.size - end.a, older.size - was[1] + at, newer.size - now[1] + at)
  const insert = now[0] - at - from
  try {
    const target = tr.doc.copy(newer)
    // Inverting a step that drops the new wrappers yields them as a slice.
    const { slice } = new ReplaceAroundStep(from, newer.size - rest, now[0] - at, now[1] - at, Slice.empty, 0).invert(
      target,
    )
    return stepTo(tr, new ReplaceAroundStep(at + from, at + older.size - rest, ...was, slice, insert), at, newer)
  } catch {
    // The blocks are not siblings.
    return false
  }
}

/** Changes blocks. Throws if the schema forbids an intermediate state. */
export function patchBlocks(tr: Transform, older: Side, newer: Side): void {
  type Child = { readonly node: Node; readonly at: number; readonly line: unknown }
  const children = ([content, start, lineAt]: Side): Child[] => {
    const all: Child[] = []
    content.forEach((node, offset) => {
      let first = start + offset + 1
      for (let inner = node; isContainer(inner); inner = inner.child(0)) first++
      all.push({ node, at: start + offset, line: lineAt(first) })
    })
    return all
  }
  const patch = ({ node: was, at }: Child, { node: now, at: newAt }: Child): void => {
    if (was.eq(now)) return
    if (was.type !== now.type) {
      if (was.isLeaf || now.isLeaf || !now.type.validContent(was.content))
        return void replace(tr, at, at + was.nodeSize, Fragment.from(now))
      tr.setNodeMarkup(at, now.type, now.attrs)
    } else if (!was.sameMarkup(now)) patchAttrs(tr, at, was, now)
    if (now.isTextblock) patchInline(tr, at + 1, was.content, now.content)
    else patchBlocks(tr, [was.content, at + 1, older[2]], [now.content, newAt + 1, newer[2]])
  }
  const a = children(older)
  const b = children(newer)
  const fragment = (list: readonly Child[]): Fragment => Fragment.from(list.map(child => child.node))
  let end = older[1] + older[0].size
  for (const [i, j] of [...commonItems(a, b, (x, y) => x.line === y.line).reverse(), [-1, -1] as const]) {
    const gone = a.splice(i + 1)
    const added = b.splice(j + 1)
    if (gone.length !== added.length) patchRange(tr, gone[0]?.at ?? end, fragment(gone), fragment(added))
    else while (gone.length > 0) patch(gone.pop() as Child, added.pop() as Child)
    if (i < 0) return
    end = (a[i] as Child).at
    patch(a.pop() as Child, b.pop() as Child)
  }
}
