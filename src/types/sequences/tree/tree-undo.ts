/**
 * Undoes a change of a tree. O(k d log n) for k changed nodes at depth d, plus replaying the later moves.
 *
 * A deletion is taken out of the log. A move is undone by another move, since a compaction may have dropped the one
 * before it.
 */

import { compareDots, type Dot } from '../../../clocks/dot'
import { bTreeGet } from '../../../core/collections/b-tree'
import { bTreeBisect } from '../../../core/collections/b-tree-search'
import { champGet } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { FacetsOf, Restored, Scope } from '../../contract'
import { isBuiltOn, keepingNames } from '../../facets-rows'
import { holds } from '../../facets-shared'
import { copyState } from '../../record-fields'
import { contentScope, placeBetween, putIntoTrash, removeMoves, type TreeKind } from './tree-edit'
import { isShown, isWithin, placeOf } from './tree-log'
import { compareMoves, compareOps, isKeepMark, type NodeId, type Op } from './tree-moves'
import { comparePositions, positionBehind } from './tree-position'
import { childrenOf, indexIn, movesIn, rowOf, type Shape, type TreeState } from './tree-shape'

/** One undo in progress, with the shapes before and after the change. */
interface Undoing {
  readonly kind: TreeKind
  readonly facetsOf: FacetsOf
  readonly scope: Scope<TreeState>
  readonly was: Shape
  readonly is: Shape
  readonly restored: Restored
  readonly rebuilt: Set<NodeId>
}

/** Undoes those effects of a change that have not been overridden since. */
export function undoTree(
  kind: TreeKind,
  facetsOf: FacetsOf,
  scope: Scope<TreeState>,
  before: TreeState,
  after: TreeState,
  restored: Restored,
): void {
  const [was, is] = [kind.shapes.of(before), kind.shapes.of(after)]
  const undo: Undoing = { kind, facetsOf, scope, was, is, restored: keepingNames(restored), rebuilt: new Set() }
  const returning: Op[] = []
  const leaving: Op[] = []
  eachDifference(before, after, node => {
    const [old, made] = [champGet(was.placed, node), champGet(is.placed, node)]
    if (made && made.parent !== false && (old === undefined || old.parent === false)) leaving.push(made)
    else if (old && (made || isShown(was.placed, node))) returning.push(old)
  })
  const untouched = leaving.filter(({ node }) => !holdsNews(undo, node))
  // All at once: looking at the shape in between would replay the log for each.
  const revoked = new Set(returning.filter(({ node }) => revokeDeletion(undo, node)))
  for (const old of topDown(was, returning)) if (!undo.rebuilt.has(old.node)) undoNode(undo, old, revoked.has(old))
  undoCreations(undo, topDown(is, untouched).reverse())
  if (restored.author) for (const { node } of leaving) if (isShown(current(undo).placed, node)) undoContent(undo, node)
}

function current({ kind, scope }: Undoing): Shape {
  return kind.shapes.of(scope.read())
}

/** Sorts parents before children, and left before right. */
function topDown({ placed }: Shape, ops: readonly Op[]): Op[] {
  const ranked = ops.map(op => {
    let depth = 0
    for (let at = op.parent; typeof at === 'string'; at = placeOf(placed, at)) depth++
    return { op, depth }
  })
  return ranked.sort((a, b) => a.depth - b.depth || comparePositions(a.op.position, b.op.position)).map(({ op }) => op)
}

/** Returns the moves of a node that `to` has and `from` lacks. */
function addedMoves(from: Shape, to: Shape, node: NodeId): Op[] {
  const of = ({ state }: Shape) => movesIn(champGet(state, node)).filter(move => !isKeepMark(move))
  const added: Op[] = []
  compareMoves(node, of(from), of(to), [], added)
  return added
}

/** Returns the node's effective move if that is `op`, or an undo's replacement for it. */
function standing(undo: Undoing, op: Op | undefined): Op | undefined {
  const now = op && champGet(current(undo).placed, op.node)
  return now && (compareDots(now, op) === 0 || compareDots(now, undo.restored.find(dotOnly(op))) === 0)
    ? now
    : undefined
}

function contentIn({ kind }: Undoing, { state }: Shape, node: NodeId): unknown {
  return (champGet(state, node) ?? kind.slot.bottom)[1]
}

function undoContent(undo: Undoing, node: NodeId): void {
  const { kind, facetsOf, scope, was, is, restored } = undo
  const [old, next] = [contentIn(undo, was, node), contentIn(undo, is, node)]
  if (kind.child && old !== next) facetsOf(kind.child).inverse(contentScope(kind, scope, node), old, next, restored)
}

/** Undoes the edits, the moves and the deletion of a node that was there before the change. */
function undoNode(undo: Undoing, old: Op, isRevoked: boolean): void {
  const { kind, scope, was, is } = undo
  const { node } = old
  const made = champGet(is.placed, node)
  const isPlaced = champGet(current(undo).placed, node) !== undefined
  if (made !== undefined && !isPlaced) {
    if (!isShown(is.placed, node) && isShown(was.placed, node) && isShown(current(undo).placed, old.parent))
      rebuild(undo, old)
    return
  }
  undoContent(undo, node)
  if (!isPlaced) {
    putBack(undo, old)
    return
  }
  const own = addedMoves(was, is, node)
  if (isRevoked) {
    // A left neighbour that was restored meanwhile may now be on its right.
    const now = standing(undo, old)
    if (now && anchorOf(undo, old, now) !== now) putBack(undo, old)
  }
  if (old.parent === false) {
    // The change took back one of several deletions.
    if (made && addedMoves(is, was, node).length > 0 && standing(undo, made)) putIntoTrash(kind, scope, node)
  } else if (own.some(op => standing(undo, op))) undoMove(undo, old, own)
}

