/** Encodes a version in steps, to the same bytes as `encodeQuickly`. */

import { type ByteWriter, quickWriter } from '../../../codec/byte-writer'
import { checksumInSteps } from '../../../codec/checksum'
import { seal } from '../../../codec/envelope'
import type { Steps } from '../../../core/base/steps'
import { type AnyChamp, champEntries } from '../../../core/collections/champ'
import { compareKeys, type Scalar } from '../../../core/collections/key'
import { writeDelta } from '../../../replica/encode'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { dateMark, namedFields, namedForm, namedMark, writeByName, writeName } from '../../../types/named-fields'
import type { ProductState } from '../../../types/product'
import { fingerprintOf, outlineOf } from '../../../types/shape'
import { bytesMark, identityOf } from '../../../types/struct'
import { cellOf, childTypesOf, compositionOf, entriesIn, entryCost, fewEntries, hasMaps } from './steps'

export function* encodeInSteps(type: AnyCrdt, version: Delta<AnyCrdt>, isNamed = false): Steps<Uint8Array> {
  const writer = quickWriter()
  writeDelta<AnyCrdt>({ ...type, write() {} }, writer, version)
  for (const cost of (isNamed ? writeNamed : writeState)(type, writer, version.state)) {
    if (writer.needsForm) break
    yield cost
  }
  if (writer.needsForm) return yield* encodeInSteps(type, version, true)
  const body = writer.done()
  const fingerprint = fingerprintOf(isNamed ? namedForm(type) : type)
  return seal(body, fingerprint, writer.version(), yield* checksumInSteps(body, fingerprint))
}

/** The fields that were written so far, if structs are written by name. */
type Names = Map<string, number>

/** Writes what `namedForm` writes. */
function* writeNamed(type: AnyCrdt, writer: ByteWriter, state: unknown): Steps<void> {
  const names: Names = new Map()
  writer.uint(1)
  const start = writer.offset()
  writer.key(namedMark, undefined)
  writer.value(outlineOf(type))
  writer.writeRecord = (record, to, fields) => writeByName(record, to, fields, names)
  yield* writeState(type, writer, state, names)
  writer.markBytes(start, [], dateMark)
}

function* writeState(type: AnyCrdt, writer: ByteWriter, state: unknown, names?: Names): Steps<void> {
  const kind = compositionOf(type, 'write')
  if (kind === undefined) yield writeWhole(type, writer, state)
  else if (kind === 'tuple') yield* writeTuple(type, writer, state as ProductState, names)
  else if (kind === 'struct') yield* writeStruct(type, writer, state as ProductState, names)
  else yield* writeMap(cellOf(type), writer, state as AnyChamp, names)
}

/** Returns the cost. */
function writeWhole(type: AnyCrdt, writer: ByteWriter, state: unknown): number {
  const start = writer.offset()
  type.write(writer, state)
  return writer.offset() - start
}

function* writeTuple(type: AnyCrdt, writer: ByteWriter, state: ProductState, names?: Names): Steps<void> {
  for (const [i, child] of childTypesOf(type).entries()) yield* writeState(child, writer, state[i], names)
}

function* writeStruct(type: AnyCrdt, writer: ByteWriter, state: ProductState, names?: Names): Steps<void> {
  if (names !== undefined) {
    const fields = namedFields(type, state)
    writer.uint(fields.length)
    for (const field of fields) {
      writeName(writer, field, names)
      yield* writeState(field.type, writer, field.state, names)
    }
  } else if (state.length > type.children.length) writer.needsForm = namedForm
  else yield* (type.isOpen ? writeOpen : writeTuple)(type, writer, state)
}

function* writeOpen(type: AnyCrdt, writer: ByteWriter, state: ProductState): Steps<void> {
  const fields = namedFields(type, state)
  writer.uint(fields.length)
  const start = writer.offset()
  for (const [i, field] of fields.entries()) {
    writer.key(field.name, fields[i - 1]?.name)
    writer.uint(identityOf(field.type))
    yield* writeState(field.type, writer, field.state)
  }
  writer.markBytes(start, bytesMark, dateMark)
}

function* writeMap(cell: AnyCrdt, writer: ByteWriter, map: AnyChamp, names?: Names): Steps<void> {
  const isNested = hasMaps(cell)
  let previous: Scalar | undefined
  writer.uint(map.size)
  for (const [key, value] of yield* sorted(champEntries(map), map.size)) {
    writer.key(key, previous)
    previous = key
    if (isNested && entriesIn(cell, value) > fewEntries) yield* writeState(cell, writer, value, names)
    else yield entryCost + writeWhole(cell, writer, value)
  }
}

type Entry = readonly [key: Scalar, value: unknown]

/** The number of entries that one step sorts or merges. */
const runLength = 1024

const byKey = (a: Entry, b: Entry): number => compareKeys(a[0], b[0])

/** A merge sort of the next `count` entries. */
function* sorted(entries: Iterator<Entry>, count: number): Steps<readonly Entry[]> {
  const all: Entry[] = []
  if (count <= runLength) {
    while (all.length < count) all.push(entries.next().value)
    all.sort(byKey)
    yield count * entryCost
    return all
  }
  const left = yield* sorted(entries, count >> 1)
  const right = yield* sorted(entries, count - left.length)
  for (let i = 0; all.length < count; ) {
    const a = left[i]
    const b = right[all.length - i]
    const isLeft = b === undefined || (a !== undefined && byKey(a, b) < 0)
    all.push((isLeft ? left[i++] : b) as Entry)
    if (all.length % runLength === 0) yield runLength
  }
  return all
}
