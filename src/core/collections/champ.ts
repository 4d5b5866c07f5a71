/**
 * A persistent hash map: a compressed hash-array mapped prefix tree (CHAMP) in canonical form.
 *
 * Equal content has an equal shape, regardless of edit order. Joins, diffs and comparisons therefore work node by node
 * and skip shared subtrees. Iteration is in hash order, which is the same on every replica.
 *
 * Levels 0 to 6 use one 32-bit hash, five bits per level. Levels 7 to 13 use another hash, and so on. Many keys with
 * one hash cost seven more levels instead of quadratic time, and there are no collision nodes.
 *
 * Source: Steindorfer & Vinju, "Optimizing Hash-Array Mapped Tries for Fast and Lean Immutable JVM Collections" (OOPSLA
 * 2015), section 3. Unlike the paper, we rehash below a collision, keep sub-nodes in ascending order after the entries,
 * and count the entries in every node.
 */

import { spliced } from './arrays'
import { compareKeys, hashKey, type Scalar } from './key'

// `slots` holds `key, value` pairs by `dataMap`, then sub-nodes by `nodeMap`.
/** An immutable hash map, represented by its root node. Create one with `champOf`. */
export interface Champ<Key extends Scalar, Value> {
  readonly dataMap: number
  readonly nodeMap: number
  readonly slots: readonly unknown[]
  /** The number of entries in this subtree. */
  readonly size: number
  /** The token of the builder that may mutate this node. Otherwise `null` or an expired token. */
  readonly owner: object | null
  readonly _types?: [Key, Value]
}

export type AnyChamp = Champ<Scalar, unknown>

export function champNode(
  dataMap: number,
  nodeMap: number,
  slots: readonly unknown[],
  size: number,
  owner: object | null,
): AnyChamp {
  return new Node(dataMap, nodeMap, slots, size, owner)
}

/**
 * A class, to avoid V8's pretenuring. If the first objects of a literal survive, V8 allocates later ones in the old
 * generation, where short-lived nodes cost four times as much. It does not do that for constructors.
 */
class Node implements AnyChamp {
  constructor(
    readonly dataMap: number,
    readonly nodeMap: number,
    readonly slots: readonly unknown[],
    readonly size: number,
    readonly owner: object | null,
  ) {}
}

const blank: readonly unknown[] = /* @__PURE__ */ Array.from({ length: 64 }, () => undefined)

/** Allocates exactly `length` slots, at most 64. Unlike a literal, `slice` avoids pretenuring (see `Node`). */
export function blankSlots(length: number): unknown[] {
  return blank.slice(0, length)
}

const empty: AnyChamp = /* @__PURE__ */ champNode(0, 0, [], 0, null)

/**
 * Returns the empty hash map, which is always the same object.
 *
 * @example
 * ```ts
 * import { emptyChamp } from 'meldkit/collections'
 *
 * emptyChamp<string, number>().size // => 0
 * ```
 */
export function emptyChamp<Key extends Scalar, Value>(): Champ<Key, Value> {
  return empty as Champ<Key, Value>
}

export function champSingle<Key extends Scalar, Value>(key: Key, value: Value): Champ<Key, Value> {
  return champNode(keyBit(key, 0), 0, [key, value], 1, null) as Champ<Key, Value>
}

/**
 * Returns the value for a key, or `undefined`. O(log n).
 *
 * @example
 * ```ts
 * import { champGet, champOf } from 'meldkit/collections'
 *
 * champGet(champOf([['tea', 1]]), 'tea') // => 1
 * ```
 */
export function champGet<Key extends Scalar, Value>(map: Champ<Key, Value>, key: Key): Value | undefined {
  let node: AnyChamp = map
  let hash = 0
  for (let level = 0; ; level++) {
    if (level % 7 === 0) hash = hashKey(key, level / 7)
    const bit = bitAt(hash, level)
    if (node.dataMap & bit) {
      const at = dataIndex(node, bit)
      return node.slots[at] === key ? (node.slots[at + 1] as Value) : undefined
    }
    if (!(node.nodeMap & bit)) return undefined
    node = node.slots[nodeIndex(node, bit)] as AnyChamp
  }
}

/**
 * Calls `visit` for each entry, in hash order.
 *
 * @example
 * ```ts
 * import { champEach, champOf } from 'meldkit/collections'
 *
 * let total = 0
 * champEach(champOf([['tea', 1], ['jam', 2]]), amount => (total += amount))
 * total // => 3
 * ```
 */
export function champEach<Key extends Scalar, Value>(
  map: Champ<Key, Value>,
  visit: (value: Value, key: Key) => void,
): void {
  const data = dataLength(map)
  for (let i = 0; i < data; i += 2) visit(map.slots[i + 1] as Value, map.slots[i] as Key)
  for (let i = data; i < map.slots.length; i++) champEach(map.slots[i] as Champ<Key, Value>, visit)
}

