/**
 * Every edit is a splice, whose range the caller has validated. If it fits in one leaf, only the path to that leaf is
 * copied, or mutated if an editor owns it. Otherwise the touched nodes are rebuilt and rebalanced.
 */
import {
  type BTreeNode,
  innerOf,
  innersOf,
  isSmall,
  leafOf,
  leavesOf,
  type Measure,
  rebalanced,
  rootOf,
  slotsMax,
  slotsMin,
  sumOfChildren,
  sumOfItems,
} from './b-tree-node'
import { spliced } from './search'

/** A node that an open editor owns. */
interface Editable<Item, Sum> {
  readonly items: Item[]
  readonly kids: BTreeNode<Item, Sum>[]
  count: number
  sum: Sum
}

/**
 * Replaces `drop` items at `at` with `put`, and returns the new root. Mutates the nodes that belong to `owner`.
 *
 * O(put + log n), and O(32 log n) slots copied.
 */
export function spliceRoot<Item, Sum>(
  measure: Measure<Item, Sum>,
  root: BTreeNode<Item, Sum>,
  at: number,
  drop: number,
  put: readonly Item[],
  owner: object | null,
): BTreeNode<Item, Sum> {
  const quick = spliceLeaf(measure, root, at, drop, put, owner, root.height === 0 ? 0 : slotsMin)
  return quick ?? rootOf(measure, spliceNode(measure, root, at, drop, put, owner), owner)
}

/** The fast path. Returns null, and changes nothing, if the edit spans leaves or needs rebalancing. */
function spliceLeaf<Item, Sum>(
  measure: Measure<Item, Sum>,
  node: BTreeNode<Item, Sum>,
  at: number,
  drop: number,
  put: readonly Item[],
  owner: object | null,
  least: number,
): BTreeNode<Item, Sum> | null {
  const isOwned = owner !== null && node.owner === owner
  if (node.height === 0) {
    const length = node.items.length + put.length - drop
    if (length > slotsMax || length < least) return null
    const changed = measure.minus === undefined ? undefined : changedSum(measure, measure.minus, node, at, drop, put)
    const items = isOwned ? (node.items as Item[]) : node.items.slice()
    spliceSlots(items, at, drop, put)
    const sum = measure.minus === undefined ? sumOfItems(measure, items) : (changed as Sum)
    return isOwned ? updated(node, length, sum) : leafOf(items, sum, owner)
  }
  // A boundary between children belongs to the left one for an insertion, and to the right one for a removal.
  const reach = drop > 0 ? 1 : 0
  let i = 0
  let from = at
  while (from + reach > node.kids[i]!.count) from -= node.kids[i++]!.count
  const child = node.kids[i]!
  if (from + drop > child.count) return null
  const before = child.sum
  const next = spliceLeaf(measure, child, from, drop, put, owner, least)
  if (next === null) return null
  const children = isOwned ? (node.kids as BTreeNode<Item, Sum>[]) : node.kids.slice()
  children[i] = next
  const sum =
    measure.minus === undefined
      ? sumOfChildren(measure, children)
      : measure.plus(measure.minus(node.sum, before), next.sum)
  const count = node.count + put.length - drop
  return isOwned ? updated(node, count, sum) : innerOf(children, count, sum, owner)
}

/** The general path. Returns the replacements of `node`, which may be none or a single underfull node. */
export function spliceNode<Item, Sum>(
  measure: Measure<Item, Sum>,
  node: BTreeNode<Item, Sum>,
  at: number,
  drop: number,
  put: readonly Item[],
  owner: object | null,
): BTreeNode<Item, Sum>[] {
  if (put.length === 0 && drop === node.count) return []
  const appended = at === node.count
  if (node.height === 0) return leavesOf(measure, spliced(node.items, at, at + drop, put), owner, appended)
  const { kids: children } = node
  const reach = drop > 0 ? 1 : 0
  let start = 0
  let from = at
  while (from + reach > children[start]!.count) from -= children[start++]!.count
  const first = children[start]!
  const within = Math.min(drop, first.count - from)
  const parts = spliceNode(measure, first, from, within, put, owner)
  // Children that lose all their items are dropped unvisited. The last one may lose only some.
  let end = start + 1
  let left = drop - within
  while (left > 0 && left >= children[end]!.count) left -= children[end++]!.count
  if (left > 0) for (const part of spliceNode(measure, children[end++]!, 0, left, [], owner)) parts.push(part)
  const next = spliced(children, start, end, parts)
  return parts.some(isSmall)
    ? innersOf(measure, rebalanced(measure, next, owner), owner)
    : innersOf(measure, next, owner, appended)
}

/** Updates the sum of a leaf incrementally. */
function changedSum<Item, Sum>(
  { of, plus }: Measure<Item, Sum>,
  minus: (sum: Sum, part: Sum) => Sum,
  leaf: BTreeNode<Item, Sum>,
  at: number,
  drop: number,
  put: readonly Item[],
): Sum {
  let { sum } = leaf
  for (let i = 0; i < drop; i++) sum = minus(sum, of(leaf.items[at + i] as Item))
  for (let i = 0; i < put.length; i++) sum = plus(sum, of(put[i] as Item))
  return sum
}

function updated<Item, Sum>(node: BTreeNode<Item, Sum>, count: number, sum: Sum): BTreeNode<Item, Sum> {
  const own = node as unknown as Editable<Item, Sum>
  own.count = count
  own.sum = sum
  return node
}

/** `Array.prototype.splice` by hand: the native one allocates what it removes. */
function spliceSlots<Slot>(slots: Slot[], at: number, drop: number, put: readonly Slot[]): void {
  const grow = put.length - drop
  const length = slots.length
  if (grow > 0) {
    for (let i = 0; i < grow; i++) slots.push(put[i] as Slot)
    for (let i = length - 1; i >= at + drop; i--) slots[i + grow] = slots[i] as Slot
  } else if (grow < 0) {
    for (let i = at + drop; i < length; i++) slots[i + grow] = slots[i] as Slot
    slots.length = length + grow
  }
  for (let i = 0; i < put.length; i++) slots[at + i] = put[i] as Slot
}
