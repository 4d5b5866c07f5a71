/**
 * Decodes a stored record in steps, with the same result as `decode`. It reads maps, tuples and structs itself, and
 * leaves all else to the types. docs/internals/codec.md describes the bytes.
 *
 * It is not for the messages of peers: it has no limits, and relies on the checksum for the order and kind of keys.
 */

import { subtractContexts } from '../../../clocks/causal-context'
import { type ByteReader, byteReader } from '../../../codec/byte-reader'
import { checksumInSteps, uint32At } from '../../../codec/checksum'
import { headerSize, magic } from '../../../codec/envelope'
import { DecodeError } from '../../../codec/format'
import type { Steps } from '../../../core/base/steps'
import { type AnyChamp, champUpdate, emptyChamp } from '../../../core/collections/champ'
import type { Scalar } from '../../../core/collections/key'
import { readDelta } from '../../../replica/encode'
import { type Delta, deltaOf } from '../../../replica/replica'
import { type CarriedField, withCarried } from '../../../types/carried'
import type { AnyCrdt, Schemas, VersionReader } from '../../../types/contract'
import { dateField, namedMark } from '../../../types/named-fields'
import { type FieldLayout, fingerprintOf, type Layout, outlineOf } from '../../../types/shape'
import { bytesField, declaredField, identityOf } from '../../../types/struct'
import { noLimits } from '../../wire/blobs'
import { atOnce, cellOf, childTypesOf, compositionOf, entryCost, hasMaps, tupleOf } from './steps'

