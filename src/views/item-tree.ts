/** A B+tree of rows in the order of their ranks. Ties are broken by key, so the order depends only on the content. */

import { invariant } from '../core/base/error'
import { type BTree, type BTreeNode, bTree, bTreeGet, treeOf } from '../core/collections/b-tree'
import { spliceRoot } from '../core/collections/b-tree-node'
import { bTreeBisect } from '../core/collections/b-tree-search'
import { type Champ, champEach } from '../core/collections/champ'
import { compareKeys, type Scalar } from '../core/collections/key'
import type { Order } from './rank'

export type Entry = readonly [Scalar, unknown]

/** A row with its rank. */
export interface Item {
  readonly key: Scalar
  readonly rank: unknown
  readonly row: unknown
  /** Created on the first read. */
  entry: Entry | undefined
}

export type Items = Champ<Scalar, Item>
export type ItemTree = BTree<Item, null>
type Node = BTreeNode<Item, null>

/** No sum is needed, because every node counts its items. */
const measure = { zero: null, of: () => null, plus: () => null, minus: () => null }

export const emptyTree = (): ItemTree => bTree<Item, null>(measure)

const compareItems = (order: Order, a: Item, b: Item): number =>
  order.compare(a.rank, b.rank) || compareKeys(a.key, b.key)

/** Returns the tree for `items`, which differ from those of `tree` by `removed` and `added`. */
export function moved(tree: ItemTree, order: Order, items: Items, removed: Item[], added: Item[]): ItemTree {
  // If many items changed, sorting all of them is faster than moving each.
  if (4 * (removed.length + added.length) > items.size) {
    const all: Item[] = []
    champEach(items, item => all.push(item))
    return bTree(
      measure,
      all.sort((a, b) => compareItems(order, a, b)),
    )
  }
  const owner = {}
  let { root } = tree
  for (const item of removed) root = spliceRoot(measure, root, positionOf(root, order, item), 1, [], owner)
  for (const item of added) root = spliceRoot(measure, root, countBefore(root, order, item), 0, [item], owner)
  return treeOf(measure, root)
}

function countBefore(root: Node, order: Order, item: Item): number {
  return bTreeBisect({ root }, other => compareItems(order, other, item) >= 0)
}

/** Returns the index of a row that is in the tree. */
export function positionOf(root: Node, order: Order, item: Item): number {
  const index = countBefore(root, order, item)
  invariant(bTreeGet({ root }, index)?.key === item.key, 'argument', () => {
    return 'sortBy: compare returned inconsistent results. It must be a total order that depends only on the two ranks.'
  })
  return index
}

/** A part of a tree, as a stack of whole subtrees and single items. The first one is on top. */
type Pieces = (Node | Item)[]

/** Returns the items from the index `start` up to before `end`. O(log n). */
export function piecesOf(node: Node, start = 0, end: number = node.count, pieces: Pieces = []): Pieces {
  if (start <= 0 && end >= node.count) pieces.push(node)
  else if (node.height === 0)
    for (let i = Math.min(end, node.count) - 1; i >= Math.max(start, 0); i--) pieces.push(node.items[i] as Item)
  else {
    let i = 0
    let offset = 0
    while (offset < end && i < node.kids.length) offset += node.kids[i++]!.count
    while (offset > start && i > 0) {
      offset -= node.kids[--i]!.count
      piecesOf(node.kids[i]!, start - offset, end - offset, pieces)
    }
  }
  return pieces
}

/**
 * Passes the items that two parts do not share to `test`, until it returns true. Items with equal key and rank come as
 * a pair. It skips shared subtrees, so d differences cost O(d log n). It consumes both stacks.
 */
export function someDifference(order: Order, as: Pieces, bs: Pieces, test: (a?: Item, b?: Item) => boolean): boolean {
  while (as.length > 0 || bs.length > 0) {
    const a = as.pop()
    const b = bs.pop()
    if (Object.is(a, b)) continue
    const height = Math.max(heightOf(a), heightOf(b))
    if (height >= 0) {
      putBack(as, a, height)
      putBack(bs, b, height)
      continue
    }
    const side = a && b ? compareItems(order, a as Item, b as Item) : 0
    if (side > 0) as.push(a as Item)
    if (side < 0) bs.push(b as Item)
    if (test(side > 0 ? undefined : (a as Item), side < 0 ? undefined : (b as Item))) return true
  }
  return false
}

const heightOf = (piece: Node | Item | undefined): number => (piece && 'height' in piece ? piece.height : -1)

/** Returns a piece to its stack. A node of the given height is replaced by its content. */
function putBack(pieces: Pieces, piece: Node | Item | undefined, height: number): void {
  if (heightOf(piece) === height) {
    const content = height === 0 ? (piece as Node).items : (piece as Node).kids
    for (let i = content.length - 1; i >= 0; i--) pieces.push(content[i]!)
  } else if (piece !== undefined) pieces.push(piece)
}

/** Returns the items that only one of two trees has, by key. */
export function itemChanges(order: Order, from: ItemTree, to: ItemTree): Map<Scalar, readonly (Item | undefined)[]> {
  const changes = new Map<Scalar, readonly (Item | undefined)[]>()
  someDifference(order, piecesOf(from.root), piecesOf(to.root), (a, b) => {
    const { key } = (a ?? b) as Item
    const known = changes.get(key)
    changes.set(key, [a ?? known?.[0], b ?? known?.[1]])
    return false
  })
  return changes
}
