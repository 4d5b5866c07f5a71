/**
 * Splits stream messages that exceed the engine's size limit, and reassembles them.
 *
 * Parts of different senders may interleave. A snapshot includes the incomplete messages, because a reader that starts
 * from it has missed their first parts. All readers drop an incomplete message at the same stream position, and its
 * sender then resends it.
 */

import { concatBytes } from '../../codec/byte-values'
import { DecodeError, sizeMaxDefault } from '../../codec/format'
import { type BlobReader, type BlobWriter, readBlobs, readText, withBlobs, writeText } from '../../protocol/wire/blobs'
import { bytes as blob, type Format, listOf, recordOf, number as uint } from '../../protocol/wire/formats'

/** A message, or a part of one. */
export interface Part {
  /** Identifies one run of the sending store. */
  readonly from: string
  /** The sender's message number, from 1. */
  readonly number: number
  /** The index of this part among `count` parts. */
  readonly at: number
  readonly count: number
  readonly bytes: Uint8Array
}

/** A magic number that distinguishes these messages from foreign data in the stream. */
const mark = 0x4d53
/** An upper bound of the size of a part's header. */
export const partOverhead = 512
/** An incomplete message is dropped after this many later stream messages. */
export const partsAgeMax = 10_000

/** Splits a message into encoded parts. Their `count` includes `unsent` extra parts that are never sent. */
export function cut(
  from: string,
  number: number,
  bytes: Uint8Array,
  messageBytesMax: number,
  unsent = 0,
): readonly Uint8Array[] {
  const size = messageBytesMax - partOverhead
  const count = Math.max(1, Math.ceil(bytes.length / size))
  return Array.from({ length: count }, (_, at) =>
    encodePart({ from, number, at, count: count + unsent, bytes: bytes.subarray(at * size, (at + 1) * size) }),
  )
}

/** Returns a part as one message of the engine. */
export function encodePart(part: Part): Uint8Array {
  return withBlobs(to => {
    to.head.uint(mark)
    partFormat.write(to, part)
  })
}

/** Throws `DecodeError`. */
export function decodePart(bytes: Uint8Array): Part {
  return readBlobs(bytes, {}, from => {
    const found = from.head.uint()
    if (found !== mark) from.head.refuse('a message of a store', found)
    return partFormat.read(from)
  })
}

const partFields = /* @__PURE__ */ recordOf<Part>({
  from: { write: writeText, read: readText },
  number: uint,
  at: uint,
  count: uint,
  bytes: blob,
})

const partFormat: Format<Part> = {
  ...partFields,
  read(from) {
    const part = partFields.read(from)
    return part.at < part.count ? part : from.head.refuse(`a part before ${part.count}`, part.at)
  },
}

const pendingFormat = /* @__PURE__ */ listOf(recordOf<Incomplete>({ age: uint, parts: listOf(partFormat) }))

/** The first parts of a message. */
export interface Incomplete {
  readonly parts: readonly Part[]
  /** How many messages came since the first part. */
  age: number
}

/** The reassembly buffer for incomplete messages. */
export interface Assembly {
  /** By sender, oldest first. */
  readonly pending: Map<string, Incomplete>
  /** Adds a part, and returns the message if it is now complete. Throws `DecodeError` if it would be too large. */
  readonly take: (part: Part) => Uint8Array | undefined

  readonly write: (to: BlobWriter, more?: readonly Incomplete[]) => void
  readonly read: (from: BlobReader) => void
}

/** Holds at most one incomplete message per sender. */
export function assembly(): Assembly {
  const begun = new Map<string, Incomplete>()
  return {
    pending: begun,
    take(part) {
      for (const [from, each] of begun) if (++each.age > partsAgeMax) begun.delete(from)
      const { from, number, at, count, bytes } = part
      if (count === 1) return bytes
      const known = begun.get(from)
      const before = known?.parts[0]?.number === number ? known.parts : []
      // Ignores a duplicate, and a part whose predecessors are missing.
      if (at !== before.length) return undefined
      const parts = [...before, part]
      const size = parts.reduce((sum, { bytes }) => sum + bytes.length, 0)
      if (size > sizeMaxDefault) throw new DecodeError('limit', 0, `a message of at most ${sizeMaxDefault} bytes`, size)
      begun.set(from, { parts, age: before.length === 0 ? 0 : (known?.age ?? 0) })
      if (parts.length < count) return undefined
      begun.delete(from)
      return joined(parts)
    },
    write: (to, more = []) => pendingFormat.write(to, [...begun.values(), ...more]),
    read(from) {
      begun.clear()
      for (const each of pendingFormat.read(from)) if (each.parts[0]) begun.set(each.parts[0].from, each)
    },
  }
}

export const joined = (parts: readonly Part[]): Uint8Array => concatBytes(parts.map(({ bytes }) => bytes))
