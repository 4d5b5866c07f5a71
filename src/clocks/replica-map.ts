/**
 * An immutable map from replica ids to values: two parallel arrays, sorted by id.
 *
 * Version vectors, causal contexts and counters are built on it. Most maps are small: a lookup is a binary search, a
 * join is one pass, and versions with the same writers share their id array. Above 256 entries, a map is a tree
 * (`replica-tree.ts`) and builds its arrays on first access. So prefer the functions here. They cost O(log w) per entry
 * for w writers, and skip the nodes that two versions share.
 */
import { heapPart } from '../core/base/heap-size'
import { memoOfRecent } from '../core/base/memo'
import { spliced } from '../core/collections/arrays'
import { findReplica, type ReplicaId } from './replica-id'
import {
  type Branch,
  changeIn,
  entriesOf,
  everyDifference,
  everyLeaf,
  firstIn,
  getIn,
  type Leaf,
  leavesWithPrefix,
  mapLeaves,
  type Node,
  replaceIn,
  sizeOfNode,
  treeOfEntries,
} from './replica-tree'

/** An immutable map keyed by replica id. `values[i]` belongs to `ids[i]`, and ids ascend by UTF-16 code units. */
export interface ReplicaMap<Value> {
  readonly ids: readonly ReplicaId[]
  readonly values: readonly Value[]
}

/** A map that stores its entries in a tree. */
interface Large<Value> extends ReplicaMap<Value> {
  readonly [heapPart]: Branch<Value>
}

/** A map with more entries than this uses a tree. */
const smallMax = 256

// All empty clocks and versions share these objects.
const none: readonly never[] = /* @__PURE__ */ Object.freeze([])
const emptyMap: ReplicaMap<never> = /* @__PURE__ */ Object.freeze({ ids: none, values: none })

/**
 * Returns the empty `ReplicaMap`, which is always the same object.
 *
 * @example
 * ```ts
 * import { emptyReplicaMap } from 'meldkit/clocks'
 *
 * emptyReplicaMap<number>().ids // => []
 * ```
 */
export function emptyReplicaMap<Value>(): ReplicaMap<Value> {
  return emptyMap
}

/** A class, because `heapSize` reads `heapPart` only from class instances. */
class LargeRecord<Value> {
  constructor(root: Branch<Value>) {
    const map = this as unknown as { [heapPart]: Branch<Value> }
    map[heapPart] = root
    Object.defineProperty(map, 'ids', idsOfLarge)
    Object.defineProperty(map, 'values', valuesOfLarge)
  }
}

/** These getters are own properties, so that spreads and JSON include them. */
const arrayGetter = (name: 'ids' | 'values'): PropertyDescriptor => ({
  enumerable: true,
  get(this: Large<unknown>) {
    return arraysOf(this[heapPart])[name]
  },
})
const idsOfLarge = /* @__PURE__ */ arrayGetter('ids')
const valuesOfLarge = /* @__PURE__ */ arrayGetter('values')

/** Versions share their trees but not their arrays. Without a bound, each old version that is kept would cost O(w). */
const arraysOf = /* @__PURE__ */ memoOfRecent(8, (node: Node<unknown>) => entriesOf([node]))

/** Returns true for a map that keeps its entries in a tree. A copy of such a map is not one. */
export function isLargeMap(input: unknown): input is ReplicaMap<unknown> {
  return input instanceof LargeRecord && heapPart in input
}

/** A small map serves as its own leaf. */
export function rootOf<Value>(map: ReplicaMap<Value>): Node<Value> {
  return (map as Large<Value>)[heapPart] ?? (map as Leaf<Value>)
}

function mapOf<Value>(root: Node<Value>): ReplicaMap<Value> {
  const size = sizeOfNode(root)
  if (size <= smallMax) return entriesOf([root])
  const tree = root.nodes === undefined ? treeOfEntries(root) : root
  return new LargeRecord(tree as Branch<Value>) as unknown as Large<Value>
}

/** Creates a map from ids that are already sorted. O(w). */
export function sortedReplicaMap<Value>(ids: readonly ReplicaId[], values: readonly Value[]): ReplicaMap<Value> {
  return ids.length === 0 ? emptyMap : ids.length <= smallMax ? { ids, values } : mapOf({ ids, values })
}

/**
 * Makes the map of one id. Engines create nested literals slowly until they have compiled the code, so hot paths call
 * this.
 */
export function mapOfOne<Value>(ids: readonly ReplicaId[], value: Value): ReplicaMap<Value> {
  const values = [value]
  return { ids, values }
}

