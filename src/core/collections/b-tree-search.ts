/**
 * Searches, sums and iterates over a B+tree.
 *
 * A search uses either a running sum (to find the 1,000th visible character) or the order of sorted items. Unsorted
 * items cannot be searched.
 */

import { bisect } from './arrays'
import { type BTreeReading, requireRange } from './b-tree'
import { type BTreeNode, leafAt, type Measure } from './b-tree-node'

/** The result of `bTreeSearch`: an item, its index, and the sum of the items before it. */
export interface Found<Item, Sum> {
  readonly item: Item
  readonly index: number
  readonly before: Sum
}

/**
 * Finds the first item at which the running sum satisfies `isReached`, or returns `undefined`. O(log n).
 *
 * @param isReached Must be monotonic: once true, it stays true for every longer prefix.
 *
 * @example
 * ```ts
 * import { bTree, bTreeSearch } from 'meldkit/collections'
 *
 * const lengths = { zero: 0, of: (word: string) => word.length, plus: (a: number, b: number) => a + b }
 * const words = bTree(lengths, ['to', 'be', 'or', 'not'])
 * // Which word holds the letter at index 5?
 * bTreeSearch(words, sum => sum > 5) // => { item: 'or', index: 2, before: 4 }
 * bTreeSearch(words, sum => sum > 9) // => undefined
 * ```
 */
export function bTreeSearch<Item, Sum>(
  tree: BTreeReading<Item, Sum>,
  isReached: (sum: Sum) => boolean,
): Found<Item, Sum> | undefined {
  const { plus, of, zero } = tree.measure
  let node = tree.root
  if (node.count === 0 || !isReached(node.sum)) return undefined
  let before = zero
  let index = 0
  while (node.height > 0) {
    const last = node.kids.length - 1
    let i = 0
    for (; i < last; i++) {
      const child = node.kids[i]!
      const next = plus(before, child.sum)
      if (isReached(next)) break
      before = next
      index += child.count
    }
    node = node.kids[i]!
  }
  const last = node.items.length - 1
  let i = 0
  for (; i < last; i++) {
    const next = plus(before, of(node.items[i] as Item))
    if (isReached(next)) break
    before = next
  }
  return { item: node.items[i] as Item, index: index + i, before }
}

// O(log n) calls, each on an item found in O(log n) steps.
/**
 * Returns the index of the first item that satisfies `isAtOrAfter`, or the size if none does.
 *
 * @param isAtOrAfter Must be monotonic: once true, it stays true for every later item.
 *
 * @example
 * ```ts
 * import { bTree, bTreeBisect } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * bTreeBisect(bTree(count, ['ant', 'bee', 'cat']), word => word >= 'bat') // => 1
 * ```
 */
export function bTreeBisect<Item>(
  tree: { readonly root: BTreeNode<Item, unknown> },
  isAtOrAfter: (item: Item) => boolean,
): number {
  let node = tree.root
  let index = 0
  while (node.height > 0) {
    const { kids: children } = node
    const at = bisect(children.length - 1, i => isAtOrAfter(lastItem(children[i]!)))
    for (let i = 0; i < at; i++) index += children[i]!.count
    node = children[at]!
  }
  const { items } = node
  return index + bisect(items.length, i => isAtOrAfter(items[i] as Item))
}

/**
 * Returns the sum of the items from `from` up to but not including `to`. O(log n).
 *
 * @throws InvariantError `argument` unless `0 <= from <= to <= size`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeSum } from 'meldkit/collections'
 *
 * const lengths = { zero: 0, of: (word: string) => word.length, plus: (a: number, b: number) => a + b }
 * bTreeSum(bTree(lengths, ['to', 'be', 'or', 'not']), 2) // => 5
 * ```
 */
export function bTreeSum<Item, Sum>(tree: BTreeReading<Item, Sum>, from = 0, to: number = tree.root.count): Sum {
  requireRange(tree.root.count, from, to - from)
  return sumWithin(tree.measure, tree.root, from, to, tree.measure.zero)
}

function sumWithin<Item, Sum>(
  measure: Measure<Item, Sum>,
  node: BTreeNode<Item, Sum>,
  from: number,
  to: number,
  sum: Sum,
): Sum {
  if (from <= 0 && to >= node.count) return measure.plus(sum, node.sum)
  let total = sum
  let start = 0
  for (const child of node.kids) {
    if (start >= to) break
    if (start + child.count > from) total = sumWithin(measure, child, from - start, to - start, total)
    start += child.count
  }
  const end = Math.min(to, node.items.length)
  for (let i = Math.max(from, 0); i < end; i++) total = measure.plus(total, measure.of(node.items[i] as Item))
  return total
}

function lastItem<Item>(of: BTreeNode<Item, unknown>): Item {
  let node = of
  while (node.height > 0) node = node.kids[node.kids.length - 1]!
  return node.items[node.items.length - 1] as Item
}

// An iterator keeps the version that it started with, and finds each leaf in O(log n). Its result is undefined if an
// editor changes the tree meanwhile.

/**
 * Iterates over the items from `from` up to but not including `to`, in amortized O(1) per item.
 *
 * @throws InvariantError `argument` on the first step unless `0 <= from <= to <= size`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItems } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItems(bTree(count, ['a', 'b', 'c']), 1)) // => ['b', 'c']
 * ```
 */
export function* bTreeItems<Item>(
  tree: { readonly root: BTreeNode<Item, unknown> },
  from = 0,
  to: number = tree.root.count,
): IterableIterator<Item> {
  const { root } = tree
  requireRange(root.count, from, to - from)
  for (let at = from; at < to; ) {
    const { items, offset } = leafAt(root, at)
    const end = Math.min(items.length, offset + to - at)
    for (let i = offset; i < end; i++) yield items[i] as Item
    at += end - offset
  }
}

/**
 * Iterates backwards over the items from index `to - 1` down to `from`, in amortized O(1) per item.
 *
 * @throws InvariantError `argument` on the first step unless `0 <= from <= to <= size`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItemsBackward } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItemsBackward(bTree(count, ['a', 'b', 'c']), 2)) // => ['b', 'a']
 * ```
 */
export function* bTreeItemsBackward<Item>(
  tree: { readonly root: BTreeNode<Item, unknown> },
  to: number = tree.root.count,
  from = 0,
): IterableIterator<Item> {
  const { root } = tree
  requireRange(root.count, from, to - from)
  for (let at = to - 1; at >= from; ) {
    const { items, offset } = leafAt(root, at)
    const start = Math.max(0, offset - (at - from))
    for (let i = offset; i >= start; i--) yield items[i] as Item
    at -= offset - start + 1
  }
}
