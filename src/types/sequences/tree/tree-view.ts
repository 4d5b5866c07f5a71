/** The value of a tree: frozen objects. Only changed nodes and their ancestors are rebuilt for a new version. */

import { bTreeSize } from '../../../core/collections/b-tree'
import { type Champ, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { isWorthPatching, patchedArray } from '../../../core/collections/patched-array'
import type { AnyCausalCrdt } from '../../contract'
import { pushTo, sameItems } from '../arrays'
import { type Placed, placeOf } from './tree-log'
import type { NodeId, Op, Place } from './tree-moves'
import {
  type Children,
  childrenOf,
  indexIn,
  makeShapes,
  moveOf,
  type Replay,
  rowOf,
  type Shape,
  type Shapes,
  shows,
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
interface Seen {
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
  const nodeOf = (op: Op, value: unknown, children: Siblings, were: Siblings): TreeNode<unknown> => {
    const last = made.get(op)
    if (last !== undefined && last.value === value)
      if (last.children === were ? children === were : sameItems(last.children, children)) return last
    const place = op.parent === false ? null : op.parent
    const node = Object.freeze({ id: op.node, parent: place, value, children: Object.freeze(children) })
    made.set(op, node)
    return node
  }
  const look = (shape: Shape, last: Seen | null): Seen => {
    const { state, placed } = shape
    const owner = {}
    let nodes: Nodes = last?.nodes ?? emptyChamp()
    const { order, below } = changedNodes(shape, last, contentOf)
    const childrenIn = (place: NodeId | null, were: Siblings): Siblings =>
      siblingsOf(shape, nodes, last, place, were, below.get(place) ?? [])
    for (const node of order) {
      const op = champGet(placed, node)
      const were = champGet(nodes, node)?.children ?? []
      const next = op && nodeOf(op, child ? child.view(contentOf(state, node)) : null, childrenIn(node, were), were)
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
      const last = shape.seen as Seen | null
      const found = last?.state === state ? last : look(shape, last)
      shape.seen = found
      return found.view
    },
  }
}

/** A function of its own, so that `get` does not keep the previous view alive. */
function viewOf(placed: Placed, nodes: Nodes, roots: readonly TreeNode<unknown>[]): TreeView<unknown> {
  const get = (id: NodeId) => (shows({ placed }, id) ? champGet(nodes, id) : undefined)
  // `get` is not enumerable, so comparisons, copies and JSON ignore it.
  return Object.freeze(
    Object.defineProperty({ roots: Object.freeze(roots) } as TreeView<unknown>, 'get', { value: get }),
  )
}

/** Returns the changed nodes and their ancestors, children first. `below` groups them by old and new parent. */
function changedNodes(
  shape: Shape,
  last: Seen | null,
  contentOf: (state: TreeState, node: NodeId) => unknown,
): { readonly order: readonly NodeId[]; readonly below: ReadonlyMap<Place, readonly NodeId[]> } {
  const { placed, state } = shape
  const touched = new Set<NodeId>()
  const gone: NodeId[] = []
  const touch = (place: Place | undefined): void => {
    let at = place
    while (typeof at === 'string' && !touched.has(at) && champGet(placed, at) !== undefined) {
      touched.add(at)
      at = placeOf(placed, at)
    }
  }
  eachDifference<NodeId, Op>(last?.placed ?? emptyChamp(), placed, (node, old, now) => {
    touch(node)
    touch(old?.parent)
    if (now === undefined) gone.push(node)
  })
  const before: TreeState = last?.state ?? emptyChamp()
  eachDifference(before, state, node => {
    if (contentOf(before, node) !== contentOf(state, node)) touch(node)
  })
  const below = new Map<Place, NodeId[]>()
  for (const node of [...touched, ...gone])
    for (const place of new Set([placeOf(placed, node), last !== null && placeOf(last.placed, node)]))
      pushTo(below, place, node)
  // The set includes all ancestors, so a walk down from its topmost nodes reaches every member.
  const order: NodeId[] = []
  for (const node of touched) if (!touched.has(placeOf(placed, node) as NodeId)) order.push(node)
  for (const parent of order)
    for (const node of below.get(parent) ?? []) if (placeOf(placed, node) === parent) order.push(node)
  return { order: [...order.reverse(), ...gone], below }
}

/** Returns the values of a parent's children. Reuses `were`, the previous array, if none has changed. */
function siblingsOf(
  shape: Shape,
  nodes: Nodes,
  last: Seen | null,
  place: NodeId | null,
  were: Siblings,
  changed: readonly NodeId[],
): Siblings {
  const nodeAt = (node: NodeId) => champGet(nodes, node) as TreeNode<unknown>
  // The children of a node can arrive before it, and then no array holds them.
  if (last === null || bTreeSize(rowOf(last, place)) !== were.length || !isWorthPatching(were.length, changed.length)) {
    const all = childrenOf(shape, place).map(({ node }) => nodeAt(node))
    return sameItems(were, all) ? were : all
  }
  const indexOf = (of: Shape | Seen, node: NodeId): number => {
    const op = moveOf(of, node)
    return op?.parent === place ? indexIn(rowOf(of, place), op) : -1
  }
  return Object.freeze(
    patchedArray(
      were,
      changed.map(node => ({ from: indexOf(last, node), to: indexOf(shape, node), item: nodeAt(node) })),
    ),
  )
}
