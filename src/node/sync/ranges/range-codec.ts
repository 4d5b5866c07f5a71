/**
 * Encodes and decodes range queries and answers.
 *
 * A range is the entries of one field whose key hashes start with a prefix. Fields are sent with name and type, because the peer may have
 * another schema.
 */
import type { CausalContext } from '../../../core/clock/causal-context'
import { counterMax } from '../../../core/clock/dot'
import { byteWriter } from '../../../core/codec/byte-writer'
import { seal, unseal } from '../../../core/codec/envelope'
import type { Limits, Reader, Writer } from '../../../core/codec/format'
import { readReplicaMap, writeReplicaMap } from '../../../core/codec/replica-map'
import { popcount } from '../../../core/collections/champ'
import type { AnyCrdt } from '../../../types/contract'
import { fingerprintOf, shapeOf } from '../../../types/shape'
import { type Place, placesOf } from '../leaf-fields'
import type { Children, Fingerprint } from './fingerprint'

/** Five bits of a hash a step, from the root of a map. */
export type Prefix = readonly number[]

/** The fingerprints of all entries of a range in hash order; of a state that is no map, its own if it is not bottom. */
export interface Listed {
  readonly kind: 'list'
  readonly prints: readonly Fingerprint[]
}

/** One range that is asked about: what the asker holds there. */
export interface AskedRange {
  readonly place: Place
  readonly prefix: Prefix
  readonly holds: Children | Listed
}

/** What the other side holds in a range. */
export interface AnsweredRange {
  readonly place: Place
  readonly prefix: Prefix
  readonly holds:
    | Children
    /** Little: it wants to hear what the asker holds entry by entry. */
    | { readonly kind: 'want' }
    /** All that it holds there. */
    | { readonly kind: 'all'; readonly state: unknown }
    /** Of what was listed it lacks those at these places of the list, and holds this besides. */
    | { readonly kind: 'changes'; readonly lacks: readonly number[]; readonly state: unknown }
    /** Nothing: it does not know the place. */
    | { readonly kind: 'unknown' }
}

/** An answer. */
export interface RangeAnswer {
  /** Of all that the answering version holds. */
  readonly print: Fingerprint
  /** The dots that the answering version removes ahead of their changes. */
  readonly ahead: CausalContext
  /** How many of the ranges that were asked about it answers; the others are to be asked about again. */
  readonly done: number
  readonly ranges: readonly AnsweredRange[]
}

/** The bytes of what is asked. */
export function encodeAsk(type: AnyCrdt, isFirst: boolean, ranges: readonly AskedRange[]): Uint8Array {
  const writer = byteWriter()
  writer.uint(isFirst ? 1 : 0)
  writer.list(ranges, ({ place, prefix, holds }) => {
    writePlace(writer, place)
    writePrefix(writer, prefix)
    writer.uint(holds.kind === 'children' ? 1 : 0)
    writeHeld(writer, holds)
  })
  return seal(writer.done(), fingerprintOf(type), writer.hasBytes())
}

/** What is asked, and whether it is the first that the asker asks. */
export interface RangeAsk {
  readonly isFirst: boolean
  readonly ranges: readonly (AskedRange | UnknownRange)[]
}

/** What is asked. Throws as `decode`. */
export function decodeAsk(type: AnyCrdt, bytes: Uint8Array, limits: Limits): RangeAsk {
  return unseal(bytes, fingerprintOf(type), shapeOf(type), limits, reader => {
    const isFirst = reader.uint() === 1
    const ranges = reader.list((): AskedRange | UnknownRange => {
      const { names, place, number } = readPlace(type, reader)
      if (place !== undefined && number !== typeNumber(place)) refuseType(reader, place, number)
      const prefix = readPrefix(reader)
      const holds: Children | Listed =
        reader.uint() === 1 ? readChildren(reader) : { kind: 'list', prints: reader.list(() => readPrint(reader)) }
      return place === undefined ? { names } : { place, prefix, holds }
    })
    return { isFirst, ranges }
  })
}

/** A range of a place that is not known here. */
export interface UnknownRange {
  readonly place?: undefined
  readonly names: readonly string[]
}

const kinds = ['want', 'children', 'all', 'changes', 'unknown'] as const

/**
 * Stands before a range whose values hold bytes: one more range, of a place without a name. Earlier releases cannot read bytes, and take it
 * for a place that only a newer program knows.
 */
const bytesMark = [1, 7, 0, 0] as const

/** Writes an answer range by range, so that it can be ended when it is long enough. */
export interface AnswerWriter {
  /** How many bytes there are so far. */
  size(): number
  add(range: AnsweredRange | UnknownRange): void
  /** The answer to the first `done` ranges that were asked about. */
  end(done: number): Uint8Array
}

