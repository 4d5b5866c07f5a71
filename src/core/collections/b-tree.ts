/**
 * A persistent sequence: a B+tree in which each node caches the sum of its subtree.
 *
 * Reading, editing or measuring at any index costs O(log n), and versions share all nodes outside the changed path.
 * `b-tree-search.ts` finds items by running sum, such as a visible position in a text. For many edits, `bTreeEditor` is
 * cheaper. Equal content may have different shapes, so compare items instead of nodes.
 */

import { invariant, show } from '../base/error'
import { type BTreeNode, combined, innerOf, leavesOf, type Measure, rootOf, spliceRoot } from './b-tree-node'

export type { BTreeNode, Measure } from './b-tree-node'

/** The input of the reading functions: a tree or an open editor. */
export interface BTreeReading<Item, Sum> {
  readonly measure: Measure<Item, Sum>
  readonly root: BTreeNode<Item, Sum>
}

/** An immutable sequence of items that keeps a sum for every subtree. */
export interface BTree<Item, Sum> extends BTreeReading<Item, Sum> {
  readonly editing: false
}

/**
 * Creates an immutable sequence with fast access by index and by running sum. O(n).
 *
 * @example
 * ```ts
 * import { bTree, bTreeSum } from 'meldkit/collections'
 *
 * const lengths = { zero: 0, of: (word: string) => word.length, plus: (a: number, b: number) => a + b }
 * bTreeSum(bTree(lengths, ['to', 'be', 'or', 'not'])) // => 9
 * ```
 *
 * @see docs/internals/collections.md
 */
export function bTree<Item, Sum>(measure: Measure<Item, Sum>, items: readonly Item[] = []): BTree<Item, Sum> {
  return treeOf(measure, rootOf(measure, leavesOf(measure, items, null), null))
}

/**
 * Returns the number of items in a tree. O(1).
 *
 * @example
 * ```ts
 * import { bTree, bTreeSize } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * bTreeSize(bTree(count, ['a', 'b'])) // => 2
 * ```
 */
export function bTreeSize(tree: { readonly root: BTreeNode<unknown, unknown> }): number {
  return tree.root.count
}

/**
 * Returns the item at an index, or `undefined` if the index is out of range. O(log n).
 *
 * @example
 * ```ts
 * import { bTree, bTreeGet } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * bTreeGet(bTree(count, ['a', 'b']), 1) // => 'b'
 * bTreeGet(bTree(count, ['a', 'b']), 2) // => undefined
 * ```
 */
export function bTreeGet<Item>(tree: { readonly root: BTreeNode<Item, unknown> }, index: number): Item | undefined {
  if (!(index >= 0 && index < tree.root.count)) return undefined
  // Unlike `leafAt`, this allocates nothing. Binary searches call it in their loops.
  let node = tree.root
  let offset = index
  while (node.height > 0) {
    let i = 0
    while (offset >= node.kids[i]!.count) offset -= node.kids[i++]!.count
    node = node.kids[i]!
  }
  return node.items[offset]
}

/**
 * Returns a tree in which `put` replaces `drop` items at index `at`, or the same tree for an empty edit. O(put + log
 * n).
 *
 * @throws InvariantError `argument` unless `at` and `drop` are whole numbers that describe a range within the tree.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItems, bTreeSplice } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * const before = bTree(count, ['a', 'b', 'c'])
 * const after = bTreeSplice(before, 1, 1, ['x', 'y'])
 * Array.from(bTreeItems(after)) // => ['a', 'x', 'y', 'c']
 * Array.from(bTreeItems(before)) // => ['a', 'b', 'c']
 * ```
 */
export function bTreeSplice<Item, Sum>(
  tree: BTree<Item, Sum>,
  at: number,
  drop: number,
  put: readonly Item[] = [],
): BTree<Item, Sum> {
  requireRange(tree.root.count, at, drop)
  if (drop === 0 && put.length === 0) return tree
  return treeOf(tree.measure, spliceRoot(tree.measure, tree.root, at, drop, put, null))
}

/**
 * Returns a tree with an item inserted at index `at`. O(log n). Throws like `bTreeSplice`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeInsert, bTreeItems } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItems(bTreeInsert(bTree(count, ['a', 'c']), 1, 'b'))) // => ['a', 'b', 'c']
 * ```
 */
