/** Presents the value of a strong register to `protocol/selection/`. */

import { DecodeError } from '../../../codec/format'
import type { Json } from '../../../codec/value'
import { InvariantError } from '../../../core/base/error'
import { memoByIdentity } from '../../../core/base/memo'
import { getOrAdd, isObject } from '../../../core/base/objects'
import { emptyChamp } from '../../../core/collections/champ'
import { type FieldValue, liveRow, type MapInfo, type Version } from '../../../protocol/selection/version'
import { behindView } from '../../../types/champ-view'
import type { TypedField } from '../../membership/field-types'
import type { Rows } from '../../row-log/patch'
import { hasRows } from '../../row-log/used-keys'
import { decoded, type OtherVersions, valueIn } from '../register/field-data'
import { entryIn, isPlainType, plainState, type RegisterValue } from '../register/register-value'
import type { StrongSettings } from '../state/strong-state'

type Fields = StrongSettings['fields']

/** Returns the declaration of a map whose rows can be selected. */
export const mapNamed = (fields: Fields, name: string): Fields[number] | undefined =>
  fields.find(field => field.name === name && hasRows(field.type) && field.type.tag.endsWith('Map'))

export interface MapVersion {
  readonly field: TypedField
  readonly rows: Rows
}

export interface RegisterVersion extends Version {
  readonly data: RegisterValue
  /** Returns undefined if this member does not declare the map in this register, or cannot decode it. */
  readonly map: (name: string) => MapVersion | undefined
}

const infoOfMap = /* @__PURE__ */ memoByIdentity(({ name, type }: TypedField): MapInfo => {
  const show = behindView(type.view(type.bottom))?.show as MapInfo['show']
  // A client's recipes never restore a row, so a deleted one is in no selection.
  const info: MapInfo = { name, shownType: type, show, rowIn: (cell, key) => liveRow(info, cell, key) }
  return info
})

function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError || error instanceof InvariantError) return undefined
    throw error
  }
}

/** An unchanged entry keeps its value, so the rules that have read it need not run again. */
const valuesOf = /* @__PURE__ */ memoByIdentity((_: object) => new Map<TypedField, ReturnType<Version['field']>>())

function fieldValueIn(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): FieldValue {
  const { type, name } = field
  const value = valueIn(field, data, versions)
  if (!isPlainType(type)) return { value, state: decoded(field, data, versions).state }
  return 'schema' in type ? { value, state: plainState(type, entryIn(data, name) as Json | undefined) } : { value }
}

/** Decodes each field when it is first used. A map that cannot be decoded has no rows, so its children are hidden. */
export function registerVersion(
  fields: Fields,
  key: string,
  data: RegisterValue,
  versions: OtherVersions | undefined,
): RegisterVersion {
  const maps = new Map<string, MapVersion | undefined>()
  const infos = new Map<string, MapInfo>()
  const decode = (name: string): MapVersion | undefined => {
    const field = mapNamed(fields, name)
    return field?.key === key ? unlessUnreadable(() => ({ field, rows: decoded(field, data, versions) })) : undefined
  }
  function map(name: string): MapVersion | undefined {
    const found = maps.get(name) ?? decode(name)
    // Clients choose the names, so unknown ones are not kept.
    if (found !== undefined) maps.set(name, found)
    return found
  }
  return {
    data,
    map,
    infoOf: name => getOrAdd(infos, name, () => infoOfMap(mapNamed(fields, name) as TypedField)),
    cellsOf: name => map(name)?.rows.state ?? emptyChamp(),
    field(name) {
      const field = fields.find(each => each.name === name && each.key === key)
      if (field === undefined) return undefined
      const entry = entryIn(data, name)
      const read = () => unlessUnreadable(() => fieldValueIn(field, data, versions))
      return getOrAdd(valuesOf(isObject(entry) ? entry : data), field, read)
    },
  }
}
