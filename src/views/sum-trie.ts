/**
 * A hash trie of amounts, in which each node caches the total of its subtree.
 *
 * Its shape depends only on its keys, so a floating-point total depends only on the content. A running sum, which
 * subtracts old values, would also depend on earlier versions. A node keeps all its summands in one array, so adding
 * them reads no other object.
 */
import { type AnyChamp, bitAt, dataLength, popcount } from '../core/collections/champ'
import { hashKey, type Scalar } from '../core/collections/key'

export interface SumNode<Sum> {
  /** The slots in use. */
  used: number
  /** The slots that hold a child, which has at least two keys. */
  nested: number
  /** The slots that changed since `total` was computed. */
  stale: number
  size: number
  total: Sum | undefined
  /** A key or a child for each used slot. */
  readonly slots: (Scalar | SumNode<Sum>)[]
  /** The amount of each key, and the total of each child. */
  readonly sums: Sum[]
  /** The token that allows changing this node in place. */
  readonly owner: object | null
}

export function emptySums<Sum>(): SumNode<Sum> {
  return new Node<Sum>(0, 0, 0, 0, [], [], null)
}

class Node<Sum> implements SumNode<Sum> {
  constructor(
    public used: number,
    public nested: number,
    public stale: number,
    public size: number,
    readonly slots: SumNode<Sum>['slots'],
    readonly sums: Sum[],
    readonly owner: object | null,
    public total: Sum | undefined = undefined,
  ) {}
}

/** Builds the trie for the rows of a map, without hashing their keys. `undefined` omits a row. */
export function sumsOf<Sum>(
  map: AnyChamp,
  amountOf: (row: unknown, key: Scalar) => Sum | undefined,
  owner: object,
): SumNode<Sum> {
  const slots: SumNode<Sum>['slots'] = []
  const sums: Sum[] = []
  let used = 0
  let nested = 0
  let size = 0
  let pairAt = 0
  let childAt = dataLength(map)
  for (let bits = map.dataMap | map.nodeMap; bits !== 0; bits &= bits - 1) {
    const bit = bits & -bits
    const child = map.nodeMap & bit ? sumsOf(map.slots[childAt++] as AnyChamp, amountOf, owner) : undefined
    const key = (child ? child.slots[0] : map.slots[pairAt++]) as Scalar
    const amount = child ? child.sums[0] : amountOf(map.slots[pairAt++], key)
    if (amount === undefined) continue
    used |= bit
    size += child?.size ?? 1
    if (child && child.size > 1) nested |= bit
    slots.push(nested & bit ? (child as SumNode<Sum>) : key)
    sums.push(amount)
  }
  // The copies have no spare capacity.
  return new Node<Sum>(used, nested, used, size, slots.slice(), sums.slice(), owner)
}

const bitOf = (key: Scalar, level: number): number => bitAt(hashKey(key, Math.floor(level / 7)), level)

/** Sets the amount of a key, or removes the key for `undefined`. Changes the nodes of `owner` in place. */
export function withAmount<Sum>(
  node: SumNode<Sum>,
  key: Scalar,
  amount: Sum | undefined,
  owner: object,
  level = 0,
): SumNode<Sum> {
  const bit = bitOf(key, level)
  const at = popcount(node.used & (bit - 1))
  const slot = node.used & bit ? node.slots[at] : undefined
  if (node.nested & bit) {
    const { size } = slot as SumNode<Sum>
    const child = withAmount(slot as SumNode<Sum>, key, amount, owner, level + 1)
    return child.stale === 0 ? node : withChild(editable(node, bit, child.size - size, owner), bit, at, child)
  }
  if (Object.is(amount, slot === key ? node.sums[at] : undefined)) return node
  if (slot !== undefined && slot !== key) {
    const single = new Node<Sum>(bitOf(slot as Scalar, level + 1), 0, 0, 1, [slot], [node.sums[at] as Sum], owner)
    return withChild(editable(node, bit, 1, owner), bit, at, withAmount(single, key, amount, owner, level + 1))
  }
  const growth = amount === undefined ? -1 : slot === undefined ? 1 : 0
  const next = editable(node, bit, growth, owner)
  if (growth === 0) next.sums[at] = amount as Sum
  else if (growth > 0) {
    next.slots.splice(at, 0, key)
    next.sums.splice(at, 0, amount as Sum)
  } else {
    next.slots.splice(at, 1)
    next.sums.splice(at, 1)
  }
  if (growth !== 0) next.used ^= bit
  return next
}

function editable<Sum>(node: SumNode<Sum>, bit: number, growth: number, owner: object): SumNode<Sum> {
  const { used, nested, stale, size, slots, sums } = node
  const next =
    node.owner === owner ? node : new Node<Sum>(used, nested, stale, size, slots.slice(), sums.slice(), owner)
  next.stale |= bit
  next.size += growth
  return next
}

/** A child with a single key is stored in its parent. */
function withChild<Sum>(node: SumNode<Sum>, bit: number, at: number, child: SumNode<Sum>): SumNode<Sum> {
  const isSingle = child.size === 1
  node.nested = isSingle ? node.nested & ~bit : node.nested | bit
  node.slots[at] = isSingle ? (child.slots[0] as Scalar) : child
  if (isSingle) node.sums[at] = child.sums[0] as Sum
  return node
}

/** Returns the total. It adds in the order in which a map iterates: first the keys of a node, then its children. */
export function totalOf<Sum>(node: SumNode<Sum>, zero: Sum, plus: (a: Sum, b: Sum) => Sum): Sum {
  const { used, nested, stale, sums } = node
  if (stale === 0) return used === 0 ? zero : (node.total as Sum)
  let total = zero
  for (let bits = used, i = 0; bits !== 0; bits &= bits - 1, i++)
    if (!(nested & bits & -bits)) total = plus(total, sums[i] as Sum)
  for (let bits = used, i = 0; bits & nested; bits &= bits - 1, i++) {
    const bit = nested & bits & -bits
    if (stale & bit) sums[i] = totalOf(node.slots[i] as SumNode<Sum>, zero, plus)
    if (bit !== 0) total = plus(total, sums[i] as Sum)
  }
  node.total = total
  node.stale = 0
  return total
}
