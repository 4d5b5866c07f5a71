/** Reconcile and undo for registers, flags, counters and presence. */

import { compareDots } from '../clocks/dot'
import { type Json, valuesEqual } from '../codec/value'
import { InvariantError, invariant, show } from '../core/base/error'
import type { Crdt } from './contract'
import type { DotSet } from './dot-fun'
import { dotFunFacets, type EditFacets, restore } from './facets-shared'
import type { LwwRegister, LwwRegisterState } from './lww-register'
import type { MaxRegister, MaxRegisterState } from './max-register'
import type { MinRegister, MinRegisterState } from './min-register'
import type { MvRegister, MvRegisterState } from './mv-register'
import type { OrderedRegisterState } from './ordered-register'
import { changedKeys, readMap, refuse, storedValue } from './plain'
import { ownSlot, type Presence, type PresenceState, slotOf } from './presence'
import { emitWrite, type Register, type RegisterState } from './register'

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

function orderedRegisterFacets<Edit>(
  type: Crdt<OrderedRegisterState, number | undefined, Edit>,
  sign: 1 | -1,
  write: (edit: Edit, value: number) => void,
): EditFacets<OrderedRegisterState> {
  return dotFunFacets(type, {
    assign(edit, next, now) {
      if (!Number.isFinite(next)) refuse('a finite number', next)
      invariant(now === undefined || sign * (next as number) > sign * now, 'value', () => {
        return `A ${type.tag} cannot go back from ${show(now)} to ${show(next)}. Remove its key, or use an lwwRegister.`
      })
      write(edit, next as number)
    },
  })
}

export function maxRegisterFacets(type: MaxRegister): EditFacets<MaxRegisterState> {
  return orderedRegisterFacets(type, 1, (edit, value) => edit.raise(value))
}

export function minRegisterFacets(type: MinRegister): EditFacets<MinRegisterState> {
  return orderedRegisterFacets(type, -1, (edit, value) => edit.lower(value))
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
