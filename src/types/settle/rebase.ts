/**
 * Corrects the delta of a change that was made after a rejected one. This file picks the rule for each building block.
 *
 * `was` has the rejected changes, and `now` only their tombstones (see `blank.ts`). Both may also have changes of other
 * replicas that the delta's author had not seen. Those stay concurrent to it.
 */

import { isOdd } from '../causal-length-set'
import type { AnyCrdt, RebaseOf, State } from '../contract'
import { showsSameWhole } from '../looks-same'
import type { SequenceState } from '../sequences/state'
import { rebaseBounded, rebaseCounter } from './counters'
import { rebaseDotStore, withoutRejected } from './dot-stores'
import { isMovableList, rebaseRow } from './rebase-rows'
import {
  blockOf,
  hasParts,
  isDotStore,
  isSequence,
  isTree,
  itemTypeOf,
  joinDeltas,
  mapParts,
  type Rebasing,
  somePart,
} from './structure'

/** Returns the function that rebases the parts of one change. With `isForced` it never fails. */
export function rebasing(
  { seen, last, followsOwnVoid, sequences }: Omit<Rebasing, 'rebase'>,
  isForced: boolean,
): Rebasing['rebase'] {
  const change: Rebasing = { seen, last, followsOwnVoid, sequences, rebase }
  const own: Rebasing['rebase'] = (type, delta, was, now) => type.rebase?.(delta, was, now, rebase as RebaseOf)

  function rebase<T extends AnyCrdt>(type: T, delta: State<T>, was: State<T>, now: State<T>): State<T> | undefined {
    if (was === now || delta === type.bottom) return delta
    const rebased = byRule(type, delta, was, now)
    if (rebased !== undefined || !isForced) return rebased
    // Totals that cannot be corrected must not reach later changes.
    return hasParts(type) || isSequence(type) ? byParts(type, delta, was, now) : type.bottom
  }

  function byParts<T extends AnyCrdt>(type: T, delta: State<T>, was: State<T>, now: State<T>): State<T> | undefined {
    return mapParts(type, delta, [was, now], (child, part, [old, next]) => rebase(child, part, old, next))
  }

  function byRule<T extends AnyCrdt>(type: T, delta: State<T>, was: State<T>, now: State<T>): State<T> | undefined {
    if (isDotStore(type)) {
      const rebased = type.rebase ? own(type, delta, was, now) : rebaseDotStore(type, delta, was, now, last)
      return rebased && withoutRejected(rebased, was, now)
    }
    if (type.rebase) return own(type, delta, was, now)
    if (isMovableList(type)) return sequences().rebaseMovableList(type, delta, was, now, change)
    if (isTree(type)) return sequences().rebaseTree(type, delta, was, now, change)
    switch (blockOf(type, delta)) {
      case 'counter':
        return rebaseCounter(delta, was, now, change)
      case 'boundedCounter':
        return rebaseBounded(delta, was, now, change)
      case 'causalLength':
        return rebaseLength(delta, was, now)
      case 'sequence':
        return sequences().rebaseSequence(type, delta, was, now, change)
      case 'row':
      case 'element':
        return rebaseRow(type, delta, was, now, change)
      case undefined:
        return wouldVanish(type, delta, was, now) ? undefined : delta
      default:
        return byParts(type, delta, was, now)
    }
  }
  return rebase
}

/**
 * Returns true if a delta changed its author's view, but does nothing without the rejected changes, and leaves another
 * view. No rule can correct the delta of an unknown type, and accepting it would lose the edit without notice.
 */
function wouldVanish(type: AnyCrdt, delta: unknown, was: unknown, now: unknown): boolean {
  // The parts of a product need not be whole types.
  if (type.view === undefined || !showsSameWhole(type, now, joinDeltas(type, now, delta))) return false
  const intended = joinDeltas(type, was, delta)
  return !showsSameWhole(type, was, intended) && !showsSameWhole(type, now, intended)
}

/** Returns true if a delta may have running totals, which include the earlier changes of its author. */
export function hasTotals(type: AnyCrdt, delta: unknown): boolean {
  if (delta === type.bottom || isDotStore(type)) return false
  const block = blockOf(type, delta)
  if (type.rebase || block === 'counter' || block === 'boundedCounter' || block === 'causalLength') return true
  if (!isSequence(type)) return somePart(type, delta, [], hasTotals)
  const item = itemTypeOf(type)
  const { pending, revivals } = delta as SequenceState
  return item !== undefined && (revivals.length > 0 || pending.patches.some(patch => hasTotals(item, patch.delta)))
}

/**
 * Rebases a causal length: a counter that is odd while its element is in the set. Returns the next value that adds or
 * deletes as `length` does, or 0 if that changes nothing.
 */
function rebaseLength(length: number, was: number, now: number): number {
  if (length <= was) return length
  return isOdd(length) === isOdd(now) ? 0 : now + 1
}
