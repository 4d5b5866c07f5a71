/**
 * The spans of a rich text. They are kept in a tree, so that a version replaces only those that its changes touch.
 */
import { type Json, valuesEqual } from '../../../codec/value'
import { type BTree, type BTreeNode, bTree, bTreeGet, type Measure, treeOf } from '../../../core/collections/b-tree'
import { rootOf } from '../../../core/collections/b-tree-node'
import { bTreeSearch, type Found } from '../../../core/collections/b-tree-search'
import { spliceNode } from '../../../core/collections/b-tree-splice'
import { lazyArray } from '../../../core/collections/lazy-array'
import { textBetween } from '../text/text-value'
import { formatsIn, type Marks, marksFrom, marksOf, noMarks } from './mark-lookup'
import { type Cached, cached } from './rich-cache'
import { type RichChange, richChanges } from './rich-changes'
import type { RichTextState } from './rich-state'

/** A piece of text with one formatting. */
export interface RichSpan<Marks = Readonly<Record<string, Json>>> {
  readonly text: string
  /** The marks, sorted by name. Empty for unformatted text. */
  readonly marks: Marks
}

type SpanTree = BTree<RichSpan, number>

interface Spans {
  readonly tree: SpanTree
  readonly array: readonly RichSpan[]
}

const lengths: Measure<RichSpan, number> = { zero: 0, of: span => span.text.length, plus: (a, b) => a + b }

/**
 * Up to this length the spans are a plain array, which `structuredClone` accepts. Copying it costs less than the rest
 * of an edit.
 */
const plainMax = 10_000

/** Returns the spans of a state, from those of an earlier version if possible. */
export function spansOf(state: RichTextState): readonly RichSpan[] {
  return cached(state, 'spans', computed).array
}

function computed(state: RichTextState, base: Cached<Spans> | undefined): Spans {
  const tree = base === undefined ? buildSpans(state) : patched(base.value.tree, richChanges(base.state, state), state)
  return tree === base?.value.tree ? base.value : { tree, array: arrayOf(tree) }
}

function arrayOf(tree: SpanTree): readonly RichSpan[] {
  const { root } = tree
  if (root.count > plainMax)
    return lazyArray({
      length: root.count,
      at: i => bTreeGet(tree, i) as RichSpan,
      chunks: visit => eachLeaf(root, visit),
    })
  const leaves: (readonly RichSpan[])[] = []
  eachLeaf(root, leaf => leaves.push(leaf))
  return Object.freeze(([] as RichSpan[]).concat(...leaves))
}

function eachLeaf(
  { height, items, kids }: BTreeNode<RichSpan, number>,
  visit: (spans: readonly RichSpan[]) => void,
): void {
  if (height === 0) visit(items)
  else for (const child of kids) eachLeaf(child, visit)
}

/** A span without its text, and the old span if it is that one. */
interface Part {
  readonly length: number
  readonly marks: Marks
  readonly span?: RichSpan | undefined
}

function append(parts: Part[], part: Part): void {
  const last = parts.at(-1)
  if (last === undefined || !valuesEqual(last.marks, part.marks)) parts.push(part)
  else parts[parts.length - 1] = { length: last.length + part.length, marks: last.marks }
}

/** Takes the texts from the state: cutting an old text would copy all of it. */
function withTexts(parts: readonly Part[], [text]: RichTextState, start: number): RichSpan[] {
  let at = start
  return parts.map(({ length, marks, span }) => {
    at += length
    return span ?? Object.freeze({ text: textBetween(text, at - length, at), marks })
  })
}

function buildSpans(state: RichTextState): SpanTree {
  const parts: Part[] = []
  for (const { from, to, winners } of formatsIn(state, 0, state[0].root.visible))
    append(parts, { length: to - from, marks: marksFrom(winners) })
  return bTree(lengths, withTexts(parts, state, 0))
}

/** Applies changes to spans. Those that they do not touch stay the same objects. O(log n) for each change. */
function patched(old: SpanTree, changes: readonly RichChange[], state: RichTextState): SpanTree {
  const { count, sum } = old.root
  /** The old span that has a unit, with its index and its start. Behind the text, the end. */
  const find = (unit: number): { readonly index: number; readonly before: number; readonly item?: RichSpan } =>
    bTreeSearch(old, length => length > unit) ?? { index: count, before: sum }
  let { root } = old
  // The offset in the old text.
  let at = 0
  for (let i = 0; i < changes.length; ) {
    // 1. A window begins with the span of the last unit before a change, which may have to join what follows.
    const skipped = plainLength(changes[i] as RichChange)
    if (skipped > 0) i++
    const start = at + skipped
    const first = find(start - 1)
    const parts: Part[] = []
    const keep = (end: number, changed?: Marks): void => {
      while (at < end) {
        const { before, item: span } = find(at) as Found<RichSpan, number>
        const length = Math.min(before + span.text.length, end) - at
        const marks = changed ? marksOf(new Map(Object.entries({ ...span.marks, ...changed }))) : span.marks
        append(parts, { length, marks, span: !changed && length === span.text.length ? span : undefined })
        at += length
      }
    }
    at = first.before
    keep(start)
    // 2. It takes all changes whose windows would overlap it.
    for (let step = changes[i]; step !== undefined; step = changes[++i]) {
      if ('insert' in step) append(parts, { length: step.insert.length, marks: step.marks ?? noMarks })
      else if ('delete' in step) at += step.delete
      else if (step.marks === undefined && find(at + step.retain - 1).before > at) break
      else keep(at + step.retain, step.marks)
    }
    // 3. It ends with the span of the first unit after them.
    const [end, last] = [at, find(at)]
    keep(last.before + (last.item?.text.length ?? 0))
    at = end
    const spans = withTexts(parts, state, first.before + root.sum - sum)
    const dropped = Math.min(last.index + 1, count) - first.index
    // The shortcut of `bTreeSplice` for one leaf would add bytes, and save little beside the copy of the array.
    root = rootOf(lengths, spliceNode(lengths, root, first.index + root.count - count, dropped, spans, null), null)
  }
  return root === old.root ? old : treeOf(lengths, root)
}

/** The length of a retain that changes no marks, else 0. */
function plainLength(step: RichChange): number {
  return 'retain' in step && step.marks === undefined ? step.retain : 0
}
