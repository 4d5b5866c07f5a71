/**
 * Encodes and decodes range queries and answers.
 *
 * A range is the entries of one field whose key hashes start with a prefix. Fields are sent with name and type, because
 * the peer may have another schema. In a *named* comparison, a type is sent as its outline (its description without
 * struct fields), and struct fields are hashed and written by name. Release 4cafbd4 knows only the other kind, in which
 * the type is a number.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import { byteWriter } from '../../../codec/byte-writer'
import type { Limits, Reader, Writer } from '../../../codec/format'
import { readContext, writeContext } from '../../../codec/replica-map'
import { valuesEqual } from '../../../codec/value'
import { popcount } from '../../../core/collections/champ'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import { fingerprintOf, isFieldName, outlineOf, recordDepthMax, recordOutline, shapeOf } from '../../../types/shape'
import { type LeafField, leafAlong, leafFieldsOf } from '../core/leaf-fields'
import type { Fingerprint, Prefix } from '../core/transfer-state'
import { sealFor, unsealFor } from '../fragments/fragment'
import { type Children, formOf, writePrint } from './fingerprint'

/** The fingerprints of a range's entries, in hash order. A state that is not a map has one, or none if it is empty. */
export interface Listed {
  readonly kind: 'list'
  readonly prints: readonly Fingerprint[]
}

/** A queried range, with the fingerprints of the querying replica. */
export interface QueriedRange {
  readonly leaf: LeafField
  readonly prefix: Prefix
  readonly holds: Children | Listed
}

/** The content of the answering replica in a range. */
export interface AnsweredRange {
  readonly leaf: LeafField
  readonly prefix: Prefix
  readonly holds:
    | Children
    /** It has few entries, and requests a fingerprint for each entry. */
    | { readonly kind: 'want' }
    /** Its whole content in the range. */
    | { readonly kind: 'all'; readonly state: unknown }
    /** It lacks the listed entries at these indexes, and also has those in `state`. */
    | { readonly kind: 'changes'; readonly lacks: readonly number[]; readonly state: unknown }
    /** It does not know the field. */
    | { readonly kind: 'unknown' }
}

export interface RangeAnswer {
  /** The fingerprint of the whole answering version. */
  readonly print: Fingerprint
  /** The ids of the writes that the answering version has removed before receiving them. */
  readonly ahead: CausalContext
  /** The number of queried ranges that it answers. The next query repeats the rest. */
  readonly done: number
  readonly ranges: readonly AnsweredRange[]
}

export function encodeQuery(
  type: AnyCrdt,
  isFirst: boolean,
  ranges: readonly QueriedRange[],
  isNamed = false,
): Uint8Array {
  const writer = byteWriter()
  writer.uint((isFirst ? 1 : 0) + (isNamed ? 2 : 0))
  writer.list(ranges, ({ leaf, prefix, holds }) => {
    writeField(writer, leaf.names, typeIdOf(leaf, isNamed))
    writePrefix(writer, prefix)
    writer.uint(holds.kind === 'children' ? 1 : 0)
    writePrints(writer, holds)
  })
  return sealFor(type, writer)
}

/** A decoded query. */
export interface RangeQuery {
  readonly isFirst: boolean
  readonly isNamed: boolean
  readonly ranges: readonly (QueriedRange | UnknownRange)[]
}

/** Throws like `decode`. */
export function decodeQuery(
  type: AnyCrdt,
  bytes: Uint8Array,
  limits: Limits,
  state: unknown = type.bottom,
): RangeQuery {
  return unsealFor(type, bytes, limits, reader => {
    const flags = reader.uint()
    const isFirst = flags % 2 === 1
    const isNamed = flags >= 2
    const leaves = leafFieldsOf(type, isNamed ? state : type.bottom)
    const ranges = reader.list((): QueriedRange | UnknownRange => {
      const { names, leaf, typeId } = readField(leaves, reader, isNamed)
      if (leaf) checkTypeNumber(reader, leaf, typeId)
      const prefix = readPrefix(reader)
      const holds: Children | Listed =
        reader.uint() === 1 ? readChildren(reader) : { kind: 'list', prints: reader.list(() => readPrint(reader)) }
      return leaf === undefined ? { names, typeId: isNamed ? typeId : 0 } : { leaf, prefix, holds }
    })
    return { isFirst, isNamed, ranges }
  })
}

