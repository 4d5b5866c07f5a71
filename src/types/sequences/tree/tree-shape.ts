/**
 * The shape of a tree: the parent and the ordered children of each node.
 *
 * It is computed from the moves and cached by the state's identity. It is never part of a state. A derived state
 * remembers its origin, so only the difference between the two is computed.
 */

import { attached } from '../../../core/base/attached'
import { type BTree, bTree, bTreeInsert, bTreeRemove, bTreeSize } from '../../../core/collections/b-tree'
import { bTreeBisect, bTreeItems } from '../../../core/collections/b-tree-search'
import { type Champ, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { DotMap } from '../../dot-map'
import type { ProductState } from '../../product'
import { pushTo } from '../arrays'
import { isWithin, type MoveLog, type Placed, placedBy } from './tree-log'
import type { ParentRef } from './tree-moves'
import { compareMoves, countingMoves, type Moves, movesType, type NodeId, type Op } from './tree-moves'
import { comparePositions } from './tree-position'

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

/** Creates the cache of one descriptor's shapes. */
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
      // All types share the empty map.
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
