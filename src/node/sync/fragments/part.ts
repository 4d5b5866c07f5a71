/**
 * Splits the bytes of a long fragment into parts, so that other messages can pass a single large value.
 *
 * The first part is sent alone, because the connection replaces it with the whole fragment for earlier releases. The
 * others follow when the peer reports progress. Parts are used on reliable connections only.
 */
import { DecodeError } from '../../../codec/decode-error'
import { type MemoryLimits, sizeMaxDefault } from '../../../codec/format'
import type { MessageOf } from '../sync-message'

export type Fragment = MessageOf<'fragment'>
export type Part = MessageOf<'part'>

/** What is longer is sent in parts of this size. */
const partBytesMax = 128 * 1024
/** The limit on parts in flight. It is low, so that other messages wait little on a slow connection. */
const inFlightMax = 4

/** How much of a fragment was sent, in parts of which size. */
export interface Sending {
  readonly fragment: Fragment
  readonly partBytes: number
  readonly sent: number
}

/** The first part of a fragment, and what was sent with it; undefined for one that goes as it is. */
export function partsOf(fragment: Fragment, messageBytes: number): readonly [Part, Sending] | undefined {
  const partBytes = Math.min(partBytesMax, messageBytes)
  const { length } = fragment.bytes
  // Beyond that no peer takes it: as a whole it is not sent, and the application is told.
  if (length <= partBytes || length > sizeMaxDefault) return undefined
  return [partOf(fragment, 0, partBytes), { fragment, partBytes, sent: partBytes }]
}

function partOf(fragment: Fragment, from: number, partBytes: number): Part {
  const { bytes } = fragment
  return {
    ...fragment,
    kind: 'part',
    // Of many writers it is as long as the rest.
    head: from === 0 ? fragment.head : undefined,
    from,
    size: bytes.length,
    bytes: bytes.subarray(from, from + partBytes),
    whole: bytes,
  }
}

/** The parts that follow when a peer has so many bytes, and what was sent with them. */
export function partsAfter({ fragment, partBytes, sent }: Sending, had: number): readonly [Part[], Sending] {
  const parts: Part[] = []
  const end = Math.min(fragment.bytes.length, had + inFlightMax * partBytes)
  let from = Math.max(sent, had)
  for (; from < end; from += partBytes) parts.push(partOf(fragment, from, partBytes))
  return [parts, { fragment, partBytes, sent: Math.min(from, fragment.bytes.length) }]
}

/** The received part of a fragment. Versions share the buffer, and each reads only its first `had` bytes. */
export interface PartialFragment {
  readonly number: number
  readonly size: number
  readonly had: number
  readonly bytes: Uint8Array
}

const nothing = /* @__PURE__ */ new Uint8Array(0)

/**
 * What has come with one more part; the same if it is not the next one. Memory: at most twice what has come.
 *
 * @throws DecodeError when the whole would be too large.
 */
export function withPart(known: PartialFragment | undefined, part: Part, limits: MemoryLimits): PartialFragment {
  const { number, size, from, bytes } = part
  const sizeMax = limits.sizeMax ?? sizeMaxDefault
  if (size > sizeMax) throw new DecodeError('limit', 0, `at most ${sizeMax} bytes`, size)
  limits.memory?.take(size)
  const before = known?.number === number && known.size === size ? known : { number, size, had: 0, bytes: nothing }
  const had = from + bytes.length
  if (from !== before.had || bytes.length === 0 || had > size) return before
  let room = before.bytes
  if (had > room.length) {
    room = new Uint8Array(Math.min(size, Math.max(had, 2 * room.length)))
    room.set(before.bytes)
  }
  room.set(bytes, from)
  return { number, size, had, bytes: room }
}