/** A queried range of a field that this replica does not know. */
export interface UnknownRange {
  readonly leaf?: undefined
  readonly typeId: TypeId
  readonly names: readonly string[]
}

const kinds = ['want', 'children', 'all', 'changes', 'unknown'] as const

/**
 * Precedes a range whose values contain bytes, which earlier releases cannot read. It looks like a range of a nameless
 * field, so they report that an upgrade is needed.
 */
const bytesMark = [1, 7, 0, 0] as const
/** The same for dates, which no release of 0.1 reads. */
const dateMark = [1, 7, 0, 1] as const

/** Writes an answer range by range, so that it can be ended when it is long enough. */
export interface AnswerWriter {
  readonly isNamed: boolean
  /** Returns the number of bytes written so far. */
  size(): number
  add(range: AnsweredRange | UnknownRange): void
  /** Finishes the answer, which covers the first `done` queried ranges. */
  end(done: number): Uint8Array
}

export function answerWriter(type: AnyCrdt, print: Fingerprint, ahead: CausalContext, isNamed = false): AnswerWriter {
  const writer = byteWriter()
  writePrint(writer, print)
  writeContext(writer, ahead)
  return {
    isNamed,
    size: () => writer.done().length,
    add(range) {
      const start = writer.offset()
      writer.uint(1)
      if (range.leaf === undefined) {
        writeField(writer, range.names, range.typeId)
        writer.uint(kinds.indexOf('unknown'))
        return
      }
      const { leaf, prefix, holds } = range
      writeField(writer, leaf.names, typeIdOf(leaf, isNamed))
      writer.uint(kinds.indexOf(holds.kind))
      writePrefix(writer, prefix)
      if (holds.kind === 'children') writePrints(writer, holds)
      if (holds.kind === 'changes')
        writer.list(holds.lacks, (at, i) => writer.after((holds.lacks[i - 1] ?? -1) + 1, at))
      if ('state' in holds) formOf(leaf.type, isNamed).write(writer, holds.state)
      if (!isNamed) writer.markBytes(start, bytesMark, dateMark)
    },
    end(done) {
      // The peer could not read fields of other schema versions. An empty answer makes it abandon the comparison.
      if (writer.needsForm) return answerWriter(type, print, ahead).end(0)
      writer.uint(0)
      writer.uint(done)
      return sealFor(type, writer)
    },
  }
}

/**
 * Decodes an answer from a version with the causal context `seen`. Throws like `decode`.
 *
 * @throws DecodeError `upgrade` when the other side holds a field that is not known here.
 */
export function decodeAnswer(
  type: AnyCrdt,
  bytes: Uint8Array,
  seen: CausalContext,
  limits: Limits,
  isNamed = false,
): RangeAnswer {
  return unsealFor(type, bytes, limits, reader => {
    reader.expect(seen, false)
    const print = readPrint(reader)
    const ahead = readContext(reader)
    const ranges: AnsweredRange[] = []
    let mark = 0
    while (reader.uint() > 0) {
      const start = reader.offset()
      const range = readAnswered(type, reader, isNamed)
      if (typeof range === 'number') mark = range
      else {
        if (!isNamed && +reader.takeBytes(start, 2) !== mark)
          reader.refuse('a mark before bytes and dates, and only there', mark)
        mark = 0
        ranges.push(range)
      }
    }
    return { print, ahead, ranges, done: reader.uint() }
  })
}

/** Reads one answered range. Returns 1 instead if it finds `bytesMark`, and 2 for `dateMark`. */
function readAnswered(type: AnyCrdt, reader: Reader, isNamed: boolean): AnsweredRange | number {
  const {
    names,
    typeId,
    leaf = carriedLeaf(type, reader, names, typeId),
  } = readField(leafFieldsOf(type), reader, isNamed)
  if (names.length === 0 && (typeId === 0 || typeId === 1)) return typeId + 1
  if (leaf === undefined)
    return reader.refuse('known fields (the peer is newer: upgrade this application)', names.join('.'), 'upgrade')
  const kind = kinds[reader.uint()] ?? reader.refuse('what a range holds', names)
  if (kind === 'unknown') return { leaf, prefix: [], holds: { kind } }
  checkTypeNumber(reader, leaf, typeId)
  const form = formOf(leaf.type, isNamed)
  const codec =
    form === leaf.type ? form : ((reader.schemas as Schemas)().typeReader(leaf.type, fingerprintOf(form)) as AnyCrdt)
  return { leaf, prefix: readPrefix(reader), holds: readContent(reader, kind, codec) }
}

