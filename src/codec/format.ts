/**
 * The interfaces through which a data type encodes and decodes its state, and the errors of decoding.
 *
 * One `write` and one `read` per type serve both canonical bytes (`byte-writer.ts`) and canonical JSON (`json.ts`). In
 * JSON, tuples and lists are nested arrays, and dots (write ids) are strings such as `3@alice`. A dot store is a list
 * of writes, sorted by dot.
 */

import type { CausalContext } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import { show } from '../core/base/error'
import { compareKeys, type Scalar } from '../core/collections/key'

/**
 * The `code` of a `DecodeError`.
 *
 * - `truncated`, `malformed`, `non-canonical`: the input is not what `encode` writes.
 * - `checksum`: the input is damaged.
 * - `type`: it holds another data type.
 * - `version`: it has another format version.
 * - `limit`: it exceeds one of the `Limits`.
 * - `upgrade`: it is valid, but has a field that only a newer program knows.
 */
export type DecodeCode =
  | 'checksum'
  | 'limit'
  | 'malformed'
  | 'non-canonical'
  | 'truncated'
  | 'type'
  | 'upgrade'
  | 'version'

/**
 * Thrown when bytes or JSON cannot be decoded. Nothing was changed.
 *
 * @example
 * ```ts
 * import { DecodeError, decode, pnCounter } from 'meldkit'
 *
 * try {
 *   decode(pnCounter(), new Uint8Array([1, 2, 3]))
 * } catch (error) {
 *   error instanceof DecodeError && error.code // => 'truncated'
 * }
 * ```
 */
export class DecodeError extends Error {
  override readonly name: string = 'DecodeError'

  constructor(
    readonly code: DecodeCode,
    /** The position of the problem: a byte offset, or a path such as `$[2][0]` in JSON. */
    readonly offset: number | string,
    readonly expected: string,
    readonly got: unknown,
  ) {
    super(
      `Cannot decode at ${typeof offset === 'number' ? `byte ${offset}` : offset}: expected ${expected}, ` +
        `got ${show(got)}.`,
    )
  }
}

/** Writes the state of a record type by name. */
export type RecordWriter = (record: never, writer: Writer, state: readonly unknown[]) => void

/**
 * The encoder that a data type writes its state to. Equal states must make the same calls, so that their output is
 * equal.
 */
