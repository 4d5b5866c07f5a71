/**
 * Encodes states as canonical bytes. A dot is the id of a write: a replica id and a counter. A dot store is a list of
 * writes sorted by dot, and a stamp is a hybrid logical timestamp.
 *
 * The format, by method. A varint is little-endian base 128 in its shortest form.
 * - uint: a varint.
 * - stamp: a zigzag varint of the change in drift (stamp - counter) since the previous stamp.
 * - id: a varint. 0 announces a new id, which follows as length and UTF-8. Otherwise 1 + its index by first use.
 * - dot: a varint of 4 × jump + 2 if the replica differs + 1 for a tombstone, then the id if it differs. The jump is
 *   zigzag(counter - previous counter).
 * - dots: 0x18 if there are none. Each entry has a header byte. Its bits, lowest first: tombstone; the replica differs;
 *   another entry follows; two for the stamp mode (0 no stamp or same drift, 1 same stamp, 2 explicit); two for the low
 *   bits of the jump; the rest of the jump follows as a varint. Then come the id, the stamp and the payload.
 * - key: a string is the byte 16 + 16 × prefix + length, then its suffix. The prefix is shared with the previous key.
 *   If it exceeds 14 or the length exceeds 15, the byte is 1 and both follow as varints. Other keys are 0 and a value.
 * - numbers: a varint of 2 × count + 1 if compressed, then varints. From 64 bytes on, these are compressed (`pack.ts`)
 *   and preceded by the compressed length.
 * - text: a varint of 2 × byte length + 1 if it has lone surrogates, then UTF-8 or one varint per code unit. It is
 *   compressed like numbers.
 * - value: starts with a tag byte, see `value-writer.ts`.
 * - list: a varint count, then the items.
 */

import { type CollectedDots, collectDot, contextOfDots } from '../clocks/causal-context'
import { isWellFormed, type ReplicaId } from '../clocks/replica-id'
import { withPrototype } from '../core/base/objects'
import { extended, noDots, noValue, packMin, zigzag } from './byte-format'
import { type Ahead, goneStamp, type Packer, type Writer } from './format'
import { utf8Length } from './utf8'
import {
  type ByteOutput,
  byte,
  reserve,
  uint,
  varintLength,
  writeBytes,
  writeKey,
  writeUtf8,
  writeValue,
} from './value-writer'

export interface ByteWriter extends Writer, Ahead {
  /** Returns the output. It may be a view into the buffer, so copy it before writing more. */
  done(): Uint8Array
  /** Returns a copy of the output. */
  copy(): Uint8Array
  /** Returns the underlying buffer for reuse. */
  buffer(): Uint8Array
  offset(): number
  markBytes(from: number, mark: readonly number[], dateMark?: readonly number[]): void
  /**
   * Returns the envelope's format version: 1, or 2 with a `Uint8Array` that `markBytes` has not covered, or 3 with
   * dates.
   */
  version(): number
  /** Writes text without its length. */
  utf8(text: string): void
  /** Returns the replica ids written so far, in order of first use. */
  ids(): readonly ReplicaId[]
  /** Sets the dot that the next dot is relative to. */
  at(id: ReplicaId, counter: number): void
}

/**
 * Creates a writer. A stream passes the ids of its earlier messages, and a buffer to reuse after its first `kept`
 * bytes.
 */
export function byteWriter(
  known: readonly ReplicaId[] = noIds,
  buffer?: Uint8Array,
  kept = 0,
  isQuick?: boolean,
): ByteWriter {
  return new WriterRecord(known, buffer ?? new Uint8Array(64), isQuick, kept) as unknown as ByteWriter
}

/** Creates a writer that compresses for speed instead of size. */
export function quickWriter(): ByteWriter {
  return byteWriter(noIds, undefined, 0, true)
}

const noIds: readonly ReplicaId[] = []
/** Up to this length, a loop copies faster than `slice`. */
const shortMax = 32
/** `done` returns longer output as a view instead of a copy. */
const longMin = 65_536

