/**
 * Implements `reconcile` (edit to match a plain value), undo and `why` (which writes won) for movable lists.
 *
 * A *slot* is a position in a movable list. Each insertion or move creates one. A *dot* is the id of an element or a
 * write: its writer and a counter.
 */

import type { Dot } from '../../../clocks/dot'
import { valuesEqual } from '../../../codec/value'
import { withItem } from '../../../core/collections/arrays'
import { champEach, champGet } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { Facets, FacetsOf, KeyOf, Restored } from '../../contract'
import {
  contribution,
  type DotEntry,
  type DotFun,
  dotEntry,
  isLive,
  latestEntry,
  liveEntries,
  removeLive,
} from '../../dot-fun'
import type { Contribution, Explanation } from '../../explanation'
import { holds, insideRow, isBuiltOn, isRevocation, keepingNames, revokeDeletion } from '../../facets-shared'
import { reconcilePart, refuse } from '../../plain'
import { attempt, copyState } from '../../record-fields'
import { isCreated, isPresent, marksOf, type Row } from '../../row-marks'
import { isIndex } from '../arrays'
import { without } from '../dots'
import { pathTo } from '../state'
import { contentText, matchRows } from './list-match'
import { flattened, rangesOf } from './list-pieces'
import { type Items, idsOf } from './list-view'
import {
  clearKeys,
  deleteKeys,
  elementContentScope,
  insertAfterKey,
  keyAt,
  keyBefore,
  keysAt,
  type Left,
  type MovableScope,
  moveAfterKey,
  reposition,
  rowScope,
} from './movable-edit'
import {
  elementIndex,
  elementsOf,
  lengthOf,
  type MovableListState,
  type MovableParts,
  positionOf,
  slotIndex,
  slotsOf,
  winningSlot,
} from './movable-state'

