/**
 * Compacts a tree: drops superseded moves and deleted nodes.
 *
 * Any future move has a later timestamp than all causally stable ones. So the moves before the first unstable one are
 * final, and only each node's effective move is needed. A deleted subtree is dropped too, unless a later move refers to
 * one of its nodes and might restore it.
 */

import { type CausalContext, emptyContext } from '../../../clocks/causal-context'
import { dotText } from '../../../clocks/dot'
import { type Champ, champEach, champGet, champUpdate } from '../../../core/collections/champ'
import type { Horizon } from '../../contract'
import { isLive } from '../../dot-fun'
import { isSettled } from '../settled'
import type { TreeKind } from './tree-edit'
import { opsOf, type Placed, placedBy, placeOf, replay } from './tree-log'
import { type Moves, movesType, type NodeId, type Op, type Place } from './tree-moves'
import { movesIn, type TreeSlot, type TreeState } from './tree-shape'

/** O(n log n). */
export function compactTree(kind: TreeKind, state: TreeState, horizon: Horizon): TreeState {
  const ops = opsOf(kind.shapes.of(state).log)
  const isOpen = (op: Op): boolean => !isSettled(horizon, op)
  // An edit that overrules one deletion of a node overrules them all.
  const doubtful = new Set(
    ops.flatMap(op => (kind.rule === 'keep' && op.parent === false && isOpen(op) ? op.node : [])),
  )
  const unsettled = ops.findIndex(op => isOpen(op) || (op.parent === false && doubtful.has(op.node)))
  const settled = unsettled < 0 ? ops : ops.slice(0, unsettled)
  if (settled.length === 0) return state
  const placed = placedBy(replay(null, [], settled))
  const endOf = ends(placed)
  const named = new Set<Place>()
  for (const { node, parent } of ops.slice(settled.length)) named.add(endOf(node)).add(endOf(parent))
  const isTrash = (node: NodeId): boolean => endOf(node) !== null && !named.has(endOf(node))
  const dead = deadMoves(settled, placed)
  let compacted: Champ<NodeId, TreeSlot> = state
  champEach(state, (slot, node) => {
    const next = isTrash(node) ? emptied(kind, slot, horizon) : withoutMoves(kind, slot, dead.get(node))
    if (next !== slot) compacted = champUpdate(compacted, node, () => (next === kind.slot.bottom ? undefined : next))
  })
  return compacted
}

/** Returns a cached lookup of a node's topmost ancestor: null if it is visible, else a deleted or unknown node. */
function ends(placed: Placed): (place: Place) => Place {
  const known = new Map<Place, Place>()
  return place => {
    const way: Place[] = []
    let at = place
    let end = known.get(at)
    while (end === undefined) {
      const above = typeof at === 'string' && champGet(placed, at) !== undefined ? placeOf(placed, at) : at
      way.push(at)
      if (above === at || above === false) end = at
      else {
        at = above
        end = known.get(at)
      }
    }
    for (const step of way) known.set(step, end)
    return end
  }
}

/** Returns, by node, the dots of final moves that were superseded or never took effect. */
function deadMoves(settled: readonly Op[], placed: Placed): ReadonlyMap<NodeId, ReadonlySet<string>> {
  const dead = new Map<NodeId, Set<string>>()
  for (const op of settled) {
    if (champGet(placed, op.node) === op) continue
    const others = dead.get(op.node)
    if (others === undefined) dead.set(op.node, new Set([dotText(op)]))
    else others.add(dotText(op))
  }
  return dead
}

function withoutMoves({ slot }: TreeKind, of: TreeSlot, dead: ReadonlySet<string> | undefined): TreeSlot {
  if (dead === undefined) return of
  return slotOf(
    slot.bottom,
    movesIn(of).filter(move => !isLive(move) || !dead.has(dotText(move))),
    of[1],
  )
}

/** Clears a deleted node. Its content stays if it cannot be removed completely yet. */
function emptied({ slot, child, rule }: TreeKind, of: TreeSlot, horizon: CausalContext): TreeSlot {
  const moves = movesIn(of)
  const left = moves.some(isLive) ? moves.filter(move => !isLive(move)) : moves
  const held = of[1]
  if (child === null) return left === moves ? of : slotOf(slot.bottom, left, held)
  const rest: unknown = child.join(held, child.clear(held), horizon, emptyContext(), null)
  const kept = rest === child.bottom || rule !== undefined ? rest : held
  return left === moves && kept === held ? of : slotOf(slot.bottom, left, kept)
}

function slotOf(bottom: TreeSlot, moves: Moves, held: unknown): TreeSlot {
  const left = moves.length === 0 ? movesType.bottom : moves
  if (left === bottom[0] && held === bottom[1]) return bottom
  return bottom.length === 1 ? [left] : [left, held]
}