/**
 * Iterates over the entries in hash order.
 *
 * @example
 * ```ts
 * import { champEntries, champOf } from 'meldkit/collections'
 *
 * Array.from(champEntries(champOf([['tea', 1]]))) // => [['tea', 1]]
 * ```
 */
export function* champEntries<Key extends Scalar, Value>(map: Champ<Key, Value>): IterableIterator<[Key, Value]> {
  // A recursive generator would pass each entry through every level.
  const nodes: AnyChamp[] = []
  for (let node: AnyChamp | undefined = map; node !== undefined; node = nodes.pop()) {
    const { slots } = node
    const data = dataLength(node)
    for (let i = 0; i < data; i += 2) yield [slots[i] as Key, slots[i + 1] as Value]
    for (let i = slots.length - 1; i >= data; i--) nodes.push(slots[i] as AnyChamp)
  }
}

/** Returns the entries in key order, for canonical encodings. O(n log n). */
export function sortedEntries<Key extends Scalar, Value>(map: Champ<Key, Value>): (readonly [Key, Value])[] {
  const entries: [Key, Value][] = []
  champEach(map, (value, key) => entries.push([key, value]))
  return entries.sort((a, b) => compareKeys(a[0], b[0]))
}

/** Returns the slot index at which the entries end and the sub-nodes begin. */
export function dataLength(node: AnyChamp): number {
  return 2 * popcount(node.dataMap)
}

/** Returns the slot index that the entry at `bit` has, or would have. */
export function dataIndex(node: AnyChamp, bit: number): number {
  return 2 * popcount(node.dataMap & (bit - 1))
}

/** Returns the slot index that the sub-node at `bit` has, or would have. */
export function nodeIndex(node: AnyChamp, bit: number): number {
  return dataLength(node) + popcount(node.nodeMap & (bit - 1))
}

/** Returns the bitmap bit that a hash selects at a level. */
export function bitAt(hash: number, level: number): number {
  return 1 << ((hash >>> ((level % 7) * 5)) & 31)
}

export function popcount(bits: number): number {
  let n = bits - ((bits >>> 1) & 0x55555555)
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333)
  return Math.imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

function keyBit(key: Scalar, level: number): number {
  return bitAt(hashKey(key, Math.floor(level / 7)), level)
}

/** Returns the content at `bit` as a node of the next level, even if it is a single entry or empty. */
export function childAt(node: AnyChamp, bit: number, level: number): AnyChamp {
  if (node.nodeMap & bit) return node.slots[nodeIndex(node, bit)] as AnyChamp
  if (!(node.dataMap & bit)) return emptyChamp()
  const at = dataIndex(node, bit)
  const key = node.slots[at] as Scalar
  return champNode(keyBit(key, level + 1), 0, [key, node.slots[at + 1]], 1, null)
}

/** Creates the node for two different keys whose hashes agree on all higher levels. */
export function pairNode(
  keyA: Scalar,
  valueA: unknown,
  keyB: Scalar,
  valueB: unknown,
  level: number,
  owner: object | null,
): AnyChamp {
  const bitA = keyBit(keyA, level)
  const bitB = keyBit(keyB, level)
  if (bitA === bitB) return champNode(0, bitA, [pairNode(keyA, valueA, keyB, valueB, level + 1, owner)], 2, owner)
  // Slots are in bit order; bit 31 is negative as a signed number, hence the shift.
  return champNode(
    bitA | bitB,
    0,
    bitA >>> 0 < bitB >>> 0 ? [keyA, valueA, keyB, valueB] : [keyB, valueB, keyA, valueA],
    2,
    owner,
  )
}

// Updates copy a path, or mutate the nodes that a transient builder owns. Each keeps the canonical form: a slot holds
// one entry, or a sub-node with at least two.

/** A node that a transient builder owns. */
interface Editable {
  dataMap: number
  nodeMap: number
  slots: readonly unknown[]
  size: number
}

/**
 * Creates an immutable hash map from entries. If a key repeats, its last entry wins. O(n).
 *
 * @example
 * ```ts
 * import { champOf } from 'meldkit/collections'
 *
 * champOf([['tea', 1], ['jam', 2]]).size // => 2
 * ```
 *
 * @see docs/internals/collections.md
 */
export function champOf<Key extends Scalar, Value>(entries: Iterable<readonly [Key, Value]>): Champ<Key, Value> {
  const owner = {}
  let map = emptyChamp<Key, Value>()
  for (const [key, value] of entries) map = champUpdate(map, key, () => value, owner)
  return map
}

/**
 * Returns a map with the value of `key` replaced by `change(value)`, or the same map if nothing changes. O(log n).
 *
 * `undefined` means that the key is absent, both as the argument and as the result of `change`.
 *
 * @param owner A token for batch edits. Nodes that carry it are mutated in place. Use it for one map only, and discard
 * it before sharing the result.
 *
 * @example
 * ```ts
 * import { champGet, champOf, champUpdate } from 'meldkit/collections'
 *
 * champGet(champUpdate(champOf([['tea', 1]]), 'tea', (amount = 0) => amount + 1), 'tea') // => 2
 * ```
 */
