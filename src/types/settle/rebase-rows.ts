/**
 * Rebases the rows of maps and movable lists. `was` is a row with the rejected changes, and `now` without them.
 *
 * A row's *marks* record its creations, its deletions, and the edits that protect it from deletion.
 */

import { type CausalContext, hasSeen } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { mapReplicas } from '../../clocks/replica-map'
import { withItem } from '../../core/collections/arrays'
import type { AnyCrdt } from '../contract'
import { type CounterState, makeRow } from '../counter-rows'
import { type DotFun, dotEntry, isLive, removeLive } from '../dot-fun'
import { isCreated, isMarked, isPresent, type Mark, marksOf, type Row } from '../row-marks'
import { mapItems } from '../sequences/arrays'
import { dotOnly, hasDot, onlyIn, without } from '../sequences/dots'
import { isEmptyTree } from '../sequences/span-tree'
import type { SequenceState } from '../sequences/state'
import { returnedRows } from './counters'
import { withoutRejected } from './dot-stores'
import {
  blockOf,
  cellOf,
  hasParts,
  isCounter,
  isDotStore,
  isSequence,
  joinDeltas,
  mapParts,
  partsOf,
  type Rebasing,
  somePart,
} from './structure'

/** Returns true if a delta removes all content of a state. */
function clearsAll(type: AnyCrdt, delta: unknown, state: unknown): boolean {
  return joinDeltas(type, delta, type.clear(state)) === delta
}

/** Returns true if a delta does more than remove. `own` has the dots (write ids) of its change. */
function hasWrites(type: AnyCrdt, delta: unknown, own: CausalContext): boolean {
  // A timestamp without a value is the deletion of a key in an `lwwMap`.
  const isWrite = ({ id, counter, stamp, value }: DotFun<unknown>[number]): boolean =>
    hasSeen(own, id, counter) && (stamp <= 0 || value !== undefined)
  if (isDotStore(type)) return (delta as DotFun<unknown>).some(isWrite)
  if (isCounter(type, delta)) return (delta as CounterState).values.some(row => row.at > 0)
  if (isSequence(type)) {
    const { root, pending } = delta as SequenceState
    return !isEmptyTree(root) || pending.pieces.length > 0
  }
  if (!hasParts(type)) return type.alive(delta)
  return somePart(type, delta, [], (child, part) => hasWrites(child, part, own))
}

/** Returns the delta that removes what is live in `now` and not in `was`: what rejected changes had removed. */
function clearReturned(type: AnyCrdt, was: unknown, now: unknown, change: Rebasing): unknown {
  if (was === now) return type.bottom
  if (isDotStore(type)) return removeLive(onlyIn(now as DotFun<unknown>, was as DotFun<unknown>))
  if (isCounter(type, now)) return returnedRows(was as CounterState, now as CounterState)
  if (isSequence(type)) return change.sequences().returnedElements(type, was as SequenceState, now as SequenceState)
  if (hasParts(type)) return mapParts(type, now, [was], (child, part, [old]) => clearReturned(child, old, part, change))
  return type.clear(was) === type.bottom ? type.clear(now) : type.bottom
}

/**
 * Returns what a change wrote into a row after it had cleared it.
 *
 * Returns undefined if the writes of a custom type cannot be separated from its removals.
 */
function withoutClearing(type: AnyCrdt, delta: unknown, was: unknown, change: Rebasing): unknown {
  const own = change.seen
  if (type.clear(was) === type.bottom) return delta
  if (isDotStore(type)) {
    const kept = (delta as DotFun<unknown>).filter(entry => isLive(entry) || hasDot(own, entry))
    return kept.length === 0 ? type.bottom : kept
  }
  if (isCounter(type, delta))
    return mapReplicas(delta as CounterState, (row, id) => {
      if (hasSeen(own, id, row.baseAt)) return row
      return row.at === 0 ? undefined : makeRow(row.at, row.sum, 0, 0)
    })
  if (isSequence(type)) return change.sequences().withoutLost(delta as SequenceState, own)
  if (hasParts(type))
    return mapParts(type, delta, [was], (child, part, [old]) => withoutClearing(child, part, old, change))
  return isOnlyClearing(type, delta, was) ? type.bottom : undefined
}

function isOnlyClearing(type: AnyCrdt, delta: unknown, was: unknown): boolean {
  const clearing: unknown = type.clear(was)
  return joinDeltas(type, clearing, delta) === clearing
}

/** Returns true for the type under a key of an `orMap`, or of an element of a movable list. */
export function isRow(type: AnyCrdt): boolean {
  return blockOf(type) === 'row' || isElement(type)
}

function isElement(type: AnyCrdt): boolean {
  return blockOf(type) === 'element'
}

/** Rebases the delta of one row. Returns undefined if it edits a whole row that only a rejected change created. */
export function rebaseRow(type: AnyCrdt, delta: Row, was: Row, now: Row, change: Rebasing): Row | undefined {
  if (isPresent(now) && replacesHidden(type, delta, was, now)) {
    // The change replaced a row that a rejected deletion had hidden. It now edits that row.
    const writes = withoutClearing(type, delta, was, change) as Row | undefined
    const blank = joinDeltas(type, was, type.clear(was) as Row)
    const edit = writes && rebaseContent(type, writes, blank, now, change)
    return edit && withReturnedCovered(edit, blank, now)
  }
  if (!isClearing(type, delta, was)) return rebaseEdit(type, delta, was, now, change)
  const rebased = rebaseContent(type, delta, was, now, change)
  return rebased && withReturnedCleared(type, rebased, delta, was, now, change)
}

/** Returns true if a delta clears a row that its author saw as deleted, and creates it again. */
function replacesHidden(type: AnyCrdt, delta: Row, was: Row, now: Row): boolean {
  if (!isMarked(was) || !isCreated(delta)) return false
  if (!isPresent(was)) return isClearing(type, delta, was)
  // A concurrent creation keeps the row present in `was`. Only the removed marks show what the author saw.
  const removed = marksIn(delta).filter(mark => !isLive(mark))
  const removesOne = (marks: readonly Mark[]): boolean => without(marks, removed).length < marks.length
  return removesOne(marksOf(was)) && removesOne(onlyIn(marksOf(was, 'deleted'), marksIn(now)))
}

/** Extends a rebased delta that clears `was`, so that it also clears the content that has reappeared in `now`. */
export function withReturnedCleared(
  type: AnyCrdt,
  rebased: Row,
  delta: Row,
  was: Row,
  now: Row,
  change: Rebasing,
): Row {
  if (clearsAll(type, delta, was)) return joinDeltas(type, rebased, type.clear(now))
  // The undo of a creation removes only that. Unlike a deletion, it leaves what the rejected changes wrote.
  const left = joinDeltas(type, joinDeltas(type, was, delta), type.clear(now) as Row)
  return hasContent(type, left) ? rebased : joinDeltas(type, rebased, clearReturned(type, was, now, change) as Row)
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
  return joinDeltas(type, rebased, withItem(type.bottom, 0, [dotEntry(id, counter, 0, undefined)]))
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
  return marks === marksIn(delta) ? delta : withItem(delta, 0, marks)
}

/** Returns true for a movable list: a pair of a sequence of positions (slots) and a map of elements. */
export function isMovableList(type: AnyCrdt): boolean {
  const [, elements, more] = partsOf(type) ?? []
  const element = elements && more === undefined ? cellOf(elements) : undefined
  return element !== undefined && isElement(element)
}