export interface Writer {
  /** True if maps may be written in hash order, which is also canonical, instead of sorted by key. */
  readonly anyOrder?: boolean
  /** True if the state is a copy, whose shared parts have lost their identity (`replica/copies.ts`). @internal */
  readonly isCopy?: true
  /** Set while all records are written by name (`types/named-fields.ts`). @internal */
  writeRecord?: RecordWriter | undefined
  /**
   * Set if the output mixes structs written by name and by position, which cannot be decoded. Returns the type with
   * which to encode the state again. @internal
   */
  needsForm?: ((type: never) => unknown) | undefined
  /** Writes a safe integer of at least 0. */
  uint(n: number): void
  /** Writes an integer of at least `last`. Bytes store the difference, and JSON stores `n`. */
  after(last: number, n: number): void
  /** Writes the clock stamp of the preceding dot. */
  stamp(stamp: number): void
  id(id: ReplicaId): void
  /** Writes a dot. `gone` marks a dot that was removed before it was seen. */
  dot(id: ReplicaId, counter: number, gone: boolean): void
  value(value: unknown): void
  /** Writes a value that may be absent. An absent value must be the last part of its tuple. */
  optional(value: unknown): void
  /** Writes the key of a map entry. Entries must be written in ascending key order. */
  key(key: Scalar, previous: Scalar | undefined): void
  list<Item>(items: readonly Item[], write: (item: Item, index: number) => void): void
  /** Writes a column of integers of at least 0. The byte format compresses it. */
  numbers(numbers: readonly number[], packer: Packer): void
  /** Writes a string that may contain lone surrogates. The byte format compresses it. */
  text(text: string, packer: Packer): void
  /** Declares that data written in another form removes the dots `from` to `to`, which may not have been seen. */
  gone(id: ReplicaId, from: number, to: number): void
  /** Declares that data written in another form has the dots `from` to `to`. @internal */
  holds?(id: ReplicaId, from: number, to: number): void
  /** Groups the parts that `write` writes. A tuple is an array in JSON and adds nothing in bytes. */
  tuple(write: () => void): void
  /** Returns the number of bytes written. Only byte writers have this method. */
  offset?(): number
  /**
   * Inserts `mark` at offset `from` if a later value contains a `Uint8Array` or `Date` and is not marked yet.
   * Once a `Date` has been written, it inserts `dateMark` instead.
   */
  markBytes?(from: number, mark: readonly number[], dateMark?: readonly number[]): void
  /**
   * Announces that the next dot store records the edits and deletions of a row (`types/row-marks.ts`). Meldkit 0.1 may
   * not read those, so `markBytes` treats them like a `Uint8Array`. @internal
   */
  extension?(): void
  /** Starts a list without a callback. Close it with `end`, like a tuple from `beginTuple`. */
  beginList(length: number): void
  beginTuple(): void
  end(): void
  /**
   * Writes the entries of a dot store in ascending order: each dot, its stamp if `stamped`, and the payload of a live
   * dot.
   */
  dots<Entry extends DotWithStamp>(
    entries: readonly Entry[],
    stamped: boolean,
    write: (entry: Entry, writer: Writer) => void,
  ): void
}

/** A compressor for columns and text. Only the types that need one pass it in, so other programs do not bundle it. */
export interface Packer {
  /** Compresses bytes. `isQuick` trades a slightly larger result for at least 15 times the speed. */
  pack(bytes: Uint8Array, isQuick?: boolean): Uint8Array
  /** Decompresses `bytes[start, end)`. The result is valid until the next call. */
  unpack(
    bytes: Uint8Array,
    start: number,
    end: number,
    sizeMax: number,
    fail: (expected: string, got: unknown) => never,
  ): Uint8Array
}

/** A dot and its clock stamp, as held in a dot store. */
export interface DotWithStamp {
  readonly id: ReplicaId
  readonly counter: number
  /** The clock stamp, or {@link goneStamp} for a removed dot. */
  readonly stamp: number
}

/**
 * The stamp that marks a dot as removed before it was seen.
 *
 * @example
 * ```ts
 * import { goneStamp } from 'meldkit/types'
 *
 * goneStamp // => -1
 * ```
 */
export const goneStamp = -1

/** The decoder that a data type reads its state from. Invalid input throws a `DecodeError`. */
export interface Reader {
  uint(): number
  after(last: number): number
  stamp(): number
  id(): ReplicaId
  /** Reads a dot. It must be either live and seen, or removed and not seen. */
  dot(): ReadDot
  value(): unknown
  optional(): unknown
  key(previous: Scalar | undefined): Scalar
  list<Item>(read: (index: number) => Item): Item[]
  numbers(packer: Packer): readonly number[]
  text(packer: Packer): string
  gone(id: ReplicaId, from: number, to: number): void
  tuple<Whole>(read: () => Whole): Whole
  /** Returns the number of bytes read. Only byte readers have this method. */
  offset?(): number
  /**
   * Returns true if an unmarked value after offset `from` contains a `Uint8Array` or `Date`, and counts it as marked.
   * Once a `Date` has been read, it returns `forDates` in place of true.
   */
  takeBytes?<Mark = true>(from: number, forDates?: Mark): boolean | Mark
  /** Reads what `Writer.extension` wrote; returns false if a dot store comes instead. @internal */
  extension?(): boolean
  /**
   * Reads the entries of a dot store in strictly ascending order. `read` builds each entry, and reads the payload of a
   * live dot.
   */
  dots<Entry>(stamped: boolean, read: (id: ReplicaId, counter: number, stamp: number) => Entry): Entry[]
  /** The largest accepted clock stamp. */
  readonly stampMax: number
  /** Returns true if the version being decoded has seen the dot. */
  hasSeen(id: ReplicaId, counter: number): boolean
  /** Returns true if the version being decoded has seen all dots of the range. */
  hasSeenAll(id: ReplicaId, from: number, to: number): boolean
  /** Counts elements that occupy no input bytes against `sizeMax`, as 8 bytes each. */
  unfold(elements: number): void
  /** @internal */
  readonly memory?: Memory | undefined
  /** See `Limits`. @internal */
  readonly schemas?: Limits['schemas']
  /** Reads records in place of their own `read`, while the bytes are those of another version. @internal */
  readRecord?: ((record: never) => readonly unknown[]) | undefined
  /** Throws a `DecodeError` for the item that was just read. */
  refuse(expected: string, got: unknown, code?: DecodeCode): never
}

