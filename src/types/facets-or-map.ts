/**
 * Undoes a change of one key of an `orMap`.
 */

import { childScope, emitClear, type Scope } from './contract'
import { dotEntry, removeLive } from './dot-fun'
import { addedDeletions, isBuiltOn, isRevocation, keepingNames, type RowUndo, revokeDeletion } from './facets-rows'
import { holds, restore } from './facets-shared'
import type { SlotType } from './or-map'
import { copyState } from './record-fields'
import { contentOf, deletionMarks, isCreated, isMarked, isPresent, marksOf, type Row } from './row-marks'
import { isStruct } from './shape'

/** One key, with its row before and after the change. */
interface KeyUndo extends RowUndo {
  readonly slot: SlotType
  readonly scope: Scope<Row>
  readonly old: Row
  readonly next: Row
}

/** Undoes the remaining effects of a change on one key of an `orMap`. `row-marks.ts` explains a row's marks. */
export function undoKey(undo: KeyUndo): void {
  const { slot, scope, old, next } = undo
  const [was, is] = [slot.alive(old), slot.alive(next)]
  // A row that was created and deleted in one step has never shown.
  const isSameRow = was || marksOf(next).some(mark => holds(marksOf(old), mark))
  if (isSameRow && revokeDeletion(scope, slot.bottom, old, next)) undoEdits(undo)
  else if (was && !is) restoreRow(undo)
  else if (!was && (is || isRevocation(old, next))) undoCreation(undo)
  // Writing to a row that another replica has cleared would restore a part of it.
  else if (isSameRow ? slot.alive(scope.peek()) || isCreated(scope.peek()) : !isMarked(old) && !isMarked(next))
    undoEdits(undo)
}

function undoContent({ child, facetsOf, restored, slot, scope, next }: KeyUndo, before: unknown): void {
  if (before !== next[1]) facetsOf(child).inverse(contentOf(scope, slot.bottom, slot.rule), before, next[1], restored)
}

function undoEdits(undo: KeyUndo): void {
  const { slot, scope, old, next } = undo
  const restored = keepingNames(undo.restored)
  const creations = childScope(scope, marksOf, delta => slot.bottom.with(0, delta))
  const [before, after] = [marksOf(old), marksOf(next)]
  // Alias the replaced creation marks to their replacement. Writing a new mark would override deletions.
  if (before[0] && after[0]) {
    for (const mark of before) if (!holds(after, mark)) restored.note(mark, restored.find(after[0]))
  } else if (!isMarked(scope.peek())) restore(creations, before, after, restored)
  undoContent(undo, old[1])
}

/** Rewrites a cleared row. Two creation marks by one writer signal to other replicas that an undo has restored it. */
function restoreRow(undo: KeyUndo): void {
  const { child, facetsOf, restored, slot, scope, old, next } = undo
  const wasHidden = addedDeletions(old, next).length > 0
  const now = scope.peek()
  if (slot.alive(now)) {
    if (wasHidden || marksOf(now).some((mark, i, all) => mark.id === all[i + 1]?.id)) return
  } else if (wasHidden && isCreated(now)) emitClear(scope, slot)
  if (!isPresent(scope.peek())) {
    const first = dotEntry(scope.writer, scope.take(), 0, undefined)
    scope.emit(slot.bottom.with(0, [first, dotEntry(scope.writer, scope.take(), 0, undefined)]))
    for (const mark of marksOf(old)) keepingNames(restored).note(mark, first)
  }
  if (wasHidden) copyState(contentOf(scope, slot.bottom, undefined), child, next[1], facetsOf, restored)
  undoContent(undo, old[1])
}

function undoCreation(undo: KeyUndo): void {
  const { child, restored, slot, scope, old, next } = undo
  const now = scope.peek()
  if (!slot.alive(now) && !isCreated(now)) return
  const creations = marksOf(now)
  const remaining = marksOf(next)
    .map(mark => restored.find(mark))
    .filter(dot => holds(creations, dot))
  const own = creations.filter(mark => remaining.some(dot => dot.id === mark.id))
  const isOnlyOwn = own.length === creations.length
  const isRecord = isStruct(child) && restored.author === undefined
  if (isRecord || slot.rule !== undefined || isMarked(now)) {
    if (isOnlyOwn && !isBuiltOn(undo, contentOf(scope, slot.bottom, undefined), next[1])) {
      if (slot.rule === undefined) emitClear(scope, slot)
      else scope.emit(slot.bottom.with(0, deletionMarks(scope, now, slot.rule)))
      return
    }
    // A replica that created the same key concurrently does not depend on this content.
    if (isRevocation(old, next) || (isRecord && (isOnlyOwn || own.length === 0))) return
  }
  undoContent(undo, isMarked(old) ? child.bottom : old[1])
  if (own.length > 0 && !(isOnlyOwn && isMarked(scope.peek()))) scope.emit(slot.bottom.with(0, removeLive(own)))
}
