/**
 * Reads and writes one field of a strong register. A `register` field is stored as a plain value, and a map or set as a
 * log. Any other type is stored as an encoded replica.
 *
 * An encoded replica is stored with its layout. To acceptors, engines and release 4cafbd4, that is one more field of
 * the group.
 */

import { isBytes } from '../../../codec/byte-values'
import { uint32At } from '../../../codec/checksum'
import { isWhole } from '../../../codec/envelope'
import { DecodeError } from '../../../codec/format'
import { type Json, valuesEqual } from '../../../codec/value'
import { InvariantError } from '../../../core/base/error'
import { memoByIdentity, once } from '../../../core/base/memo'
import type { Scalar } from '../../../core/collections/key'
import type { NodeState } from '../../../protocol/state/node-state'
import { layoutOfAll, parseDescription } from '../../../protocol/state/schema-state'
import { deadBytesMin } from '../../../protocol/storage/dead-content'
import { messageBytesDefault } from '../../../protocol/sync/core/item-size'
import { withBlobs } from '../../../protocol/wire/blobs'
import { change } from '../../../replica/change'
import { decode, encode } from '../../../replica/encode'
import {
  type Delta,
  emptyDelta,
  emptyDeltaLog,
  type Replica,
  replica,
  replicaOf,
  seedingOf,
  withoutHistory,
} from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { RegisterEdit } from '../../../types/register'
import { fingerprintOf, isLayout, type Layout, layoutOf, outlineOf, outlineText } from '../../../types/shape'
import { schemasWith, type Translator } from '../../../types/versions/version-reader'
import { view } from '../../../views/view'
import { hasRecords, layoutAt, registerOutline, type TypedField, typeConflict } from '../../membership/field-types'
import {
  compacted,
  digestOfRows,
  encodeSnapshot,
  hasLostRows,
  mostlyCompacted,
  patchOfChange,
  type Rows,
  type RowType,
  rowsOfLog,
  someRows,
  strongWriter,
  withoutTombstones,
} from '../../row-log/patch'
import { appended, idAfter, isOvergrown, logOf, RowLog } from '../../row-log/row-log'
import { hasRows } from '../../row-log/used-keys'
import {
  bytesOfAll,
  entryIn,
  fieldOfEntry,
  isBytesOrLog,
  isPlainType,
  layoutEntry,
  namesMax,
  plainChange,
  plainView,
  type RegisterEntry,
  type RegisterValue,
} from './register-value'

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

export const layoutText: (type: AnyCrdt) => string = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  JSON.stringify(layoutOf(type)),
)

/** Returns true if a field was written with exactly its declared type. */
export const hasOwnLayout = ({ name, type }: TypedField, data: RegisterValue): boolean =>
  data[layoutEntry(name)] === layoutText(type)

function recordedLayout(data: RegisterValue, name: string): Layout | undefined {
  try {
    const layout: unknown = JSON.parse(String(data[layoutEntry(name)] ?? null))
    return isLayout(layout) ? layout : undefined
  } catch {
    return undefined
  }
}

const isSealed = /* @__PURE__ */ memoByIdentity(isWhole)

const looksEncoded = (content: RegisterEntry): boolean =>
  content instanceof RowLog || (isBytes(content) && isSealed(content))

/** Returns the entry of a field. Throws if it was written as another kind of type. */
function checkedEntry(field: TypedField, data: RegisterValue): RegisterEntry | undefined {
  const content = entryIn(data, field.name)
  if (content === undefined || (content instanceof RowLog && hasOwnLayout(field, data))) return content
  const outline = looksEncoded(content) ? recordedLayout(data, field.name)?.[0] : registerOutline
  if (outline === undefined ? !isPlainType(field.type) : outline === outlineOf(field.type)) return content
  const stored = outlineText(outline?.slice(0, 200) ?? 'another type')
  throw new InvariantError('schema', typeConflict(field, `it is stored as ${stored}`))
}

/** Returns the type of a field, with a decoder for the layout that `data` records. */
export function rowTypeOf(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): RowType {
  const { name, type } = field
  const schemas = once(() => {
    const layouts = [...(versions?.layouts?.(name) ?? []), recordedLayout(data, name) ?? layoutOf(type)]
    return schemasWith(layouts, (versions as OtherVersions).translator)()
  })
  const limits = versions !== undefined && hasRecords(type) ? { schemas } : {}
  return {
    type,
    schemas: limits.schemas,
    layout: data[layoutEntry(name)],
    decode(bytes) {
      try {
        return decode(type, bytes, limits)
      } catch (error) {
        if (!(error instanceof DecodeError && error.code === 'type')) throw error
        throw new InvariantError('schema', `${typeConflict(field, 'it is stored as another type')} ${error.message}`)
      }
    },
  }
}