/** Deletes inserted elements, unless another writer has edited or moved them. Restores moved and deleted ones. */
function undoMovable(
  list: MovableScope,
  facetsOf: FacetsOf,
  before: MovableListState,
  after: MovableListState,
  restored: Restored,
): void {
  const { scope, parts } = list
  const { child } = parts
  const rowNow = (key: string): Row => rowScope(list, key).peek()
  const { bottom } = parts.element
  const inserted: string[] = []
  const changed: { key: string; old: Row; next: Row; index: number }[] = []
  eachDifference(elementsOf(before), elementsOf(after), (key, old = bottom, next = bottom) => {
    const slot = latestEntry(positionOf(old))
    if (!isPresent(old) && (isPresent(next) || isRevocation(old, next))) {
      if (isUntouched(key, next)) inserted.push(key)
      else if (restored.author) undoContent(key, old, next)
      else if (isPresent(rowNow(key))) restored.onRowKept?.()
    } else if (isCreated(old)) changed.push({ key, old, next, index: slot ? slotIndex(before, slot) : -1 })
  })
  deleteKeys(list, inserted)
  // From the start, so that the left neighbour of an element is back before it.
  for (const { key, old, next } of changed.sort((a, b) => a.index - b.index)) {
    const row = rowScope(list, key)
    if (!revokeDeletion(row, bottom, old, next) && isPresent(old) && !isPresent(next)) restoreElement(key, old, next)
    else if (isCreated(next) && isCreated(row.peek())) {
      undoMove(key, old, next)
      undoContent(key, old, next)
    }
  }

  /**
   * Returns true if an undo has written the row again since it was `then`. If another writer did, `restored` lacks its
   * dots.
   */
  function isCopy(now: Row, then: Row): boolean {
    return !restored.author && isCreated(then) && !marksOf(now).some(mark => holds(marksOf(then), mark))
  }

  /** Returns true if a row is a copy with the same value as right after the change. */
  function isRewritten(key: string, next: Row): boolean {
    const now = rowScope(list, key).read()
    return isCopy(now, next) && contentText(child.view(now[2])) === contentText(child.view(next[2]))
  }

  function isUntouched(key: string, made: Row): boolean {
    const now = rowNow(key)
    const isMoved = livePositions(now, made, positionOf(made)).length < liveEntries(positionOf(now)).length
    return (
      isCreated(now) &&
      !isMoved &&
      (isRewritten(key, made) || !isBuiltOn({ child, facetsOf, restored }, elementContentScope(list, key), made[2]))
    )
  }

  function undoContent(key: string, old: Row, next: Row): void {
    if (old[2] === next[2]) return
    const facets = facetsOf(child)
    const held = elementContentScope(list, key)
    const isByValue = isRewritten(key, next)
    const inside = insideRow(restored, () => isPresent(rowNow(key)))
    facets.inverse(held, old[2], next[2], inside)
    if (isByValue) attempt(() => facets.reconcile(held, child.view(old[2]), () => undefined))
  }

  function undoMove(key: string, old: Row, next: Row): void {
    const only = (row: Row, other: Row) => without(liveEntries(positionOf(row)), positionOf(other))
    const replaced = latestEntry(only(old, next))
    const made = livePositions(rowNow(key), next, only(next, old))
    if (replaced !== undefined && made.length > 0) restorePosition(key, replaced, made)
  }

  /** Writes a cleared element again, unless another undo has done so. */
  function restoreElement(key: string, old: Row, next: Row): void {
    const row = rowScope(list, key)
    const slot = winningSlot(old)
    if (slot === undefined || isPresent(row.peek())) return
    // Reverting a rejected change must not reveal an element that was waiting for its neighbour.
    if (restored.author && !pathTo(slotsOf(before), slot)) return
    if (isCreated(row.peek())) clearKeys(list, [key])
    row.emit(withItem(bottom, 0, [dotEntry(scope.writer, scope.take(), 0, undefined)]))
    restorePosition(key, slot, [])
    if (isCreated(next)) copyState(elementContentScope(list, key), child, next[2], facetsOf, restored)
    undoContent(key, old, next)
  }

  /** The position keeps its old timestamp, so a concurrent move wins over it, whenever that arrives. */
  function restorePosition(key: string, slot: DotEntry<undefined>, replaced: DotFun<undefined>): void {
    restored.note(nameOf(slot), nameOf(reposition(list, key, leftOf(slot), slot.stamp, replaced)))
  }

  /**
   * Returns the old slot itself. After a compaction, or in a copy of the list, the nearest left neighbour stands in.
   */
  function leftOf(slot: Dot): Left {
    if (pathTo(slotsOf(scope.peek()), slot)) return slot
    for (let index = elementIndex(before, slot) - 1; index >= 0; index--) {
      const key = keyAt(before, index)
      if (isPresent(rowNow(key))) return key
    }
    return undefined
  }

  /** Returns the live positions of an element that are among `made`, or that an undo wrote to replace one of them. */
  function livePositions(now: Row, then: Row, made: DotFun<undefined>): DotFun<undefined> {
    const names = made.map(slot => restored.find(nameOf(slot)))
    const stamps = isCopy(now, then) ? made.map(({ stamp }) => stamp) : []
    return liveEntries(positionOf(now)).filter(slot => holds(names, nameOf(slot)) || stamps.includes(slot.stamp))
  }
}

/**
 * Returns the key of a position in `restored`. It is negated, because an insertion uses one dot for position and value.
 */
function nameOf({ id, counter }: Dot): Dot {
  return { id, counter: -counter }
}

