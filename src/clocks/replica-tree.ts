/**
 * The persistent B+tree behind a large replica map.
 *
 * Reading or setting one of w entries costs O(log w). Versions share all nodes outside the changed path, so comparisons
 * skip those and per-node caches stay valid. Removals may leave a node nearly empty, but never empty. Equal content may
 * have different shapes.
 */

import { withItem } from '../core/collections/arrays'
import { findReplica, type ReplicaId } from './replica-id'

/** Entries ascending by id; `values[i]` belongs to `ids[i]`. */
export interface Leaf<Value> {
  readonly ids: readonly ReplicaId[]
  readonly values: readonly Value[]
  readonly nodes?: undefined
}

/** Nodes of one height. All ids of `nodes[i]` are at least `starts[i]` and below `starts[i + 1]`. */
export interface Branch<Value> {
  readonly height: number
  readonly size: number
  readonly starts: readonly ReplicaId[]
  readonly nodes: readonly Node<Value>[]
}

export type Node<Value> = Leaf<Value> | Branch<Value>

/** The maximum number of entries or children of a node. */
const nodeMax = 32

class BranchRecord<Value> implements Branch<Value> {
  constructor(
    readonly height: number,
    readonly size: number,
    readonly starts: readonly ReplicaId[],
    readonly nodes: readonly Node<Value>[],
  ) {}
}

/** Returns the number of entries in a subtree. */
export function sizeOfNode(node: Node<unknown>): number {
  return node.nodes === undefined ? node.ids.length : node.size
}

function heightOf(node: Node<unknown>): number {
  return node.nodes === undefined ? 0 : node.height
}

function startOf(node: Node<unknown>): ReplicaId {
  return (node.nodes === undefined ? node.ids : node.starts)[0] as ReplicaId
}

/** Returns the value for a replica id, or `undefined`. O(log w). */
export function getIn<Value>(root: Node<Value>, id: ReplicaId): Value | undefined {
  let node = root
  while (node.nodes !== undefined) node = node.nodes[childIndex(node, id)] as Node<Value>
  const at = findReplica(node.ids, id)
  return at < 0 ? undefined : node.values[at]
}

/** The first id that is not below `id`. O(log w). */
export function firstIn(node: Node<unknown>, id: ReplicaId): ReplicaId | undefined {
  if (node.nodes === undefined) {
    const at = findReplica(node.ids, id)
    return node.ids[at < 0 ? ~at : at]
  }
  const i = childIndex(node, id)
  const next = node.nodes[i + 1]
  return firstIn(node.nodes[i] as Node<unknown>, id) ?? (next && firstIn(next, id))
}

/** Returns the leaves that can contain an id with a prefix. O(log w + leaves). */
export function leavesWithPrefix<Value>(node: Node<Value>, prefix: string): Leaf<Value>[] {
  if (node.nodes === undefined) return [node]
  const first = childIndex(node, prefix as ReplicaId)
  return node.nodes
    .filter((_, i) => i === first || node.starts[i]?.startsWith(prefix))
    .flatMap(child => leavesWithPrefix(child, prefix))
}

/** Returns the index of the only child that can contain `id`. */
function childIndex({ starts }: Branch<unknown>, id: ReplicaId): number {
  const at = findReplica(starts, id)
  return at >= 0 ? at : Math.max(0, ~at - 1)
}

/** Builds a tree from at least one sorted entry. O(w). */
export function treeOfEntries<Value>(entries: Leaf<Value>): Node<Value> {
  return rootOf(leavesOf(entries))
}

function rootOf<Value>(level: readonly Node<Value>[]): Node<Value> {
  let nodes = level
  while (nodes.length > 1) nodes = branchesOf(nodes)
  return nodes[0] as Node<Value>
}

/** Distributes entries evenly over leaves. */
function leavesOf<Value>(entries: Leaf<Value>): Leaf<Value>[] {
  return splitEvenly(entries.ids.length, (from, to) => partOf(entries, from, to))
}

function branchesOf<Value>(children: readonly Node<Value>[]): Branch<Value>[] {
  return splitEvenly(children.length, (from, to) => branchOf(children.slice(from, to)))
}

function branchOf<Value>(children: readonly Node<Value>[]): Branch<Value> {
  let size = 0
  for (let i = 0; i < children.length; i++) size += sizeOfNode(children[i] as Node<Value>)
  return new BranchRecord(heightOf(children[0] as Node<Value>) + 1, size, children.map(startOf), children)
}

/** Splits `length` items into nodes. If several are needed, each is about three quarters full. */
function splitEvenly<Made>(length: number, make: (from: number, to: number) => Made): Made[] {
  const count = length <= nodeMax ? Math.min(length, 1) : Math.ceil(length / (nodeMax * 0.75))
  return Array.from({ length: count }, (_, i) =>
    make(Math.floor((i * length) / count), Math.floor(((i + 1) * length) / count)),
  )
}

/** Replaces the value of an id that is already in the tree. O(log w). */
export function replaceIn<Value>(node: Node<Value>, id: ReplicaId, value: Value): Node<Value> {
  if (node.nodes === undefined)
    return { ids: node.ids, values: withItem(node.values, findReplica(node.ids, id), value) }
  const i = childIndex(node, id)
  const children = withItem(node.nodes, i, replaceIn(node.nodes[i] as Node<Value>, id, value))
  return new BranchRecord(node.height, node.size, node.starts, children)
}

/** New values, ascending by id. Undefined removes an entry. */
export type Changes<Value> = Leaf<Value | undefined>

/** Applies d changes in O(d log w), and at most O(w + d). Returns null if the tree becomes empty. */
export function changeIn<Value>(root: Node<Value>, changes: Changes<Value>): Node<Value> | null {
  const nodes = applyChanges(root, changes)
  return nodes.length === 0 ? null : rootOf(nodes)
}

