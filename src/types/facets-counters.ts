/**
 * Reconcile and undo for counters.
 */

import { invariant, show } from '../core/base/error'
import { everyDifferentReplica, getOf } from '../core/clock/replica-map'
import { type BoundedCounter, type BoundedCounterState, type BoundedCounterValue, rightsHeld } from './bounded-counter'
import type { Restored, Scope } from './contract'
import {
  addCount,
  type CounterRow,
  type CounterState,
  countOf,
  countOfRow,
  emitCount,
  isOpen,
  makeRow,
  noRow,
} from './counter-rows'
import type { EditFacets } from './facets-shared'
import { refuse } from './plain'

/** The facets of `pnCounter`, and of all counters that go down as well. */
export function pnCounterFacets(): EditFacets<CounterState> {
  return {
    reconcile: reconcileCount,
    inverse: undoCount,
  }
}

/** The facets of `gCounter`. */
export function gCounterFacets(): EditFacets<CounterState> {
  return {
    reconcile(scope, next) {
      const now = countOf(scope.peek())
      if (!Number.isSafeInteger(next)) refuse('a safe integer', next)
      invariant((next as number) >= now, 'value', () => {
        return `A grow-only counter cannot go from ${show(now)} down to ${show(next)}. Use a pnCounter.`
      })
      addCount(scope, (next as number) - now)
    },
    // What was counted stays counted.
    inverse: () => undefined,
  }
}

/** The facets of `boundedCounter`; a plain next value is a number, or what the view gives. */
export function boundedCounterFacets(type: BoundedCounter): EditFacets<BoundedCounterState> {
  const shown = (state: BoundedCounterState) => type.view(state).value
  return {
    reconcile(scope, next) {
      const wanted = typeof next === 'number' ? next : (next as BoundedCounterValue).value
      const by = wanted - shown(scope.peek())
      if (by > 0) return type.edit(scope).increment(by)
      const spent = type.edit(scope).decrement(-by)
      invariant(spent.kind === 'ok', 'value', () => {
        return `A decrement by ${-by} needs as many rights, and ${scope.writer} holds fewer. Get them by transfer first.`
      })
    },
    inverse(scope, before, after) {
      const by = shown(after) - shown(before)
      const { increment, decrement } = type.edit(scope)
      // Rights that were spent or given away since then stay where they went.
      if (by > 0) decrement(Math.min(by, rightsHeld(scope)))
      else increment(-by)
    },
  }
}

/** Makes a counter show a plain number, by counting the difference. */
function reconcileCount(scope: Scope<CounterState>, next: unknown): void {
  if (!Number.isSafeInteger(next)) refuse('a safe integer', next)
  addCount(scope, (next as number) - countOf(scope.peek()))
}

/**
 * Undoes a change: what it cleared, of anybody, is counted again in the writer's own row; what it counted itself goes as
 * far as nobody has cleared it since. The row as it was stands under a fresh dot then, as a register's value would.
 */
function undoCount(scope: Scope<CounterState>, before: CounterState, after: CounterState, restored: Restored): void {
  const id = scope.writer
  const was = getOf(before, id) ?? noRow
  const did = getOf(after, id) ?? noRow
  const now = getOf(scope.peek(), id) ?? noRow
  const isCleared = did.baseAt > was.baseAt
  let cleared = 0
  everyDifferentReplica(after, before, (row, old = noRow) => {
    if (row.baseAt > old.baseAt) cleared += countOfRow(old)
    return true
  })
  const from = isCleared ? did.baseAt : was.at
  const standsAs = restored.find({ id, counter: did.at }).counter
  const stands = did.at > from && isOpen(now) && standsAs > now.baseAt
  // Of changes that are undone together, somebody may have cleared the first ones only.
  const isCut = now.baseAt > from && now.baseAt < did.at
  const counted = stands ? did.sum - (isCut ? now.baseSum : isCleared ? did.baseSum : was.sum) : 0
  // Whether what the row held before the change stands, or does so again.
  const isBack = isOpen(was) && (isCleared || was.at > now.baseAt || standsAs > did.at)
  if (!stands && cleared === 0 && !(isCleared && isBack)) return
  if (cleared === 0 && !isBack && countOfRow(now) === counted) {
    // Nothing of this writer is left, so its row does not keep a key present.
    scope.emit({ ids: [id], values: [makeRow(0, 0, now.at, now.sum)] })
    return
  }
  emitCount(scope, cleared - counted)
  if (isBack) restored.note({ id, counter: was.at }, { id, counter: (getOf(scope.peek(), id) as CounterRow).at })
}
