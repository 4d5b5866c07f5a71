/**
 * Lists the leaf fields of a type: the fields of nested structs that are not structs themselves.
 *
 * Besides its declared fields, a state may *carry* fields that only another version of the schema declares.
 */

import { memoByIdentity } from '../../../core/base/memo'
import { countLeading, withItem } from '../../../core/collections/arrays'
import {
  type CarriedField,
  carriedIn,
  combineCarried,
  compareFields,
  type FieldKey,
  withCarried,
} from '../../../types/carried'
import { carriedField } from '../../../types/carried-field'
import type { AnyCrdt } from '../../../types/contract'
import type { ProductState } from '../../../types/product'
import { isStruct, outlineOf } from '../../../types/shape'

/** A leaf field of a struct, or the whole state of any other type. */
export interface LeafField {
  /** Its path. */
  readonly names: readonly string[]
  readonly type: AnyCrdt
  get(whole: unknown): unknown
  /** The first step of its path. Absent for the whole state. */
  readonly within?: { readonly record: AnyCrdt; readonly key: FieldKey; readonly at: number; readonly inner: LeafField }
}

/**
 * Returns the declared leaves in encoding order, and then those that any of `states` carries. Only declared leaves keep
 * their identity between calls, so compare carried ones with `leafId`.
 */
export function leafFieldsOf(type: AnyCrdt, ...states: readonly unknown[]): readonly LeafField[] {
  const declared = declaredLeaves(type)
  if (!states.some(state => carries(type, state))) return declared
  const carried = states.flatMap(state => pathsIn(type, state, false)).map(path => leafAlong(type, path))
  return [...declared, ...new Map(carried.map(leaf => [leafId(leaf), leaf])).values()]
}

export function nonEmptyLeaves(type: AnyCrdt, state: unknown): LeafField[] {
  return leafFieldsOf(type, state).filter(leaf => leaf.get(state) !== leaf.type.bottom)
}

/** A top-level field, with its state in each of several versions. */
export interface FieldStates extends FieldKey {
  readonly states: readonly unknown[]
}

/** Returns the declared fields of a record, and then those that any of `states` carries. */
export function fieldsAcross(record: AnyCrdt, ...states: readonly unknown[]): readonly FieldStates[] {
  const all = states as readonly ProductState[]
  const fields = record.children.map(([name, type], at) => ({ name, type, states: all.map(state => state[at]) }))
  const carried = all.map(state => carriedIn(record, state))
  const keys = carried.flat().sort(compareFields)
  for (const key of keys.filter((key, i) => i === 0 || compareFields(keys[i - 1] as FieldKey, key) !== 0))
    fields.push({ name: key.name, type: key.type, states: carried.map(list => carriedState(list, key)) })
  return fields
}

/** Returns the names of the top-level fields that hold something. */
export function namesHeld(record: AnyCrdt, state: unknown): readonly string[] {
  return fieldsAcross(record, state).flatMap(({ name, type, states }) => (states[0] === type.bottom ? [] : [name]))
}

/**
 * Calls `visit` with each leaf field of a state, in the order of `leafFieldsOf`. Unlike that, it needs no code for
 * paths.
 */
export function eachLeaf(
  type: AnyCrdt,
  state: unknown,
  visit: (type: AnyCrdt, leaf: unknown, name: string) => void,
  path = '',
): void {
  if (!isStruct(type)) {
    visit(type, state, path)
    return
  }
  const states = state as ProductState
  const prefix = path && `${path}.`
  type.children.forEach((field, at) => void eachLeaf(field[1], states[at], visit, prefix + field[0]))
  for (const field of carriedIn(type, states)) eachLeaf(field.type, field.state, visit, prefix + field.name)
}

/** Uses binary search, because a peer controls the number of fields. */
function carriedState(fields: readonly CarriedField[], key: FieldKey): unknown {
  const found = fields[countLeading(fields, field => compareFields(field, key) < 0)]
  return found && compareFields(found, key) === 0 ? found.state : key.type.bottom
}

/** Identifies a leaf across all versions of a schema. */
export function leafId({ names, type }: LeafField): string {
  return JSON.stringify([...names, outlineOf(type)])
}

const declaredLeaves = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): readonly LeafField[] =>
  pathsIn(type, type.bottom, true).map(path => leafAlong(type, path)),
)

/** Returns true if a state has fields that its type does not declare, at any depth of structs. */
export function carries(type: AnyCrdt, state: unknown): boolean {
  if (state === type.bottom || !isStruct(type)) return false
  const states = state as ProductState
  const { children } = type
  for (let i = 0; i < children.length; i++) if (carries(children[i]?.[1] as AnyCrdt, states[i])) return true
  return states.length > children.length
}

/** Returns the paths to all carried leaves, and with `isAll` to the declared ones too. */
function pathsIn(type: AnyCrdt, state: unknown, isAll: boolean): readonly (readonly FieldKey[])[] {
  if (!isStruct(type)) return isAll ? [[]] : []
  const states = state as ProductState
  const under = (key: FieldKey, inner: unknown, all: boolean) =>
    pathsIn(key.type, inner, all).map(path => [key, ...path])
  return [
    ...type.children.flatMap(([name, child], i) => under({ name, type: child }, states[i], isAll)),
    ...carriedIn(type, states).flatMap(({ name, type: child, state: inner }) =>
      under({ name, type: child }, inner, true),
    ),
  ]
}

/** Returns the leaf at the end of a path. A step that the type does not declare is a carried field. */
export function leafAlong(record: AnyCrdt, [key, ...rest]: readonly FieldKey[]): LeafField {
  if (key === undefined) return { names: [], type: record, get: whole => whole }
  const at = record.children.findIndex(([name, type]) => compareFields({ name, type }, key) === 0)
  const inner = leafAlong(record.children[at]?.[1] ?? key.type, rest)
  return {
    names: [key.name, ...inner.names],
    type: inner.type,
    get: (whole: ProductState) => inner.get(at >= 0 ? whole[at] : carriedState(carriedIn(record, whole), key)),
    within: { record, key, at, inner },
  }
}

/** Returns a state with one leaf replaced. */
export function withLeafField(state: unknown, { within }: LeafField, leaf: unknown): unknown {
  if (within === undefined) return leaf
  const { record, key, at, inner } = within
  const whole = state as ProductState
  const carried = carriedIn(record, whole)
  const before = at >= 0 ? whole[at] : carriedState(carried, key)
  const next = withLeafField(before, inner, leaf)
  if (next === before) return whole
  if (at >= 0) return withCarried(record, withItem(whole, at, next), carried)
  const pick = (field: FieldKey, old: unknown): unknown => (compareFields(field, key) === 0 ? next : old)
  return withCarried(record, whole, combineCarried(carried, [carriedField(key, next)], pick))
}
