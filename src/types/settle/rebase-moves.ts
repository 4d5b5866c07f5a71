/** Rebases movable lists and trees. `was` is the state with the rejected changes, and `now` the state without them. */

import { type CollectedDots, collectDot, contextOfDots, emptyContext } from '../../clocks/causal-context'
import { withItem } from '../../core/collections/arrays'
import { champEach, champGet } from '../../core/collections/champ'
import type { AnyCrdt } from '../contract'
import { hasLive, joinDotFuns, latestEntry, liveEntries, removeLive } from '../dot-fun'
import type { ProductState } from '../product'
import type { Row } from '../row-marks'
import { onlyIn, without } from '../sequences/dots'
import { elementsOf, positionOf } from '../sequences/list/movable-state'
import { patchDelta } from '../sequences/state'
import { countingMoves, isKeepMark, type Moves, type ParentRef, topFinder } from '../sequences/tree/tree-moves'
import { movesIn, type TreeSlot, type TreeState } from '../sequences/tree/tree-shape'
import { rebaseContent, withReturnedCleared } from './rebase-rows'
import { joinDeltas, mapParts, type Rebasing } from './structure'

/** Rebases the elements, and deletes the slot of each position that this removes. */
export function rebaseMovableList(
  type: AnyCrdt,
  delta: ProductState,
  was: ProductState,
  now: ProductState,
  { rebase }: Rebasing,
): ProductState | undefined {
  const rebased = mapParts(type, delta, [was, now], (child, part, [old, next]) => rebase(child, part, old, next))
  if (rebased === undefined || rebased === delta) return rebased as ProductState | undefined
  let slots: CollectedDots
  champEach(elementsOf(rebased as ProductState), (element, key) => {
    const before = positionOf(champGet(elementsOf(delta), key) as Row)
    for (const { id, counter } of without(positionOf(element), before)) slots = collectDot(slots, id, counter)
  })
  if (!slots) return rebased as ProductState
  return joinDeltas(type, rebased as ProductState, withItem(type.bottom, 0, patchDelta([], contextOfDots(slots))))
}

/**
 * Returns undefined if the delta edits, moves or creates a node that needs a rejected change to be visible. Moves need
 * no correction, because timestamps order them and positions are whole paths.
 */
export function rebaseTree(type: AnyCrdt, delta: TreeState, was: TreeState, now: TreeState, change: Rebasing): unknown {
  const parentInNow = parentAfter(now, delta)
  const topInWas = topFinder(parentAfter(was, delta))
  const topInNow = topFinder(parentInNow)
  const needsRejected = (node: string): boolean => {
    const top = topInNow(node)
    if (top === null || topInWas(node) !== null) return false
    // The moves form a cycle.
    if (top === false || parentInNow(top) !== false) return true
    const path = [node]
    while (path.at(-1) !== top) path.push(parentInNow(path.at(-1) as string) as string)
    return !isDeletedConcurrently(path, was, now)
  }
  const isRejected = (node: ParentRef): boolean =>
    typeof node === 'string' && isNodeCreated(champGet(was, node)) && !isNodeCreated(champGet(now, node))
  return mapParts(type, delta, [was, now], (slot, part, others, step) => {
    const [edit, old, next] = [part, ...others] as [TreeSlot, TreeSlot, TreeSlot]
    const node = step as string
    const moves = movesIn(edit)
    const isCleared = !hasLive(moves) && hasLive(movesIn(old)) && without(liveEntries(movesIn(old)), moves).length === 0
    const isDeleting = moves.some(isDeletion)
    if (moves.some(({ value }) => value !== undefined && isRejected(value.parent))) return undefined
    const isRestored = onlyIn(movesIn(next), movesIn(old)).some(isDeletion) && !movesIn(next).some(isKeepMark)
    if (!isCleared && !isDeleting && (isRejected(node) || isRestored || needsRejected(node))) return undefined
    const rebased = rebaseContent(slot, edit, old, next, change)
    if (rebased === undefined) return undefined
    if (isCleared) return withReturnedCleared(slot, rebased, edit, old, next, change)
    // A deletion only counts if it removes the marks that keep the node.
    const marks = isDeleting ? onlyIn(movesIn(next), movesIn(old)).filter(isKeepMark) : []
    return marks.length === 0 ? rebased : joinDeltas(slot, rebased, withItem(slot.bottom, 0, removeLive(marks)))
  })
}

function isDeletion(move: Moves[number]): boolean {
  return move.value?.parent === false && !isKeepMark(move)
}

function isNodeCreated(slot: TreeSlot | undefined): boolean {
  return movesIn(slot).some(({ value }) => value !== undefined && value.parent !== false)
}

/**
 * Returns true if rejected moves had only won against another writer's concurrent deletion of the last node of `path`.
 * An edit below it then counts as concurrent to that deletion, as it would if the deletion had arrived after it.
 */
function isDeletedConcurrently(path: readonly string[], was: TreeState, now: TreeState): boolean {
  const movesOf = (state: TreeState, node: string): Moves => movesIn(champGet(state, node))
  const top = path.at(-1) as string
  const deletion = latestEntry(movesOf(now, top))
  // A rejected undo has removed the deletion.
  if (deletion === undefined || onlyIn([deletion], movesOf(was, top)).length > 0) return false
  // Only a visible node can move, so the writer of a later move had not seen the deletion.
  return path.some(node =>
    onlyIn(movesOf(was, node), movesOf(now, node)).some(
      ({ id, stamp }) => id !== deletion.id && stamp >= deletion.stamp,
    ),
  )
}

/** Returns a function that finds the parent of a node by its latest move, once a delta is merged. */
function parentAfter(state: TreeState, delta: TreeState): (node: string) => ParentRef {
  return node => {
    const old = movesIn(champGet(state, node))
    const added = movesIn(champGet(delta, node))
    const moves = added.length === 0 ? old : joinDotFuns(old, added, emptyContext(), emptyContext())
    const move = latestEntry(countingMoves(moves))?.value
    return move === undefined ? false : move.parent
  }
}