/** The state of a writer. Its methods are on a prototype, because every message creates a writer. */
interface WriterState extends ByteOutput {
  lastId: ReplicaId | undefined
  lastCounter: number
  lastDrift: number
  lastStamp: number
  removed: CollectedDots
  /** The ids written so far, by first use. A stream's list is copied before the first addition. */
  known: readonly ReplicaId[]
  isOwn: boolean
  readonly isQuick: boolean | undefined
}

/** From this many ids on, a Map replaces the linear search. */
const indexedMin = 12

/** A stream's id lists share one map, so an entry may belong to another branch of the stream. */
const idIndexes = /* @__PURE__ */ new WeakMap<readonly ReplicaId[], Map<ReplicaId, number>>()

function indexOfId({ known }: WriterState, id: ReplicaId): number {
  if (known.length < indexedMin) return known.indexOf(id)
  if (!idIndexes.has(known)) idIndexes.set(known, new Map(known.map((name, i) => [name, i])))
  const index = idIndexes.get(known)?.get(id) ?? -1
  return index < 0 || known[index] === id ? index : known.indexOf(id)
}

function writeId(of: WriterState, id: ReplicaId): void {
  const index = indexOfId(of, id)
  uint(of, index + 1)
  if (index >= 0) return
  const indexes = idIndexes.get(of.known)?.set(id, of.known.length)
  if (!of.isOwn) of.known = of.known.slice()
  of.isOwn = true
  ;(of.known as ReplicaId[]).push(id)
  if (indexes) idIndexes.set(of.known, indexes)
  uint(of, utf8Length(id))
  writeUtf8(of, id)
}

/** Writes a short part unchanged. A long part is compressed and preceded by its length. */
function packed(of: WriterState, part: Uint8Array, packer: Packer): void {
  const out = part.length < packMin ? part : packer.pack(part, of.isQuick)
  if (part.length >= packMin) uint(of, out.length)
  writeBytes(of, out)
}

function writeStamp(to: WriterState, of: number): void {
  const drift = of - to.lastCounter
  uint(to, zigzag(drift - to.lastDrift))
  to.lastDrift = drift
  to.lastStamp = of
}

/** Writes the header of a dot store entry. `stamp` is -1 if the entry has none. */
function writeHead(
  to: WriterState,
  of: ReplicaId,
  counter: number,
  isGone: boolean,
  stamp: number,
  isLast: boolean,
): void {
  const hasId = of !== to.lastId
  const jump = zigzag(counter - to.lastCounter)
  const stampMode = stamp < 0 || stamp - counter === to.lastDrift ? 0 : stamp === to.lastStamp ? 1 : 2
  byte(
    to,
    (isGone ? 1 : 0) |
      (hasId ? 2 : 0) |
      (isLast ? 0 : 4) |
      (stampMode << 3) |
      ((jump & 3) << 5) |
      (jump > 3 ? 0x80 : 0),
  )
  if (jump > 3) uint(to, Math.floor(jump / 4))
  advanceTo(to, of, counter, isGone)
  if (stampMode === 2) writeStamp(to, stamp)
  else if (stamp >= 0) {
    to.lastDrift = stamp - counter
    to.lastStamp = stamp
  }
}

/** Makes a dot the base for the next one, and writes its replica id if that differs from the previous dot's. */
function advanceTo(to: WriterState, id: ReplicaId, counter: number, isGone: boolean): void {
  if (id !== to.lastId) writeId(to, id)
  to.lastId = id
  to.lastCounter = counter
  if (isGone) to.removed = collectDot(to.removed, id, counter)
}

