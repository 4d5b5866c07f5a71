/**
 * Rebases the rows of maps and movable lists. `was` is a row with the rejected changes, and `now` without them.
 *
 * A row's *marks* record its creations, its deletions, and the edits that protect it from deletion.
 */

import { type CollectedDots, collectDot, contextOfDots } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { champEach, champGet } from '../../core/collections/champ'
import type { AnyCrdt } from '../contract'
import { dotEntry, emptyDotFun, isLive } from '../dot-fun'
import type { ProductState } from '../product'
import { isCreated, isMarked, isPresent, type Mark, marksOf, type Row } from '../row-marks'
import { mapItems } from '../sequences/arrays'
import { dotOnly, onlyIn } from '../sequences/dots'
import { elementsOf, positionOf } from '../sequences/list/movable-state'
import { patchDelta } from '../sequences/state'
import { without, withoutRejected } from './dot-stores'
import { clearReturned, clearsAll, hasWrites, withoutClearing } from './removals'
import { cellOf, joinDeltas, mapParts, partsOf, type Rebasing } from './structure'

/** Returns true for the type under a key of an `orMap`, or of an element of a movable list. */
export function isRow(type: AnyCrdt): boolean {
  return partsOf(type)?.[0]?.bottom === emptyDotFun() && (isElement(type) || ('rule' in type && type.tag === undefined))
}

function isElement({ alive }: AnyCrdt): boolean {
  return alive === isPresent
}

/** Rebases the delta of one row. Returns undefined if it edits a whole row that only a rejected change created. */
export function rebaseRow(type: AnyCrdt, delta: Row, was: Row, now: Row, change: Rebasing): Row | undefined {
  if (!isClearing(type, delta, was)) return rebaseEdit(type, delta, was, now, change)
  if (isMarked(was) && !isPresent(was) && isPresent(now) && isCreated(delta)) {
    // The change replaced a row that a rejected deletion had hidden. It now edits that row.
    const writes = withoutClearing(type, delta, was, change.seen) as Row | undefined
    const blank = joinDeltas(type, was, type.clear(was) as Row)
    const edit = writes && rebaseContent(type, writes, blank, now, change)
    return edit && withReturnedCovered(edit, blank, now)
  }
  const rebased = rebaseContent(type, delta, was, now, change)
  return rebased && withReturnedCleared(type, rebased, delta, was, now)
}

/** Extends a rebased delta that clears `was`, so that it also clears the content that has reappeared in `now`. */
export function withReturnedCleared(type: AnyCrdt, rebased: Row, delta: Row, was: Row, now: Row): Row {
  if (clearsAll(type, delta, was)) return joinDeltas(type, rebased, type.clear(now))
  // The undo of a creation removes only that. Unlike a deletion, it leaves what the rejected changes wrote.
  const left = joinDeltas(type, joinDeltas(type, was, delta), type.clear(now) as Row)
  return hasContent(type, left) ? rebased : joinDeltas(type, rebased, clearReturned(type, was, now) as Row)
}

function marksIn(row: Row): readonly Mark[] {
  return row[0] as readonly Mark[]
}

/** Returns true if a delta clears a row, and perhaps creates it again. */
function isClearing(type: AnyCrdt, delta: Row, was: Row): boolean {
  const removed = marksIn(delta).filter(mark => !isLive(mark))
  const kept = without(marksOf(was), removed).length
  const removesCreation = kept < marksOf(was).length
  if (isMarked(was) && !isPresent(was)) return removesCreation || (isCreated(delta) && removed.length > 0)
  // `create` removes creations too, but never all of them.
  if (isCreated(delta)) return removesCreation && kept === 0
  // A row that was edited during its deletion has no creation.
  return isCreated(was) ? removesCreation : hasContent(type, was) && clearsAll(type, delta, was)
}

function hasContent(type: AnyCrdt, row: Row): boolean {
  return partsOf(type)?.at(-1)?.alive(row.at(-1)) === true
}

function rebaseEdit(type: AnyCrdt, delta: Row, was: Row, now: Row, change: Rebasing): Row | undefined {
  const rebased = rebaseContent(type, delta, was, now, change)
  if (rebased === undefined) return undefined
  if (marksOf(delta, 'deleted').length > 0) return withReturnedCovered(rebased, was, now)
  if (isCreated(delta) || !isPresent(was) || isPresent(now)) return rebased
  if (isElement(type) || isMarked(delta) || isMarked(now)) {
    const after = joinDeltas(type, now, rebased)
    const isSameRow = onlyIn(marksOf(was), marksIn(now)).length < marksOf(was).length
    return isSameRow && isPresent(after) ? rebased : undefined
  }
  if (!hasWrites(type, rebased, change.seen)) return rebased
  // In a plain map, the first edit creates the key.
  const { id, counter } = change.last
  return joinDeltas(type, rebased, type.bottom.with(0, [dotEntry(id, counter, 0, undefined)]))
}

/**
 * Rebases each part of a row or tree node. Its marks or moves inherit no removals, because no write replaces them all.
 */
export function rebaseContent(type: AnyCrdt, delta: Row, was: Row, now: Row, { rebase }: Rebasing): Row | undefined {
  return mapParts(type, delta, [was, now], (child, part, [old, next], step) =>
    step === 0 ? withoutRejected(marksIn(delta), marksIn(was), marksIn(now)) : rebase(child, part, old, next),
  ) as Row | undefined
}

/** Makes deletions also cover the marks that rejected changes had removed. */
function withReturnedCovered(delta: Row, was: Row, now: Row): Row {
  const returned = onlyIn(marksIn(now), marksIn(was)).filter(({ value }) => value === undefined || value === 'kept')
  const marks = mapItems(marksIn(delta), mark => {
    const more = mark.covers ? without(returned, mark.covers).map(dotOnly) : []
    return more.length === 0 ? mark : { ...mark, covers: [...(mark.covers ?? []), ...more].sort(compareDots) }
  })
  return marks === marksIn(delta) ? delta : delta.with(0, marks)
}

/** Returns true for the product of slots and elements. */
export function isMovableList(type: AnyCrdt): boolean {
  const [, elements, more] = partsOf(type) ?? []
  const element = elements && more === undefined ? cellOf(elements) : undefined
  return element !== undefined && isElement(element)
}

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
  return joinDeltas(type, rebased, type.bottom.with(0, patchDelta([], contextOfDots(slots))))
}
