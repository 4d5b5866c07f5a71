/**
 * Reconcile and undo for counters.
 */

import type { Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { everyDifferentReplica, everyReplica, getOf, mapReplicas } from '../clocks/replica-map'
import { isPlainObject } from '../codec/value'
import { invariant, show } from '../core/base/error'
import type { BoundedCounter, BoundedCounterState } from './bounded-counter'
import type { Restored, Scope } from './contract'
import {
  addCount,
  type CounterRow,
  type CounterState,
  clearRows,
  countOf,
  countOfRow,
  emitCount,
  isOpen,
  noRow,
} from './counter-rows'
import { keepingNames } from './facets-rows'
import type { EditFacets } from './facets-shared'
import { readStruct, refuse } from './plain'

/** Also used for `resettableCounter`. */
export function pnCounterFacets(): EditFacets<CounterState> {
  return {
    reconcile: (scope, next) => addCount(scope, readCount(next) - countOf(scope.peek())),
    inverse: undoCount,
  }
}

export function gCounterFacets(): EditFacets<CounterState> {
  return {
    reconcile(scope, next) {
      const now = countOf(scope.peek())
      const by = readCount(next) - now
      invariant(by >= 0, 'value', () => {
        return `A grow-only counter cannot go from ${show(now)} down to ${show(next)}. Use a pnCounter.`
      })
      addCount(scope, by)
    },
    // Increments cannot be undone, but a count that was deleted with its row is restored.
    inverse: (scope, before, after) => addCount(scope, clearedBetween(before, after)),
  }
}

/** `reconcile` accepts a number or a view of the counter. */
export function boundedCounterFacets(type: BoundedCounter): EditFacets<BoundedCounterState> {
  const shown = (state: BoundedCounterState) => type.view(state).value
  return {
    reconcile(scope, next) {
      const wanted = isPlainObject(next) ? readStruct(next, new Set(['value', 'rights'])).value : next
      if (!Number.isSafeInteger(wanted)) refuse('a safe integer, or an object with one as "value"', next)
      const by = (wanted as number) - shown(scope.peek())
      if (by > 0) return type.edit(scope).increment(by)
      const spent = type.edit(scope).decrement(-by)
      invariant(spent.kind === 'ok', 'value', () => {
        return `Cannot decrement by ${-by}: ${scope.writer} has too few rights. Transfer rights to it first.`
      })
    },
    inverse(scope, before, after) {
      const by = shown(after) - shown(before)
      const { increment, decrement } = type.edit(scope)
      if (by <= 0) return increment(-by)
      // Rights that were spent or transferred since then cannot be taken back.
      const spent = decrement(by)
      if (spent.kind === 'short') decrement(spent.rights)
    },
  }
}

/** Returns the amount that a change has cleared. */
function clearedBetween(before: CounterState, after: CounterState): number {
  let cleared = 0
  everyDifferentReplica(after, before, (row, old = noRow) => {
    if (row.baseAt > old.baseAt) cleared += countOfRow(old)
    return true
  })
  return cleared
}

/**
 * Undoes a change of a counter. Amounts that it cleared are added to the writer's own row. Amounts that it added are
 * subtracted, unless they were cleared since. The restored counts get a new write id, like a register's value.
 *
 * After a reload, the writer has a new id, so the change may be in another row.
 */
function undoCount(scope: Scope<CounterState>, before: CounterState, after: CounterState, restored: Restored): void {
  const { writer } = scope
  const state = scope.peek()
  const cleared = clearedBetween(before, after)
  const authors: ReplicaId[] = []
  const restoredDots: Dot[] = []
  let counted = 0
  everyDifferentReplica(after, before, (written, was = noRow, id) => {
    const now = getOf(state, id) ?? noRow
    const isCleared = written.baseAt > was.baseAt
    const from = isCleared ? written.baseAt : was.at
    const currentDot = restored.find({ id, counter: written.at })
    const holder = getOf(state, currentDot.id) ?? noRow
    const survives =
      id === (restored.author ?? id) && written.at > from && isOpen(holder) && currentDot.counter > holder.baseAt
    // Of changes that are undone together, another replica may have cleared the first ones only.
    const isCut = now.baseAt > from && now.baseAt < written.at
    if (survives) {
      authors.push(id)
      counted += written.sum - (isCut ? now.baseSum : isCleared ? written.baseSum : was.sum)
    }
    // If the row's earlier count survives or is restored, earlier undo steps must find it under the new write.
    const isMoved = currentDot.id !== id || currentDot.counter > written.at
    if (isOpen(was) && (isCleared || (survives && (was.at > now.baseAt || isMoved))))
      restoredDots.push({ id, counter: was.at })
    return true
  })
  if (authors.length === 0 && cleared === 0 && restoredDots.length === 0) return
  if (cleared === 0 && restoredDots.length === 0) {
    // If nothing is left in the rows concerned, they must not keep a key present.
    const own = mapReplicas(state, (row, id) => (authors.includes(id) ? row : undefined))
    // Undos after reloads have left rows that cancel each other out.
    const isAll = !authors.includes(writer) && countOf(state) === counted && everyReplica(before, row => !isOpen(row))
    const rows = isAll ? state : own
    // A row that an undo has written may also include earlier counts of other writers.
    const isFree = everyReplica(before, (row, id) => {
      return !isOpen(row) || authors.includes(id) || !authors.includes(restored.find({ id, counter: row.at }).id)
    })
    if (isFree && countOf(rows) === counted) {
      scope.emit(clearRows(rows))
      return
    }
  }
  emitCount(scope, cleared - counted)
  const fresh = { id: writer, counter: (getOf(scope.peek(), writer) as CounterRow).at }
  for (const dot of restoredDots) keepingNames(restored).note(dot, fresh)
}

function readCount(next: unknown): number {
  return Number.isSafeInteger(next) ? (next as number) : refuse('a safe integer', next)
}
