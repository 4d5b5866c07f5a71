/** Reconcile and undo for registers, flags, counters and presence. */

import { compareDots, type Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { everyDifferentReplica, everyReplica, getOf, mapReplicas } from '../clocks/replica-map'
import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import { InvariantError, invariant, show } from '../core/base/error'
import type { BoundedCounter, BoundedCounterState } from './bounded-counter'
import type { Crdt, Restored, Scope } from './contract'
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
import type { DotSet } from './dot-fun'
import { dotFunFacets, type EditFacets, keepingNames, restore } from './facets-shared'
import type { LwwRegister, LwwRegisterState } from './lww-register'
import type { MaxRegisterEdit } from './max-register'
import type { MinRegisterEdit } from './min-register'
import type { MvRegister, MvRegisterState } from './mv-register'
import type { OrderedRegisterState } from './ordered-register'
import { changedKeys, readMap, readStruct, refuse, storedValue } from './plain'
import { ownSlot, type Presence, type PresenceState, slotOf } from './presence'
import { emitWrite, type Register, type RegisterState } from './register'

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
      // Quota that this replica has spent or transferred since the change cannot be taken back.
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
    // When several changes are undone together, another replica may have cleared only the first ones.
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
    // If the undo brings the authors' rows to zero, clear them. Otherwise they would keep the counter's key present in
    // a map.
    const own = mapReplicas(state, (row, id) => (authors.includes(id) ? row : undefined))
    // Each reload gives the writer a new row, so earlier undos may have left rows that cancel each other out. All rows
    // are then cleared.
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

export function flagFacets(
  type: Crdt<DotSet, boolean, { enable(): void; disable(): void }, 'causal'>,
): EditFacets<DotSet> {
  return dotFunFacets(type, {
    assign(edit, next) {
      if (typeof next !== 'boolean') refuse('a boolean', next)
      return next ? edit.enable() : edit.disable()
    },
  })
}

export function lwwRegisterFacets(type: Pick<LwwRegister<Json>, 'view' | 'edit'>): EditFacets<LwwRegisterState<Json>> {
  return dotFunFacets(type, {
    assign: (edit, next) => edit.set(next as Json),
  })
}

export function mvRegisterFacets(type: MvRegister<Json>): EditFacets<MvRegisterState<Json>> {
  // One writer cannot create concurrent values, so the array must have one item.
  return dotFunFacets(type, {
    assign(edit, next) {
      if (!Array.isArray(next) || next.length !== 1) refuse('an array with one value', next)
      edit.set(next[0] as Json)
    },
  })
}

/** For `maxRegister` and `minRegister`. */
export function orderedRegisterFacets(
  type: Crdt<OrderedRegisterState, number | undefined, MaxRegisterEdit & MinRegisterEdit>,
): EditFacets<OrderedRegisterState> {
  return dotFunFacets(type, {
    assign(edit, next, now) {
      if (!Number.isFinite(next)) refuse('a finite number', next)
      const [sign, write] = type.tag === 'maxRegister' ? ([1, 'raise'] as const) : ([-1, 'lower'] as const)
      invariant(now === undefined || sign * (next as number) > sign * now, 'value', () => {
        return `A ${type.tag} cannot go back from ${show(now)} to ${show(next)}. Remove its key, or use an lwwRegister.`
      })
      edit[write](next as number)
    },
  })
}

export function registerFacets(type: Register<Json>): EditFacets<RegisterState<Json>> {
  return {
    reconcile: lwwRegisterFacets(type).reconcile,
    inverse(scope, before, after, restored) {
      const [wrote] = after
      const [now] = scope.peek()
      // Undo only if the current write is that of the change, or a restored copy of it.
      if (wrote === undefined || now === undefined || (before[0] && compareDots(wrote, before[0]) === 0)) return
      if (compareDots(restored.find(wrote), now) !== 0) return
      // Restore the old value without validation. The view hides it if it is invalid.
      emitWrite(scope, before[0] === undefined ? type.view(before) : (before[0].value as Json))
      const back = scope.peek()[0]
      if (before[0] !== undefined && back !== undefined) restored.note(before[0], back)
    },
  }
}

/** `reconcile` accepts a `Map` or a plain object. */
export function presenceFacets(type: Presence<Json>): EditFacets<PresenceState<Json>> {
  return {
    reconcile(scope, next, keyOf) {
      const { writer } = scope
      const wanted = readMap(next, keyOf)
      const now = type.view(scope.read()) as ReadonlyMap<string, unknown>
      if (next === now) return
      const wantedAt = (id: string): unknown => storedValue(keyOf, wanted.get(id), now.get(id))
      const differing = [...changedKeys(now, wanted, keyOf)].filter(id => !valuesEqual(now.get(id), wantedAt(id)))
      const foreign = differing.find(id => id !== writer)
      if (foreign !== undefined)
        throw new InvariantError(
          'value',
          `Expected the slot of ${foreign} to be ${show(now.get(foreign))}, ` +
            `got ${show(wanted.get(foreign))}. ${writer} can change its own slot only.`,
        )
      if (differing.length === 0) return
      const { set, leave } = type.edit(scope)
      if (wanted.has(writer)) set(wantedAt(writer) as Json)
      else leave()
    },
    // Evicted values of other replicas are not restored, because only their owners can write them.
    inverse: (scope, before, after, restored) =>
      restore(ownSlot(scope), slotOf(before, scope.writer), slotOf(after, scope.writer), restored),
  }
}