/** Returns a shallow copy that the caller may add properties to. O(1). */
export function copyReplicaMap<Value>(map: ReplicaMap<Value>): ReplicaMap<Value> {
  const root = (map as Large<Value>)[heapPart]
  return root === undefined ? { ids: map.ids, values: map.values } : mapOf(root)
}

/** O(1). */
export function countReplicas(map: ReplicaMap<unknown>): number {
  const root = (map as Large<unknown>)[heapPart]
  return root === undefined ? map.ids.length : root.size
}

/** Calls `visit` with each entry, ascending. */
export function eachReplica<Value>(map: ReplicaMap<Value>, visit: (value: Value, id: ReplicaId) => void): void {
  everyReplica(map, (value, id) => {
    visit(value, id)
    return true
  })
}

/** Returns true if every entry passes `test`, in ascending order. A large map omits the leaves that `skips` accepts. */
export function everyReplica<Value>(
  map: ReplicaMap<Value>,
  test: (value: Value, id: ReplicaId) => boolean,
  skips?: (group: ReplicaMap<Value>) => boolean,
): boolean {
  const root = (map as Large<Value>)[heapPart]
  if (root !== undefined) return everyLeaf(root, leaf => skips?.(leaf) || everyReplica(leaf, test))
  const { ids, values } = map
  for (let i = 0; i < ids.length; i++) if (!test(values[i] as Value, ids[i] as ReplicaId)) return false
  return true
}

/**
 * Returns true if every entry of `a` passes `test`, which also receives the value in `b`. It may skip identical values.
 * O(d log w) if `a` has d entries or the maps are versions with d differences, otherwise O(w).
 */
export function everyDifferentReplica<A, B>(
  a: ReplicaMap<A>,
  b: ReplicaMap<B>,
  test: (value: A, other: B | undefined, id: ReplicaId) => boolean,
): boolean {
  if (a === (b as unknown)) return true
  if ((a as Large<A>)[heapPart] === undefined) {
    const { ids, values } = a
    const small = (b as Large<B>)[heapPart] === undefined ? b : undefined
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i] as ReplicaId
      const value = values[i] as A
      // Fast path: both maps usually have the same ids.
      const other = small?.ids[i] === id ? small.values[i] : getOf(b, id)
      if (value !== (other as unknown) && !test(value, other, id)) return false
    }
    return true
  }
  if (countReplicas(a) * muchSmaller < countReplicas(b))
    return everyReplica(a, (value, id) => test(value, getOf(b, id), id))
  return everyDifference(rootOf(a), rootOf(b), (id, value, other) => value === undefined || test(value, other, id))
}

/**
 * Maps the entries of `a` that differ from `b`, and omits undefined results. `change` must return undefined for
 * identical values, because those may be skipped.
 */
export function mapDifferentReplicas<A, B, Next>(
  a: ReplicaMap<A>,
  b: ReplicaMap<B>,
  change: (value: A, other: B | undefined, id: ReplicaId) => Next | undefined,
): ReplicaMap<Next> {
  const ids: ReplicaId[] = []
  const values: Next[] = []
  everyDifferentReplica(a, b, (value, other, id) => {
    const next = change(value, other, id)
    if (next === undefined) return true
    ids.push(id)
    values.push(next)
    return true
  })
  return sortedReplicaMap(ids, values)
}

/** Returns the value for a replica id, or `undefined`. O(log w). */
export function getOf<Value>(map: ReplicaMap<Value>, id: ReplicaId): Value | undefined {
  const root = (map as Large<Value>)[heapPart]
  if (root !== undefined) return getIn(root, id)
  const at = map.ids[0] === id ? 0 : findReplica(map.ids, id)
  return at < 0 ? undefined : map.values[at]
}

/** The first id that is not below `id`, or undefined. O(log w). */
export function firstReplica(map: ReplicaMap<unknown>, id: ReplicaId): ReplicaId | undefined {
  return firstIn(rootOf(map), id)
}

/**
 * Returns a map with `id` set to `value`, or the same map if nothing changes. O(log w). A small map copies its arrays.
 */
export function setOf<Value>(map: ReplicaMap<Value>, id: ReplicaId, value: Value): ReplicaMap<Value> {
  const root = (map as Large<Value>)[heapPart]
  if (root !== undefined) {
    const before = getIn(root, id)
    if (before === value) return map
    return before === undefined ? withChanges(map, [id], [value]) : mapOf(replaceIn(root, id, value))
  }
  const at = map.ids[0] === id ? 0 : findReplica(map.ids, id)
  if (at < 0) return sortedReplicaMap(spliced(map.ids, ~at, ~at, [id]), spliced(map.values, ~at, ~at, [value]))
  if (map.values[at] === value) return map
  if (map.ids.length === 1) return mapOfOne(map.ids, value)
  const values = map.values.slice()
  values[at] = value
  return { ids: map.ids, values }
}

