/**
 * Decodes untrusted bytes in the format of `byte-writer.ts`. It checks each length before allocating, accepts only the
 * shortest forms, and reports every fault as a `DecodeError` with its offset.
 *
 * Memory stays below 128 times the input: no list is longer than the remaining bytes, and a key repeats at most 127
 * code units of the previous one. Compressed parts may expand further, up to `sizeMax` in total.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  emptyContext,
  hasRange,
  inRuns,
  type Runs,
} from '../clocks/causal-context'
import { compareDots, counterMax, dotText } from '../clocks/dot'
import { stampMax } from '../clocks/hlc'
import { isReplicaId, type ReplicaId, replicaIdForm } from '../clocks/replica-id'
import { countReplicas, eachReplica, getOf } from '../clocks/replica-map'
import { isUint } from '../core/base/objects'
import { extended, noDots, noValue, packMin, unzigzag } from './byte-format'
import { copyBytes } from './byte-values'
import {
  type Ahead,
  checkStamp,
  type DecodeCode,
  DecodeError,
  goneStamp,
  type MemoryLimits,
  type Packer,
  type Reader,
  sizeMaxDefault,
} from './format'
import { decodeUtf8 } from './utf8'
import { frozenDate, valueDepthMax } from './value'
import { numberSize, type PartSource, readNumbers, readText, type ValueReader, valueReader } from './value-reader'

export interface ByteReader extends Reader, Ahead {
  offset(): number
  /** Passes the unread bytes to `sizeOf`, skips as many as it returns, and returns a copy of those. */
  skip(sizeOf: (rest: Uint8Array) => number): Uint8Array
  takeBytes<Mark = true>(from: number, forDates?: Mark): boolean | Mark
  /** Reads `size` bytes as text. */
  utf8(size: number): string
  /** Returns the replica ids read so far, in order of first use. */
  ids(): readonly ReplicaId[]
  /** Sets the dot (write id) that the next dot is relative to. */
  at(id: ReplicaId, counter: number): void
  /** Sets the `seen` and `names` of the `Delta` being decoded. The dots in its state are checked against them. */
  expect(seen: CausalContext, names: boolean): void
}

/**
 * With this many writers, `seen` is indexed in a Map. That visits every writer, so it only pays if the rest of the
 * message has a few bytes for each.
 */
const manyWriters = 256
const bytesPerWriter = 4

function hashed(context: CausalContext): ReadonlyMap<ReplicaId, Runs> {
  const all = new Map<ReplicaId, Runs>()
  eachReplica(context, (runs, id) => all.set(id, runs))
  return all
}

type Fail = (code: DecodeCode, expected: string, got: unknown) => never

/** Creates a reader of `bytes[start, end)`. `known` has the replica ids from earlier messages of a stream. */
export function byteReader(
  bytes: Uint8Array,
  start: number,
  end: number,
  limits: MemoryLimits = {},
  known: readonly ReplicaId[] = [],
): ByteReader {
  const reader = emptyReader()
  reader.begin(bytes, start, end, limits, known)
  return reader
}

const nothing = /* @__PURE__ */ new Uint8Array(0)
const noLimits: MemoryLimits = {}
const noIds: readonly ReplicaId[] = []

export interface ReusableReader extends ByteReader {
  /** Resets the reader to new input. Without arguments, it releases the previous input. */
  begin(bytes?: Uint8Array, start?: number, end?: number, limits?: MemoryLimits, known?: readonly ReplicaId[]): void
}

/**
 * Creates a reader without input. `failAs` reports the faults of a decompressed part, which has no offset in the
 * message.
 */