function revokeDeletion(undo: Undoing, node: NodeId): boolean {
  if (champGet(undo.is.placed, node)?.parent !== false) return false
  const moves = movesIn(champGet(undo.scope.peek(), node))
  const dots = addedMoves(undo.was, undo.is, node).flatMap(op => [op, undo.restored.find(dotOnly(op))])
  const deletions = moves.filter(move => move.value?.parent === false && holds(dots, move))
  if (deletions.length === 0 || !moves.some(({ value }) => value && value.parent !== false)) return false
  removeMoves(undo.kind, undo.scope, node, deletions)
  return true
}

/** Moves a node back, or to where a concurrent move that had lost wanted it. */
function undoMove(undo: Undoing, old: Op, own: readonly Op[]): void {
  const now = current(undo)
  const rivals = addedMoves(undo.is, now, old.node).filter(
    op => op.parent !== false && compareOps(op, old) > 0 && own.some(made => compareOps(op, made) < 0),
  )
  const fits = ({ parent }: Op): boolean =>
    !isWithin(now.placed, parent, old.node) && (isShown(now.placed, parent) || !isShown(undo.was.placed, old.parent))
  const target = [old, ...rivals.sort(compareOps)].findLast(fits)
  if (target) putBack(undo, target)
}

/** Writes a deleted subtree again after a compaction has dropped it. */
function rebuild(undo: Undoing, root: Op): void {
  const { kind, facetsOf, scope, was, restored } = undo
  const ops = [root]
  // The loop also visits what it adds.
  for (const op of ops) {
    if (champGet(current(undo).placed, op.node) !== undefined) continue
    putBack(undo, op)
    undo.rebuilt.add(op.node)
    const content = contentScope(kind, scope, op.node)
    if (kind.child && !kind.child.alive(content.peek()))
      copyState(content, kind.child, contentIn(undo, undo.is, op.node), facetsOf, restored)
    undoContent(undo, op.node)
    for (const child of childrenOf(was, op.node)) ops.push(child)
  }
}

/** Returns the move to insert after: `at`, or the old left neighbour if that was restored further right. */
function anchorOf(undo: Undoing, old: Op, at: Op): Op {
  if (old.parent === false || champGet(undo.was.placed, old.node) !== old) return at
  const row = rowOf(undo.was, old.parent)
  const left = standing(undo, bTreeGet(row, indexIn(row, old) - 1))
  return left && comparePositions(left.position, at.position) > 0 ? left : at
}

function putBack(undo: Undoing, old: Op): void {
  const { kind, scope } = undo
  const { node, parent } = old
  if (parent === false) putIntoTrash(kind, scope, node)
  else {
    const anchor = anchorOf(undo, old, old)
    const row = rowOf(current(undo), parent)
    const next = bTreeGet(
      row,
      bTreeBisect(row, op => comparePositions(op.position, anchor.position) > 0),
    )
    placeBetween({ ...kind, between: positionBehind }, scope, node, parent, anchor, next)
  }
  note(undo, old)
}

function note(undo: Undoing, old: Op): void {
  const fresh = champGet(current(undo).placed, old.node)
  if (fresh) undo.restored.note(dotOnly(old), dotOnly(fresh))
}

/**
 * Deletes nodes that the change created or restored, children first, unless they were moved or have got children. They
 * keep their content.
 */
function undoCreations(undo: Undoing, made: readonly Op[]): void {
  const { kind, scope, was } = undo
  const going = new Map<NodeId, Op>()
  for (const op of made) {
    const now = standing(undo, op)
    const isEmpty = (): boolean => childrenOf(current(undo), op.node).every(({ node }) => going.has(node))
    if (now && (champGet(was.placed, op.node) || isEmpty())) going.set(op.node, now)
  }
  for (const [node, last] of going) {
    // The deletion is ordered directly after the node's last move, so any concurrent move wins.
    const stamp = last.stamp + (scope.writer < last.id ? 1 : 0)
    putIntoTrash(kind, kind.rule || champGet(was.placed, node) ? scope : { ...scope, stamp }, node)
  }
  for (const old of [...going.keys()].flatMap(node => champGet(was.placed, node) ?? [])) {
    undoContent(undo, old.node)
    note(undo, old)
  }
}

/** Returns true if a node was edited after the change. For a restored node, edits and moves below it count too. */
function holdsNews(undo: Undoing, root: NodeId): boolean {
  const { kind, scope, is } = undo
  const { child } = kind
  const nodes = [root]
  for (const at of nodes) {
    if (child && isBuiltOn({ ...undo, child }, contentScope(kind, scope, at), contentIn(undo, is, at))) return true
    if (champGet(undo.was.placed, root) === undefined) break
    for (const { node } of childrenOf(current(undo), at)) {
      if (!standing(undo, champGet(is.placed, node))) return true
      nodes.push(node)
    }
  }
  return false
}

function dotOnly({ id, counter }: Dot): Dot {
  return { id, counter }
}
