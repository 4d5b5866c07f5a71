/** The value of a tree: frozen objects. Only changed nodes and their ancestors are rebuilt for a new version. */

import { isWorthPatching, patchedArray } from '../../../core/collections/arrays'
import { bTreeSize } from '../../../core/collections/b-tree'
import { type Champ, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { AnyCausalCrdt } from '../../contract'
import { pushTo, sameItems } from '../arrays'
import type { NodeId, Op, ParentRef } from './tree-moves'
import {
  type Children,
  childrenOf,
  indexIn,
  isVisible,
  makeShapes,
  moveOf,
  type Placed,
  parentIn,
  type Replay,
  rowOf,
  type Shape,
  type Shapes,
  type TreeState,
} from './tree-shape'

/** A node in the value of a tree. */
export interface TreeNode<Value> {
  /** The id of the node. It is the same on all replicas and never changes. */
  readonly id: NodeId
  /** The id of the parent, or null for a root. */
  readonly parent: NodeId | null
  /** The value of the node, or null in a tree without a child type. */
  readonly value: Value
  readonly children: readonly TreeNode<Value>[]
}

/** The value of a tree: its root nodes, and a lookup by id. */
export interface TreeView<Value> {
  readonly roots: readonly TreeNode<Value>[]
  /** Returns the node with this id, or undefined if it is unknown or deleted. */
  get(id: NodeId): TreeNode<Value> | undefined
}

/** The cached values of all nodes of one version, including deleted ones. */
interface CachedView {
  readonly state: TreeState
  readonly placed: Placed
  readonly children: Children
  readonly nodes: Nodes
  readonly view: TreeView<unknown>
}

type Nodes = Champ<NodeId, TreeNode<unknown>>
type Siblings = readonly TreeNode<unknown>[]

/** Creates the `view` function of a tree type, and the cache through which versions share node values. */
export function makeView(
  child: AnyCausalCrdt | null,
  replay: Replay,
): { readonly shapes: Shapes; readonly view: (state: TreeState) => TreeView<unknown> } {
  // Lets versions on different branches share equal nodes.
  const made = new WeakMap<Op, TreeNode<unknown>>()
  const shapes = makeShapes(replay)
  const contentOf = (state: TreeState, node: NodeId): unknown => {
    const slot = champGet(state, node)
    return child === null ? null : slot === undefined ? child.bottom : slot[1]
  }
  const nodeOf = (op: Op, value: unknown, children: Siblings, previous: Siblings): TreeNode<unknown> => {
    const last = made.get(op)
    if (last !== undefined && last.value === value)
      if (last.children === previous ? children === previous : sameItems(last.children, children)) return last
    const parentId = op.parent === false ? null : op.parent
    const node = Object.freeze({ id: op.node, parent: parentId, value, children: Object.freeze(children) })
    made.set(op, node)
    return node
  }
  const buildView = (shape: Shape, last: CachedView | null): CachedView => {
    const { state, placed } = shape
    const owner = {}
    let nodes: Nodes = last?.nodes ?? emptyChamp()
    const { order, below } = changedNodes(shape, last, contentOf)
    const childrenIn = (parentId: NodeId | null, previous: Siblings): Siblings =>
      siblingsOf(shape, nodes, last, parentId, previous, below.get(parentId) ?? [])
    for (const node of order) {
      const op = champGet(placed, node)
      const previous = champGet(nodes, node)?.children ?? []
      const next =
        op && nodeOf(op, child ? child.view(contentOf(state, node)) : null, childrenIn(node, previous), previous)
      nodes = champUpdate(nodes, node, () => next, owner)
    }
    const roots = childrenIn(null, last?.view.roots ?? [])
    const view = roots === last?.view.roots ? last.view : viewOf(placed, nodes, roots)
    return { state, placed, children: shape.children, nodes, view }
  }
  return {
    shapes,
    view(state) {
      const shape = shapes.of(state)
      const last = shape.seen as CachedView | null
      const found = last?.state === state ? last : buildView(shape, last)
      shape.seen = found
      return found.view
    },
  }
}

/** A function of its own, so that `get` does not keep the previous view alive. */
function viewOf(placed: Placed, nodes: Nodes, roots: readonly TreeNode<unknown>[]): TreeView<unknown> {
  const get = (id: NodeId) => (isVisible({ placed }, id) ? champGet(nodes, id) : undefined)
  // `get` is not enumerable, so comparisons, copies and JSON ignore it.
  return Object.freeze(
    Object.defineProperty({ roots: Object.freeze(roots) } as TreeView<unknown>, 'get', { value: get }),
  )
}

/** Returns the changed nodes and their ancestors, children first. `below` groups them by old and new parent. */
function changedNodes(
  shape: Shape,
  last: CachedView | null,
  contentOf: (state: TreeState, node: NodeId) => unknown,
): { readonly order: readonly NodeId[]; readonly below: ReadonlyMap<ParentRef, readonly NodeId[]> } {
  const { placed, state } = shape
  const touched = new Set<NodeId>()
  const removed: NodeId[] = []
  const touch = (parentId: ParentRef | undefined): void => {
    let at = parentId
    while (typeof at === 'string' && !touched.has(at) && champGet(placed, at) !== undefined) {
      touched.add(at)
      at = parentIn(placed, at)
    }
  }
  eachDifference<NodeId, Op>(last?.placed ?? emptyChamp(), placed, (node, old, now) => {
    touch(node)
    touch(old?.parent)
    if (now === undefined) removed.push(node)
  })
  const before: TreeState = last?.state ?? emptyChamp()
  eachDifference(before, state, node => {
    if (contentOf(before, node) !== contentOf(state, node)) touch(node)
  })
  const below = new Map<ParentRef, NodeId[]>()
  for (const node of [...touched, ...removed])
    for (const parentId of new Set([parentIn(placed, node), last !== null && parentIn(last.placed, node)]))
      pushTo(below, parentId, node)
  // The set includes all ancestors, so a walk down from its topmost nodes reaches every member.
  const order: NodeId[] = []
  for (const node of touched) if (!touched.has(parentIn(placed, node) as NodeId)) order.push(node)
  for (const parent of order)
    for (const node of below.get(parent) ?? []) if (parentIn(placed, node) === parent) order.push(node)
  return { order: [...order.reverse(), ...removed], below }
}

/** Returns the values of a parent's children. Reuses `previous`, the previous array, if none has changed. */
function siblingsOf(
  shape: Shape,
  nodes: Nodes,
  last: CachedView | null,
  parentId: NodeId | null,
  previous: Siblings,
  changed: readonly NodeId[],
): Siblings {
  const nodeAt = (node: NodeId) => champGet(nodes, node) as TreeNode<unknown>
  // The children of a node can arrive before it, and then no array holds them.
  if (
    last === null ||
    bTreeSize(rowOf(last, parentId)) !== previous.length ||
    !isWorthPatching(previous.length, changed.length)
  ) {
    const all = childrenOf(shape, parentId).map(({ node }) => nodeAt(node))
    return sameItems(previous, all) ? previous : all
  }
  const indexOf = (of: Shape | CachedView, node: NodeId): number => {
    const op = moveOf(of, node)
    return op?.parent === parentId ? indexIn(rowOf(of, parentId), op) : -1
  }
  return Object.freeze(
    patchedArray(
      previous,
      changed.map(node => ({ from: indexOf(last, node), to: indexOf(shape, node), item: nodeAt(node) })),
    ),
  )
}
