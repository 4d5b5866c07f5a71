/** Turns plain objects into edits of a tree: moves nodes with an id, creates those without, and deletes the rest. */
import { isPlainObject } from '../../../codec/value'
import { champGet } from '../../../core/collections/champ'
import type { FacetsOf, KeyOf, Scope } from '../../contract'
import { readStruct, reconcilePart, refuse } from '../../plain'
import { longestIncreasing } from '../longest-increasing'
import { contentScope, placeBetween, putIntoTrash, type TreeKind } from './tree-edit'
import { isNodeId, type NodeId } from './tree-moves'
import { childrenOf, type Shape, shows, type TreeState } from './tree-shape'

/** A validated node of the input. */
interface Wanted {
  readonly id: NodeId | undefined
  /** The field `value`, if there is one. */
  readonly value: readonly [unknown] | undefined
  readonly children: readonly Wanted[]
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
  const roots = readForest(kind, before, next, keyOf)
  const wanted = new Set<NodeId>()
  eachWanted(roots, ({ id }) => id !== undefined && wanted.add(id))
  reserveIds(scope, wanted)
  arrange(kind, scope, null, roots, (node, wanted, step) => {
    const { child } = kind
    if (wanted.value === undefined || child === null) return
    const [value] = wanted.value
    const part = contentScope(kind, scope, node)
    if (value === child.view(part.read())) return
    reconcilePart(keyOf, step, () => facetsOf(child).reconcile(part, value, keyOf))
  })
  eachShown(before, node => {
    if (!wanted.has(node) && shows(kind.shapes.of(scope.read()), node)) putIntoTrash(kind, scope, node)
  })
}

/** A new node is named after its dot. Skips the dots of imported ids, so that no later node gets such an id. */
function reserveIds(scope: Scope<TreeState>, ids: ReadonlySet<NodeId>): void {
  let last = 0
  for (const id of ids)
    if (id.endsWith(`@${scope.writer}`) && champGet(scope.peek(), id) === undefined)
      last = Math.max(last, Number.parseInt(id, 10))
  const missing = last > 0 ? last - scope.take() : 0
  if (missing > 0) scope.take(missing)
}

/** Arranges siblings top-down, so that no move can form a cycle. */
function arrange(
  kind: TreeKind,
  scope: Scope<TreeState>,
  place: NodeId | null,
  wanted: readonly Wanted[],
  visit: (node: NodeId, wanted: Wanted, step: unknown) => void,
): void {
  const rows: { readonly place: NodeId | null; readonly wanted: readonly Wanted[] }[] = [{ place, wanted }]
  for (const row of rows)
    arrangeRow(kind, scope, row.place, row.wanted).forEach((node, i) => {
      const of = row.wanted[i] as Wanted
      visit(node, of, of.id ?? i)
      rows.push({ place: node, wanted: of.children })
    })
}

function arrangeRow(
  kind: TreeKind,
  scope: Scope<TreeState>,
  place: NodeId | null,
  wanted: readonly Wanted[],
): readonly NodeId[] {
  const now = (): Shape => kind.shapes.of(scope.read())
  if (wanted.length === 0) return []
  const indices = new Map(childrenOf(now(), place).map(({ node }, i) => [node, i]))
  const here = wanted.flatMap(({ id }, i) => (id !== undefined && indices.has(id) ? [i] : []))
  const kept = longestIncreasing(here.map(i => indices.get(wanted[i]?.id as NodeId) as number))
  const stays = new Set(here.filter((_, i) => kept.has(i)))
  const nodes: NodeId[] = []
  // The index of the previously arranged node. Unwanted siblings after it are moved or deleted later.
  let last = -1
  wanted.forEach(({ id }, i) => {
    const row = childrenOf(now(), place)
    const siblings = id !== undefined && indices.has(id) && !stays.has(i) ? row.filter(({ node }) => node !== id) : row
    const left = nodes[i - 1]
    if (siblings[last]?.node !== left) last = siblings.findIndex(({ node }) => node === left)
    nodes.push(
      id !== undefined && stays.has(i) ? id : placeBetween(kind, scope, id, place, siblings[last], siblings[last + 1]),
    )
    last++
  })
  return nodes
}

/** Validates the whole forest before anything is edited. After a throw, `path` leads to the invalid node. */
function readForest({ child }: TreeKind, before: Shape, next: unknown, { path = [] }: KeyOf): readonly Wanted[] {
  const ids = new Set<NodeId>()
  const roots = isPlainObject(next) ? (next as { readonly roots?: unknown }).roots : next
  if (!Array.isArray(roots)) return refuse('an object with "roots", or an array of root nodes', next)
  if (roots !== next) readStruct(next, new Set(['roots']))
  const fields = new Set(['id', 'parent', 'value', 'children'])
  const readNode = (node: unknown, index: number, isRoot: boolean): Wanted => {
    path.push(index)
    if (!isPlainObject(node)) return refuse('a node { id?, value?, children? }', node)
    for (const name of Object.keys(node as object))
      if (!fields.has(name)) refuse('only id, parent, value and children in a node (put its content in "value")', name)
    const { id, parent, value, children = [] } = node as Readonly<Record<string, unknown>>
    if (!Array.isArray(children)) return refuse('an array of children', children)
    if (child === null && (value ?? null) !== null) refuse('no value, because this tree has no child type', value)
    if (id !== undefined) {
      if (typeof id !== 'string' || !isNodeId(id)) return refuse('the id of a node, or none for a new one', id)
      if (ids.has(id)) return refuse('each node once', id)
      ids.add(id)
    }
    // A node that was moved within a value still names its old parent. For a new root, it means a flat list.
    if (isRoot && (parent ?? null) !== null && !(id !== undefined && shows(before, id as NodeId)))
      refuse('no parent for a new root (nest the node in the "children" of its parent)', parent)
    path.push('children')
    const below = children.map((item, i) => readNode(item, i, false))
    path.length -= 2
    return { id: id as NodeId | undefined, value: value === undefined ? undefined : [value], children: below }
  }
  return roots.map((node, i) => readNode(node, i, true))
}

function eachWanted(wanted: readonly Wanted[], visit: (of: Wanted) => void): void {
  for (const of of wanted) {
    visit(of)
    eachWanted(of.children, visit)
  }
}

/** Visits the visible nodes, parents first. */
function eachShown(shape: Shape, visit: (node: NodeId) => void): void {
  const rows = [childrenOf(shape, null)]
  for (const row of rows)
    for (const { node } of row) {
      visit(node)
      rows.push(childrenOf(shape, node))
    }
}
