/**
 * The moves of a tree, kept for each node in the order in which they take effect.
 *
 * A move takes effect unless it would put a node below itself, which only earlier moves of the new parent and its
 * ancestors decide. So a late move can change the outcome only for nodes that are above its node at some later time.
 * Only their moves are replayed.
 *
 * Source: Kleppmann, Mulligan, Gomes & Beresford (IEEE TPDS 2021), section 3. They undo and redo all later moves.
 */
import { type Champ, champEach, champGet, champUpdate, emptyChamp } from '../../../core/collections/champ'
import { compareOps, type NodeId, type Op, type ParentRef } from './tree-moves'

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

/** Only a faulty peer moves two nodes with one dot. All replicas must still agree on the order. */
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
