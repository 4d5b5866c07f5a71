/**
 * Reconcile and undo for records, with the fields that they carry for other versions.
 */

import { type CarriedField, carriedIn, combineCarried } from './carried'
import { type AnyCrdt, type Crdt, emitClear, type FacetsOf, type Scope } from './contract'
import { type EditFacets, productFacets } from './facets-shared'
import { outlineOf } from './layout'
import { readStruct, reconcilePart } from './plain'
import { partScope } from './product'
import { attempt, carriedScope, copyState } from './record-fields'
import type { Fields, StructState, StructValue } from './struct'
import { sourceOf } from './view-source'

/**
 * In `reconcile`, omitted fields keep their value. Only a view of the same type also sets the fields of other schema
 * versions (`carried.ts`).
 */
export function structFacets(
  type: Crdt<StructState, StructValue<Fields>, unknown>,
  facetsOf: FacetsOf,
): EditFacets<StructState> {
  const children = type.children.map(([, child]) => child)
  const declared = productFacets(children, facetsOf)
  const names = new Set(type.children.map(([name]) => name))
  function eachChanged(
    scope: Scope<StructState>,
    from: readonly CarriedField[],
    to: readonly CarriedField[],
    edit: (scope: Scope<unknown>, type: AnyCrdt, from: unknown, to: unknown) => void,
  ): void {
    if (from === to) return
    combineCarried(from, to, (field, a, b) => {
      if (a !== b) attempt(() => edit(carriedScope(scope, type, field), field.type, a, b))
      return a
    })
  }
  return {
    inverse(scope, before, after, restored) {
      declared.inverse(scope, before, after, restored)
      eachChanged(scope, carriedIn(type, before), carriedIn(type, after), (part, child, old, now) =>
        facetsOf(child).inverse(part, old, now, restored),
      )
    },
    reconcile(scope, next, keyOf) {
      const state = scope.read()
      const now = type.view(state)
      if (next === now) return
      const wanted = readStruct(next, names)
      type.children.forEach(([name, child], i) => {
        if (!Object.hasOwn(wanted, name) || wanted[name] === now[name]) return
        reconcilePart(keyOf, name, () =>
          facetsOf(child).reconcile(partScope(scope, type.bottom, i), wanted[name], keyOf),
        )
      })
      const source = sourceOf(next)
      if (source?.bottom === type.bottom)
        eachChanged(scope, carriedIn(type, state), source.carried, (part, child, _, to) =>
          transfer(part, child, to, facetsOf),
        )
    },
  }
}

/** Makes a carried field show what `wanted` shows, as far as its type can. */
function transfer(scope: Scope<unknown>, type: AnyCrdt, wanted: unknown, facetsOf: FacetsOf): void {
  const facets = facetsOf(type)
  if (scope.peek() !== type.bottom) {
    const isEdited = attempt(() => facets.reconcile(scope, type.view(wanted), () => undefined))
    // Edits cannot create concurrent values or lower a maximum, but clearing and copying can. That would lose the
    // presence of other replicas.
    if (isEdited || type.kind !== 'causal' || outlineOf(type).includes('presence')) return
    emitClear(scope, type)
  }
  copyState(scope, type, wanted, facetsOf)
}