/** The rows of a field that was never written. They include its initial content, so no change has to send that. */
const firstRows = /* @__PURE__ */ memoByIdentity(
  (type: AnyCrdt): Rows => replica(editedType(type), strongWriter, seedingOf(type)?.seeds(type)[0]?.delta),
)

/** Rows are edited without `withInitial`, which would take a map with only some rows for an untouched one. */
const editedType = (type: AnyCrdt): AnyCrdt => (type.seeding && hasRows(type) ? unseeded(type) : type)
const unseeded = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): AnyCrdt => ({ ...type, seeding: undefined }))

/**
 * Returns the replica of a field that is not a `register`.
 *
 * @throws InvariantError `schema` when its data has another type.
 */
export function decoded(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): Delta<AnyCrdt> {
  const { type } = field
  const content = checkedEntry(field, data) as Uint8Array | RowLog | undefined
  if (content === undefined) return hasRows(type) ? firstRows(type) : emptyDelta(type)
  const rowType = rowTypeOf(field, data, versions)
  // A migrated type has no rows of its own, but reads the log of the type that it replaces.
  return hasRows(type) || content instanceof RowLog ? rowsOfLog(rowType, logOf(content)) : rowType.decode(content)
}

/**
 * Returns the value of a field.
 *
 * @throws InvariantError `schema` when its data has another type.
 */
export function valueIn(field: TypedField, data: RegisterValue, versions?: OtherVersions): unknown {
  const { type } = field
  if (!isPlainType(type)) return view(editedType(type), decoded(field, data, versions))
  return plainView(type, checkedEntry(field, data) as Json | undefined)
}

/** Returns true for the error that data of another type causes. */
export function isTypeConflict(error: unknown): error is InvariantError {
  return error instanceof InvariantError && error.code === 'schema'
}

/**
 * Returns the error for the first of these fields whose data has another type. Other unreadable data fails when it is
 * used.
 */
export function conflictIn(
  fields: readonly TypedField[],
  data: RegisterValue | undefined,
  versions: OtherVersions | undefined,
): InvariantError | undefined {
  if (data === undefined) return undefined
  for (const field of fields) {
    try {
      const { type } = field
      const content = checkedEntry(field, data)
      if (content === undefined || isPlainType(type)) continue
      const bytes = content instanceof RowLog ? content.snapshot : (content as Uint8Array)
      if (hasRecords(type) || uint32At(bytes, 2) !== fingerprintOf(type)) decoded(field, data, versions)
    } catch (error) {
      if (isTypeConflict(error)) return error
      if (!(error instanceof DecodeError)) throw error
    }
  }
  return undefined
}

/** Returns true if a field's data can be decoded as its type. A log is decoded only once. */
export function isReadable(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): boolean {
  try {
    decoded(field, data, versions)
    return true
  } catch (error) {
    if (isTypeConflict(error) || error instanceof DecodeError) return false
    throw error
  }
}

/** Replaces the entry of a field. A plain value needs a layout only if it could be mistaken for an encoded replica. */
export function withFieldEntry({ name, type }: TypedField, data: RegisterValue, content: RegisterEntry): RegisterValue {
  if (entryIn(data, name) === content) return data
  return withEntry(data, name, content, looksEncoded(content) ? layoutText(type) : undefined)
}

/** Replaces the entry and layout of a field whose type need not be known. */
export function withEntry(
  data: RegisterValue,
  name: string,
  content: RegisterEntry,
  layout: RegisterEntry | undefined,
): RegisterValue {
  const next = { ...data, [name]: content }
  if (layout !== undefined) next[layoutEntry(name)] = layout
  else delete next[layoutEntry(name)]
  // If the register has too many entries, layouts are dropped to make room. The fingerprint of an encoded replica still
  // identifies its type.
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
  value: RegisterEntry,
  versions?: OtherVersions,
): RegisterValue {
  if (field.type.lens === undefined) {
    // An unchanged value keeps its stored form, which may have properties that the validator drops.
    const isSame = 'schema' in field.type && valuesEqual(valueIn(field, data), value)
    const stored = entryIn(data, field.name)
    return withFieldEntry(field, data, isSame && stored !== undefined ? stored : value)
  }
  // Converting an unchanged value back could lose precision.
  const set = (edit: RegisterEdit<unknown>, now: unknown): unknown => valuesEqual(now, value) || edit.set(value)
  return withChange(field, data, set, versions)
}

/**
 * Returns the data after a recipe has changed a field. All changes have one writer, since they come one after another.
 */
export function withChange(
  field: TypedField,
  data: RegisterValue,
  recipe: (edit: never, value: never) => unknown,
  versions?: OtherVersions,
): RegisterValue {
  const { type } = field
  if (isPlainType(type)) {
    const next = plainChange(type, checkedEntry(field, data) as Json | undefined, edit =>
      recipe(edit, valueIn(field, data) as never),
    )
    return next === undefined ? data : withFieldEntry(field, data, next)
  }
  const open = openField(field, data, versions)
  const value = view(open.type, open.found) as never
  const [after] = change(open.type, open.replica, edit => recipe(edit as never, value))
  return withReplica(field, data, open, after, versions)
}