export function movableFacets(
  parts: MovableParts,
  view: (state: MovableListState) => Items,
  isPlain: boolean,
  facetsOf: FacetsOf,
): Facets<MovableListState> {
  const facets: Facets<unknown> = facetsOf(parts.child)
  return {
    reconcile: (scope, next, keyOf) => reconcileMovable({ scope, parts }, view, facets, isPlain, next, keyOf),
    inverse: (scope, before, after, restored) =>
      undoMovable({ scope, parts }, facetsOf, before, after, parts.rule ? keepingNames(restored) : restored),
    why: state => whyMovable(facets, state),
    part(state, step) {
      if (!isIndex(step, lengthOf(state) - 1)) return undefined
      return [parts.child, champGet(elementsOf(state), keyAt(state, step))?.[2]]
    },
    explainRow: (_, step, above) => (above && isIndex(step, Infinity) ? [parts.child, parts.child.bottom] : undefined),
    elements: {
      idAt: keyAt,
      find(state, key: string) {
        const row = champGet(elementsOf(state), key)
        return row && isPresent(row) ? [parts.child, row[2]] : undefined
      },
    },
  }
}

/** The winners are each visible element's latest move and content. Lost moves and edits of deleted elements lose. */
function whyMovable(facets: Facets<unknown>, state: MovableListState): Explanation {
  const winners: Contribution[] = []
  const losers: Contribution[] = []
  champEach(elementsOf(state), (element, key) => {
    const winner = winningSlot(element)
    for (const entry of positionOf(element))
      if (isLive(entry)) (entry === winner ? winners : losers).push({ ...contribution(entry), key })
    for (const mark of marksOf(element, 'deleted')) (winner ? losers : winners).push({ ...contribution(mark), key })
    const held = facets.why(element[2])
    for (const write of held.winners) (isPresent(element) ? winners : losers).push({ ...write, key })
    for (const write of held.losers) losers.push({ ...write, key })
  })
  return { winners, losers }
}

/** Edits the list so that its view becomes `next`, with as few moves as possible. O(n log n) for n items in ranges. */
function reconcileMovable(
  of: MovableScope,
  view: (state: MovableListState) => Items,
  facets: Facets<unknown>,
  isPlain: boolean,
  next: unknown,
  keyOf: KeyOf,
): void {
  const { scope, parts } = of
  if (!Array.isArray(next)) refuse('an array', next)
  const state = scope.read()
  const now = view(state)
  const whole = rangesOf(now, next as readonly unknown[], keyOf, isPlain)
  if (isPlain && whole.every(({ old, wanted }) => valuesEqual(old, wanted))) return
  const [ranges, old, wanted] = matchRows(parts.child, now, next as readonly unknown[], whole, keyOf)
  const oldKeys = flattened(ranges.map(({ at, old }) => keysAt(scope, at, old.length)))
  const keys = new Map(old.map((entry, i) => [entry.match, oldKeys[i] as string]))
  const lefts = ranges.map(({ at }) => keyBefore(state, at))
  const ids = parts.rule === 'keep' ? idsOf(next) : undefined
  deleteKeys(
    of,
    oldKeys.filter((_, i) => !old[i]?.match),
  )
  const placed = wanted.map(entry => {
    const left = lefts[entry.range]
    let key = keys.get(entry) ?? revealed(of, ids?.[entry.index])
    if (key === undefined) [key] = insertAfterKey(of, left, 1, () => parts.child.bottom)
    else if (!entry.stays) moveAfterKey(of, key, left)
    lefts[entry.range] = key
    return key as string
  })
  wanted.forEach(({ item, index, match }, i) => {
    if (match === undefined || match.item !== item)
      reconcilePart(keyOf, index, () => facets.reconcile(elementContentScope(of, placed[i] as string), item, keyOf))
  })
}

/**
 * Restores a row that is only marked as deleted, and returns its key. With a copy instead, a concurrent edit would
 * bring the original back as a duplicate.
 */
function revealed(of: MovableScope, key: string | undefined): string | undefined {
  const row = key === undefined ? undefined : rowScope(of, key)
  if (!row || !isCreated(row.peek()) || isPresent(row.peek())) return undefined
  row.emit(withItem(of.parts.element.bottom, 0, removeLive(marksOf(row.peek(), 'deleted'))))
  return key
}
