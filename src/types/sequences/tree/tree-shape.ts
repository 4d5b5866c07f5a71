/**
 * The shape of a tree: the parent and the ordered children of each node.
 *
 * It is computed from the moves and cached by the state's identity. It is never part of a state. A derived state
 * remembers its origin, so only the difference between the two is computed.
 */

import { attached } from '../../../core/base/attached'
import { type BTree, bTree, bTreeInsert, bTreeRemove, bTreeSize } from '../../../core/collections/b-tree'
import { bTreeBisect, bTreeItems } from '../../../core/collections/b-tree-search'
import { type Champ, champEach, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { DotMap } from '../../dot-map'
import type { ProductState } from '../../product'
import { pushTo } from '../arrays'
import {
  compareMoves,
  compareOps,
  countingMoves,
  type Moves,
  movesType,
  type NodeId,
  type Op,
  type ParentRef,
} from './tree-moves'
import { comparePositions } from './tree-position'

// The moves of a tree, kept for each node in the order in which they take effect.
//
// A move takes effect unless it would put a node below itself, which only earlier moves of the new parent and its
// ancestors decide. So a late move can change the outcome only for nodes that are above its node at some later time.
// Only their moves are replayed.
//
// Source: Kleppmann, Mulligan, Gomes & Beresford (IEEE TPDS 2021), section 3. They undo and redo all later moves.

/** All moves of a tree, and their result. */
export interface MoveLog {
  readonly histories: Champ<NodeId, History>
  readonly placed: Placed
  /** No move of the log comes after this one. */
  readonly last: Op
}

/** The moves of one node, newest first. */
interface History {
  readonly op: Op
  /** The move in effect after `op`: an older one, or none, if `op` was skipped. */
  readonly effective: Op | undefined
  readonly older: History | undefined
}

/** By node, the move that put it where it is. */
export type Placed = Champ<NodeId, Op>

/**
 * Returns the log without the moves `removals` and with the moves `additions`. O((k + l) d log n) at depth d, for k
 * moves that differ and l later moves of their nodes and of the ancestors of those.
 */
export function replay(log: MoveLog | null, removals: readonly Op[], additions: readonly Op[]): MoveLog | null {
  const changed = removals.concat(additions)
  if (changed.length === 0) return log
  const first = changed.reduce((a, b) => (compareOps(a, b) < 0 ? a : b))
  let histories = log?.histories ?? emptyChamp<NodeId, History>()
  let placed = placedBy(log)
  const owner = {}
  const put = (node: NodeId, history: History | undefined): void => {
    histories = champUpdate(histories, node, () => history, owner)
    placed = champUpdate(placed, node, () => history?.effective, owner)
  }
  const ops = additions.slice()
  if (log !== null && compareOps(first, log.last) <= 0) {
    // Rewinds the changed nodes, and every node that is above one of them from `first` on. The loop also visits what it
    // adds.
    const affected = new Set<ParentRef>(changed.flatMap(op => [op.node, op.parent]))
    for (const node of affected) {
      if (typeof node !== 'string') continue
      const newest = champGet(histories, node)
      let history = newest
      for (; history !== undefined && compareOps(history.op, first) >= 0; history = history.older) {
        ops.push(history.op)
        affected.add(history.op.parent)
      }
      affected.add(history?.effective?.parent ?? null)
      if (history !== newest) put(node, history)
    }
  }
  const removed = removals.slice().sort(inOrder)
  let last = log?.last ?? first
  let next = 0
  for (const op of ops.sort(inOrder)) {
    if (next < removed.length && inOrder(removed[next] as Op, op) === 0) next++
    else {
      const older = champGet(histories, op.node)
      put(op.node, { op, effective: isWithin(placed, op.parent, op.node) ? older?.effective : op, older })
      if (compareOps(op, last) > 0) last = op
    }
  }
  return histories.size === 0 ? null : { histories, placed, last }
}

/** Only a faulty peer moves two nodes under one write id. All replicas must still agree on the order. */
function inOrder(a: Op, b: Op): number {
  return compareOps(a, b) || (a.node < b.node ? -1 : a.node > b.node ? 1 : 0)
}

/** Returns true if `node` is `above` or one of its descendants. O(depth). */
export function isWithin(placed: Placed, node: ParentRef, above: NodeId | null): boolean {
  let at = node
  while (typeof at === 'string' && at !== above) at = parentIn(placed, at)
  return at === above
}

/** Returns the parent of a node. An unknown node counts as deleted. O(log n). */
export function parentIn(placed: Placed, node: NodeId): ParentRef {
  const op = champGet(placed, node)
  return op === undefined ? false : op.parent
}

/** All moves, in their order. O(n log n). */
export function opsOf(log: MoveLog | null): Op[] {
  const ops: Op[] = []
  champEach(log?.histories ?? emptyChamp<NodeId, History>(), newest => {
    for (let at: History | undefined = newest; at !== undefined; at = at.older) ops.push(at.op)
  })
  return ops.sort(inOrder)
}

export function placedBy(log: MoveLog | null): Placed {
  return log === null ? emptyChamp() : log.placed
}

/** The internal state of one node: its moves and its value. */
export type TreeSlot = ProductState

/** The internal state of a tree. Treat it as opaque. */
export type TreeState = DotMap<NodeId, TreeSlot>

/** The children of one parent in order, each as its effective move. */
export type Row = BTree<Op, null>

/** The children of each node. The roots are under null. */
export type Children = Champ<NodeId | null, Row>

/** The result of applying all moves of a state. */
export interface Shape {
  readonly state: TreeState
  readonly log: MoveLog | null
  readonly placed: Placed
  readonly children: Children
  /**
   * The view of the nearest earlier version that was read. Its own view replaces that, or each version would keep all
   * earlier ones.
   */
  seen: object | null
}

/** The cache of shapes. */
export interface Shapes {
  /** The shape of a state that will not be changed in place any more. */
  of(state: TreeState): Shape
  /** Records that a state was derived from another one. */
  link(older: TreeState, newer: TreeState): void
}

/** Removes and adds moves in a log. */
export type Replay = (log: MoveLog | null, removed: readonly Op[], added: readonly Op[]) => MoveLog | null

// Needs no measure, because a B-tree already counts its items.
const noSiblings: Row = /* @__PURE__ */ bTree<Op, null>({ zero: null, of: () => null, plus: () => null })

export function movesIn(slot: TreeSlot | undefined): Moves {
  return slot === undefined ? movesType.bottom : (slot[0] as Moves)
}

export function rowOf({ children }: Pick<Shape, 'children'>, parent: NodeId | null): Row {
  return champGet(children, parent) ?? noSiblings
}

export function childrenOf(shape: Shape, parent: NodeId | null): readonly Op[] {
  return Array.from(bTreeItems(rowOf(shape, parent)))
}

/** Returns the index that a move has, or would have, among s siblings. O(log s). */
export function indexIn(row: Row, op: Op): number {
  return bTreeBisect(row, other => byPosition(other, op) >= 0)
}

/** Returns true if a node exists and is not in a deleted subtree. O(depth). */
export function isVisible({ placed }: Pick<Shape, 'placed'>, node: ParentRef): boolean {
  return isWithin(placed, node, null)
}

/** Returns the move that put a node where it is. */
export function moveOf({ placed }: Pick<Shape, 'placed'>, node: NodeId): Op | undefined {
  return champGet(placed, node)
}

/** Creates the cache of shapes for one tree type. */
export function makeShapes(replay: Replay): Shapes {
  /** For each state, its own shape, or that of its nearest ancestor that has one. */
  const nearest = attached<TreeState, Shape>()
  const empty: Shape = { state: emptyChamp(), log: null, placed: emptyChamp(), children: emptyChamp(), seen: null }
  return {
    of(state) {
      const base = nearest.get(state) ?? empty
      if (base.state === state) return base
      const shape = derive(state, base, replay)
      nearest.set(state, shape)
      return shape
    },
    link(older, newer) {
      const origin = nearest.get(older)
      // The empty state is one object shared by all trees, so it must not be linked to the shape of any of them.
      if (origin !== undefined && newer !== empty.state && nearest.get(newer)?.state !== newer)
        nearest.set(newer, origin)
    },
  }
}

function derive(state: TreeState, base: Shape, replay: Replay): Shape {
  const removed: Op[] = []
  const added: Op[] = []
  eachDifference(base.state, state, (node, old, now) =>
    compareMoves(node, countingMoves(movesIn(old)), countingMoves(movesIn(now)), removed, added),
  )
  const log = replay(base.log, removed, added)
  const placed = placedBy(log)
  const children = log === base.log ? base.children : rearranged(base.children, base.placed, placed)
  return { state, log, placed, children, seen: base.seen }
}

/** Updates the children of all parents that have gained or lost a node. */
function rearranged(children: Children, before: Placed, after: Placed): Children {
  const left = new Map<NodeId | null, Op[]>()
  const entered = new Map<NodeId | null, Op[]>()
  eachDifference(before, after, (_, old, now) => {
    if (old && old.parent !== false) pushTo(left, old.parent, old)
    if (now && now.parent !== false) pushTo(entered, now.parent, now)
  })
  let arranged = children
  const owner = {}
  for (const parent of new Set([...left.keys(), ...entered.keys()])) {
    const change = (row = noSiblings): Row | undefined => {
      const next = changedRow(row, left.get(parent) ?? [], entered.get(parent) ?? [])
      return bTreeSize(next) === 0 ? undefined : next
    }
    arranged = champUpdate(arranged, parent, change, owner)
  }
  return arranged
}

function changedRow(row: Row, left: readonly Op[], entered: readonly Op[]): Row {
  // With many changes, sorting from scratch is faster.
  if (left.length + entered.length > 8 + bTreeSize(row) / 8) {
    const removed = new Set(left)
    const kept = Array.from(bTreeItems(row)).filter(op => !removed.has(op))
    return bTree(row.measure, [...kept, ...entered].sort(byPosition))
  }
  let next = row
  for (const op of left) next = bTreeRemove(next, indexIn(next, op))
  for (const op of entered) next = bTreeInsert(next, indexIn(next, op), op)
  return next
}

function byPosition(a: Op, b: Op): number {
  return comparePositions(a.position, b.position)
}
