/**
 * The value of a rich text: its text, split where the formatting changes.
 */

import { type Json, valuesEqual } from '../../../codec/value'
import { inspectable } from '../../../core/base/inspect'
import { type BTree, type BTreeNode, bTree, bTreeGet, type Measure, treeOf } from '../../../core/collections/b-tree'
import { rootOf, spliceNode } from '../../../core/collections/b-tree-node'
import { bTreeSearch, type Found } from '../../../core/collections/b-tree-search'
import { lazyArray } from '../../../core/collections/lazy-array'
import { viewText } from '../text/text'
import { textBetween } from '../text/text-value'
import { formatsIn, type Marks, marksFrom, marksOf, noMarks } from './mark-lookup'
import type { MarkRules } from './mark-op'
import { type RichChange, richChanges } from './rich-changes'
import { type Cached, cached, type RichTextState } from './rich-state'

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
function spansOf(state: RichTextState): readonly RichSpan[] {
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

/** The length and marks of a span. `span` is set if an old span can be reused. */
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
  /** Finds the old span at an offset, with its index and start. Past the text, it returns the end. */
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
    const end = at
    const last = find(at)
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

/** The marks of a span, by name. An overlapping mark is a record of values by mark id. */
export type MarksOf<Rules extends MarkRules> = {
  readonly [Name in keyof Rules]?: Rules[Name] extends { readonly overlaps: true }
    ? { readonly [id: string]: Json }
    : Json
}

/** The value of a rich text: its plain text and its formatted spans. */
export interface RichValue<Marks = Readonly<Record<string, Json>>> {
  readonly text: string
  /**
   * The text, split where the formatting changes. No span is empty. With more than 10,000 spans it is a Proxy: clone
   * `[...spans]`.
   */
  readonly spans: readonly RichSpan<Marks>[]
}

/**
 * The view. O(1): `text` and `spans` are computed when they are first read, from those of an earlier version if
 * possible.
 */
export function viewRich(state: RichTextState): RichValue {
  const value: RichValue = {
    get text() {
      return viewText(state[0])
    },
    get spans() {
      return spansOf(state)
    },
  }
  return inspectable(value)
}

/** One step of Quill's delta format. */
export interface QuillInsert {
  readonly insert: string
  readonly attributes?: Readonly<Record<string, Json>>
}

/**
 * Converts the value of a rich text to a Quill delta, with one `insert` for each span.
 *
 * @example
 * ```ts
 * import { quillOf } from 'meldkit'
 *
 * const value = { text: 'hi', spans: [{ text: 'hi', marks: { bold: true } }] } // such as store.note.value
 * quillOf(value) // => [{ insert: 'hi', attributes: { bold: true } }]
 * ```
 */
export function quillOf(value: RichValue): readonly QuillInsert[] {
  return value.spans.map(({ text, marks }) =>
    Object.keys(marks).length === 0 ? { insert: text } : { insert: text, attributes: marks },
  )
}