const methods: ByteWriter & ThisType<ByteWriter & WriterState> = {
  uint(n) {
    uint(this, n)
  },
  after(last, n) {
    uint(this, n - last)
  },
  id(of) {
    writeId(this, of)
  },
  utf8(of) {
    writeUtf8(this, of)
  },
  value(of) {
    writeValue(this, of)
  },
  optional(of) {
    if (of === undefined) byte(this, noValue)
    else writeValue(this, of)
  },
  key(of, previous) {
    writeKey(this, of, previous)
  },
  stamp(of) {
    writeStamp(this, of)
  },
  dot(of, counter, gone) {
    const hasId = of !== this.lastId
    uint(this, 4 * zigzag(counter - this.lastCounter) + (hasId ? 2 : 0) + (gone ? 1 : 0))
    advanceTo(this, of, counter, gone)
  },
  numbers(numbers, packer) {
    const { length } = numbers
    let size = 0
    for (let i = 0; i < length && size < packMin; i++) size += varintLength(numbers[i] as number)
    uint(this, 2 * length + (size < packMin ? 0 : 1))
    const part = size < packMin ? this : byteWriter()
    for (let i = 0; i < length; i++) part.uint(numbers[i] as number)
    if (part !== this) packed(this, part.done(), packer)
  },
  text(text, packer) {
    // UTF-8 cannot hold lone surrogates, so such text is written as code units.
    const isWell = text.length === 1 ? (text.charCodeAt(0) & 0xf800) !== 0xd800 : isWellFormed(text)
    if (isWell && 3 * text.length < packMin) {
      uint(this, 2 * utf8Length(text))
      writeUtf8(this, text)
      return
    }
    const part = byteWriter()
    if (isWell) part.utf8(text)
    else for (let i = 0; i < text.length; i++) part.uint(text.charCodeAt(i))
    const bytes = part.done()
    uint(this, 2 * bytes.length + (isWell ? 0 : 1))
    packed(this, bytes, packer)
  },
  gone(of, from, to) {
    this.removed = collectDot(this.removed, of, from, to)
  },
  list(items, write) {
    uint(this, items.length)
    items.forEach(write)
  },
  tuple: write => write(),
  beginList(length) {
    uint(this, length)
  },
  beginTuple: () => undefined,
  end: () => undefined,
  dots(entries, stamped, write) {
    const last = entries.length - 1
    if (last < 0) byte(this, noDots)
    for (let i = 0; i <= last; i++) {
      const entry = entries[i] as (typeof entries)[number]
      const isGone = entry.stamp === goneStamp
      writeHead(this, entry.id, entry.counter, isGone, stamped && !isGone ? entry.stamp : -1, i === last)
      if (!isGone) write(entry, this)
    }
  },
  copy() {
    const { bytes, length } = this
    if (length > shortMax) return bytes.slice(0, length)
    const copy = new Uint8Array(length)
    for (let i = 0; i < length; i++) copy[i] = bytes[i] as number
    return copy
  },
  buffer() {
    return this.bytes
  },
  offset() {
    return this.length
  },
  markBytes(from, bytesMark, dateMark = bytesMark) {
    if (this.bytesAt < from) return
    const mark = this.hasDate ? dateMark : bytesMark
    reserve(this, mark.length)
    this.bytes.copyWithin(from + mark.length, from, this.length)
    this.bytes.set(mark, from)
    this.length += mark.length
    this.bytesAt = -1
  },
  extension() {
    if (this.bytesAt < 0) this.bytesAt = this.length
    byte(this, extended)
  },
  version() {
    return this.bytesAt < 0 ? 1 : this.hasDate ? 3 : 2
  },
  ids() {
    return this.known
  },
  at(id, counter) {
    this.lastId = id
    this.lastCounter = counter
  },
  ahead() {
    return contextOfDots(this.removed)
  },
  done() {
    // Engines store small typed arrays inline, and `subarray` would force a separate allocation.
    return this.length > longMin ? this.bytes.subarray(0, this.length) : this.copy()
  },
}

const WriterRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      public known: readonly ReplicaId[],
      public bytes: Uint8Array,
      readonly isQuick: boolean | undefined = undefined,
      public length = 0,
      public bytesAt = -1,
      public lastId: ReplicaId | undefined = undefined,
      public lastCounter = 0,
      public lastDrift = 0,
      public lastStamp = 0,
      public removed: CollectedDots = undefined,
      public isOwn = false,
    ) {}
  },
  methods,
)
