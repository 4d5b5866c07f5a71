/**
 * A persistent AVL tree of the anchors of marks in document order, each with the operations that win from there on.
 *
 * The tree holds character ids, not indices, so typing and deleting leave it as it is.
 *
 * An *operation* sets or removes a mark between two *anchors*, which are positions before or after a character.
 */
import type { Anchor, MarkEntry } from './mark-op'

/** A linked list, since any number of operations may share an anchor. */
export type Anchored = { readonly entry: MarkEntry; readonly rest: Anchored } | null

/** A position where formatting may change. */
export interface Boundary {
  /** Null for the start of the text. */
  readonly anchor: Anchor | null
  /** The operations that begin here, and those that end here if the anchor is after its element. */
  readonly anchored: Anchored
  /** Up to the next boundary: the latest operation of each name, and all marks that overlap. */
  readonly winners: readonly MarkEntry[]
}

/** A node of the tree. */
export interface Branch extends Boundary {
  readonly left: BoundaryTree
  readonly right: BoundaryTree
  readonly height: number
}

/** Boundaries in order; null for none. */
export type BoundaryTree = Branch | null

/** A position: returns a negative number for anchors before it, zero at it, and a positive one after it. */
export type Probe = (anchor: Anchor | null) => number

function heightOf(tree: BoundaryTree): number {
  return tree === null ? 0 : tree.height
}

function branch(left: BoundaryTree, { anchor, anchored, winners }: Boundary, right: BoundaryTree): Branch {
  return { anchor, anchored, winners, left, right, height: 1 + Math.max(heightOf(left), heightOf(right)) }
}

function balanced(left: BoundaryTree, middle: Boundary, right: BoundaryTree): Branch {
  if (left !== null && left.height > heightOf(right) + 1) {
    const inner = left.right
    if (inner === null || inner.height <= heightOf(left.left))
      return branch(left.left, left, branch(inner, middle, right))
    return branch(branch(left.left, left, inner.left), inner, branch(inner.right, middle, right))
  }
  if (right !== null && right.height > heightOf(left) + 1) {
    const inner = right.left
    if (inner === null || inner.height <= heightOf(right.right))
      return branch(branch(left, middle, inner), right, right.right)
    return branch(branch(left, middle, inner.left), inner, branch(inner.right, right, right.right))
  }
  return branch(left, middle, right)
}

/** Builds the tree of sorted boundaries. O(n). */
export function boundaryTree(sorted: readonly Boundary[], from = 0, to: number = sorted.length): BoundaryTree {
  if (from === to) return null
  const middle = (from + to) >> 1
  return branch(boundaryTree(sorted, from, middle), sorted[middle] as Boundary, boundaryTree(sorted, middle + 1, to))
}

/** Returns the winners at a position. O(log n). */
export function winnersAt(tree: BoundaryTree, at: Probe): Boundary['winners'] {
  let winners: Boundary['winners'] = []
  for (let node = tree; node !== null; ) {
    const isBefore = at(node.anchor) <= 0
    if (isBefore) winners = node.winners
    node = isBefore ? node.right : node.left
  }
  return winners
}

/** Adds an operation to the list of one of its anchors, if it belongs there. */
export function withAnchored(rest: Anchored, entry: MarkEntry, anchor: Anchor | null): Anchored {
  return anchor?.isAfter || anchor === entry.value?.start ? { entry, rest } : rest
}

/** Returns the operations of a list. */
export function entriesOf(anchored: Anchored): MarkEntry[] {
  const entries: MarkEntry[] = []
  for (let link = anchored; link !== null; link = link.rest) entries.push(link.entry)
  return entries
}

/** Adds an anchor of an operation, without changing any formatting yet. O(log n). */
export function withBoundary(root: BoundaryTree, entry: MarkEntry, anchor: Anchor | null, at: Probe): BoundaryTree {
  const anchored = (rest: Anchored): Anchored => withAnchored(rest, entry, anchor)
  const add = (tree: BoundaryTree, winners: Boundary['winners']): Branch => {
    if (tree === null) return branch(null, { anchor, anchored: anchored(null), winners }, null)
    const { left, right } = tree
    const order = at(tree.anchor)
    if (order === 0) return branch(left, { ...tree, anchored: anchored(tree.anchored) }, right)
    return order > 0 ? balanced(add(left, winners), tree, right) : balanced(left, tree, add(right, tree.winners))
  }
  return add(root, [])
}

/**
 * Visits the boundaries from one position up to before another, in order; null is no limit. Returns the tree with the
 * winners that `visit` returns, if any. O(log n + visited).
 */
export function visitBoundaries(
  tree: BoundaryTree,
  from: Probe | null,
  to: Probe | null,
  visit: (boundary: Boundary) => Boundary['winners'] | undefined,
): BoundaryTree {
  if (tree === null) return null
  let { anchor, anchored, left, right, winners } = tree
  if (from !== null && from(anchor) < 0) right = visitBoundaries(right, from, to, visit)
  else if (to !== null && to(anchor) >= 0) left = visitBoundaries(left, from, to, visit)
  else {
    left = visitBoundaries(left, from, null, visit)
    winners = visit(tree) ?? winners
    right = visitBoundaries(right, null, to, visit)
  }
  return left === tree.left && right === tree.right && winners === tree.winners
    ? tree
    : branch(left, { anchor, anchored, winners }, right)
}