/** Creates a `ReplicaMap` from entries in any order. If an id repeats, its last entry wins. */
export function replicaMapOf<Value>(entries: Iterable<readonly [ReplicaId, Value]>): ReplicaMap<Value> {
  const byId = new Map(entries)
  const ids = [...byId.keys()].sort()
  return sortedReplicaMap(
    ids,
    ids.map(id => byId.get(id) as Value),
  )
}

/**
 * Merges two maps entry by entry. Returns `a` itself if `b` adds nothing, and `b` itself if `a` adds nothing.
 * O(d log w) if one map has d entries or the two are versions with d differences, otherwise O(w).
 */
export function joinReplicaMaps<Value>(
  a: ReplicaMap<Value>,
  b: ReplicaMap<Value>,
  join: (a: Value, b: Value, id: ReplicaId) => Value,
): ReplicaMap<Value> {
  if (a === b) return a
  const count = countReplicas(b)
  if (count === 0) return a
  // Most often `b` is a delta of one writer.
  return count === 1 ? joinOne(a, b, b.ids[0] as ReplicaId, join) : joinMany(a, b, join)
}

/** If one map is this many times smaller than another, looking up its entries beats walking both. */
export const muchSmaller = 8

function joinMany<Value>(
  a: ReplicaMap<Value>,
  b: ReplicaMap<Value>,
  join: (a: Value, b: Value, id: ReplicaId) => Value,
): ReplicaMap<Value> {
  const sizeA = countReplicas(a)
  const sizeB = countReplicas(b)
  const buildsOnB = sizeA * muchSmaller < sizeB
  /** The entries to write into the base map. */
  const ids: ReplicaId[] = []
  const values: Value[] = []
  let isB = sizeB >= sizeA
  const add = (id: ReplicaId, ours: Value | undefined, theirs: Value | undefined): true => {
    const joined = (ours === undefined ? theirs : theirs === undefined ? ours : join(ours, theirs, id)) as Value
    if (joined !== theirs) isB = false
    if (joined === (buildsOnB ? theirs : ours)) return true
    ids.push(id)
    values.push(joined)
    return true
  }
  if (buildsOnB) everyReplica(a, (ours, id) => add(id, ours, getOf(b, id)))
  else if (sizeB * muchSmaller < sizeA) everyReplica(b, (theirs, id) => add(id, getOf(a, id), theirs))
  else everyDifference(rootOf(a), rootOf(b), add)
  if (ids.length === 0) return buildsOnB ? b : a
  return isB ? b : withChanges(buildsOnB ? b : a, ids, values)
}

function joinOne<Value>(
  a: ReplicaMap<Value>,
  b: ReplicaMap<Value>,
  id: ReplicaId,
  join: (a: Value, b: Value, id: ReplicaId) => Value,
): ReplicaMap<Value> {
  const count = countReplicas(a)
  if (count === 0) return b
  const ours = getOf(a, id)
  const theirs = b.values[0] as Value
  const joined = ours === undefined ? theirs : join(ours, theirs, id)
  return count === 1 && ours !== undefined && joined === theirs && joined !== ours ? b : setOf(a, id, joined)
}

/**
 * Updates the entries whose ids are in `others`, and removes those that become undefined. Returns the same map if
 * nothing changes. O(d log w) for d entries in `others`.
 */
export function changeReplicas<Value, Other>(
  map: ReplicaMap<Value>,
  others: ReplicaMap<Other>,
  change: (value: Value, other: Other, id: ReplicaId) => Value | undefined,
): ReplicaMap<Value> {
  const ids: ReplicaId[] = []
  const values: (Value | undefined)[] = []
  eachReplica(others, (other, id) => {
    const value = getOf(map, id)
    const next = value === undefined ? undefined : change(value, other, id)
    if (next === value) return
    ids.push(id)
    values.push(next)
  })
  return ids.length === 0 ? map : withChanges(map, ids, values)
}

function withChanges<Value>(
  map: ReplicaMap<Value>,
  ids: readonly ReplicaId[],
  values: readonly (Value | undefined)[],
): ReplicaMap<Value> {
  const root = changeIn(rootOf(map), { ids, values })
  return root === null ? emptyMap : mapOf(root)
}