/** Applies at least one change to a node, and returns its replacements, which have the same height. */
function applyChanges<Value>(node: Node<Value>, changes: Changes<Value>): readonly Node<Value>[] {
  if (node.nodes === undefined) {
    const ids = node.ids.slice()
    const values = node.values.slice()
    // The changes ascend, so each moves only entries of the old leaf.
    changes.ids.forEach((id, i) => {
      const value = changes.values[i]
      const at = findReplica(ids, id)
      if (value === undefined) {
        if (at < 0) return
        ids.splice(at, 1)
        values.splice(at, 1)
      } else if (at >= 0) values[at] = value
      else {
        ids.splice(~at, 0, id)
        values.splice(~at, 0, value)
      }
    })
    return leavesOf({ ids, values })
  }
  const children: Node<Value>[] = []
  for (let i = 0, at = 0; i < node.nodes.length; i++) {
    const limit = node.starts[i + 1]
    const from = at
    while (at < changes.ids.length && (limit === undefined || (changes.ids[at] as ReplicaId) < limit)) at++
    const child = node.nodes[i] as Node<Value>
    if (at === from) children.push(child)
    else for (const part of applyChanges(child, partOf(changes, from, at))) children.push(part)
  }
  return branchesOf(children)
}

function partOf<Value>({ ids, values }: Leaf<Value>, from: number, to: number): Leaf<Value> {
  return { ids: ids.slice(from, to), values: values.slice(from, to) }
}

/** Calls `visit` with each leaf, ascending, until it returns false. Returns whether all were visited. O(w). */
export function everyLeaf<Value>(node: Node<Value>, visit: (leaf: Leaf<Value>) => boolean): boolean {
  return node.nodes === undefined ? visit(node) : node.nodes.every(child => everyLeaf(child, visit))
}

/** Maps each leaf, and returns null if none remains. `map` returns the same leaf to keep it, or null to remove it. */
export function mapLeaves<Value, Next>(
  node: Node<Value>,
  map: (leaf: Leaf<Value>) => Leaf<Next> | null,
  known?: WeakMap<Node<Value>, Node<Next> | null>,
): Node<Next> | null {
  const before = known?.get(node)
  if (before !== undefined) return before
  const next = node.nodes === undefined ? map(node) : mapChildren(node, map, known)
  known?.set(node, next)
  return next
}

function mapChildren<Value, Next>(
  node: Branch<Value>,
  map: (leaf: Leaf<Value>) => Leaf<Next> | null,
  known?: WeakMap<Node<Value>, Node<Next> | null>,
): Node<Next> | null {
  const next = node.nodes.map(child => mapLeaves(child, map, known))
  if (next.every((child, i) => child === (node.nodes[i] as unknown))) return node as unknown as Node<Next>
  const children = next.filter(child => child !== null)
  return children.length === 0 ? null : branchOf(children)
}

/** Receives the two values of an id, with undefined for a missing one. Returns false to stop. */
export type PairVisitor<A, B> = (id: ReplicaId, a: A | undefined, b: B | undefined) => boolean

/**
 * Visits the entries that differ, in ascending order. Stops and returns false when `visit` does.
 *
 * O(d log w) for versions that share structure and differ in d entries, otherwise O(w).
 */
export function everyDifference<A, B>(a: Node<A>, b: Node<B>, visit: PairVisitor<A, B>): boolean {
  let left: readonly Node<A>[] = [a]
  let right: readonly Node<B>[] = [b]
  // Descend level by level, and drop the nodes that both trees share.
  for (let height = Math.max(heightOf(a), heightOf(b)); height > 0; height--) {
    const ours = expandLevel(left, height)
    const theirs = expandLevel(right, height)
    const inA = new Set<unknown>(ours)
    const inB = new Set<unknown>(theirs)
    left = ours.filter(node => !inB.has(node))
    right = theirs.filter(node => !inA.has(node))
  }
  return everyUnequalPair(entriesOf(left), entriesOf(right), visit)
}

/** Pairs the entries of two leaves by id, and visits those that differ. */
function everyUnequalPair<A, B>(a: Leaf<A>, b: Leaf<B>, visit: PairVisitor<A, B>): boolean {
  for (let i = 0, j = 0; i < a.ids.length || j < b.ids.length; ) {
    const idA = a.ids[i]
    const idB = b.ids[j]
    if (idA === idB) {
      const ours = a.values[i++]
      const theirs = b.values[j++]
      if (ours !== (theirs as unknown) && !visit(idA as ReplicaId, ours, theirs)) return false
    } else if (idB === undefined || (idA !== undefined && idA < idB)) {
      if (!visit(idA as ReplicaId, a.values[i++], undefined)) return false
    } else if (!visit(idB, undefined, b.values[j++])) return false
  }
  return true
}

/** Replaces the nodes of one height with their children. */
function expandLevel<Value>(nodes: readonly Node<Value>[], height: number): readonly Node<Value>[] {
  const all: Node<Value>[] = []
  // `flatMap` is several times slower, and a server runs this for each change.
  for (const node of nodes) all.push(...(node.nodes && node.height === height ? node.nodes : [node]))
  return all
}

/** Flattens nodes into one leaf. O(w). */
export function entriesOf<Value>(nodes: readonly Node<Value>[]): Leaf<Value> {
  const [only] = nodes
  if (nodes.length === 1 && only?.nodes === undefined) return only as Leaf<Value>
  const ids: ReplicaId[] = []
  const values: Value[] = []
  const add = (leaf: Leaf<Value>): boolean => {
    ids.push(...leaf.ids)
    values.push(...leaf.values)
    return true
  }
  for (const node of nodes) everyLeaf(node, add)
  return { ids, values }
}