export function bTreeInsert<Item, Sum>(tree: BTree<Item, Sum>, at: number, item: Item): BTree<Item, Sum> {
  return bTreeSplice(tree, at, 0, [item])
}

/**
 * Returns a tree with the item at `at` replaced, or the same tree if the item is identical. O(log n). Throws like
 * `bTreeSplice`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItems, bTreeReplace } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * const tree = bTree(count, ['a', 'c'])
 * Array.from(bTreeItems(bTreeReplace(tree, 1, 'b'))) // => ['a', 'b']
 * bTreeReplace(tree, 1, 'c') === tree // => true
 * ```
 */
export function bTreeReplace<Item, Sum>(tree: BTree<Item, Sum>, at: number, item: Item): BTree<Item, Sum> {
  requireRange(tree.root.count, at, 1)
  return bTreeGet(tree, at) === item ? tree : bTreeSplice(tree, at, 1, [item])
}

/**
 * Returns a tree with `drop` items removed at index `at`. O(log n). Throws like `bTreeSplice`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeItems, bTreeRemove } from 'meldkit/collections'
 *
 * const count = { zero: 0, of: () => 1, plus: (a: number, b: number) => a + b }
 * Array.from(bTreeItems(bTreeRemove(bTree(count, ['a', 'b', 'c']), 0, 2))) // => ['c']
 * ```
 */
export function bTreeRemove<Item, Sum>(tree: BTree<Item, Sum>, at: number, drop = 1): BTree<Item, Sum> {
  return bTreeSplice(tree, at, drop)
}

export function treeOf<Item, Sum>(measure: Measure<Item, Sum>, root: BTreeNode<Item, Sum>): BTree<Item, Sum> {
  return { measure, root, editing: false }
}

/** Throws unless the `drop` items from index `at` are within `size`. */
export function requireRange(size: number, at: number, drop: number): void {
  const isWithin = Number.isInteger(at) && Number.isInteger(drop) && at >= 0 && drop >= 0 && at + drop <= size
  invariant(isWithin, 'argument', () => {
    return `B+tree: expected a range of whole numbers within 0 to ${size}, got ${show(drop)} items at ${show(at)}.`
  })
}

// Slices and concatenates B+trees in O(log n). The results share nodes with the inputs. To split a tree, use two
// slices.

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

// An editor applies many changes without copying a path for each. It copies a node of the original tree on the first
// change, and mutates its own copies until `done`. To cancel, discard the editor.

/** A tree that is edited in place. All reading functions accept it. Do not keep references to its nodes. */
export interface BTreeEditor<Item, Sum> extends BTreeReading<Item, Sum> {
  readonly editing: true
  /** Works like `bTreeSplice`, but in place. */
  readonly splice: (at: number, drop: number, put?: readonly Item[]) => void
  /** Closes the editor and returns the result, or the original tree if nothing changed. */
  readonly done: () => BTree<Item, Sum>
}

/**
 * Creates an editor that applies many changes to a tree efficiently. The original tree does not change.
 *
 * @throws InvariantError `editor-done` on any use after `done`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeEditor, bTreeItems } from 'meldkit/collections'
 *
 * const editor = bTreeEditor(bTree({ zero: 0, of: () => 1, plus: (a, b) => a + b }, ['b']))
 * editor.splice(0, 0, ['a'])
 * editor.splice(2, 0, ['c'])
 * Array.from(bTreeItems(editor.done())) // => ['a', 'b', 'c']
 * ```
 */
export function bTreeEditor<Item, Sum>(tree: BTree<Item, Sum>): BTreeEditor<Item, Sum> {
  const { measure } = tree
  let current = tree.root
  let token: object | null = {}
  const live = (): object => {
    invariant(token !== null, 'editor-done', () => 'B+tree editor: used after done(). Start a new editor.')
    return token
  }
  return {
    editing: true,
    measure,
    get root() {
      live()
      return current
    },
    splice(at, drop, put = []) {
      const owner = live()
      requireRange(current.count, at, drop)
      if (drop > 0 || put.length > 0) current = spliceRoot(measure, current, at, drop, put, owner)
    },
    done() {
      live()
      token = null
      return current === tree.root ? tree : treeOf(measure, current)
    },
  }
}
