/**
 * Turns one ProseMirror content into another in small steps, so that node views, decorations and selections survive.
 *
 * Steps run from the end to the start, which keeps the old positions valid.
 */

import { Fragment, Mark, type Node, Slice } from 'prosemirror-model'
import {
  AddMarkStep,
  AddNodeMarkStep,
  AttrStep,
  RemoveMarkStep,
  RemoveNodeMarkStep,
  ReplaceAroundStep,
  ReplaceStep,
  type Step,
  type Transform,
} from 'prosemirror-transform'
import { commonItems, commonText } from '../blocks-match'
import { bulkStep } from './prosemirror-bulk'
import { isContainer, unitsOf } from './prosemirror-lines'

/** Blocks at a position. `lineAt` returns the stored line at a position, which distinguishes equal nodes. */
type Side = readonly [content: Fragment, at: number, lineAt: (position: number) => unknown]

/** The start and end of a range, as ProseMirror positions. */
export type Range = readonly [from: number, to: number]

/** A block, its position, and the first stored line in it. */
type Child = { readonly node: Node; readonly at: number; readonly line: unknown }

/** The old and the new inline content at a position. */
export type InlinePatch = { readonly at: number; readonly older: Fragment; readonly newer: Fragment }

/** Takes steps, to apply them or to collect them. */
type Target = { readonly doc: Node; step(step: Step): unknown }

/** More steps than this are applied as one. */
const stepsMax = 100

/** Replaces a range, exactly or not at all. */
export function replace(tr: Target, from: number, to: number, content: Fragment): void {
  if (from < to || content.size > 0) tr.step(new ReplaceStep(from, to, new Slice(content, 0, 0)))
}

/** Changes inline content. The patches ascend by position. */
export function patchInline(tr: Transform, patches: readonly InlinePatch[]): void {
  const { doc } = tr
  const steps: Step[] = []
  const target: Target = { doc, step: step => steps.push(step) }
  const stack = [...patches].reverse()
  for (const { at, older, newer } of stack) inlineSteps(target, at, older, newer)
  applySteps(tr, steps, () => {
    const from = doc.inlineContent ? 0 : doc.resolve((patches[0] as InlinePatch).at).before(1)
    const to = doc.inlineContent ? doc.content.size : doc.resolve((stack[0] as InlinePatch).at).after(1)
    return bulkStep(from, to, withPatches(doc.cut(from, to), from, stack).content, steps)
  })
}

/** Changes blocks. May throw if the schema forbids an intermediate state. */
export function patchBlocks(tr: Transform, older: Side, newer: Side): void {
  const steps: Step[] = []
  const content = blockSteps({ doc: tr.doc, step: step => steps.push(step) }, older, newer)
  applySteps(tr, steps, () => bulkStep(older[1], older[1] + older[0].size, content, steps))
}

function applySteps(tr: Transform, steps: readonly Step[], asOne: () => Step): void {
  for (const step of steps.length > stepsMax ? [asOne()] : steps) tr.step(step)
}

/** Applies the patches inside a node whose content is at `start`, and takes them from the end of `stack`. */
function withPatches(node: Node, start: number, stack: InlinePatch[]): Node {
  const { content } = node
  const hasPatch = (): boolean => (stack.at(-1)?.at ?? Infinity) <= start + content.size
  if (node.isLeaf || !hasPatch()) return node
  const children: Node[] = []
  const add = (child: Node): void => void children.push(child)
  if (node.inlineContent) {
    let done = 0
    while (hasPatch()) {
      const { at, older, newer } = stack.pop() as InlinePatch
      if (older.size === content.size) return node.copy(newer)
      content.cut(done, at - start).forEach(add)
      newer.forEach(add)
      done = at - start + older.size
    }
    content.cut(done).forEach(add)
  } else content.forEach((child, offset) => void add(withPatches(child, start + offset + 1, stack)))
  return node.copy(Fragment.from(children.slice()))
}

function inlineSteps(tr: Target, at: number, older: Fragment, newer: Fragment): Fragment {
  if ([older, newer].some(({ content }) => content.some(node => !node.isLeaf))) {
    rangeStep(tr, at, older, newer)
    return newer
  }
  const was = unitsOf(older)
  const now = unitsOf(newer)
  if (was === now) {
    markupSteps(tr, at, older, newer)
    return newer
  }
  let oldEnd = older.size
  let newEnd = newer.size
  for (const [from, to, length] of commonText(was, now).reverse()) {
    replace(tr, at + from + length, at + oldEnd, newer.cut(to + length, newEnd))
    markupSteps(tr, at + from, older.cut(from, from + length), newer.cut(to, to + length))
    oldEnd = from
    newEnd = to
  }
  return newer
}

