/**
 * The bytes of a long fragment are split into *parts*, so that a single large value does not block other messages.
 *
 * The first part is sent alone, because the connection replaces it with the whole fragment for earlier releases. The
 * rest follow when the peer reports progress. Parts are used on reliable connections only.
 */

import { DecodeError } from '../../../codec/decode-error'
import { type MemoryLimits, sizeMaxDefault } from '../../../codec/format'
import { noBytes } from '../item-size'
import type { MessageOf } from '../sync-message'

export type Fragment = MessageOf<'fragment'>
export type Part = MessageOf<'part'>

/** A longer fragment is sent in parts of this size. */
const partBytesMax = 128 * 1024
/** The limit on parts in flight. It is low, so that other messages wait little on a slow connection. */
const inFlightMax = 4

/** The progress of a fragment that is sent in parts. */
export interface Sending {
  readonly fragment: Fragment
  readonly partBytes: number
  readonly sent: number
}

/** Returns the first part and the progress after it, or undefined if the fragment is sent whole. */
export function partsOf(fragment: Fragment, messageBytes: number): readonly [Part, Sending] | undefined {
  const partBytes = Math.min(partBytesMax, messageBytes)
  const { length } = fragment.bytes
  // No peer accepts more than `sizeMaxDefault`. Left whole, the message is dropped and reported to the application.
  if (length <= partBytes || length > sizeMaxDefault) return undefined
  return [partOf(fragment, 0, partBytes), { fragment, partBytes, sent: partBytes }]
}

function partOf(fragment: Fragment, from: number, partBytes: number): Part {
  const { bytes } = fragment
  return {
    ...fragment,
    kind: 'part',
    // With many writers, the head is as long as a part.
    head: from === 0 ? fragment.head : undefined,
    from,
    size: bytes.length,
    bytes: bytes.subarray(from, from + partBytes),
    whole: bytes,
  }
}

/** Returns the parts to send once the peer has `had` bytes, and the progress after them. */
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

/**
 * Appends a part, or ignores it if it is out of order. Allocates at most twice the bytes received.
 *
 * @throws DecodeError when the whole would be too large.
 */
export function withPart(known: PartialFragment | undefined, part: Part, limits: MemoryLimits): PartialFragment {
  const { number, size, from, bytes } = part
  const sizeMax = limits.sizeMax ?? sizeMaxDefault
  if (size > sizeMax) throw new DecodeError('limit', 0, `at most ${sizeMax} bytes`, size)
  limits.memory?.take(size)
  const before = known?.number === number && known.size === size ? known : { number, size, had: 0, bytes: noBytes }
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
