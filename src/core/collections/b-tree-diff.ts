/**
 * Compares two versions of a B+tree and skips the nodes that they share.
 *
 * On each level, shared nodes (`===`) are anchors, and only the nodes between anchors are expanded. Related versions
 * cost a few paths, and unrelated trees cost their size. The result is not minimal: all edits between two shared leaves
 * become one change, trimmed at both ends.
 */
import type { BTreeNode } from './b-tree-node'

/**
 * A change from `bTreeDiff`: `inserted` replaces `removed`, at index `before` in the old tree and `after` in the new
 * one.
 */
export interface BTreeChange<Item> {
  readonly before: number
  readonly after: number
  readonly removed: readonly Item[]
  readonly inserted: readonly Item[]
}

/**
 * Returns the changes between two trees, in ascending order and never adjacent. Items are compared with `===`.
 *
 * The cost is O(c log n) for c changed leaves if one tree was derived from the other.
 *
 * @example
 * ```ts
 * import { bTree, bTreeDiff, bTreeInsert } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * const before = bTree(count, ['a', 'b'])
 * bTreeDiff(before, bTreeInsert(before, 1, 'x')) // => [{ before: 1, after: 1, removed: [], inserted: ['x'] }]
 * ```
 */
export function bTreeDiff<Item>(
  before: { readonly root: BTreeNode<Item, unknown> },
  after: { readonly root: BTreeNode<Item, unknown> },
): readonly BTreeChange<Item>[] {
  let old: readonly BTreeNode<Item, unknown>[] = [before.root]
  let next: readonly BTreeNode<Item, unknown>[] = [after.root]
  while (old[0]!.height > next[0]!.height) old = childrenOf(old)
  while (next[0]!.height > old[0]!.height) next = childrenOf(next)
  const changes: BTreeChange<Item>[] = []
  diffNodes(old, next, 0, 0, changes)
  return changes
}

/** Compares two rows of nodes of equal height, which start at the item indexes `before` and `after`. */
function diffNodes<Item>(
  old: readonly BTreeNode<Item, unknown>[],
  next: readonly BTreeNode<Item, unknown>[],
  before: number,
  after: number,
  changes: BTreeChange<Item>[],
): void {
  const { front, back } = commonEnds(old, next)
  const oldEnd = old.length - back
  const nextEnd = next.length - back
  const indexes = new Map<BTreeNode<Item, unknown>, number>()
  for (let i = front; i < oldEnd; i++) indexes.set(old[i]!, i)
  const skipped = countOf(old.slice(0, front))
  let oldStart = before + skipped
  let nextStart = after + skipped
  let atOld = front
  let atNext = front
  for (let i = front; i <= nextEnd; i++) {
    // The end of both rows counts as an anchor.
    const anchor = i === nextEnd ? oldEnd : indexes.get(next[i]!)
    if (anchor === undefined || anchor < atOld) continue
    const oldPart = old.slice(atOld, anchor)
    const nextPart = next.slice(atNext, i)
    diffParts(oldPart, nextPart, oldStart, nextStart, changes)
    const shared = i === nextEnd ? 0 : next[i]!.count
    oldStart += countOf(oldPart) + shared
    nextStart += countOf(nextPart) + shared
    atOld = anchor + 1
    atNext = i + 1
  }
}

/** Compares what lies between two anchors. */
function diffParts<Item>(
  old: readonly BTreeNode<Item, unknown>[],
  next: readonly BTreeNode<Item, unknown>[],
  before: number,
  after: number,
  changes: BTreeChange<Item>[],
): void {
  const height = (old[0] ?? next[0])?.height
  if (height === undefined) return
  if (height > 0) {
    diffNodes(childrenOf(old), childrenOf(next), before, after, changes)
    return
  }
  const oldItems = flat(old.map(leaf => leaf.items))
  const nextItems = flat(next.map(leaf => leaf.items))
  const { front, back } = commonEnds(oldItems, nextItems)
  const removed = oldItems.slice(front, oldItems.length - back)
  const inserted = nextItems.slice(front, nextItems.length - back)
  if (removed.length + inserted.length === 0) return
  changes.push({ before: before + front, after: after + front, removed, inserted })
}

/** Returns the lengths of the common prefix and suffix, which never overlap. */
function commonEnds(a: readonly unknown[], b: readonly unknown[]): { readonly front: number; readonly back: number } {
  const shorter = Math.min(a.length, b.length)
  let front = 0
  while (front < shorter && a[front] === b[front]) front++
  let back = 0
  while (back < shorter - front && a[a.length - 1 - back] === b[b.length - 1 - back]) back++
  return { front, back }
}

function childrenOf<Item>(nodes: readonly BTreeNode<Item, unknown>[]): readonly BTreeNode<Item, unknown>[] {
  return flat(nodes.map(node => node.kids))
}

/** With `flatMap`, a diff takes seven times as long. */
function flat<Slot>(rows: readonly (readonly Slot[])[]): Slot[] {
  const slots: Slot[] = []
  for (const row of rows) for (let i = 0; i < row.length; i++) slots.push(row[i] as Slot)
  return slots
}

function countOf(nodes: readonly BTreeNode<unknown, unknown>[]): number {
  return nodes.reduce((count, node) => count + node.count, 0)
}
