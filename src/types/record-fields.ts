/**
 * Treats a struct's declared fields and those that it carries for other schema versions (`carried.ts`) alike, so that
 * undo has the same effect in every version.
 */

import { emptyContext } from '../clocks/causal-context'
import { type Dot, dotText } from '../clocks/dot'
import { aheadIn } from '../codec/hash-writer'
import { InvariantError } from '../core/base/error'
import { type CarriedField, carriedIn, compareFields, type FieldState, withCarried } from './carried'
import { type AnyCrdt, childScope, type FacetsOf, type Restored, type Scope } from './contract'
import { type ProductState, partScope } from './product'
import { orMapReasons, productReasons, type Reasons, reasonsOf } from './reasons'
import { isStruct } from './shape'

/** A field with its index in the struct's state. A field of another schema version has no index. */
type Field = (FieldState & { readonly at: number }) | (CarriedField & { readonly at?: undefined })

function fieldsOf(record: AnyCrdt, state: ProductState): readonly Field[] {
  const own = record.children.map(([name, type], at): Field => ({ name, type, at, state: state[at] }))
  return state.length > own.length ? [...own, ...carriedIn(record, state)].sort(compareFields) : own
}

/**
 * A type with its own facets (reconcile, undo and `why` functions) does not count, since those decide how to treat its
 * fields.
 */
function isPlainRecord(type: AnyCrdt): boolean {
  return isStruct(type) && type.facets === undefined
}

/** Returns the scope of a carried field. */
export function carriedScope(scope: Scope<ProductState>, record: AnyCrdt, key: CarriedField): Scope<unknown> {
  const { bottom } = key.type
  return childScope(
    scope,
    state => {
      const found = carriedIn(record, state).find(field => compareFields(field, key) === 0)
      return found === undefined ? bottom : found.state
    },
    delta => withCarried(record, record.bottom, delta === bottom ? [] : [key.withState(delta)]),
  )
}

/**
 * Returns false if the type has no facets or refuses the value. A field that the application cannot see must not fail
 * its edit.
 */
export function attempt(edit: () => void): boolean {
  try {
    edit()
    return true
  } catch (error) {
    if (error instanceof InvariantError && (error.code === 'value' || error.code === 'argument')) return false
    throw error
  }
}

/** Copies the visible content of a state into an empty scope, as new writes. */
export function copyState(
  scope: Scope<unknown>,
  type: AnyCrdt,
  state: unknown,
  facetsOf: FacetsOf,
  restored: Restored = newRestored(),
): void {
  if (state === type.bottom) return
  if (isPlainRecord(type)) {
    const whole = scope as Scope<ProductState>
    for (const field of fieldsOf(type, state as ProductState)) {
      const copy = (part: Scope<unknown>): void => copyState(part, field.type, field.state, facetsOf, restored)
      if (field.at === undefined) attempt(() => copy(carriedScope(whole, type, field)))
      else copy(partScope(whole, type.bottom, field.at))
    }
    return
  }
  const facets = facetsOf(type)
  // A type that only grows has no undo, but `reconcile` can raise it to the value.
  const grow = (): void => facets.reconcile(scope, type.view(state), () => undefined)
  if (type.kind !== 'causal') grow()
  else {
    facets.inverse(scope, state, clearedOf(type, state), restored)
    if (scope.peek() === type.bottom) attempt(grow)
  }
}

/** Returns a `Restored` for a single undo outside any history. */
export function newRestored(): Restored {
  const dots = new Map<string, Dot>()
  return { find: dot => dots.get(dotText(dot)) ?? dot, note: (from, to) => void dots.set(dotText(from), to) }
}

/** Returns what is left of a state after a replica that has seen all of it clears it. */
function clearedOf(type: AnyCrdt, state: unknown): unknown {
  const removal: unknown = type.clear(state)
  return type.join(state, removal, aheadIn(type, removal), emptyContext(), null) as unknown
}

/**
 * Returns true if a removable part has visible content. A struct's `kind` is not enough: it covers only declared
 * fields.
 */
export function hasRemovable(type: AnyCrdt, state: unknown): boolean {
  if (!isPlainRecord(type)) return type.kind === 'causal' && type.alive(state)
  return fieldsOf(type, state as ProductState).some(field => hasRemovable(field.type, field.state))
}

/** Returns a variant of a type's `why` that also lists the writes to fields of other schema versions. */
export function allReasonsOf(type: AnyCrdt): Reasons {
  if (type.facets !== undefined) return type.facets
  if (type.facetsFrom !== undefined) return type.facetsFrom(allReasonsOf as FacetsOf)
  if (type.tag === 'orMap') return orMapReasons(type, allReasonsOf)
  if (!isStruct(type)) return reasonsOf(type)
  const own = type.children.map(([, child]) => allReasonsOf(child))
  return {
    why(state: ProductState) {
      const reasons = [...own]
      const parts = state.slice(0, own.length)
      for (const field of carriedIn(type, state))
        if (attempt(() => reasons.push(allReasonsOf(field.type)))) parts.push(field.state)
      return productReasons(reasons).why(parts)
    },
  }
}
