/** Turns plain objects into edits of a tree: moves nodes with an id, creates those without, and deletes the rest. */

import { isPlainObject } from '../../../codec/value'
import { champGet } from '../../../core/collections/champ'
import type { FacetsOf, KeyOf, Scope } from '../../contract'
import { readStruct, reconcilePart, refuse } from '../../plain'
import { indicesOf, longestIncreasing } from '../arrays'
import { contentScope, deleteNode, placeBetween, type TreeKind } from './tree-edit'
import { isNodeId, type NodeId } from './tree-moves'
import { childrenOf, isVisible, type Shape, type TreeState } from './tree-shape'

/** A validated node of the input. */
interface InputNode {
  readonly id: NodeId | undefined
  /** Undefined leaves the value as it is. */
  readonly value: unknown
  readonly children: readonly InputNode[]
}

/** Edits the tree until it equals `next`: an object with `roots`, or an array of `{ id?, value?, children? }`. */
export function reconcileTree(
  kind: TreeKind,
  facetsOf: FacetsOf,
  scope: Scope<TreeState>,
  next: unknown,
  keyOf: KeyOf,
): void {
  const before = kind.shapes.of(scope.read())
  const { child } = kind
  const ids = new Set<NodeId>()
  const queue: [NodeId | null, readonly InputNode[]][] = [[null, readForest(kind, before, next, keyOf, ids)]]
  reserveIds(scope, ids)
  // Top-down, so that no move can form a cycle. Both loops also visit the entries that they add.
  for (const [parent, siblings] of queue)
    arrangeRow(kind, scope, parent, siblings).forEach((node, i) => {
      const { id = i, value, children } = siblings[i] as InputNode
      queue.push([node, children])
      if (value === undefined || child === null) return
      const part = contentScope(kind, scope, node)
      if (value !== child.view(part.read()))
        reconcilePart(keyOf, id, () => facetsOf(child).reconcile(part, value, keyOf))
    })
  const oldParents: (NodeId | null)[] = [null]
  for (const parent of oldParents)
    for (const { node } of childrenOf(before, parent)) {
      if (!ids.has(node) && isVisible(kind.shapes.of(scope.read()), node)) deleteNode(kind, scope, node)
      oldParents.push(node)
    }
}

/** Stored nodes may have a fractional counter. No new one gets such an id, since it cannot be encoded as a parent. */
const isUsableId = (shape: Shape, id: string): boolean => isNodeId(id) && (/^\d+@/.test(id) || isVisible(shape, id))

/**
 * A new node's id is made of its writer and that writer's next counter, such as `3@alice`. This advances the counter
 * past the imported ids, so that no later node gets one of them.
 */
function reserveIds(scope: Scope<TreeState>, ids: ReadonlySet<NodeId>): void {
  let last = 0
  for (const id of ids)
    if (id.endsWith(`@${scope.writer}`) && champGet(scope.peek(), id) === undefined)
      last = Math.max(last, Number.parseInt(id, 10))
  const missing = last > 0 ? last - scope.take() : 0
  if (missing > 0) scope.take(missing)
}

function arrangeRow(
  kind: TreeKind,
  scope: Scope<TreeState>,
  parent: NodeId | null,
  wanted: readonly InputNode[],
): readonly NodeId[] {
  const now = (): Shape => kind.shapes.of(scope.read())
  if (wanted.length === 0) return []
  const indices = indicesOf<NodeId | undefined>(childrenOf(now(), parent).map(op => op.node))
  const present = wanted.map(({ id }) => id).filter(id => indices.has(id))
  const kept = longestIncreasing(present.map(id => indices.get(id) as number))
  const staying = new Set(present.filter((_, i) => kept.has(i)))
  const nodes: NodeId[] = []
  // The index of the previously arranged node. Unwanted siblings after it are moved or deleted later.
  let last = -1
  wanted.forEach(({ id }, i) => {
    const row = childrenOf(now(), parent)
    const siblings = indices.has(id) && !staying.has(id) ? row.filter(({ node }) => node !== id) : row
    const left = nodes[i - 1]
    if (siblings[last]?.node !== left) last = siblings.findIndex(({ node }) => node === left)
    nodes.push(
      staying.has(id) ? (id as NodeId) : placeBetween(kind, scope, id, parent, siblings[last], siblings[last + 1]),
    )
    last++
  })
  return nodes
}

/**
 * Validates the whole forest before any edit, and collects its `ids`. After a throw, `path` leads to the invalid node.
 */
function readForest(
  { child }: TreeKind,
  before: Shape,
  next: unknown,
  { path = [] }: KeyOf,
  ids: Set<NodeId>,
): readonly InputNode[] {
  const roots = isPlainObject(next) ? (next as { readonly roots?: unknown }).roots : next
  if (!Array.isArray(roots)) return refuse('an object with "roots", or an array of root nodes', next)
  if (roots !== next) readStruct(next, new Set(['roots']))
  const fields = new Set(['id', 'parent', 'value', 'children'])
  const readNode = (node: unknown, index: number, isRoot: boolean): InputNode => {
    path.push(index)
    if (!isPlainObject(node)) return refuse('a node { id?, value?, children? }', node)
    for (const name of Object.keys(node as object))
      if (!fields.has(name)) refuse('only id, parent, value and children in a node (put its content in "value")', name)
    const { id, parent, value, children = [] } = node as Readonly<Record<string, unknown>>
    if (!Array.isArray(children)) return refuse('an array of children', children)
    if (child === null && (value ?? null) !== null) refuse('no value, because this tree has no child type', value)
    if (id !== undefined) {
      if (typeof id !== 'string' || !isUsableId(before, id))
        return refuse('the id of a node, or none for a new one', id)
      if (ids.has(id)) return refuse('each node once', id)
      ids.add(id)
    }
    // An existing node that the caller moved to the top may still name its old parent. A new root with a `parent` means
    // that the caller passed a flat list instead of nested nodes.
    if (isRoot && (parent ?? null) !== null && !(id !== undefined && isVisible(before, id as NodeId)))
      refuse('no parent for a new root (nest the node in the "children" of its parent)', parent)
    path.push('children')
    const below = children.map((item, i) => readNode(item, i, false))
    path.length -= 2
    return { id: id as NodeId | undefined, value, children: below }
  }
  return roots.map((node, i) => readNode(node, i, true))
}
