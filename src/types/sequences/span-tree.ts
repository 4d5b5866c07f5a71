/**
 * The persistent B+tree of spans: the elements of a sequence in document order, run-length encoded.
 *
 * A span is a piece of one run, either visible or deleted. Each node stores its number of visible elements and its
 * first element. So the tree can be searched by index and, with the order of `run.ts`, by element. Changing a span
 * copies one path, and reuses the arrays of inner nodes that have the builder's token. Spans are never removed, only
 * merged with a neighbour in the same leaf. So nodes split but never join; `treeOf` rebuilds a compact tree.
 *
 * A *run* is a series of elements that one writer inserted one after another.
 */

import type { Dot } from '../../clocks/dot'
import { spliced } from '../../core/collections/arrays'
import { dotIn } from './dots'
import { comparePositions, type Run, rootRun } from './run'
import { type Content, partOf, type Span } from './span'

/** A leaf (height 0, with spans) or an inner node (with child nodes). */
export interface Node<C> {
  readonly owner: object | null
  readonly height: number
  readonly kids: readonly Node<C>[]
  readonly spans: readonly Span<C>[]
  /** The number of visible elements in this subtree. */
  readonly visible: number
  /** The position of its first element. */
  readonly run: Run
  readonly offset: number
}

class NodeRecord<C> implements Node<C> {
  constructor(
    readonly owner: object | null,
    readonly height: number,
    // This name cannot change: applications copy versions as JSON.
    readonly kids: readonly Node<C>[],
    readonly spans: readonly Span<C>[],
    readonly visible: number,
    readonly run: Run,
    readonly offset: number,
  ) {}
}

/** The maximum number of spans or children in a node. */
const slotsMax = 32
/** The size of the left half of a split at the right edge, so that appending leaves nodes well filled. */
const keptAtEdge = 24

const noChildren: readonly Node<never>[] = []
const noSpans: readonly Span<never>[] = []
const blankTree: Node<never> = /* @__PURE__ */ new NodeRecord<never>(null, 0, noChildren, noSpans, 0, rootRun, 0)

export function emptyTree<C>(): Node<C> {
  return blankTree
}

export function isEmptyTree(root: Node<unknown>): boolean {
  return root.height === 0 && root.spans.length === 0
}

/** The spans of a leaf, or the children of an inner node. */
type Slots<C> = (Span<C> | Node<C>)[]

function nodeOf<C>(owner: object | null, height: number, slots: Slots<C>, visible: number): Node<C> {
  const { run, offset } = slots[0] as Span<C> | Node<C>
  const isLeaf = height === 0
  const children = isLeaf ? noChildren : (slots as Node<C>[])
  return new NodeRecord(owner, height, children, isLeaf ? (slots as Span<C>[]) : noSpans, visible, run, offset)
}

/** Makes a node, and counts its visible elements. */
function countedNode<C>(owner: object | null, height: number, slots: Slots<C>): Node<C> {
  let visible = 0
  for (let i = 0; i < slots.length; i++) {
    const slot = slots[i] as Span<C> & Node<C>
    visible += height > 0 ? slot.visible : slot.isLive ? slot.length : 0
  }
  return nodeOf(owner, height, slots, visible)
}

/** The tree of some spans in document order, three quarters full. O(n). */
export function treeOf<C>(spans: readonly Span<C>[]): Node<C> {
  if (spans.length === 0) return blankTree
  let level: readonly (Span<C> | Node<C>)[] = spans
  for (let height = 0; height === 0 || level.length > 1; height++)
    level = chunked(level).map(part => countedNode(null, height, part))
  return level[0] as Node<C>
}

function chunked<Slot>(slots: readonly Slot[]): Slot[][] {
  const pieces = Math.ceil(slots.length / keptAtEdge)
  return Array.from({ length: pieces }, (_, i) =>
    slots.slice(Math.floor((slots.length * i) / pieces), Math.floor((slots.length * (i + 1)) / pieces)),
  )
}

/** A reusable, mutable path from the root to one element. The `seek` functions set it, and `splice` follows it. */
export interface Path<C> {
  root: Node<C>
  /** The builder's token. Inner nodes that carry it have their arrays changed in place. Null copies every array. */
  owner: object | null
  /** The nodes from the root down to the leaf. `at` has the chosen index for each. */
  readonly nodes: Node<C>[]
  readonly at: number[]
  /** How many inner nodes are above the leaf. */
  depth: number
  /** The offset of the element in its span. */
  within: number
}