/** Begins an answer. */
export function answerWriter(type: AnyCrdt, print: Fingerprint, ahead: CausalContext): AnswerWriter {
  const writer = byteWriter()
  writePrint(writer, print)
  writeReplicaMap(writer, ahead, runs => writer.list(runs, (end, i) => writer.after(runs[i - 1] ?? 0, end)))
  return {
    size: () => writer.done().length,
    add(range) {
      const start = writer.offset()
      writer.uint(1)
      if (range.place === undefined) {
        writer.value(range.names)
        writer.uint(0)
        writer.uint(kinds.indexOf('unknown'))
        return
      }
      const { place, prefix, holds } = range
      writePlace(writer, place)
      writer.uint(kinds.indexOf(holds.kind))
      writePrefix(writer, prefix)
      if (holds.kind === 'children') writeHeld(writer, holds)
      if (holds.kind === 'changes')
        writer.list(holds.lacks, (at, i) => writer.after((holds.lacks[i - 1] ?? -1) + 1, at))
      if (holds.kind === 'all' || holds.kind === 'changes') place.type.write(writer, holds.state)
      writer.markBytes(start, bytesMark)
    },
    end(done) {
      writer.uint(0)
      writer.uint(done)
      return seal(writer.done(), fingerprintOf(type), writer.hasBytes())
    },
  }
}

/**
 * What was answered by a version that has seen `seen`. Throws as `decode`.
 *
 * @throws DecodeError `upgrade` when the other side holds a field that is not known here.
 */
export function decodeAnswer(type: AnyCrdt, bytes: Uint8Array, seen: CausalContext, limits: Limits): RangeAnswer {
  return unseal(bytes, fingerprintOf(type), shapeOf(type), limits, reader => {
    reader.expect(seen, false)
    const print = readPrint(reader)
    const ahead = readReplicaMap(reader, () => readRuns(reader))
    const ranges: AnsweredRange[] = []
    let isMarked = false
    while (reader.uint() > 0) {
      const start = reader.offset()
      const range = readAnswered(type, reader)
      if (range === undefined) isMarked = true
      else {
        if (reader.takeBytes(start) !== isMarked) reader.refuse('a mark before bytes, and only there', isMarked)
        isMarked = false
        ranges.push(range)
      }
    }
    return { print, ahead, ranges, done: reader.uint() }
  })
}

/** Undefined for the mark of bytes. */
function readAnswered(type: AnyCrdt, reader: Reader): AnsweredRange | undefined {
  const { names, place, number } = readPlace(type, reader)
  if (names.length === 0 && number === 0) return undefined
  if (place === undefined)
    return reader.refuse('fields that this program knows (a newer one answers: upgrade)', names.join('.'), 'upgrade')
  const kind = kinds[reader.uint()] ?? reader.refuse('what a range holds', names)
  if (kind === 'unknown') return { place, prefix: [], holds: { kind } }
  if (number !== typeNumber(place)) refuseType(reader, place, number)
  const prefix = readPrefix(reader)
  if (kind === 'want') return { place, prefix, holds: { kind } }
  if (kind === 'children') return { place, prefix, holds: readChildren(reader) }
  if (kind === 'all') return { place, prefix, holds: { kind, state: place.type.read(reader) } }
  let next = 0
  const lacks = reader.list(() => {
    const at = reader.after(next)
    next = at + 1
    return at
  })
  return { place, prefix, holds: { kind, lacks, state: place.type.read(reader) } }
}

function writePlace(writer: Writer, place: Place): void {
  writer.value(place.names)
  writer.uint(typeNumber(place))
}

function readPlace(
  type: AnyCrdt,
  reader: Reader,
): { readonly names: readonly string[]; readonly place: Place | undefined; readonly number: number } {
  const names = reader.value() as readonly string[]
  if (!Array.isArray(names)) reader.refuse('the names of fields', names)
  const number = reader.uint()
  const place = placesOf(type).find(
    of => of.names.length === names.length && of.names.every((name, i) => name === names[i]),
  )
  return { names, place, number }
}

/** The number that stands for the type of a place. */
function typeNumber({ type }: Place): number {
  return fingerprintOf(type) >>> 4
}

function refuseType(reader: Reader, place: Place, came: number): never {
  return reader.refuse(
    `the field "${place.names.join('.')}" to be of the type ${shapeOf(place.type)} (${typeNumber(place)})`,
    came,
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

function writeHeld(writer: Writer, holds: Children | Listed): void {
  if (holds.kind === 'children') writer.uint(holds.bits >>> 0)
  else writer.uint(holds.prints.length)
  for (const print of holds.prints) writePrint(writer, print)
}

function readChildren(reader: Reader): Children {
  const bits = reader.uint()
  if (bits > 0xffffffff) reader.refuse('32 bits', bits)
  return { kind: 'children', bits, prints: Array.from({ length: popcount(bits) }, () => readPrint(reader)) }
}

function writePrint(writer: Writer, { low, high }: Fingerprint): void {
  writer.uint(low)
  writer.uint(high)
}

function readPrint(reader: Reader): Fingerprint {
  return { low: reader.uint(), high: reader.uint() }
}

function readRuns(reader: Reader): readonly number[] {
  let end = 0
  const runs = reader.list(i => {
    const next = reader.after(end)
    if (next < end + (i % 2 === 1 ? 0 : i === 0 ? 1 : 2) || next > counterMax)
      reader.refuse('runs of dots that ascend and do not touch', next)
    end = next
    return next
  })
  return runs.length > 0 && runs.length % 2 === 0 ? runs : reader.refuse('runs with two ends each', runs.length)
}
