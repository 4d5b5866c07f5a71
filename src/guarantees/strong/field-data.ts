/**
 * Reads and writes one field of a register: a plain value for `register`, the encoded replica for every other type.
 *
 * An encoded replica has its layout beside it. To acceptors, engines and release 4cafbd4, that is one more field of the group.
 */

import { InvariantError } from '../../core/base/error'
import { memoByIdentity, once } from '../../core/base/memo'
import { replicaId } from '../../core/clock/replica-id'
import { uint32At } from '../../core/codec/checksum'
import { DecodeError } from '../../core/codec/decode-error'
import { isWhole } from '../../core/codec/envelope'
import { valuesEqual } from '../../core/codec/value'
import type { NodeState } from '../../node/node-state'
import { layoutOfAll, parseDescription } from '../../node/schema/description'
import { change } from '../../replica/change'
import { decode, encode } from '../../replica/encode'
import { type Delta, emptyDelta, emptyDeltaLog, replicaOf, withoutHistory } from '../../replica/replica'
import { view } from '../../replica/views/view'
import type { AnyCrdt } from '../../types/contract'
import { isLayout, type Layout, layoutOf, outlineOf, outlineText } from '../../types/layout'
import type { RegisterEdit } from '../../types/register'
import { fingerprintOf } from '../../types/shape'
import { schemasWith, type Translator } from '../../types/versions/version-reader'
import { hasRecords, layoutAt, registerOutline, type TypedField, typeConflict } from '../membership/field-types'
import { plainChange, plainView } from './plain-state'
import type { RegisterValue, StrongDatum } from './register-value'
import { datumIn, fieldOfEntry, isPlainDatum, layoutEntry, namesMax } from './register-value'

/** Reads the data of other schema versions. */
export interface OtherVersions {
  readonly translator: () => Translator
  /** Returns the layouts to try for a field that release 4cafbd4 wrote, which records none. */
  readonly layouts?: (name: string) => readonly Layout[]
}

/** Returns the versions that a node knows from its storage and from the members. */
export function versionsKnownTo(node: Pick<NodeState, 'schema' | 'members'>): OtherVersions | undefined {
  const { schema, members } = node
  if (schema === undefined) return undefined
  const layouts = (name: string): readonly Layout[] => [
    ...members.members.map(member => layoutAt(node, member, name)).filter(layout => layout !== undefined),
    ...schema.stored.flatMap(text => parseDescription(text) ?? []).map(layoutOfAll),
  ]
  return { translator: schema.translator, layouts }
}

const layoutText = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): string => JSON.stringify(layoutOf(type)))

function recordedLayout(data: RegisterValue, name: string): Layout | undefined {
  try {
    const layout: unknown = JSON.parse(String(data[layoutEntry(name)] ?? null))
    return isLayout(layout) ? layout : undefined
  } catch {
    return undefined
  }
}

const looksEncoded = (datum: StrongDatum): datum is Uint8Array => datum instanceof Uint8Array && isWhole(datum)

/** Returns the datum of a field, unless it was written as another kind of type. */
function checkedDatum(field: TypedField, data: RegisterValue): StrongDatum | undefined {
  const datum = datumIn(data, field.name)
  if (datum === undefined) return undefined
  const outline = looksEncoded(datum) ? recordedLayout(data, field.name)?.[0] : registerOutline
  if (outline === undefined ? !isPlainDatum(field.type) : outline === outlineOf(field.type)) return datum
  const stored = outlineText(outline?.slice(0, 200) ?? 'another type')
  throw new InvariantError('schema', typeConflict(field, `it is stored as ${stored}`))
}

