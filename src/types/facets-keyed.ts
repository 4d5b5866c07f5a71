/**
 * Reconcile and undo for sets and maps.
 */

import type { Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { champEntries } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import type { AddWinsSet, AddWinsSetState } from './add-wins-set'
import { type CausalLengthSet, type CausalLengthSetState, incrementLength, isOdd, lengths } from './causal-length-set'
import {
  type AnyCausalCrdt,
  type AnyCrdt,
  type Crdt,
  type Facets,
  type FacetsOf,
  type KeyOf,
  type Scope,
  shownType,
} from './contract'
import { checkKey, keyScope } from './dot-map'
import { undoKey } from './facets-or-map'
import { keepingNames } from './facets-rows'
import { dotMapInverse, type EditFacets, restore } from './facets-shared'
import type { GrowOnlySet, GrowOnlySetState } from './grow-only-set'
import type { LwwMap, LwwMapState } from './lww-map'
import type { MvMap, MvMapState } from './mv-map'
import { childAt, type OrMap, type OrMapState, type SlotType } from './or-map'
import { changedElements, changedKeys, type MapLike, readMap, readSet, reconcilePart, storedValue } from './plain'
import { isStruct } from './shape'

/** The type under each key of a set or map that is made of `dotMapParts`. */
function cellOf(type: AnyCrdt): AnyCausalCrdt {
  return (type as AnyCrdt & { readonly cell: AnyCausalCrdt }).cell
}

/** For `addWinsSet` and `removeWinsSet`. */
export function dotSetFacets(type: AddWinsSet<Scalar>): EditFacets<AddWinsSetState<Scalar>> {
  return { inverse: dotMapInverse(cellOf(type), { inverse: restore }), reconcile: reconcileSet(type) }
}

export function causalLengthSetFacets(type: CausalLengthSet<Scalar>): EditFacets<CausalLengthSetState<Scalar>> {
  return {
    reconcile: reconcileSet(type),
    inverse: (scope, before, after, restored) =>
      eachDifference(before, after, (key, was = 0, became = 0) => {
        const at = keyScope(scope, lengths, key)
        const now = at.peek()
        // Skip an element that was toggled again since the change, unless those toggles were undone.
        if (now !== became && now !== restored.find(lengthAt(key, became)).counter) return
        if (isOdd(was) !== isOdd(became)) incrementLength(at)
        const from = restored.find(lengthAt(key, was))
        const to = lengthAt(key, at.peek())
        // Aliases only point upwards, so they cannot form a cycle.
        if (from.counter < to.counter) restored.note(from, to)
      }),
  }
}

/**
 * Represents an element's count as a write id for `Restored`. Real replica ids contain no "@", so it cannot collide.
 */
function lengthAt(key: Scalar, length: number): Dot {
  return { id: `@${JSON.stringify(key)}` as ReplicaId, counter: length }
}

export function growOnlySetFacets(type: GrowOnlySet<Scalar>): EditFacets<GrowOnlySetState<Scalar>> {
  return {
    reconcile(scope, next) {
      const wanted = readSet(next)
      for (const [element] of champEntries(scope.read()))
        invariant(wanted.has(element), 'value', () => {
          return `A grow-only set cannot lose ${show(element)}. Use an addWinsSet.`
        })
      const { add } = type.edit(scope)
      for (const element of wanted.keys()) add(element)
    },
    // Adds cannot be undone.
    inverse: () => undefined,
  }
}

/** `reconcile` accepts a `Map` or a plain object. */
export function lwwMapFacets(type: LwwMap<Json>): EditFacets<LwwMapState<Json>> {
  return {
    inverse: dotMapInverse(cellOf(type), { inverse: restore }),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(type, scope, next, keyOf, (key, wanted, now, edit) => {
        const value = storedValue(keyOf, wanted, now.get(key))
        if (!now.has(key) || !valuesEqual(now.get(key), value)) edit.set(key, value as Json)
      }),
  }
}

/** `reconcile` accepts a `Map` or a plain object, whose values are arrays of one item. */
export function mvMapFacets(type: MvMap<Json>, facetsOf: FacetsOf): EditFacets<MvMapState<Json>> {
  const cell = cellOf(type)
  return {
    inverse: dotMapInverse(cell, facetsOf(cell)),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(type, scope, next, keyOf, (key, wanted) =>
        facetsOf(cell).reconcile(keyScope(scope, cell, key), wanted, keyOf),
      ),
  }
}

/** `reconcile` accepts a `Map`, a plain object, or an array of records with a key. */
export function orMapFacets(type: OrMap<AnyCausalCrdt>, facetsOf: FacetsOf): EditFacets<OrMapState> {
  const [, child] = type.children[0] as (typeof type.children)[number]
  const slot = cellOf(type) as SlotType
  return {
    inverse: (scope, before, after, restored) =>
      eachDifference(before, after, (key, old = slot.bottom, next = slot.bottom) =>
        undoKey({
          child,
          facetsOf,
          restored: slot.rule ? keepingNames(restored) : restored,
          slot,
          scope: keyScope(scope, slot, key),
          old,
          next,
        }),
      ),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(type, scope, next, keyOf, (key, wanted, now, edit) => {
        if (!now.has(key)) edit.create(key)
        const part = Array.isArray(next) ? withoutKey(shownType(child), wanted, keyOf.field) : wanted
        facetsOf(child).reconcile(childAt(keyScope(scope, slot, key), slot), part, keyOf)
      }),
  }
}

/** Deletes the keys that `next` lacks, and calls `update` for each key that is new or has another value. */
function reconcileMap<State, Edit extends { delete(key: string): void }>(
  type: Pick<Crdt<State, MapLike, Edit>, 'view' | 'edit'>,
  scope: Scope<State>,
  next: unknown,
  keyOf: KeyOf,
  update: (key: string, wanted: unknown, now: MapLike, edit: Edit) => void,
): void {
  const now = type.view(scope.read())
  if (next === now) return
  const wanted = readMap(next, keyOf)
  const edit = type.edit(scope)
  for (const key of changedKeys(now, wanted, keyOf))
    reconcilePart(keyOf, key, () =>
      wanted.has(key) ? update(checkKey(key), wanted.get(key), now, edit) : edit.delete(key),
    )
}

/** Removes the key field from a record, unless its struct declares that field. */
function withoutKey(child: AnyCrdt, item: unknown, field: string | undefined): unknown {
  if (field === undefined || !isStruct(child) || child.children.some(([name]) => name === field)) return item
  if (!isPlainObject(item)) return item
  const { [field]: _, ...rest } = item as Record<string, unknown>
  return rest
}

/** Creates the `reconcile` of a set, which accepts a `Set` or an array. */
function reconcileSet<State>(
  type: Pick<
    Crdt<State, ReadonlySet<Scalar>, { add(element: Scalar): void; remove(element: Scalar): void }>,
    'view' | 'edit'
  >,
): Facets<State>['reconcile'] {
  return (scope, next, keyOf) => {
    const now = type.view(scope.read())
    if (next === now) return
    const wanted = readSet(next)
    const { add, remove } = type.edit(scope)
    for (const element of changedElements(now, wanted, keyOf))
      if (wanted.has(element)) add(element)
      else remove(element)
  }
}
