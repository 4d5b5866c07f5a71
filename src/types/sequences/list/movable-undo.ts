/**
 * Undoes a change of a movable list. O(d log n) for d changed elements.
 */

import type { Dot } from '../../../clocks/dot'
import { eachDifference } from '../../../core/collections/champ-diff'
import { type DotEntry, type DotFun, dotEntry, latestEntry, liveEntries } from '../../dot-fun'
import { isBuiltOn, isRevocation, type RowUndo, revokeDeletion } from '../../facets-rows'
import { holds } from '../../facets-shared'
import { attempt, copyState } from '../../record-fields'
import { isCreated, isPresent, marksOf, type Row } from '../../row-marks'
import { edit, isFound } from '../editor'
import { contentText } from './list-match'
import {
  clearKeys,
  deleteKeys,
  heldScope,
  keyAt,
  type Left,
  type MovableScope,
  reposition,
  rowScope,
} from './movable-edit'
import { elementIndex, slotIndex } from './movable-index'
import { elementsOf, type MovableListState, placeOf, positionOf, slotsOf } from './movable-state'

interface ListUndo extends MovableScope, RowUndo {
  readonly before: MovableListState
}

/** Deletes inserted elements, unless another writer has edited or moved them. Restores moved and deleted ones. */
export function undoMovable(undo: ListUndo, after: MovableListState): void {
  const { parts, before } = undo
  const { bottom } = parts.element
  const inserted: string[] = []
  const changed: { key: string; old: Row; next: Row; index: number }[] = []
  eachDifference(elementsOf(before), elementsOf(after), (key, old = bottom, next = bottom) => {
    const slot = latestEntry(positionOf(old))
    if (!isPresent(old) && (isPresent(next) || isRevocation(old, next))) {
      if (isUntouched(undo, key, next)) inserted.push(key)
      else if (undo.restored.author) undoContent(undo, key, old, next)
    } else if (isCreated(old)) changed.push({ key, old, next, index: slot ? slotIndex(before, slot) : -1 })
  })
  deleteKeys(undo, inserted)
  // From the start, so that the left neighbour of an element is back before it.
  for (const { key, old, next } of changed.sort((a, b) => a.index - b.index)) {
    const row = rowScope(undo, key)
    if (!revokeDeletion(row, bottom, old, next) && isPresent(old) && !isPresent(next))
      restoreElement(undo, key, old, next)
    else if (isCreated(next) && isCreated(row.peek())) {
      undoMove(undo, key, old, next)
      undoContent(undo, key, old, next)
    }
  }
}

/**
 * Returns true if an undo has written the row again since it was `then`. If another writer did, `restored` lacks its
 * dots.
 */
function isCopy({ restored }: ListUndo, now: Row, then: Row): boolean {
  return !restored.author && isCreated(then) && !marksOf(now).some(mark => holds(marksOf(then), mark))
}

/** Returns true if a row is a copy that shows what the change left in it. */
function isRewritten(undo: ListUndo, key: string, next: Row): boolean {
  const now = rowScope(undo, key).read()
  return isCopy(undo, now, next) && contentText(undo.child.view(now[2])) === contentText(undo.child.view(next[2]))
}

function isUntouched(undo: ListUndo, key: string, made: Row): boolean {
  const now = rowScope(undo, key).peek()
  const isMoved = standing(undo, now, made, positionOf(made)).length < liveEntries(positionOf(now)).length
  return isCreated(now) && !isMoved && (isRewritten(undo, key, made) || !isBuiltOn(undo, heldScope(undo, key), made[2]))
}

function undoContent(undo: ListUndo, key: string, old: Row, next: Row): void {
  if (old[2] === next[2]) return
  const [facets, held] = [undo.facetsOf(undo.child), heldScope(undo, key)]
  const isByValue = isRewritten(undo, key, next)
  facets.inverse(held, old[2], next[2], undo.restored)
  if (isByValue) attempt(() => facets.reconcile(held, undo.child.view(old[2]), () => undefined))
}

function undoMove(undo: ListUndo, key: string, old: Row, next: Row): void {
  const only = (row: Row, other: Row) => liveEntries(positionOf(row)).filter(slot => !holds(positionOf(other), slot))
  const replaced = latestEntry(only(old, next))
  const made = standing(undo, rowScope(undo, key).peek(), next, only(next, old))
  if (replaced !== undefined && made.length > 0) putBack(undo, key, replaced, made)
}

/** Writes a cleared element again, unless another undo has done so. */
function restoreElement(undo: ListUndo, key: string, old: Row, next: Row): void {
  const { scope, parts, child, facetsOf, restored } = undo
  const row = rowScope(undo, key)
  const slot = placeOf(old)
  if (slot === undefined || isPresent(row.peek())) return
  // Reverting a rejected change must not reveal an element that was waiting for its neighbour.
  if (restored.author && !isFound(edit(slotsOf(undo.before), null), slot)) return
  if (isCreated(row.peek())) clearKeys(undo, [key])
  row.emit(parts.element.bottom.with(0, [dotEntry(scope.writer, scope.take(), 0, undefined)]))
  putBack(undo, key, slot, [])
  if (isCreated(next)) copyState(heldScope(undo, key), child, next[2], facetsOf, restored)
  undoContent(undo, key, old, next)
}

/** The position keeps its old stamp, so a concurrent move wins over it, whenever that arrives. */
function putBack(undo: ListUndo, key: string, slot: DotEntry<undefined>, replaced: DotFun<undefined>): void {
  undo.restored.note(nameOf(slot), nameOf(reposition(undo, key, leftOf(undo, slot), slot.stamp, replaced)))
}

/** Returns the old slot itself. After a compaction, or in a copy of the list, the nearest left neighbour stands in. */
function leftOf(undo: ListUndo, slot: Dot): Left {
  const { scope, before } = undo
  if (isFound(edit(slotsOf(scope.peek()), null), slot)) return slot
  for (let index = elementIndex(before, slot) - 1; index >= 0; index--) {
    const key = keyAt(before, index)
    if (isPresent(rowScope(undo, key).peek())) return key
  }
  return undefined
}

/** Returns the live positions of an element that are among `made`, or that an undo wrote to replace one of them. */
function standing(undo: ListUndo, now: Row, then: Row, made: DotFun<undefined>): DotFun<undefined> {
  const names = made.map(slot => undo.restored.find(nameOf(slot)))
  const stamps = isCopy(undo, now, then) ? made.map(({ stamp }) => stamp) : []
  return liveEntries(positionOf(now)).filter(slot => holds(names, nameOf(slot)) || stamps.includes(slot.stamp))
}

/**
 * Returns the key of a position in `restored`. It is negated, because an insertion uses one dot for position and value.
 */
function nameOf({ id, counter }: Dot): Dot {
  return { id, counter: -counter }
}