function emptyReader(failAs?: Fail): ReusableReader & PartSource {
  let bytes: Uint8Array = nothing
  let end = 0
  let limits = noLimits
  let known = noIds
  let ids = noIds
  let knownIds: Set<string> | undefined
  const dotRead = { id: '' as ReplicaId, counter: 0, gone: false }
  let at = 0
  let bytesAt = -1
  let hasDate = false
  let lastDrift = 0
  let lastStamp = 0
  let seen = emptyContext()
  /** An index of `seen`, see `manyWriters`. */
  let seenIndex: ReadonlyMap<ReplicaId, Runs> | undefined
  let names = false
  let ahead: CollectedDots
  /** The remaining budget for decompressed bytes. */
  let bytesLeft = 0
  // Created on first use, because most messages hold no values.
  let values: ValueReader | undefined

  function seenOf(id: ReplicaId): Runs {
    return (seenIndex === undefined ? getOf(seen, id) : seenIndex.get(id)) ?? []
  }

  function valuesOf(): ValueReader {
    values ??= valueReader(reader, { byte, float, bytes: copied, date }, limits.depthMax ?? valueDepthMax)
    return values
  }

  function fail(code: DecodeCode, expected: string, got: unknown): never {
    if (failAs !== undefined) failAs(code, expected, got)
    throw new DecodeError(code, at, expected, got)
  }

  function byte(): number {
    if (at >= end) fail('truncated', 'one more byte', 'the end')
    return bytes[at++] as number
  }

  function uint(): number {
    let n = 0
    let scale = 1
    for (let i = 0; ; i++) {
      // At the end of the input, `byte` throws.
      const next = at < end ? (bytes[at++] as number) : byte()
      n += (next & 0x7f) * scale
      if (next < 0x80) {
        if (next === 0 && i > 0) fail('non-canonical', 'a varint in its shortest form', 'a zero byte at its end')
        if (n > Number.MAX_SAFE_INTEGER) reader.refuse('an integer of at most 2^53 - 1', n)
        return n
      }
      if (i === 7) reader.refuse('a varint of at most 8 bytes', 'a longer one')
      scale *= 128
    }
  }

  function text(size: number): string {
    if (size > end - at) fail('truncated', `text of ${size} bytes`, `${end - at} bytes`)
    // Most text is short ASCII, which a loop decodes faster than `TextDecoder`.
    if (size <= 24) {
      // A concatenation would keep 32 bytes for each character after the twelfth.
      const codes = new Array<number>(size)
      let i = 0
      for (; i < size && (bytes[at + i] as number) < 0x80; i++) codes[i] = bytes[at + i] as number
      if (i === size) {
        at += size
        return size === 1 ? String.fromCharCode(codes[0] as number) : String.fromCharCode.apply(null, codes)
      }
    }
    // Three bytes of UTF-8 may take only two in memory.
    limits.memory?.take(size >> 1)
    try {
      const decoded = decodeUtf8(bytes.subarray(at, at + size))
      at += size
      return decoded
    } catch {
      return reader.refuse('well-formed UTF-8', `${size} invalid bytes`)
    }
  }

  function copied(size: number): Uint8Array {
    if (size > end - at) fail('truncated', `${size} bytes`, `${end - at} bytes`)
    limits.memory?.take(256 + size)
    if (bytesAt < 0) bytesAt = at
    at += size
    return copyBytes(bytes.subarray(at - size, at))
  }

  function date(time: number): Date {
    // A date takes about as much memory as an empty `Uint8Array`, and also needs a format marker.
    copied(0)
    hasDate = true
    const read = frozenDate(time)
    return +read === time ? read : reader.refuse('the time of a valid date', time)
  }

  function id(): ReplicaId {
    const reference = uint()
    if (reference > ids.length) reader.refuse(`a reference to one of ${ids.length} replica ids`, reference)
    if (reference > 0) return ids[reference - 1] as ReplicaId
    const name = text(uint())
    if (!isReplicaId(name)) return reader.refuse(replicaIdForm, name)
    // A message of a stream rarely names more than one new id, and a set of the known ones would cost more than the
    // message.
    if (ids !== known) knownIds ??= new Set(ids)
    if (knownIds?.has(name) ?? ids.includes(name)) fail('non-canonical', 'a replica id that was not named before', name)
    knownIds?.add(name)
    if (ids === known) ids = [...known]
    ;(ids as ReplicaId[]).push(name)
    return name
  }

  function unpacked(packer: Packer, bytesEach: number, lengthMax = bytesLeft): PartSource {
    const size = uint()
    if (size > end - at) fail('truncated', `${size} packed bytes`, `${end - at} bytes`)
    const most = Math.min(lengthMax, Math.floor(bytesLeft / bytesEach))
    const part = packer.unpack(bytes, at, at + size, most, reader.refuse)
    if (part.length < packMin) fail('non-canonical', 'a short part unpacked', part.length)
    at += size
    bytesLeft -= bytesEach * part.length
    const inner = emptyReader(fail)
    inner.begin(part, 0, part.length)
    return inner
  }

  function items<Item>(read: (index: number) => Item): Item[] {
    const length = uint()
    // Every item takes at least one byte.
    if (length > end - at) fail('truncated', `${length} more items`, `${end - at} bytes`)
    limits.memory?.take(8 * length)
    // `push` allocates spare capacity, which `slice` drops.
    if (length === 1) return [read(0)]
    const list: Item[] = []
    for (let i = 0; i < length; i++) {
      // Reported one by one, so that a budget can watch the heap while a long list grows.
      limits.memory?.take(8)
      list.push(read(i))
    }
    return list.slice()
  }

  function float(): number {
    if (end - at < 8) fail('truncated', '8 bytes of a float', `${end - at} bytes`)
    const n = new DataView(bytes.buffer, bytes.byteOffset + at, 8).getFloat64(0)
    if (!Number.isFinite(n) || Number.isSafeInteger(n))
      fail('non-canonical', 'a finite number that is not a safe integer', n)
    at += 8
    return n
  }

  function stamp(): number {
    return checkedStamp(dotRead.counter + lastDrift + unzigzag(uint()))
  }

  function checkedStamp(of: number): number {
    if (!isUint(of)) reader.refuse('a clock stamp of at least 0', of)
    checkStamp(reader, of)
    lastDrift = of - dotRead.counter
    lastStamp = of
    return of
  }

  /**
   * Advances to the next dot. `jump` is the zigzag difference of the counters, and `hasId` means that a replica id
   * follows.
   */
  function dotAt(jump: number, hasId: boolean, gone: boolean): void {
    const before = dotRead.id
    const counter = dotRead.counter + unzigzag(jump)
    const of = hasId ? id() : before
    if (of === '') reader.refuse('a first dot that names its replica', jump)
    if (hasId && of === before) fail('non-canonical', 'a dot that does not repeat its replica', of)
    if (counter < 1 || counter > counterMax) reader.refuse('a dot counter from 1 to 2^50 - 1', counter)
    dotRead.id = of
    dotRead.counter = counter
    dotRead.gone = gone
    if (inRuns(seenOf(of), counter) ? gone && !names : !gone)
      reader.refuse(gone ? 'a removed dot that was not seen' : 'a dot that was seen', dotText(dotRead))
    if (gone) ahead = collectDot(ahead, of, counter)
  }

  /** Reads the timestamp of the current dot in one of three modes. Only the lowest mode that fits is canonical. */
  function stampInMode(stampMode: number): number {
    const sameDrift = dotRead.counter + lastDrift
    if (stampMode === 0) return checkedStamp(sameDrift)
    const sameStamp = lastStamp
    const of = stampMode === 1 ? checkedStamp(sameStamp) : stamp()
    if (of === sameDrift || (stampMode === 2 && of === sameStamp))
      fail('non-canonical', 'a stamp in its shortest form', of)
    return of
  }

  function dots<Entry>(stamped: boolean, read: (id: ReplicaId, counter: number, stamp: number) => Entry): Entry[] {
    // Allocated with its first entry. Most lists of writes have only one, and `push` would allocate spare capacity.
    let entries: Entry[] | undefined
    for (let more = true; more; ) {
      const head = byte()
      if (head === noDots && entries === undefined) return []
      const { id: lastId, counter: lastCounter } = dotRead
      const stampMode = (head >> 3) & 3
      const gone = (head & 1) === 1
      let jump = (head >> 5) & 3
      if (head > 0x7f) {
        const rest = uint()
        if (rest === 0) fail('non-canonical', 'a difference of dots in its shortest form', rest)
        jump += 4 * rest
      }
      more = (head & 4) === 4
      limits.memory?.take(64)
      dotAt(jump, (head & 2) === 2, gone)
      if (entries !== undefined && compareDots({ id: lastId, counter: lastCounter }, dotRead) >= 0)
        reader.refuse('dots in ascending order', dotText(dotRead))
      if (stampMode > 2 || (stampMode > 0 && (gone || !stamped))) reader.refuse('the head of a dot', head)
      const { id: of, counter } = dotRead
      const entry = read(of, counter, gone ? goneStamp : stamped ? stampInMode(stampMode) : 0)
      if (entries === undefined) entries = [entry]
      else entries.push(entry)
    }
    return entries as Entry[]
  }

  const reader: ReusableReader &
    PartSource & {
      stampMax: number
      memory: MemoryLimits['memory']
      schemas: MemoryLimits['schemas']
    } = {
    begin(next = nothing, start = 0, stop = 0, within = noLimits, of = noIds) {
      bytes = next
      at = start
      end = stop
      // The value reader has captured the previous depth limit.
      if (within.depthMax !== limits.depthMax) values = undefined
      limits = within
      ids = known = of
      dotRead.id = '' as ReplicaId
      dotRead.counter = 0
      bytesAt = -1
      hasDate = false
      lastDrift = 0
      lastStamp = 0
      seen = emptyContext()
      seenIndex = undefined
      names = false
      knownIds = ahead = undefined
      bytesLeft = limits.sizeMax ?? sizeMaxDefault
      reader.stampMax = limits.stampMax ?? stampMax
      reader.memory = limits.memory
      reader.schemas = limits.schemas
      reader.readRecord = undefined
    },
    uint,
    after: last => last + uint(),
    id,
    value: () => valuesOf().value(),
    optional() {
      if (at >= end || bytes[at] !== noValue) return valuesOf().value()
      at++
      return undefined
    },
    key: previous => valuesOf().key(previous),
    offset: () => at,
    skip(sizeOf) {
      const start = at
      at += sizeOf(bytes.subarray(at, end))
      return new Uint8Array(bytes.subarray(start, at))
    },
    extension() {
      if (at >= end || bytes[at] !== extended) return false
      if (bytesAt < 0) bytesAt = at
      at++
      return true
    },
    takeBytes(from, forDates) {
      if (bytesAt < from) return false
      bytesAt = -1
      return (hasDate && forDates) || true
    },
    ids: () => ids,
    at(of, counter) {
      dotRead.id = of
      dotRead.counter = counter
    },
    expect(context, isNaming) {
      seen = context
      const writers = countReplicas(context)
      seenIndex = writers < manyWriters || end - at < writers * bytesPerWriter ? undefined : hashed(context)
      names = isNaming
    },
    stampMax,
    memory: undefined,
    schemas: undefined,
    readRecord: undefined,
    ahead: () => contextOfDots(ahead),
    hasSeen: (of, counter) => inRuns(seenOf(of), counter),
    refuse: (expected, got, code = 'malformed') => fail(code, expected, got),
    list: items,
    numbers: packer => readNumbers(reader, packer),
    text: packer => readText(reader, packer),
    unfold(elements) {
      if (numberSize * elements > bytesLeft)
        fail('limit', `at most ${bytesLeft} more unpacked bytes`, numberSize * elements)
      bytesLeft -= numberSize * elements
    },
    unpacked,
    left: () => end - at,
    utf8: text,
    gone(of, from, to) {
      ahead = collectDot(ahead, of, from, to)
    },
    hasSeenAll: (of, from, to) => hasRange(seenOf(of), from, to),
    tuple: read => read(),
    dots,
    stamp,
    dot() {
      const head = uint()
      dotAt(Math.floor(head / 4), head % 4 >= 2, head % 2 === 1)
      return dotRead
    },
  }
  return reader
}

// Creating a reader takes longer than reading a small message, so one is reused.

/** Calls `use` with a reader of bytes, which is valid until it returns. */
export type ReaderLender = <Made>(
  bytes: Uint8Array,
  start: number,
  end: number,
  limits: MemoryLimits,
  known: readonly ReplicaId[],
  use: (reader: ByteReader) => Made,
) => Made

export function readerLender(): ReaderLender {
  const lent = emptyReader()
  let isFree = true
  return (bytes, start, end, limits, known, use) => {
    // A message may contain another message, which needs its own reader.
    if (!isFree) return use(byteReader(bytes, start, end, limits, known))
    isFree = false
    try {
      lent.begin(bytes, start, end, limits, known)
      return use(lent)
    } finally {
      // Release the input for garbage collection.
      lent.begin()
      isFree = true
    }
  }
}
