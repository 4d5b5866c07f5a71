/**
 * Splits stream messages that exceed the engine's size limit, and reassembles them.
 *
 * Chunks of different senders may interleave. A snapshot includes the incomplete messages, because a reader that starts
 * from it has missed their first chunks. All readers drop an incomplete message at the same stream position, and its
 * sender then resends it.
 */

import { concatBytes } from '../../codec/byte-values'
import { DecodeError, sizeMaxDefault } from '../../codec/format'
import { type BlobReader, type BlobWriter, readBlobs, readText, withBlobs, writeText } from '../../protocol/wire/blobs'
import { bytes as blob, type Format, listOf, recordOf, number as uint } from '../../protocol/wire/formats'

/** Some bytes of a message. A short message is a single chunk. */
export interface Chunk {
  /** Identifies one run of the sending store. */
  readonly from: string
  /** The sender's message number, from 1. */
  readonly number: number
  /** The index of this chunk among `count` chunks. */
  readonly at: number
  readonly count: number
  readonly bytes: Uint8Array
}

/** A magic number that distinguishes these messages from foreign data in the stream. */
const mark = 0x4d53
/** An upper bound of the size of a chunk's header. */
export const chunkOverhead = 512
/** An incomplete message is dropped after this many later stream messages. */
export const chunksAgeMax = 10_000

/** Splits a message into encoded chunks. Their `count` includes `unsent` extra chunks that are never sent. */
export function cut(
  from: string,
  number: number,
  bytes: Uint8Array,
  messageBytesMax: number,
  unsent = 0,
): readonly Uint8Array[] {
  const size = messageBytesMax - chunkOverhead
  const count = Math.max(1, Math.ceil(bytes.length / size))
  return Array.from({ length: count }, (_, at) =>
    encodeChunk({ from, number, at, count: count + unsent, bytes: bytes.subarray(at * size, (at + 1) * size) }),
  )
}

/** Returns a chunk as one message of the engine. */
export function encodeChunk(chunk: Chunk): Uint8Array {
  return withBlobs(to => {
    to.head.uint(mark)
    chunkFormat.write(to, chunk)
  })
}

/** Throws `DecodeError`. */
export function decodeChunk(bytes: Uint8Array): Chunk {
  return readBlobs(bytes, {}, from => {
    const found = from.head.uint()
    if (found !== mark) from.head.refuse('a message of a store', found)
    return chunkFormat.read(from)
  })
}

const chunkFields = /* @__PURE__ */ recordOf<Chunk>({
  from: { write: writeText, read: readText },
  number: uint,
  at: uint,
  count: uint,
  bytes: blob,
})

const chunkFormat: Format<Chunk> = {
  ...chunkFields,
  read(from) {
    const chunk = chunkFields.read(from)
    return chunk.at < chunk.count ? chunk : from.head.refuse(`a part before ${chunk.count}`, chunk.at)
  },
}

const pendingFormat = /* @__PURE__ */ listOf(recordOf<Incomplete>({ age: uint, chunks: listOf(chunkFormat) }))

/** The first chunks of a message. */
export interface Incomplete {
  readonly chunks: readonly Chunk[]
  /** How many messages came since the first chunk. */
  age: number
}

/** The reassembly buffer for incomplete messages. */
export interface Assembly {
  /** By sender, oldest first. */
  readonly pending: Map<string, Incomplete>
  /** Adds a chunk, and returns the message if it is now complete. Throws `DecodeError` if it would be too large. */
  readonly take: (chunk: Chunk) => Uint8Array | undefined

  readonly write: (to: BlobWriter, more?: readonly Incomplete[]) => void
  readonly read: (from: BlobReader) => void
}

/** Holds at most one incomplete message per sender. */
export function assembly(): Assembly {
  const begun = new Map<string, Incomplete>()
  return {
    pending: begun,
    take(chunk) {
      for (const [from, each] of begun) if (++each.age > chunksAgeMax) begun.delete(from)
      const { from, number, at, count, bytes } = chunk
      if (count === 1) return bytes
      const known = begun.get(from)
      const before = known?.chunks[0]?.number === number ? known.chunks : []
      // Ignores a duplicate, and a chunk whose predecessors are missing.
      if (at !== before.length) return undefined
      const chunks = [...before, chunk]
      const size = chunks.reduce((sum, { bytes }) => sum + bytes.length, 0)
      if (size > sizeMaxDefault) throw new DecodeError('limit', 0, `a message of at most ${sizeMaxDefault} bytes`, size)
      begun.set(from, { chunks, age: before.length === 0 ? 0 : (known?.age ?? 0) })
      if (chunks.length < count) return undefined
      begun.delete(from)
      return joined(chunks)
    },
    write: (to, more = []) => pendingFormat.write(to, [...begun.values(), ...more]),
    read(from) {
      begun.clear()
      for (const each of pendingFormat.read(from)) if (each.chunks[0]) begun.set(each.chunks[0].from, each)
    },
  }
}

export const joined = (chunks: readonly Chunk[]): Uint8Array => concatBytes(chunks.map(({ bytes }) => bytes))