/** Changes the marks and inline nodes of content whose text stays. */
function markupSteps(tr: Target, at: number, older: Fragment, newer: Fragment): void {
  let index = 0
  let oldStart = at
  newer.forEach((node, offset) => {
    const start = at + offset
    for (let from = start; from < start + node.nodeSize; ) {
      const old = older.child(index)
      const to = Math.min(oldStart + old.nodeSize, start + node.nodeSize)
      if (old.type !== node.type) replace(tr, from, to, newer.cut(from - at, to - at))
      else if (!old.sameMarkup(node)) {
        attrSteps(tr, from, old, node)
        // Marks of one type have an order.
        for (const mark of old.marks) tr.step(new RemoveMarkStep(from, to, mark))
        for (const mark of node.marks) tr.step(new AddMarkStep(from, to, mark))
      }
      if (to === oldStart + old.nodeSize) {
        oldStart = to
        index++
      }
      from = to
    }
  })
}

function attrSteps(tr: Target, at: number, older: Node, { attrs }: Node): void {
  for (const name in attrs) if (older.attrs[name] !== attrs[name]) tr.step(new AttrStep(at, name, attrs[name]))
}

/** Replaces what lies between the first and the last difference. For a split or a join, that is only the boundary. */
function rangeStep(tr: Target, at: number, older: Fragment, newer: Fragment): void {
  const start = older.findDiffStart(newer)
  const end = older.findDiffEnd(newer)
  if (start === null || !end) return
  const overlap = Math.max(start - Math.min(end.a, end.b), 0)
  tr.step(new ReplaceStep(at + start, at + end.a + overlap, tr.doc.copy(newer).slice(start, end.b + overlap)))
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

function childrenOf([content, start, lineAt]: Side): Child[] {
  const all: Child[] = []
  content.forEach((node, offset) => {
    let first = start + offset + 1
    for (let inner = node; isContainer(inner); inner = inner.child(0)) first++
    all.push({ node, at: start + offset, line: lineAt(first) })
  })
  return all
}

/** Returns the indices of the old and new blocks that continue each other, descending to `[-1, -1]`. */
function pairsOf(older: readonly Child[], newer: readonly Child[]): [number, number][] {
  const indices = new Map(older.map(({ line }, i) => [line, i]))
  const texts = (list: readonly Child[]): string[] => list.map(({ node }) => node.textContent)
  const pairs: [number, number][] = []
  let oldEnd = older.length
  let newEnd = newer.length
  for (let j = newEnd - 1; j >= -1; j--) {
    const i = j < 0 ? j : (indices.get(newer[j]?.line) ?? oldEnd)
    if (i >= oldEnd) continue
    // A format of many lines may arrive together with a new line. Their texts then identify them.
    if (oldEnd - i !== newEnd - j && Math.min(oldEnd - i, newEnd - j) > 2)
      for (const [x, y] of commonItems(texts(older.slice(i + 1, oldEnd)), texts(newer.slice(j + 1, newEnd))).reverse())
        pairs.push([i + 1 + x, j + 1 + y])
    pairs.push([i, j])
    oldEnd = i
    newEnd = j
  }
  return pairs
}

/** The result has the old node for each unchanged block, because the view finds its node views by identity. */
function blockSteps(tr: Target, older: Side, newer: Side): Fragment {
  const patched = ({ node: was, at }: Child, { node: now, at: newAt }: Child): Node => {
    if (was.eq(now)) return was
    const end = at + was.nodeSize
    if (was.type === now.type) {
      if (!was.sameMarkup(now)) attrSteps(tr, at, was, now)
      if (!Mark.sameSet(was.marks, now.marks)) {
        for (const mark of was.marks) tr.step(new RemoveNodeMarkStep(at, mark))
        for (const mark of now.marks) tr.step(new AddNodeMarkStep(at, mark))
      }
    } else if (was.isLeaf || now.isLeaf || !now.type.validContent(was.content)) {
      replace(tr, at, end, Fragment.from(now))
      return now
    } else tr.step(new ReplaceAroundStep(at, end, at + 1, end - 1, new Slice(Fragment.from(now.copy()), 0, 0), 1, true))
    return now.copy(
      now.isTextblock
        ? inlineSteps(tr, at + 1, was.content, now.content)
        : blockSteps(tr, [was.content, at + 1, older[2]], [now.content, newAt + 1, newer[2]]),
    )
  }
  const a = childrenOf(older)
  const b = childrenOf(newer)
  const nodes = b.map(child => child.node)
  const fragment = (list: readonly Child[]): Fragment => Fragment.from(list.map(child => child.node))
  let end = older[1] + older[0].size
  for (const [i, j] of pairsOf(a, b)) {
    if (a.length - i !== b.length - j)
      rangeStep(tr, a[i + 1]?.at ?? end, fragment(a.splice(i + 1)), fragment(b.splice(j + 1)))
    while (a.length > Math.max(i, 0)) {
      const was = a.pop() as Child
      const now = b.pop() as Child
      nodes[b.length] = patched(was, now)
      end = was.at
    }
  }
  return Fragment.from(nodes)
}
