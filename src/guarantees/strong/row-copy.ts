/** A client's cache of a register with maps or sets. It only saves transfers: no read is answered from it alone. */

import { DecodeError } from '../../codec/decode-error'
import { orderedMap } from '../../core/collections/ordered-map'
import type { TypedField } from '../membership/field-types'
import { shareRows } from '../rows/patch'
import { LogTail, logOf } from '../rows/row-log'
import { hasRows } from '../rows/used-keys'
import { decoded, isTypeConflict, type OtherVersions, rowTypeOf, withEntry } from './field-data'
import {
  datumIn,
  entriesOf,
  isBytesOrLog,
  isSameDatum,
  layoutEntry,
  type RegisterValue,
  type StrongDatum,
} from './register-value'
import type { RowCopy } from './row-state'
import { completed, type Entries } from './state-diff'

export const noCopy = (): RowCopy => ({ whole: {}, recent: orderedMap(), place: 0, aliveMs: -Infinity })

/** Returns the data with other entries for some fields. */
export function replacing(data: RegisterValue, fields: readonly TypedField[], entries: RegisterValue): RegisterValue {
  const isReplaced = (name: string): boolean => fields.some(field => field.name === name)
  return { ...entriesOf(data, name => !isReplaced(name)), ...entriesOf(entries, isReplaced) }
}

/**
 * Returns these fields as a member's answer has them. Returns undefined if it extends a version that is no longer here.
 *
 * @param asked the fields at the time of the request.
 */
export function answeredFields(
  fields: readonly TypedField[],
  asked: RegisterValue,
  entries: Entries,
  versions: OtherVersions | undefined,
): RegisterValue | undefined {
  let data: RegisterValue = {}
  for (const field of fields) {
    const { name } = field
    const [entry, own] = [datumIn(entries, name), datumIn(asked, name)]
    if (entry === undefined) continue
    const content = completed(entry, own)
    if (content === undefined) return undefined
    const layout = (entry instanceof LogTail ? asked : entries)[layoutEntry(name)] as StrongDatum | undefined
    // An unchanged field keeps its identity.
    const isSame = isSameDatum(own, content)
    data = withEntry(data, name, isSame ? (own as StrongDatum) : content, layout)
    if (!(isSame || entry instanceof LogTail || own === undefined)) keepRows(field, asked, data, versions)
  }
  return data
}

/** A field that arrives whole keeps the identity of its unchanged rows. */
function keepRows(
  field: TypedField,
  before: RegisterValue,
  after: RegisterValue,
  versions: OtherVersions | undefined,
): void {
  const content = datumIn(after, field.name)
  if (!hasRows(field.type) || !isBytesOrLog(content)) return
  try {
    shareRows(rowTypeOf(field, after, versions), logOf(content), decoded(field, before, versions))
  } catch (error) {
    // The caller reports that when it reads the field.
    if (!(isTypeConflict(error) || error instanceof DecodeError)) throw error
  }
}
