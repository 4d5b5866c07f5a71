/**
 * Creates, splices, rebalances and measures the nodes of the persistent B+tree.
 *
 * Used only by `b-tree*.ts` and by the cursors in `types/sequences/`. Every node except the root has 8 to 32 items or
 * children, and all leaves have the same depth. The shape depends on the edit history, so equal content may have
 * different shapes.
 */

import { spliced } from './arrays'

/**
 * A monoid that sums the items of a tree. `plus` must be associative, with `zero` as its identity.
 *
 * The optional `minus` makes updates cheaper: one subtraction per level instead of up to 32 additions. It requires
 * `minus(plus(a, b), b) = a` and a commutative `plus`.
 */
export interface Measure<Item, Sum> {
  readonly zero: Sum
  readonly of: (item: Item) => Sum
  readonly plus: (a: Sum, b: Sum) => Sum
  readonly minus?: (sum: Sum, part: Sum) => Sum
}

/** A node of a `BTree`: a leaf (height 0, no `kids`) or an inner node (no `items`). */
export interface BTreeNode<Item, Sum> {
  readonly height: number
  readonly items: readonly Item[]
  readonly kids: readonly BTreeNode<Item, Sum>[]
  /** The number of items in this subtree. */
  readonly count: number
  readonly sum: Sum
  /** The token of the editor that may mutate this node. Otherwise `null` or an expired token. */
  readonly owner: object | null
}

/** The maximum number of items or children of a node. */
const slotsMax = 32
/**
 * The minimum for all nodes but the root. At a quarter, a node that was just split or merged is far from both limits.
 */
const slotsMin = 8
/** The size of the left node when an append causes a split. Repeated appends leave nodes three quarters full. */
const keptOnAppend = 24

const none: readonly never[] = /* @__PURE__ */ Object.freeze([])

/** All nodes are created here, so that they share a hidden class. */
function node<Item, Sum>(
  height: number,
  items: readonly Item[],
  children: readonly BTreeNode<Item, Sum>[],
  count: number,
  sum: Sum,
  owner: object | null,
): BTreeNode<Item, Sum> {
  return { height, items, kids: children, count, sum, owner }
}

function leafOf<Item, Sum>(items: readonly Item[], sum: Sum, owner: object | null): BTreeNode<Item, Sum> {
  return node(0, items, none, items.length, sum, owner)
}

export function innerOf<Item, Sum>(
  children: readonly BTreeNode<Item, Sum>[],
  count: number,
  sum: Sum,
  owner: object | null,
): BTreeNode<Item, Sum> {
  return node(children[0]!.height + 1, none, children, count, sum, owner)
}

function sumOfItems<Item, Sum>(measure: Measure<Item, Sum>, items: readonly Item[]): Sum {
  let sum = measure.zero
  for (let i = 0; i < items.length; i++) sum = measure.plus(sum, measure.of(items[i] as Item))
  return sum
}

function sumOfChildren<Item, Sum>(measure: Measure<Item, Sum>, children: readonly BTreeNode<Item, Sum>[]): Sum {
  let sum = children[0]!.sum
  for (let i = 1; i < children.length; i++) sum = measure.plus(sum, children[i]!.sum)
  return sum
}

/** Distributes items over zero or more leaves. */
export function leavesOf<Item, Sum>(
  measure: Measure<Item, Sum>,
  items: readonly Item[],
  owner: object | null,
  appended = false,
): BTreeNode<Item, Sum>[] {
  return splitSlots(items, appended).map(part => leafOf(part, sumOfItems(measure, part), owner))
}

/** Distributes children of equal height over zero or more inner nodes. */
function innersOf<Item, Sum>(
  measure: Measure<Item, Sum>,
  children: readonly BTreeNode<Item, Sum>[],
  owner: object | null,
  appended = false,
): BTreeNode<Item, Sum>[] {
  return splitSlots(children, appended).map(part => {
    let count = 0
    for (const child of part) count += child.count
    return innerOf(part, count, sumOfChildren(measure, part), owner)
  })
}

/** Builds the lowest possible root over nodes of equal height. */
export function rootOf<Item, Sum>(
  measure: Measure<Item, Sum>,
  nodes: readonly BTreeNode<Item, Sum>[],
  owner: object | null,
): BTreeNode<Item, Sum> {
  let level = nodes
  while (level.length > 1) level = innersOf(measure, level, owner)
  let root = level[0] ?? leafOf<Item, Sum>([], measure.zero, owner)
  while (root.kids.length === 1) root = root.kids[0]!
  return root
}

/** Merges each underfull node into a neighbor, if it has one. O(nodes). */
function rebalanced<Item, Sum>(
  measure: Measure<Item, Sum>,
  nodes: readonly BTreeNode<Item, Sum>[],
  owner: object | null,
): BTreeNode<Item, Sum>[] {
  const out: BTreeNode<Item, Sum>[] = []
  for (const next of nodes) {
    const last = out[out.length - 1]
    if (last !== undefined && (isSmall(last) || isSmall(next)))
      out.splice(-1, 1, ...combined(measure, last, next, owner))
    else out.push(next)
  }
  return out
}

/** Merges two adjacent nodes of equal height into one, or into two of similar size. */
export function combined<Item, Sum>(
  measure: Measure<Item, Sum>,
  left: BTreeNode<Item, Sum>,
  right: BTreeNode<Item, Sum>,
  owner: object | null,
): BTreeNode<Item, Sum>[] {
  if (left.height === 0) return leavesOf(measure, [...left.items, ...right.items], owner)
  // An only child may be underfull, because it had no neighbor to merge with until now.
  return innersOf(measure, rebalanced(measure, [...left.kids, ...right.kids], owner), owner)
}

function isSmall(of: BTreeNode<unknown, unknown>): boolean {
  return (of.height === 0 ? of.items.length : of.kids.length) < slotsMin
}

/** Splits slots into parts of at most 32. If there are several, each has at least 9. */
function splitSlots<Slot>(slots: readonly Slot[], appended: boolean): Slot[][] {
  const n = slots.length
  if (appended && n > slotsMax && n <= slotsMax + keptOnAppend) {
    // 33 to 56 slots: 9 to 32 of them go right.
    return [slots.slice(0, keptOnAppend), slots.slice(keptOnAppend)]
  }
  const parts: Slot[][] = []
  const pieces = Math.ceil(n / slotsMax)
  for (let i = 0; i < pieces; i++) {
    parts.push(slots.slice(Math.floor((n * i) / pieces), Math.floor((n * (i + 1)) / pieces)))
  }
  return parts
}

/** Returns the items of the leaf that contains an index, and the offset in that leaf. */
export function leafAt<Item>(
  root: BTreeNode<Item, unknown>,
  index: number,
): { readonly items: readonly Item[]; readonly offset: number } {
  let node = root
  let offset = index
  while (node.height > 0) {
    let i = 0
    while (offset >= node.kids[i]!.count) offset -= node.kids[i++]!.count
    node = node.kids[i]!
  }
  return { items: node.items, offset }
}

// Every edit is a splice, whose range the caller has validated. If it fits in one leaf, only the path to that leaf is
// copied, or mutated if an editor owns it. Otherwise the touched nodes are rebuilt and rebalanced.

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