/** Maps each value, and omits entries that become `undefined`. Returns the same map if nothing changes. O(w). */
export function mapReplicas<Value, Next>(
  map: ReplicaMap<Value>,
  change: (value: Value, id: ReplicaId) => Next | undefined,
): ReplicaMap<Next> {
  return withLeaves(map, leaf => mapLeaf(leaf, change))
}

/** Returns the entries of a map for the ids of another. O(ids × log w). */
export function entriesFor<Value>(map: ReplicaMap<Value>, ids: ReplicaMap<unknown>): ReplicaMap<Value> {
  return mapReplicas(ids, (_, id) => getOf(map, id))
}

/** Returns the entries of `a` whose ids `b` lacks. O(d log w) for versions that differ in d entries. */
export function entriesOnlyIn<Value>(a: ReplicaMap<Value>, b: ReplicaMap<unknown>): ReplicaMap<Value> {
  return mapDifferentReplicas(a, b, (value, other) => (other === undefined ? value : undefined))
}

/** Returns the k entries whose ids have a prefix. O(k + log w). */
export function entriesWithPrefix<Value>(map: ReplicaMap<Value>, prefix: string): ReplicaMap<Value> {
  const { ids, values } = entriesOf(leavesWithPrefix(rootOf(map), prefix))
  return mapReplicas(sortedReplicaMap(ids, values), (value, id) => (id.startsWith(prefix) ? value : undefined))
}

/**
 * Creates a `mapReplicas` that caches its result per tree node, so it costs O(log w) after one entry has changed.
 * `change` must be pure.
 */
export function mapReplicasOnce<Value, Next>(
  change: (value: Value, id: ReplicaId) => Next | undefined,
): (map: ReplicaMap<Value>) => ReplicaMap<Next> {
  const known = new WeakMap<Node<Value>, Node<Next> | null>()
  return map => withLeaves(map, leaf => mapLeaf(leaf, change), known)
}

/**
 * Creates a fold over all values that caches its result per tree node. `of` folds a leaf, and `plus` combines partial
 * results. Both must be pure.
 */
export function foldReplicasOnce<Value, Sum>(
  of: (values: readonly Value[], ids: readonly ReplicaId[]) => Sum,
  plus: (parts: readonly Sum[]) => Sum,
): (map: ReplicaMap<Value>) => Sum {
  const known = new WeakMap<Node<Value>, Sum>()
  const fold = (node: Node<Value>): Sum => {
    const before = known.get(node)
    if (before !== undefined) return before
    const sum = node.nodes === undefined ? of(node.values, node.ids) : plus(node.nodes.map(fold))
    known.set(node, sum)
    return sum
  }
  return map => {
    const root = (map as Large<Value>)[heapPart]
    return root === undefined ? of(map.values, map.ids) : fold(root)
  }
}

function withLeaves<Value, Next>(
  map: ReplicaMap<Value>,
  change: (leaf: Leaf<Value>) => Leaf<Next> | null,
  known?: WeakMap<Node<Value>, Node<Next> | null>,
): ReplicaMap<Next> {
  const root = (map as Large<Value>)[heapPart]
  if (root === undefined) {
    const small = change(map as Leaf<Value>)
    return small === null ? emptyMap : small.ids.length > smallMax && small !== (map as unknown) ? mapOf(small) : small
  }
  const next = mapLeaves(root, change, known)
  return next === (root as unknown) ? (map as unknown as ReplicaMap<Next>) : next === null ? emptyMap : mapOf(next)
}

function mapLeaf<Value, Next>(
  leaf: Leaf<Value>,
  change: (value: Value, id: ReplicaId) => Next | undefined,
): Leaf<Next> | null {
  const { length } = leaf.ids
  /** Allocated when the first entry is omitted. */
  let ids: ReplicaId[] | undefined
  let values: Next[] | undefined
  for (let i = 0; i < length; i++) {
    const id = leaf.ids[i] as ReplicaId
    const next = change(leaf.values[i] as Value, id)
    if (values === undefined) {
      if (next === (leaf.values[i] as unknown)) continue
      values = leaf.values.slice(0, i) as unknown[] as Next[]
    }
    if (next === undefined) ids ??= leaf.ids.slice(0, i)
    else {
      ids?.push(id)
      values.push(next)
    }
  }
  if (values === undefined) return leaf as unknown as Leaf<Next>
  return values.length === 0 ? null : { ids: ids ?? leaf.ids, values }
}