function readContent(reader: Reader, kind: (typeof kinds)[number], type: AnyCrdt): AnsweredRange['holds'] {
  if (kind === 'children') return readChildren(reader)
  if (kind === 'all') return { kind, state: type.read(reader) }
  if (kind !== 'changes') return { kind }
  let at = -1
  const lacks = reader.list(() => {
    at = reader.after(at + 1)
    return at
  })
  return { kind, lacks, state: type.read(reader) }
}

/** A field's type on the wire: its outline in a named comparison, and otherwise a number. */
type TypeId = string | number

function typeIdOf({ type }: LeafField, isNamed = false): TypeId {
  return isNamed ? outlineOf(type) : fingerprintOf(type) >>> 4
}

function writeField(writer: Writer, names: readonly string[], typeId: TypeId): void {
  writer.value(names)
  if (typeof typeId === 'string') writer.value(typeId)
  else writer.uint(typeId)
}

/** A decoded reference to a field, with the local leaf if there is one. */
interface FieldReference {
  readonly names: readonly string[]
  readonly typeId: TypeId
  readonly leaf: LeafField | undefined
}

function readField(leaves: readonly LeafField[], reader: Reader, isNamed: boolean): FieldReference {
  const names = reader.value() as readonly string[]
  if (!Array.isArray(names)) reader.refuse('the names of fields', names)
  const typeId = isNamed ? (reader.value() as TypeId) : reader.uint()
  if (isNamed && typeof typeId !== 'string') reader.refuse('the outline of a type', typeId)
  const leaf = leaves.find(of => valuesEqual(of.names, names) && (!isNamed || outlineOf(of.type) === typeId))
  return { names, leaf, typeId }
}

/** Returns the leaf for a field that this schema lacks, or undefined if its type is unknown. */
function carriedLeaf(type: AnyCrdt, reader: Reader, names: readonly string[], outline: TypeId): LeafField | undefined {
  if (typeof outline === 'number') return undefined
  if (names.length === 0 || names.length > recordDepthMax || !names.every(isFieldName) || outline === recordOutline)
    reader.refuse('the path to a field', names)
  const { carrierOf } = (reader.schemas as Schemas)()
  const record = carrierOf(recordOutline)
  const leaf = carrierOf(outline)
  return (
    record &&
    leaf &&
    leafAlong(
      type,
      names.map((name, i) => ({ name, type: i < names.length - 1 ? record : leaf })),
    )
  )
}

/**
 * Checks a field's type number. A named comparison needs no check, because it has found the field by its type's
 * outline.
 */
function checkTypeNumber(reader: Reader, leaf: LeafField, received: TypeId): void {
  if (typeof received === 'number' && received !== typeIdOf(leaf))
    reader.refuse(
      `the field "${leaf.names.join('.')}" to be of the type ${shapeOf(leaf.type)} (${typeIdOf(leaf)})`,
      received,
      'type',
    )
}

function writePrefix(writer: Writer, prefix: Prefix): void {
  writer.list(prefix, digit => writer.uint(digit))
}

function readPrefix(reader: Reader): Prefix {
  return reader.list(() => {
    const digit = reader.uint()
    return digit < 32 ? digit : reader.refuse('five bits of a hash', digit)
  })
}

function writePrints(writer: Writer, holds: Children | Listed): void {
  if (holds.kind === 'children') writer.uint(holds.bits >>> 0)
  else writer.uint(holds.prints.length)
  for (const print of holds.prints) writePrint(writer, print)
}

function readChildren(reader: Reader): Children {
  const bits = reader.uint()
  if (bits > 0xffffffff) reader.refuse('32 bits', bits)
  return { kind: 'children', bits, prints: Array.from({ length: popcount(bits) }, () => readPrint(reader)) }
}

function readPrint(reader: Reader): Fingerprint {
  return { low: reader.uint(), high: reader.uint() }
}