export function pathIn<C>(root: Node<C>, owner: object | null): Path<C> {
  return { root, owner, nodes: [root, root, root, root], at: [0, 0, 0, 0], depth: 0, within: 0 }
}

export function spanAt<C>(path: Path<C>): Span<C> {
  return (path.nodes[path.depth] as Node<C>).spans[path.at[path.depth] as number] as Span<C>
}

/** Returns the span after the path's span, which may be in the next leaf. */
export function nextSpan<C>(path: Path<C>): Span<C> | undefined {
  const near = (path.nodes[path.depth] as Node<C>).spans[(path.at[path.depth] as number) + 1]
  if (near !== undefined) return near
  for (let level = path.depth - 1; level >= 0; level--) {
    const child = (path.nodes[level] as Node<C>).kids[(path.at[level] as number) + 1]
    if (child !== undefined) return firstSpan(child)
  }
  return undefined
}

/** The first span of a tree that is not empty. */
export function firstSpan<C>(of: Node<C>): Span<C> {
  let node = of
  while (node.height > 0) node = node.kids[0] as Node<C>
  return node.spans[0] as Span<C>
}

/**
 * Replaces `drop` spans at the index `from` of the path's leaf with one to three spans. `gained` is the change in the
 * number of visible elements. O(log n).
 */
export function splice<C>(
  path: Path<C>,
  from: number,
  drop: number,
  a: Span<C>,
  b: Span<C> | null,
  c: Span<C> | null,
  gained: number,
): void {
  const { nodes, owner } = path
  let level = path.depth
  let old = nodes[level] as Node<C>
  const { spans } = old
  let slots: Slots<C> =
    b === null
      ? spliced(spans, from, from + drop, [a])
      : c === null
        ? spliced(spans, from, from + drop, [a, b])
        : spliced(spans, from, from + drop, [a, b, c])
  let isAtEdge = from + drop >= spans.length
  for (;;) {
    const { height } = old
    let visible = old.visible + gained
    let split: Node<C> | undefined
    if (slots.length > slotsMax) {
      const keep = isAtEdge ? keptAtEdge : slots.length >> 1
      split = countedNode(owner, height, slots.slice(keep))
      slots = slots.slice(0, keep)
      visible -= split.visible
    }
    const node = nodeOf(owner, height, slots, visible)
    if (level-- === 0) {
      path.root = split === undefined ? node : countedNode(owner, height + 1, [node, split])
      return
    }
    old = nodes[level] as Node<C>
    const i = path.at[level] as number
    const children = old.kids
    if (split !== undefined) slots = spliced(children, i, i + 1, [node, split])
    else slots = owner !== null && old.owner === owner ? (children as Node<C>[]) : children.slice()
    slots[i] = node
    isAtEdge = i + 1 === children.length
  }
}

/** Calls `visit` with every span in document order. */
export function eachSpan<C>(node: Node<C>, visit: (span: Span<C>) => void): void {
  if (node.height === 0) for (const span of node.spans) visit(span)
  else for (const child of node.kids) eachSpan(child, visit)
}

/** Points a path at the visible element with an index below `root.visible`. O(log n). */
export function seekIndex<C>(path: Path<C>, index: number): void {
  const { nodes, at } = path
  let node = path.root
  let rest = index
  let level = 0
  while (node.height > 0) {
    const children = node.kids
    let i = 0
    let child = children[0] as Node<C>
    while (rest >= child.visible) {
      rest -= child.visible
      child = children[++i] as Node<C>
    }
    nodes[level] = node
    at[level++] = i
    node = child
  }
  const { spans } = node
  let i = 0
  for (;;) {
    const span = spans[i] as Span<C>
    if (span.isLive) {
      if (rest < span.length) break
      rest -= span.length
    }
    i++
  }
  nodes[level] = node
  at[level] = i
  path.depth = level
  path.within = rest
}

/**
 * Points a path at the element, possibly a tombstone, directly before the visible one at `index` or before the end.
 * Returns false if there is none. O(log n), however many tombstones there are.
 */
export function seekGap<C>(path: Path<C>, index: number): boolean {
  const isInside = index < path.root.visible
  if (isInside) seekIndex(path, index)
  return !isEmptyTree(path.root) && stepBack(path, isInside)
}

/**
 * Moves a path one element back, or to the last element if it points at none. At the first element it returns false,
 * and leaves `within` at -1.
 */
