/**
 * Undoes a change of a tree. O(k d log n) for k changed nodes at depth d, plus replaying the later moves.
 *
 * A deletion is taken out of the log. A move is undone by another move, since a compaction may have dropped the one
 * before it.
 */

import { compareDots } from '../../../clocks/dot'
import { findLast } from '../../../core/collections/arrays'
import { bTreeGet } from '../../../core/collections/b-tree'
import { bTreeBisect } from '../../../core/collections/b-tree-search'
import { champGet } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { FacetsOf, Restored, Scope } from '../../contract'
import { holds, insideRow, isBuiltOn, keepingNames } from '../../facets-shared'
import { copyState } from '../../record-fields'
import { dotOnly } from '../dots'
import { contentScope, deleteNode, placeBetween, removeMoves, type TreeKind } from './tree-edit'
import { compareMoves, compareOps, isKeepMark, type NodeId, type Op } from './tree-moves'
import { comparePositions, positionAfter } from './tree-position'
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
  type TreeState,
} from './tree-shape'

/** Undoes those effects of a change that have not been overridden since. */
export function undoTree(
  kind: TreeKind,
  facetsOf: FacetsOf,
  scope: Scope<TreeState>,
  before: TreeState,
  after: TreeState,
  history: Restored,
): void {
  const was = kind.shapes.of(before)
  const is = kind.shapes.of(after)
  const restored = keepingNames(history)
  const rebuilt = new Set<NodeId>()
  const current = (): Shape => kind.shapes.of(scope.read())
  const { child } = kind
  const returning: Op[] = []
  const leaving: Op[] = []
  eachDifference(before, after, node => {
    const old = moveOf(was, node)
    const made = moveOf(is, node)
    if (made && made.parent !== false && (old === undefined || old.parent === false)) leaving.push(made)
    else if (old && (made || isVisible(was, node))) returning.push(old)
  })
  const untouched = leaving.filter(({ node }) => !isEditedSince(node))
  // All at once: looking at the shape in between would replay the log for each.
  const revoked = new Set(returning.filter(({ node }) => revokeDeletion(node)))
  for (const old of topDown(was, returning)) if (!rebuilt.has(old.node)) undoNode(old, revoked.has(old))
  undoCreations(topDown(is, untouched).reverse())
  if (restored.author) for (const { node } of leaving) if (isVisible(current(), node)) undoContent(node)
  if (restored.onRowKept && leaving.some(({ node }) => isVisible(current(), node))) restored.onRowKept()

  /** Returns the node's effective move if that is `op`, or an undo's replacement for it. */
  function stillEffective(op: Op | undefined): Op | undefined {
    const now = op && moveOf(current(), op.node)
    return now && (compareDots(now, op) === 0 || compareDots(now, restored.find(dotOnly(op))) === 0) ? now : undefined
  }

  function contentIn({ state }: Shape, node: NodeId): unknown {
    return (champGet(state, node) ?? kind.slot.bottom)[1]
  }

  function undoContent(node: NodeId): void {
    const old = contentIn(was, node)
    const next = contentIn(is, node)
    if (!child || old === next) return
    const inside = insideRow(restored, () => isVisible(current(), node))
    facetsOf(child).inverse(contentScope(kind, scope, node), old, next, inside)
  }

  /** Undoes the edits, the moves and the deletion of a node that was there before the change. */
  function undoNode(old: Op, isRevoked: boolean): void {
    const { node } = old
    const made = moveOf(is, node)
    const isPlaced = moveOf(current(), node) !== undefined
    if (made !== undefined && !isPlaced) {
      if (!isVisible(is, node) && isVisible(was, node) && isVisible(current(), old.parent)) rebuild(old)
      return
    }
    undoContent(node)
    if (!isPlaced) {
      restorePosition(old)
      return
    }
    const own = addedMoves(was, is, node)
    if (isRevoked) {
      // A left neighbour that was restored meanwhile may now be on its right.
      const now = stillEffective(old)
      if (now && anchorOf(old, now) !== now) restorePosition(old)
    }
    if (old.parent === false) {
      // The node was deleted before the change. If the change undid one of several deletions, delete it again.
      // The other deletions may have been undone since, but a newer move wins.
      const isUnmoved = stillEffective(made) !== undefined || addedMoves(is, current(), node).length === 0
      if (made && addedMoves(is, was, node).length > 0 && isUnmoved) deleteNode(kind, scope, node)
    } else if (own.some(op => stillEffective(op))) undoMove(old, own)
  }

  function revokeDeletion(node: NodeId): boolean {
    if (moveOf(is, node)?.parent !== false) return false
    const moves = movesIn(champGet(scope.peek(), node))
    const dots = addedMoves(was, is, node).flatMap(op => [op, restored.find(dotOnly(op))])
    const deletions = moves.filter(move => move.value?.parent === false && holds(dots, move))
    if (deletions.length === 0 || !moves.some(({ value }) => value && value.parent !== false)) return false
    removeMoves(kind, scope, node, deletions)
    return true
  }

  /** Moves a node back, or to the target of a concurrent move that lost against the undone one. */
  function undoMove(old: Op, own: readonly Op[]): void {
    const now = current()
    const rivals = addedMoves(is, now, old.node).filter(
      op => op.parent !== false && compareOps(op, old) > 0 && own.some(made => compareOps(op, made) < 0),
    )
    const fits = ({ parent }: Op): boolean =>
      !isWithin(now.placed, parent, old.node) && (isVisible(now, parent) || !isVisible(was, old.parent))
    const target = findLast([old, ...rivals.sort(compareOps)], fits)
    if (target) restorePosition(target)
  }

  /** Writes a deleted subtree again after a compaction has dropped it. */
  function rebuild(root: Op): void {
    const ops = [root]
    // The loop also visits what it adds.
    for (const op of ops) {
      if (moveOf(current(), op.node) !== undefined) continue
      restorePosition(op)
      rebuilt.add(op.node)
      const content = contentScope(kind, scope, op.node)
      if (child && !child.alive(content.peek())) copyState(content, child, contentIn(is, op.node), facetsOf, restored)
      undoContent(op.node)
      for (const below of childrenOf(was, op.node)) ops.push(below)
    }
  }

  /** Returns the move to insert after: `at`, or the old left neighbour if that was restored further right. */
  function anchorOf(old: Op, at: Op): Op {
    if (old.parent === false || moveOf(was, old.node) !== old) return at
    const row = rowOf(was, old.parent)
    const left = stillEffective(bTreeGet(row, indexIn(row, old) - 1))
    return left && comparePositions(left.position, at.position) > 0 ? left : at
  }

  function restorePosition(old: Op): void {
    const { node, parent } = old
    if (parent === false) deleteNode(kind, scope, node)
    else {
      const anchor = anchorOf(old, old)
      const row = rowOf(current(), parent)
      const next = bTreeGet(
        row,
        bTreeBisect(row, op => comparePositions(op.position, anchor.position) > 0),
      )
      placeBetween({ ...kind, between: positionAfter }, scope, node, parent, anchor, next)
    }
    note(old)
  }

  function note(old: Op): void {
    const fresh = moveOf(current(), old.node)
    if (fresh) restored.note(dotOnly(old), dotOnly(fresh))
  }

  /**
   * Deletes the nodes that the change created or restored, children first, unless they have since been moved or given
   * children. They keep their content.
   */
  function undoCreations(made: readonly Op[]): void {
    const going = new Map<NodeId, Op>()
    for (const op of made) {
      const now = stillEffective(op)
      const isEmpty = (): boolean => childrenOf(current(), op.node).every(({ node }) => going.has(node))
      if (now && (moveOf(was, op.node) || isEmpty())) going.set(op.node, now)
    }
    for (const [node, last] of going) {
      // The deletion is ordered directly after the node's last move, so any concurrent move wins.
      const stamp = last.stamp + (scope.writer < last.id ? 1 : 0)
      deleteNode(kind, kind.rule || moveOf(was, node) ? scope : { ...scope, stamp }, node)
    }
    for (const old of [...going.keys()].flatMap(node => moveOf(was, node) ?? [])) {
      undoContent(old.node)
      note(old)
    }
  }

  /** Returns true if a node was edited after the change. For a restored node, edits and moves below it count too. */
  function isEditedSince(root: NodeId): boolean {
    const nodes = [root]
    for (const at of nodes) {
      if (child && isBuiltOn({ child, facetsOf, restored }, contentScope(kind, scope, at), contentIn(is, at)))
        return true
      if (moveOf(was, root) === undefined) break
      for (const { node } of childrenOf(current(), at)) {
        if (!stillEffective(moveOf(is, node))) return true
        nodes.push(node)
      }
    }
    return false
  }
}

/** Sorts parents before children, and left before right. */
function topDown({ placed }: Shape, ops: readonly Op[]): Op[] {
  const ranked = ops.map(op => {
    let depth = 0
    for (let at = op.parent; typeof at === 'string'; at = parentIn(placed, at)) depth++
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