function decoded(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): Delta<AnyCrdt> {
  const { name, type } = field
  const datum = checkedDatum(field, data) as Uint8Array | undefined
  if (datum === undefined) return emptyDelta(type)
  try {
    if (versions === undefined || !hasRecords(type)) return decode(type, datum)
    const schemas = once(() => {
      const layouts = [...(versions.layouts?.(name) ?? []), recordedLayout(data, name) ?? layoutOf(type)]
      return schemasWith(layouts, versions.translator)()
    })
    return decode(type, datum, { schemas })
  } catch (error) {
    if (!(error instanceof DecodeError && error.code === 'type')) throw error
    throw new InvariantError('schema', `${typeConflict(field, 'it is stored as another type')} ${error.message}`)
  }
}

/**
 * Returns the value of a field.
 *
 * @throws InvariantError `schema` when its data has another type.
 */
export function valueIn(field: TypedField, data: RegisterValue, versions?: OtherVersions): unknown {
  const { type } = field
  if (!isPlainDatum(type)) return view(type, decoded(field, data, versions))
  return plainView(type, checkedDatum(field, data))
}

/** Returns true for the error that data of another type causes. */
export function isTypeConflict(error: unknown): error is InvariantError {
  return error instanceof InvariantError && error.code === 'schema'
}

/** Returns the error for the first of these fields whose data has another type. Other unreadable data fails when it is used. */
export function conflictIn(
  fields: readonly TypedField[],
  data: RegisterValue | undefined,
  versions: OtherVersions | undefined,
): InvariantError | undefined {
  if (data === undefined) return undefined
  for (const field of fields) {
    try {
      const { type } = field
      const datum = checkedDatum(field, data)
      if (datum === undefined || isPlainDatum(type)) continue
      if (hasRecords(type) || uint32At(datum as Uint8Array, 2) !== fingerprintOf(type)) decoded(field, data, versions)
    } catch (error) {
      if (isTypeConflict(error)) return error
      if (!(error instanceof DecodeError)) throw error
    }
  }
  return undefined
}

/** Returns the data with another datum for a field. A plain value needs a layout only if it could be mistaken for an encoded replica. */
export function withDatum({ name, type }: TypedField, data: RegisterValue, datum: StrongDatum): RegisterValue {
  if (datumIn(data, name) === datum) return data
  const next = { ...data, [name]: datum }
  if (looksEncoded(datum)) next[layoutEntry(name)] = layoutText(type)
  else delete next[layoutEntry(name)]
  // In a full group, layouts make room for data. The fingerprint of an encoded replica still tells its type.
  const entries = Object.keys(next)
  if (entries.length <= namesMax) return next
  const spare = entries.filter(entry => {
    const field = fieldOfEntry(entry)
    return field !== entry && recordedLayout(next, field)?.[0] !== registerOutline
  })
  for (const entry of spare.slice(0, entries.length - namesMax)) delete next[entry]
  return next
}

/** Returns the data with another value for a field that the application sees as a register. */
export function withValue(
  field: TypedField,
  data: RegisterValue,
  value: StrongDatum,
  versions?: OtherVersions,
): RegisterValue {
  if (field.type.lens === undefined) return withDatum(field, data, value)
  // Converting an unchanged value back could lose precision.
  const set = (edit: RegisterEdit<unknown>, now: unknown): unknown => valuesEqual(now, value) || edit.set(value)
  return withChange(field, data, set, versions)
}

/** Returns the data after a recipe has changed a field. All changes have one writer, since they come one after another. */
export function withChange(
  field: TypedField,
  data: RegisterValue,
  recipe: (edit: never, value: never) => unknown,
  versions?: OtherVersions,
): RegisterValue {
  const { type } = field
  if (isPlainDatum(type)) {
    const next = plainChange(type, checkedDatum(field, data), edit => recipe(edit, valueIn(field, data) as never))
    return next === undefined ? data : withDatum(field, data, next)
  }
  const found = decoded(field, data, versions)
  const value = view(type, found) as never
  const before = replicaOf(replicaId('strong'), { ...found, names: false }, emptyDeltaLog<Delta<AnyCrdt>>())
  const [after] = change(type, before, edit => recipe(edit as never, value))
  return after === before ? data : withDatum(field, data, encode(type, withoutHistory(type, after)))
}