export function stepBack<C>(path: Path<C>, isInside: boolean): boolean {
  const { nodes, at, root } = path
  let level = 0
  if (isInside) {
    if (path.within-- > 0) return true
    for (level = path.depth; level >= 0 && at[level] === 0; ) level--
    if (level < 0) return false
  } else {
    nodes[0] = root
    at[0] = root.kids.length + root.spans.length
  }
  at[level] = (at[level] as number) - 1
  for (let node = nodes[level] as Node<C>; node.height > 0; ) {
    node = node.kids[at[level] as number] as Node<C>
    nodes[++level] = node
    at[level] = node.kids.length + node.spans.length - 1
  }
  path.depth = level
  path.within = spanAt(path).length - 1
  return true
}

/**
 * Points a path at the last span that begins before element `offset` of `run`, or, with `bound` 1, at the element or
 * before it. False when none does; the path is then at the start. O(log n · log depth).
 */
export function seekBefore<C extends Content>(path: Path<C>, run: Run, offset: number, bound: 0 | 1): boolean {
  const { nodes, at } = path
  let node: Node<C> = path.root
  let level = 0
  while (node.height > 0) {
    const children = node.kids
    let low = 1
    let high = children.length
    while (low < high) {
      const middle = (low + high) >> 1
      const child = children[middle] as Node<C>
      if (comparePositions(child.run, child.offset, run, offset) < bound) low = middle + 1
      else high = middle
    }
    nodes[level] = node
    at[level++] = low - 1
    node = children[low - 1] as Node<C>
  }
  const { spans } = node
  let low = 0
  let high = spans.length
  while (low < high) {
    const middle = (low + high) >> 1
    const span = spans[middle] as Span<C>
    if (comparePositions(span.run, span.offset, run, offset) < bound) low = middle + 1
    else high = middle
  }
  nodes[level] = node
  at[level] = Math.max(0, low - 1)
  path.depth = level
  return low > 0
}

/** Points a path at an element. Returns false if it is not in the tree. */
export function seekElement<C extends Content>(path: Path<C>, run: Run, offset: number): boolean {
  if (!seekBefore(path, run, offset, 1)) return false
  const span = spanAt(path)
  path.within = offset - span.offset
  return span.run === run && path.within >= 0 && path.within < span.length
}

/** Returns the number of visible elements before the one that a path points at. */
export function indexAtPath<C>(path: Path<C>): number {
  let index = spanAt(path).isLive ? path.within : 0
  for (let level = 0; level <= path.depth; level++) {
    const { kids: children, spans } = path.nodes[level] as Node<C>
    for (let i = (path.at[level] as number) - 1; i >= 0; i--) {
      if (level < path.depth) index += (children[i] as Node<C>).visible
      else if ((spans[i] as Span<C>).isLive) index += (spans[i] as Span<C>).length
    }
  }
  return index
}

/** Returns the dot (writer and counter) of the element that a path points at. */
export function dotAtPath<C>(path: Path<C>): Dot {
  return dotIn(spanAt(path), path.within)
}

/** Returns the content of the visible element that a path points at. */
export function itemAtPath<C extends Content>(path: Path<C>): unknown {
  return (spanAt(path).content as C)[path.within]
}

/** Returns the path to the visible element at an index. O(log n). */
export function pathAt<C>(root: Node<C>, index: number): Path<C> {
  const path = pathIn(root, null)
  seekIndex(path, index)
  return path
}

/** Returns the dot of the visible element at an index. O(log n). */
export function dotAtIndex<C>({ root }: { readonly root: Node<C> }, index: number): Dot {
  return dotAtPath(pathAt(root, index))
}

/** Visits the visible spans in order. Skips subtrees of tombstones, so a short list with a long history is cheap. */
export function eachLiveSpan<C>(node: Node<C>, visit: (span: Span<C>) => void): void {
  for (const child of node.kids) if (child.visible > 0) eachLiveSpan(child, visit)
  for (const span of node.spans) if (span.isLive) visit(span)
}

/** Maps the visible elements in order. Undefined results are left out. */
export function mapVisible<C extends Content, Result>(
  root: Node<C>,
  map: (dot: Dot, item: unknown) => Result | undefined,
): Result[] {
  const results: Result[] = []
  eachLiveSpan(root, span => {
    for (let i = 0; i < span.length; i++) {
      const result = map(dotIn(span, i), (span.content as C)[i])
      if (result !== undefined) results.push(result)
    }
  })
  return results
}

/** Returns `length` elements of the path's span, starting at the element that it points at. */
export function partAtPath<C extends Content>(path: Path<C>, length: number): Span<C> {
  return partOf(spanAt(path), path.within, path.within + length)
}