/** Returns undefined for a record that it cannot read. `decode` then finds the reason. */
export function* decodeInSteps(type: AnyCrdt, bytes: Uint8Array, schemas?: Schemas): Steps<Delta<AnyCrdt> | undefined> {
  if (bytes.length < headerSize || bytes[0] !== magic) return undefined
  const fingerprint = uint32At(bytes, 2)
  if (uint32At(bytes, 6) !== (yield* checksumInSteps(bytes.subarray(headerSize), fingerprint))) return undefined
  const reader = byteReader(bytes, headerSize, bytes.length, { ...noLimits, schemas })
  try {
    const head = readDelta({ ...type, read: () => type.bottom }, reader)
    const form = fingerprint === fingerprintOf(type) ? undefined : otherVersion(type, fingerprint >>> 4, reader).form
    const state = yield* readState(type, reader, form)
    if (+reader.takeBytes(0, 2) + 1 !== bytes[1] || reader.offset() < bytes.length) return undefined
    return deltaOf<AnyCrdt>({ ...head, state, ahead: subtractContexts(reader.ahead(), head.seen) })
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

/** A field whose state comes next. */
interface Field {
  readonly name: string
  readonly type: AnyCrdt
  readonly form: Form
}

/** Lists the fields of a struct that was stored in another form than its type writes. */
type Form = ((record: AnyCrdt) => Iterable<Field>) | undefined

function* readState(type: AnyCrdt, reader: ByteReader, form: Form): Steps<unknown> {
  const kind = compositionOf(type, 'read')
  if (kind === undefined) {
    const start = reader.offset()
    const state = readWhole(type, reader, form)
    yield reader.offset() - start
    return state
  }
  if (kind === 'map' || kind === 'keys') return yield* readMap(cellOf(type), reader, form)
  if (kind === 'struct' && (form || type.isOpen))
    return yield* readFields(type, reader, form?.(type) ?? openFields(type, reader))
  const states: unknown[] = []
  let cost = 0
  for (const child of childTypesOf(type)) {
    const start = reader.offset()
    // A step for each register of a row would be slow.
    states.push(child.composite ? yield* readState(child, reader, form) : readWhole(child, reader, form))
    if (!child.composite) cost += reader.offset() - start
  }
  yield cost
  return tupleOf(type, states)
}

function readWhole(type: AnyCrdt, reader: ByteReader, form: Form): unknown {
  const outer = reader.readRecord
  reader.readRecord = form && (record => atOnce(readFields(record, reader, form(record))))
  const state: unknown = type.read(reader)
  reader.readRecord = outer
  return state
}

function* readMap(cell: AnyCrdt, reader: ByteReader, form: Form): Steps<AnyChamp> {
  const isNested = hasMaps(cell)
  const count = reader.uint()
  // Each node keeps its owner alive, which is too much memory for the small sets inside rows.
  const owner = count > 8 ? {} : null
  let map: AnyChamp = emptyChamp()
  let key: Scalar | undefined
  for (let i = 0; i < count; i++) {
    const start = reader.offset()
    key = reader.key(key)
    const value = isNested ? yield* readState(cell, reader, form) : readWhole(cell, reader, form)
    if (value === cell.bottom) reader.refuse('a non-empty entry', key)
    map = champUpdate(map, key, () => value, owner)
    yield entryCost + (isNested ? 0 : reader.offset() - start)
  }
  return map
}

function* readFields(record: AnyCrdt, reader: ByteReader, fields: Iterable<Field>): Steps<readonly unknown[]> {
  const state = (record.bottom as readonly unknown[]).slice()
  const carried: CarriedField[] = []
  for (const { name, type, form } of fields) {
    const fieldState = yield* readState(type, reader, form)
    if (fieldState === type.bottom) continue
    const own = declaredField(record, name)
    if (own?.type === type) state[own.at] = fieldState
    else carried.push(versionsOf(reader).carry({ name, type }, fieldState) as CarriedField)
  }
  return withCarried(record, state, carried.slice())
}

/** Lists the fields that an `openStruct` wrote, like `readOpen`. */
function* openFields(record: AnyCrdt, reader: ByteReader): Iterable<Field> {
  const start = reader.offset()
  const count = reader.uint()
  let mark: boolean | string = false
  let name: string | undefined
  for (let i = 0; i < count; i++) {
    name = String(reader.key(name))
    if (i === 0 && (name === bytesField || name === dateField)) {
      mark = name === bytesField || name
      name = String(reader.key(undefined))
    }
    if (count === 1 && name === namedMark) {
      if (reader.value() !== outlineOf(record)) refuse(reader)
      yield* byName(reader)(record)
      // This form has no tag for bytes.
      if ((reader.takeBytes(start, dateField) === dateField && dateField) !== mark) refuse(reader)
      return
    }
    const own = declaredField(record, name)?.type
    const identity = reader.uint()
    if (own !== undefined && identity === identityOf(own)) yield { name, type: own, form: undefined }
    else yield { name, ...otherVersion(own, identity, reader) }
  }
  if (reader.takeBytes(start, dateField) !== mark) refuse(reader)
}

function otherVersion(own: AnyCrdt | undefined, identity: number, reader: ByteReader): Omit<Field, 'name'> {
  const { type, layout } = versionsOf(reader).fieldReader(own, identity) ?? refuse(reader)
  return { type, form: byLayout(layout as Layout, reader) }
}

/** The form in which another schema version wrote its structs. */
function byLayout([, fields, isOpen]: Layout, reader: ByteReader): Form {
  if (fields === undefined) return undefined
  if (isOpen) return record => openFields(record, reader)
  // A layout describes one struct, so all rows have the same fields.
  let known: readonly Field[] | undefined
  const fieldOf = (record: AnyCrdt, [name, layout]: FieldLayout): Field => {
    return { name, type: typeOf(record, { name, outline: layout[0] }, reader), form: byLayout(layout, reader) }
  }
  return record => (known ??= fields.map(field => fieldOf(record, field)))
}

interface Description {
  readonly name: string
  readonly outline: string
  readonly isShared?: boolean
}

/** The form of `named-fields.ts`. */
function byName(reader: ByteReader): NonNullable<Form> {
  const described: Description[] = []
  return function* form(record): Iterable<Field> {
    for (let left = reader.uint(); left > 0; left--) {
      const number = reader.uint()
      if (number < 2)
        described.push({ name: String(reader.value()), outline: String(reader.value()), isShared: number === 1 })
      const field = described.at(number < 2 ? -1 : number - 2) ?? refuse(reader)
      yield { name: field.name, type: typeOf(record, field, reader), form }
    }
  }
}

/** Returns the declared type of a field, or the one that carries it. */
function typeOf(record: AnyCrdt, { name, outline, isShared }: Description, reader: ByteReader): AnyCrdt {
  const own = declaredField(record, name)?.type
  if (own !== undefined && outlineOf(own) === outline) return own
  if (own !== undefined && !isShared) refuse(reader)
  return versionsOf(reader).carrierOf(outline) ?? refuse(reader)
}

const versionsOf = (reader: ByteReader): VersionReader => (reader.schemas as Schemas | undefined)?.() ?? refuse(reader)

const refuse = (reader: ByteReader): never => reader.refuse('fields of a known schema version', 'others')