/** A decoded field, ready to be changed: its replica, and the type to edit it with. Not used for a `register`. */
export interface OpenField {
  readonly type: AnyCrdt
  readonly found: Delta<AnyCrdt>
  readonly replica: Replica<AnyCrdt>
}

export function openField(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): OpenField {
  const found = decoded(field, data, versions)
  const replica = replicaOf(strongWriter, { ...found, names: false }, emptyDeltaLog<Delta<AnyCrdt>>())
  return { type: editedType(field.type), found, replica }
}

/** Stores `after`, the result of any number of changes of an open field. */
export function withReplica(
  field: TypedField,
  data: RegisterValue,
  open: OpenField,
  after: Replica<AnyCrdt>,
  versions: OtherVersions | undefined,
): RegisterValue {
  const { type } = field
  if (after === open.replica) return data
  if (!hasRows(type))
    return withFieldEntry(field, data, encode(type, withoutHistory(type, withoutTombstones(type, after))))
  const patch = patchOfChange(type, open.found, after)
  return patch === undefined ? data : withPatch(field, data, patch, versions)
}

/** Returns the data with one more patch for a field with rows. The patch has the layout of the field. */
export function withPatch(
  field: TypedField,
  data: RegisterValue,
  patch: Uint8Array,
  versions: OtherVersions | undefined,
): RegisterValue {
  // A snapshot and its patches have one layout.
  const content = hasOwnLayout(field, data) ? entryIn(data, field.name) : undefined
  const log = appended(logOf((content as RowLog | undefined) ?? encodedField(field, data, versions)), [patch])
  const next = withFieldEntry(field, data, log)
  const rowType = rowTypeOf(field, next, versions)
  const isFull = bytesOfAll(next) > messageBytesDefault
  return withFieldEntry(field, next, isFull ? compacted(rowType, log) : shortLog(rowType, log))
}

/** Compacts a log if its patches have outgrown its snapshot, or have removed much of it. */
function shortLog(rowType: RowType, log: RowLog): RowLog {
  if (hasLostRows(rowType, log)) return compacted(rowType, log)
  return isOvergrown(log) ? mostlyCompacted(rowType, log) : log
}

const encodedRows = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((rows: Rows) => encodeSnapshot(type, rows)),
)

/** Returns a field as one encoded replica in its own layout, as engines and earlier releases need it. */
export function encodedField(field: TypedField, data: RegisterValue, versions: OtherVersions | undefined): Uint8Array {
  return encodedRows(field.type)(decoded(field, data, versions))
}

/** Replaces the logs of these fields by encoded replicas. */
export function withoutLogs(
  fields: readonly TypedField[],
  data: RegisterValue,
  versions: OtherVersions | undefined,
): RegisterValue {
  const logged = fields.filter(({ name }) => entryIn(data, name) instanceof RowLog)
  return logged.reduce((next, field) => withFieldEntry(field, next, encodedField(field, data, versions)), data)
}

/**
 * Compacts the logs that the patches of other stores have changed. Returns undefined if a log is much too long, and
 * none of these fields has its layout. The store must then fetch a new snapshot.
 */
export function withShortLogs(
  fields: readonly TypedField[],
  data: RegisterValue,
  versions: OtherVersions | undefined,
): RegisterValue | undefined {
  let next = data
  for (const [name, log] of Object.entries(data)) {
    if (!(log instanceof RowLog && (isOvergrown(log) || log.snapshot.length > deadBytesMin))) continue
    const field = fields.find(
      each => each.name === name && hasOwnLayout(each, data) && isReadable(each, data, versions),
    )
    if (field === undefined && isOvergrown(log, 2)) return undefined
    const short = field ? shortLog(rowTypeOf(field, data, versions), log) : log
    if (short !== log) next = { ...next, [name]: short }
  }
  return next
}

const hashOfValue = (value: unknown): number =>
  idAfter(
    1,
    withBlobs(to => to.head.value(value)),
  )

/** Hashes the layout of a type. Types that encode rows alike have the same hash, and it is never 0. */
export const layoutHash: (type: AnyCrdt) => number = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  hashOfValue(layoutText(type)),
)

/** Returns the id of a whole field's version, or 0 if it has no data. */
export function digestOfWhole(entry: RegisterEntry | undefined): number {
  if (entry === undefined) return 0
  return isBytesOrLog(entry) ? logOf(entry).last.id : hashOfValue(entry)
}

/** Returns a hash of some rows. With a random salt, nobody can prepare a row that passes for another. */
export function digestOfKeys({ type }: TypedField, rows: Rows, keys: readonly Scalar[], salt: number): number {
  return digestOfRows(type, someRows(rows, keys).state, salt)
}
