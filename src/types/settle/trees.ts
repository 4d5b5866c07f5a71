/**
 * Rebases trees. Moves need no correction, because stamps order them and positions are whole paths.
 */

import { emptyContext } from '../../clocks/causal-context'
import { champGet } from '../../core/collections/champ'
import type { AnyCrdt } from '../contract'
import { hasLive, joinDotFuns, latestEntry, liveEntries, removeLive } from '../dot-fun'
import { onlyIn } from '../sequences/dots'
import {
  countingMoves,
  isKeepMark,
  type Moves,
  movesType,
  type ParentRef,
  topFinder,
} from '../sequences/tree/tree-moves'
import { movesIn, type TreeSlot, type TreeState } from '../sequences/tree/tree-shape'
import { without } from './dot-stores'
import { rebaseContent, withReturnedCleared } from './rows'
import { cellOf, joinDeltas, mapParts, partsOf, type Rebasing } from './structure'

/** Returns true for a dot map from nodes to their moves. */
export function isTree(type: AnyCrdt): boolean {
  const slot = cellOf(type)
  return slot !== undefined && partsOf(slot)?.[0]?.tag === movesType.tag
}

/** Returns undefined if the delta edits, moves or creates a node that needs a rejected change to be visible. */
export function rebaseTree(type: AnyCrdt, delta: TreeState, was: TreeState, now: TreeState, change: Rebasing): unknown {
  const [showsInWas, showsInNow] = [showsAfter(was, delta), showsAfter(now, delta)]
  const isRejected = (node: ParentRef): boolean =>
    typeof node === 'string' && isNodeCreated(champGet(was, node)) && !isNodeCreated(champGet(now, node))
  return mapParts(type, delta, [was, now], (slot, part, others, step) => {
    const [edit, old, next] = [part, ...others] as [TreeSlot, TreeSlot, TreeSlot]
    const [node, moves] = [step as string, movesIn(edit)]
    const isCleared = !hasLive(moves) && hasLive(movesIn(old)) && without(liveEntries(movesIn(old)), moves).length === 0
    const isDeleting = moves.some(isDeletion)
    if (moves.some(({ value }) => value !== undefined && isRejected(value.parent))) return undefined
    const isRestored = onlyIn(movesIn(next), movesIn(old)).some(isDeletion) && !movesIn(next).some(isKeepMark)
    if (!isCleared && !isDeleting && (isRejected(node) || isRestored || (showsInWas(node) && !showsInNow(node))))
      return undefined
    const rebased = rebaseContent(slot, edit, old, next, change)
    if (rebased === undefined) return undefined
    if (isCleared) return withReturnedCleared(slot, rebased, edit, old, next)
    // A deletion only counts if it removes the marks that keep the node.
    const marks = isDeleting ? onlyIn(movesIn(next), movesIn(old)).filter(isKeepMark) : []
    return marks.length === 0 ? rebased : joinDeltas(slot, rebased, slot.bottom.with(0, removeLive(marks)))
  })
}

function isDeletion(move: Moves[number]): boolean {
  return move.value?.parent === false && !isKeepMark(move)
}

function isNodeCreated(slot: TreeSlot | undefined): boolean {
  return movesIn(slot).some(({ value }) => value !== undefined && value.parent !== false)
}

/**
 * Returns a test of whether the latest moves lead from a node to the root once a delta is merged. O(depth) each.
 *
 * They do not if the node is in the trash, or if a move would form a cycle.
 */
function showsAfter(state: TreeState, delta: TreeState): (node: string) => boolean {
  const parentOf = (node: string): ParentRef => {
    const [old, added] = [movesIn(champGet(state, node)), movesIn(champGet(delta, node))]
    const moves = added.length === 0 ? old : joinDotFuns(old, added, emptyContext(), emptyContext())
    const move = latestEntry(countingMoves(moves))?.value
    return move === undefined ? false : move.parent
  }
  const topOf = topFinder(parentOf)
  return node => topOf(node) === null
}
