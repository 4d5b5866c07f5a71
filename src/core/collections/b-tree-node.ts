/**
 * Creates, splices, rebalances and measures the nodes of the persistent B+tree.
 *
 * Used only by `b-tree*.ts` and by the cursors in `types/sequences/`. Every node except the root has 8 to 32 items or
 * children, and all leaves have the same depth. The shape depends on the edit history, so equal content may have
 * different shapes.
 */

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

/** A node of a `BTree`: a leaf (height 0, no `children`) or an inner node (no `items`). */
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
export const slotsMax = 32
/**
 * The minimum for all nodes but the root. At a quarter, a node that was just split or merged is far from both limits.
 */
export const slotsMin = 8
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

export function leafOf<Item, Sum>(items: readonly Item[], sum: Sum, owner: object | null): BTreeNode<Item, Sum> {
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

export function sumOfItems<Item, Sum>(measure: Measure<Item, Sum>, items: readonly Item[]): Sum {
  let sum = measure.zero
  for (let i = 0; i < items.length; i++) sum = measure.plus(sum, measure.of(items[i] as Item))
  return sum
}

export function sumOfChildren<Item, Sum>(measure: Measure<Item, Sum>, children: readonly BTreeNode<Item, Sum>[]): Sum {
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
export function innersOf<Item, Sum>(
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
export function rebalanced<Item, Sum>(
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

export function isSmall(of: BTreeNode<unknown, unknown>): boolean {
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
