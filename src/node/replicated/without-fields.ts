import type { Delta } from '../../replica/replica'
import { carriedIn, compareFields, withCarried } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { type FieldSet, hasField, isEmpty } from '../field-set'
import { namesHeld } from '../sync/leaf-fields'

/** Returns the names among `fields` that are not empty in a version. */
export function heldOf(type: AnyCrdt, { state }: Delta<AnyCrdt>, fields: FieldSet): readonly string[] {
  return isEmpty(fields) ? [] : namesHeld(type, state).filter(name => hasField(fields, name))
}

/** Returns the version with some fields emptied. */
export function withoutFields<Version extends Delta<AnyCrdt>>(
  type: AnyCrdt,
  version: Version,
  fields: FieldSet,
): Version {
  if (heldOf(type, version, fields).length === 0) return version
  return { ...version, state: withFieldsOf(type, version.state, type.bottom, fields) }
}

/** Returns a state with some fields taken from another one. */
export function withFieldsOf(type: AnyCrdt, state: unknown, other: unknown, fields: FieldSet): StructState {
  const [ours, theirs] = [state as StructState, other as StructState]
  const declared = type.children.map(([name], at) => (hasField(fields, name) ? theirs : ours)[at])
  const carried = [
    ...carriedIn(type, ours).filter(({ name }) => !hasField(fields, name)),
    ...carriedIn(type, theirs).filter(({ name }) => hasField(fields, name)),
  ]
  return withCarried(type, declared, carried.sort(compareFields))
}