/** A reader or writer that collects the dots of tombstones, for `Delta.ahead`. */
export interface Ahead {
  /** Returns the dots of the tombstones read or written so far. */
  ahead(): CausalContext
}

/** The result of `Reader.dot`. The object is valid only until the next call. */
export interface ReadDot {
  readonly id: ReplicaId
  readonly counter: number
  readonly gone: boolean
}

/**
 * Limits for decoding untrusted input.
 *
 * @see docs/deltas-and-sync.md#decode-untrusted-input
 */
export interface Limits {
  /**
   * The maximum size of a message in bytes, also after decompression. For JSON, the number of nodes. Default: 64 MiB.
   */
  readonly sizeMax?: number
  /** The maximum nesting depth of values. Default: 64. */
  readonly depthMax?: number
  /**
   * The largest accepted clock stamp, in milliseconds * 1024. Use it to reject changes from the future. Default: no
   * limit.
   */
  readonly stampMax?: number
  /** The `Schemas` of `types/contract.ts`: reads the bytes of other versions of the program. @internal */
  readonly schemas?: (() => object) | undefined
  /** A room server sets it, so that no message of a peer can exhaust the heap. @internal */
  readonly heap?: FreeHeap | undefined
}

/** The memory that a process really has left. */
export interface FreeHeap {
  /** Returns true if so many more bytes fit. */
  readonly fits: (bytes: number) => boolean
  /** True if validators may copy the values that are decoded. */
  readonly hasValidators: boolean
}

/** Limits with a memory budget, which a node uses for input from peers. */
export interface MemoryLimits extends Limits {
  readonly memory?: Memory
}

/**
 * A memory budget. The decoder reports estimated allocations in advance, and the budget throws when it is exhausted.
 */
export interface Memory {
  take(bytes: number): void
  /** Reports the empty slots that a validator's copy of one value would reserve for its numeric keys, in bytes. */
  copy?(bytes: number): void
  /** Sets the field that the following allocations belong to. */
  field(name: string): void
}

export const sizeMaxDefault = 64 * 1024 * 1024
/**
 * The longest prefix, in code units, that a key may share with the previous one. It bounds how far input can expand.
 */
export const sharedPrefixMax = 127

/** Rejects a stamp that is further in the future than the reader accepts. */
export function checkStamp(reader: Reader, stamp: number): number {
  return stamp > reader.stampMax ? reader.refuse(`a clock stamp of at most ${reader.stampMax}`, stamp, 'limit') : stamp
}

/** Rejects a key that does not sort after the previous one. */
export function checkKeyOrder(reader: Pick<Reader, 'refuse'>, key: Scalar, previous: Scalar | undefined): Scalar {
  if (previous !== undefined && compareKeys(previous, key) >= 0)
    reader.refuse(`a key after ${JSON.stringify(previous)}`, key, 'non-canonical')
  return key
}
