/**
 * Compacts a tree: drops superseded moves and deleted nodes.
 *
 * Any future move has a later timestamp than all causally stable ones. So the moves before the first unstable one are
 * final, and only each node's effective move is needed. A deleted subtree is dropped too, unless a later move refers to
 * one of its nodes and might restore it.
 */

import { type CausalContext, emptyContext } from '../../../clocks/causal-context'
import { compareDots } from '../../../clocks/dot'
import { type Champ, champEach, champGet, champUpdate } from '../../../core/collections/champ'
import type { Horizon } from '../../contract'
import { liveEntries } from '../../dot-fun'
import { pushTo, sameItems } from '../arrays'
import { isSettled, without } from '../dots'
import type { TreeKind } from './tree-edit'
import { opsOf, parentIn, placedBy, replay } from './tree-log'
import { type NodeId, type Op, type ParentRef, topFinder } from './tree-moves'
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
  const topOf = topFinder(node => parentIn(placed, node))
  const named = new Set<ParentRef>()
  for (const { node, parent } of ops.slice(settled.length)) named.add(topOf(node)).add(topOf(parent))
  const superseded = new Map<NodeId, Op[]>()
  for (const op of settled) if (champGet(placed, op.node) !== op) pushTo(superseded, op.node, op)
  const { bottom } = kind.slot
  let compacted: Champ<NodeId, TreeSlot> = state
  champEach(state, (slot, node) => {
    const isDropped = topOf(node) !== null && !named.has(topOf(node))
    const dropped = isDropped ? liveEntries(movesIn(slot)) : (superseded.get(node) ?? []).sort(compareDots)
    const content = isDropped ? cleared(kind, slot[1], horizon) : slot[1]
    if (dropped.length === 0 && content === slot[1]) return
    const moves = without(movesIn(slot), dropped)
    // Without a child type, a node has only its moves.
    const next = [moves.length > 0 ? moves : bottom[0], content].slice(0, bottom.length)
    compacted = champUpdate(compacted, node, () => (sameItems(next, bottom) ? undefined : next))
  })
  return compacted
}

/** Clears the content of a deleted node. Without a conflict rule, it stays unless it can be removed completely. */
function cleared({ child, rule }: TreeKind, content: unknown, horizon: CausalContext): unknown {
  const rest: unknown = child?.join(content, child.clear(content), horizon, emptyContext(), null)
  return rest === child?.bottom || rule !== undefined ? rest : content
}
