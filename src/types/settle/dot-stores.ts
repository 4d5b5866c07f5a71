/**
 * Rebases dot stores. A write that replaces a value also replaces the values that rejected changes had removed.
 *
 * `was` is the state with the rejected changes, and `now` the state without them.
 *
 * A *dot store* keeps each value under its *dot*, the id of the write that made it.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { AnyCrdt } from '../contract'
import type { CounterState } from '../counter-rows'
import { type DotFun, emptyDotFun, isLive, liveEntries, removeLive } from '../dot-fun'
import { looksSame } from '../looks-same'
import { hasDot, onlyIn, without } from '../sequences/dots'
import { countsApart } from './counters'
import { blockOf, cellOf, isCounter, isDotStore, joinDeltas, somePart } from './structure'

type Store = DotFun<unknown>

/** Rebases the delta of a register, a flag, or one key of a set or map. `own` is a dot of its author. */
export function rebaseDotStore(type: AnyCrdt, delta: Store, was: Store, now: Store, own: Dot): Store {
  const returned = without(onlyIn(now, was), delta)
  if (returned.length === 0) return delta
  // In `presence`, each writer's slot is a register of its own.
  if (type.hasSlots)
    return joinDeltas(type, delta, removeLive(returned.filter(({ id }) => delta.some(entry => entry.id === id))))
  // An undo replaces only its own one of several conflicting values.
  const rejected = onlyIn(was, now)
  const left = without(rejected, delta)
  const replaced = without(returned, originalsOf(left, returned))
  if (replacesAll(type, delta, was, rejected.length, left.length)) {
    const replacing = joinDeltas(type, delta, removeLive(replaced))
    if (type.isRegister || !accumulates(type, delta, replacing, was, now, own)) return replacing
  }
  return joinDeltas(type, delta, removeLive(originalsOf(without(rejected, left), replaced)))
}

/**
 * Finds the original of each copy by its value. A rejected undo restores copies, so removing one must remove its
 * original.
 */
function originalsOf(copies: Store, entries: Store): Store {
  const left = [...copies]
  return entries.filter(({ value }) => {
    const at = left.findIndex(copy => looksSame(copy.value, value))
    if (at >= 0) left.splice(at, 1)
    return at >= 0
  })
}

/**
 * Returns true if a store seems to collect its entries, like a log. Its delta then only looks like an overwrite because
 * a rejected change had emptied the store. In doubt the entries stay, as if they were concurrent.
 */
function accumulates(type: AnyCrdt, delta: Store, replacing: Store, was: Store, now: Store, own: Dot): boolean {
  const live = liveEntries(now)
  const returned = onlyIn(now, was)
  // A register has at most one entry for each writer, and an earlier write of the author would have replaced the rest.
  if (live.some((entry, i) => entry.id === live[i - 1]?.id)) return true
  // Exception: the author's earlier write may have been concurrent with another tab's, and this delta replaces both.
  const resolvesConflict = delta.some(isLive) && onlyIn(was, now).some(({ id }) => id !== own.id)
  if (!resolvesConflict && without(live, returned).some(({ id }) => id === own.id)) return true
  if (!delta.every(isLive)) return false
  const after = (change: Store): unknown => type.view(joinDeltas(type, now, change))
  return !looksSame(after(delta), after(replacing)) && !looksSame(after(delta), type.view(now))
}

/**
 * Returns true if a delta changes a store in which rejected changes had replaced a `missing` entry, one whose content
 * this replica has lost. A rebase cannot remove that entry, so it would reappear when the content is recovered. That is
 * harmless beside a write that hides it.
 */
export function removesMissing(
  type: AnyCrdt,
  delta: unknown,
  [rejected, now]: readonly unknown[],
  missing: CausalContext,
): boolean {
  if (rejected === type.bottom || delta === type.bottom) return false
  if (isDotStore(type)) {
    const replaced = without(rejected as Store, now as Store).filter(entry => !isLive(entry))
    return !(delta as Store).some(hidesOlder) && replaced.some(dot => hasDot(missing, dot))
  }
  return somePart(type, delta, [rejected, now], (child, part, others) => removesMissing(child, part, others, missing))
}

/**
 * Returns true for a write that wins by its timestamp, or that has no value with which an older entry could conflict.
 */
const hidesOlder = (entry: Store[number]): boolean => isLive(entry) && (entry.stamp > 0 || entry.value === undefined)

/**
 * Returns true if a delta can be rebased past some rejected changes without the rest of the state. That holds for a
 * register, and for a set or map of plain values, unless those changes have removed an entry where the delta writes. It
 * also holds for another writer's count.
 */
export function rebasesAlone(type: AnyCrdt, delta: unknown, rejected: unknown): boolean {
  if (delta === type.bottom || rejected === type.bottom) return true
  if (isDotStore(type)) return (rejected as Store).every(isLive)
  if (isCounter(type, delta)) return countsApart(delta as CounterState, rejected as CounterState)
  const cell = cellOf(type)
  if (cell === undefined || !isDotStore(cell)) return false
  return !somePart(type, delta, [rejected], (child, part, [other]) => !rebasesAlone(child, part, other))
}

/** Returns true if a delta writes to a dot store from which some earlier changes only remove. */
export function refills(type: AnyCrdt, delta: unknown, earlier: unknown): boolean {
  if (delta === type.bottom || earlier === type.bottom) return false
  // This also matches the store that records a row's creations and deletions.
  if (isDotStore(type) || blockOf(type) === 'lastWrite')
    return (delta as Store).some(isLive) && !(earlier as Store).some(isLive)
  return somePart(type, delta, [earlier], (child, part, [other]) => refills(child, part, other))
}

/** Leaves out the removals of rejected entries, which no replica will have. */
export function withoutRejected(delta: Store, was: Store, now: Store): Store {
  const kept = delta.some(entry => !isLive(entry)) ? without(delta, onlyIn(was, now)) : delta
  return kept.length === delta.length ? delta : kept.length === 0 ? emptyDotFun() : kept
}

/**
 * Returns true if a delta removes every entry that its author could see.
 *
 * An entry that it leaves may be concurrent. Then it depends on whether it removes the entries of rejected changes. In
 * a register one is enough, since the rest may come from another tab.
 *
 * @param rejected The number of live entries of rejected changes. The delta keeps `left` of them.
 */
function replacesAll(type: AnyCrdt, delta: Store, was: Store, rejected: number, left: number): boolean {
  const removed = delta.filter(entry => !isLive(entry))
  if (without(liveEntries(was), removed).length === 0) return true
  return left < rejected && (left === 0 || type.isRegister === true)
}
