/**
 * Slices and concatenates B+trees in O(log n). The results share nodes with the inputs. To split a tree, use two
 * slices.
 */
import { type BTree, bTreeSplice, requireRange, treeOf } from './b-tree'
import { type BTreeNode, combined, innerOf, rootOf } from './b-tree-node'

/**
 * Returns the items from `from` up to but not including `to` as a tree, or the same tree for the full range. O(log n).
 *
 * @throws InvariantError `argument` unless `0 <= from <= to <= size`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItems, bTreeSlice } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItems(bTreeSlice(bTree(count, ['a', 'b', 'c']), 1))) // => ['b', 'c']
 * ```
 */
export function bTreeSlice<Item, Sum>(
  tree: BTree<Item, Sum>,
  from: number,
  to: number = tree.root.count,
): BTree<Item, Sum> {
  const { count } = tree.root
  requireRange(count, from, to - from)
  return bTreeSplice(bTreeSplice(tree, to, count - to), 0, from)
}

/**
 * Concatenates two trees that have the same measure. O(log n).
 *
 * @example
 * ```ts
 * import { bTree, bTreeConcat, bTreeItems } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItems(bTreeConcat(bTree(count, ['a']), bTree(count, ['b'])))) // => ['a', 'b']
 * ```
 */
export function bTreeConcat<Item, Sum>(front: BTree<Item, Sum>, back: BTree<Item, Sum>): BTree<Item, Sum> {
  if (back.root.count === 0) return front
  if (front.root.count === 0) return back
  const { measure } = front
  const height = Math.max(front.root.height, back.root.height)
  // The shorter tree is padded with single-child nodes, which `combined` merges into their neighbors.
  return treeOf(
    measure,
    rootOf(measure, combined(measure, raised(front.root, height), raised(back.root, height), null), null),
  )
}

function raised<Item, Sum>(root: BTreeNode<Item, Sum>, height: number): BTreeNode<Item, Sum> {
  let node = root
  while (node.height < height) node = innerOf([node], node.count, node.sum, null)
  return node
}
