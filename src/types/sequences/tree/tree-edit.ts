/**
 * The edit methods of a tree. Each reads the current shape of the tree and adds one move.
 */

import { dotText } from '../../../clocks/dot'
import { InvariantError, show } from '../../../core/base/error'
import { withItem } from '../../../core/collections/arrays'
import { bTreeGet, bTreeSize } from '../../../core/collections/b-tree'
import { champGet, champSingle, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { type AnyCausalCrdt, type Crdt, emitClear, type Scope } from '../../contract'
import { dotEntry, removeLive, replacing } from '../../dot-fun'
import { keyScope } from '../../dot-map'
import { partScope } from '../../product'
import { type ConflictRule, marking } from '../../row-marks'
import { isIndex } from '../arrays'
import { isKeepMark, keepMark, type Moves, makeMove, type NodeId, type Op, type ParentRef } from './tree-moves'
import type { Position, positionBetween } from './tree-position'
import {
  childrenOf,
  indexIn,
  isVisible,
  isWithin,
  moveOf,
  movesIn,
  parentIn,
  rowOf,
  type Shape,
  type Shapes,
  type TreeSlot,
  type TreeState,
} from './tree-shape'

/** The methods that edit a tree inside a change. They identify nodes by id. */
export interface TreeEdit<ChildEdit> {
  /**
   * Creates a node under `parent`, or a root if `parent` is null, and returns its id. Default index: after the last
   * sibling.
   */
  create(parent: NodeId | null, index?: number): NodeId
  /** Returns the current child ids of `parent` in order, or the root ids if `parent` is null. */
  children(parent: NodeId | null): readonly NodeId[]
  /** Returns the edit methods of a node's value. */
  at(id: NodeId): ChildEdit
  /** Moves a node with its subtree. `index` is its index among the new siblings. Default: after the last sibling. */
  move(id: NodeId, parent: NodeId | null, index?: number): void
  /** Deletes a node with its subtree. Does nothing if the node is unknown or already deleted. */
  delete(id: NodeId): void
  /**
   * Deletes all nodes that this replica has seen.
   *
   * A concurrently created or moved node survives if its parent does. The same holds if you remove an enclosing map
   * key. With `onConflict`, `clear()` deletes each root instead.
   */
  clear(): void
}

/** The configuration and caches of one tree type. */
export interface TreeKind {
  readonly shapes: Shapes
  readonly slot: Crdt<TreeSlot, unknown, unknown, 'causal'>
  readonly child: AnyCausalCrdt | null
  readonly rule: ConflictRule
  view(state: TreeState): unknown
  readonly between: typeof positionBetween
}

type TreeScope = Scope<TreeState>

export function treeEdit(
  kind: TreeKind,
  whole: Pick<Crdt<TreeState, unknown, unknown>, 'bottom' | 'clear' | 'alive'>,
  scope: TreeScope,
): TreeEdit<unknown> {
  const { shapes, child } = kind
  const now = (): Shape => shapes.of(scope.read())
  return {
    create(parent, index) {
      const shape = now()
      checkShown(shape, 'create', parent)
      const row = rowOf(shape, parent)
      const at = checkIndex('create', index, bTreeSize(row))
      return placeBetween(kind, scope, undefined, parent, bTreeGet(row, at - 1), bTreeGet(row, at))
    },
    children(parent) {
      const shape = now()
      checkShown(shape, 'children', parent)
      return childrenOf(shape, parent).map(({ node }) => node)
    },
    at(id) {
      checkShown(now(), 'at', checkId('at', id))
      if (child === null) throw wrong('at', 'a node with a value (declare the tree as tree(child))', id)
      return child.edit(contentScope(kind, scope, id))
    },
    move(id, parent, index) {
      const shape = now()
      checkShown(shape, 'move', checkId('move', id))
      checkShown(shape, 'move', parent)
      if (isWithin(shape.placed, parent, id)) throw wrong('move', `a parent outside the subtree of ${id}`, parent)
      const row = rowOf(shape, parent)
      const op = moveOf(shape, id) as Op
      // The node's current index among these siblings, or their number if it has another parent.
      const own = op.parent === parent ? indexIn(row, op) : bTreeSize(row)
      const at = checkIndex('move', index, bTreeSize(row) - (op.parent === parent ? 1 : 0))
      if (at === own && op.parent === parent) return
      const other = (i: number): Op | undefined => bTreeGet(row, i < own ? i : i + 1)
      placeBetween(kind, scope, id, parent, other(at - 1), other(at))
    },
    delete(id) {
      if (isVisible(now(), checkId('delete', id))) deleteNode(kind, scope, id)
    },
    clear() {
      if (kind.rule !== undefined) for (const { node } of childrenOf(now(), null)) deleteNode(kind, scope, node)
      else if (whole.alive(scope.read())) emitClear(scope, whole)
    },
  }
}

/** Moves a node between two adjacent siblings. Creates a new node if `node` is undefined. */
export function placeBetween(
  kind: TreeKind,
  scope: TreeScope,
  node: NodeId | undefined,
  parent: NodeId | null,
  before: Pick<Op, 'position'> | undefined,
  after: Op | undefined,
): NodeId {
  const { writer } = scope
  const id = emitMove(kind, scope, node, parent, counter =>
    kind.between(before?.position ?? [], after?.position, writer, counter),
  )
  const edited = node ?? parent
  if (kind.rule === 'keep' && edited !== null) keeping(kind, scope, edited).emit(emptyChamp())
  return id
}

/**
 * Deletes a node. Also removes its `keepMark` entries (left by edits to protect it from concurrent deletions), and the
 * earlier deletions that those have overruled.
 */
export function deleteNode(kind: TreeKind, scope: TreeScope, node: NodeId): void {
  const moves = movesIn(champGet(scope.peek(), node))
  if (moves.some(isKeepMark))
    removeMoves(
      kind,
      scope,
      node,
      moves.filter(move => move.value?.parent === false),
    )
  emitMove(kind, scope, node, false, () => [])
}

/** Removes some live moves of a node. */
export function removeMoves({ slot }: TreeKind, scope: TreeScope, node: NodeId, moves: Moves): void {
  scope.emit(champSingle(node, withItem(slot.bottom, 0, removeLive(moves))))
}

export function contentScope(kind: TreeKind, scope: TreeScope, node: NodeId): Scope<unknown> {
  const { slot, rule } = kind
  return partScope(keyScope(rule === 'keep' ? keeping(kind, scope, node) : scope, slot, node), slot.bottom, 1)
}

/** Returns a scope whose deltas protect a visible node and its ancestors from concurrent deletions. */
function keeping({ shapes, slot }: TreeKind, scope: TreeScope, node: NodeId): TreeScope {
  return marking(scope, (delta, counter) => {
    const shape = shapes.of(scope.read())
    const mark = dotEntry(scope.writer, counter, scope.stamp, keepMark)
    let marked = delta
    for (let at: ParentRef = isVisible(shape, node) && node; typeof at === 'string'; at = parentIn(shape.placed, at)) {
      const marks = replacing(movesIn(champGet(shape.state, at)).filter(isKeepMark), mark)
      marked = champUpdate(marked, at, (part = slot.bottom) => withItem(part, 0, marks))
    }
    return marked
  })
}

function emitMove(
  { slot }: TreeKind,
  scope: TreeScope,
  node: NodeId | undefined,
  parent: ParentRef,
  position: (counter: number) => Position,
): NodeId {
  const { writer, stamp } = scope
  const counter = scope.take()
  const id = node ?? dotText({ id: writer, counter })
  const move = dotEntry(writer, counter, stamp, makeMove(parent, position(counter)))
  scope.emit(champSingle(id, [[move], ...slot.bottom.slice(1)]))
  return id
}

function checkId(what: string, id: unknown): NodeId {
  if (typeof id !== 'string') throw wrong(what, 'the id of a node', id)
  return id
}

function checkShown(shape: Shape, what: string, node: NodeId | null): void {
  if (node !== null && !isVisible(shape, checkId(what, node)))
    throw wrong(what, 'the id of a node that exists and is not deleted', node)
}

function checkIndex(what: string, index: number | undefined, length: number): number {
  if (index === undefined) return length
  if (isIndex(index, length)) return index
  throw wrong(what, `an index from 0 to ${length}, as there are ${length} siblings`, index)
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError('argument', `Tree ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`)
}