export function champUpdate<Key extends Scalar, Value>(
  map: Champ<Key, Value>,
  key: Key,
  change: (value: Value | undefined) => Value | undefined,
  owner: object | null = null,
): Champ<Key, Value> {
  return updateNode(map, 0, 0, key, change as (value: unknown) => unknown, owner) as Champ<Key, Value>
}

/** Like `champUpdate`, for a sub-node at `level`. */
export function champUpdateAt(
  node: AnyChamp,
  level: number,
  key: Scalar,
  change: (value: unknown) => unknown,
): AnyChamp {
  return updateNode(node, level, level % 7 === 0 ? 0 : hashKey(key, Math.floor(level / 7)), key, change, null)
}

/**
 * Returns a map with `key` set to `value`. O(log n).
 *
 * @example
 * ```ts
 * import { champGet, champSet, emptyChamp } from 'meldkit/collections'
 *
 * champGet(champSet(emptyChamp<string, number>(), 'tea', 1), 'tea') // => 1
 * ```
 */
export function champSet<Key extends Scalar, Value>(map: Champ<Key, Value>, key: Key, value: Value): Champ<Key, Value> {
  return champUpdate(map, key, () => value)
}

/**
 * Returns a map without `key`. O(log n).
 *
 * @example
 * ```ts
 * import { champDelete, champOf } from 'meldkit/collections'
 *
 * champDelete(champOf([['tea', 1]]), 'tea').size // => 0
 * ```
 */
export function champDelete<Key extends Scalar, Value>(map: Champ<Key, Value>, key: Key): Champ<Key, Value> {
  return champUpdate(map, key, () => undefined)
}

function updateNode(
  node: AnyChamp,
  level: number,
  hashAbove: number,
  key: Scalar,
  change: (value: unknown) => unknown,
  owner: object | null,
): AnyChamp {
  const hash = level % 7 === 0 ? hashKey(key, level / 7) : hashAbove
  const bit = bitAt(hash, level)
  const { dataMap, nodeMap, slots, size } = node
  const at = dataIndex(node, bit)
  if (nodeMap & bit) {
    const childAt = nodeIndex(node, bit)
    const child = slots[childAt] as AnyChamp
    const others = size - child.size
    const next = updateNode(child, level + 1, hash, key, change, owner)
    if (next === child && others + next.size === size) return node
    if (next.size > 1) return withSlot(node, childAt, next, others + next.size, owner)
    // Canonical form: a sub-node with a single entry is inlined.
    const inlined = spliced(spliced(slots, childAt, childAt + 1, []), at, at, next.slots)
    return remade(node, dataMap | bit, nodeMap ^ bit, inlined, size - 1, owner)
  }
  const isThere = (dataMap & bit) !== 0 && slots[at] === key
  const value = isThere ? slots[at + 1] : undefined
  const next = change(value)
  if (next === value) return node
  if (next === undefined)
    return size === 1 ? empty : remade(node, dataMap ^ bit, nodeMap, spliced(slots, at, at + 2, []), size - 1, owner)
  if (isThere) return withSlot(node, at + 1, next, size, owner)
  if (!(dataMap & bit))
    return remade(node, dataMap | bit, nodeMap, spliced(slots, at, at, [key, next]), size + 1, owner)
  // Two keys collide, so both move into a new sub-node, which follows the remaining entries.
  const moved = spliced(slots, at, at + 1, [])
  const to = nodeIndex(node, bit) - 2
  for (let i = at; i < to; i++) moved[i] = moved[i + 1]
  moved[to] = pairNode(slots[at] as Scalar, slots[at + 1], key, next, level + 1, owner)
  return remade(node, dataMap ^ bit, nodeMap | bit, moved, size + 1, owner)
}

function withSlot(node: AnyChamp, at: number, value: unknown, size: number, owner: object | null): AnyChamp {
  const slots = owner !== null && node.owner === owner ? (node.slots as unknown[]) : node.slots.slice()
  slots[at] = value
  return remade(node, node.dataMap, node.nodeMap, slots, size, owner)
}

/** Mutates the node if the builder owns it, and otherwise creates one. `slots` is replaced, to avoid spare capacity. */
function remade(
  node: AnyChamp,
  dataMap: number,
  nodeMap: number,
  slots: readonly unknown[],
  size: number,
  owner: object | null,
): AnyChamp {
  if (owner === null || node.owner !== owner) return champNode(dataMap, nodeMap, slots, size, owner)
  const editable = node as unknown as Editable
  editable.dataMap = dataMap
  editable.nodeMap = nodeMap
  editable.slots = slots
  editable.size = size
  return node
}
