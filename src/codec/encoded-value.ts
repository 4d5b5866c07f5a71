/** Finds the end of an encoded value without building it. `value-reader.ts` has the tags, and validates the content. */

import type { ByteReader } from './byte-reader'
import { DecodeError } from './format'

/** Deeper than any `depthMax` that makes sense, and far from the end of the stack. */
const nestingMax = 1024

/** A value that has not been decoded. */
export interface EncodedValue {
  readonly bytes: Uint8Array
  /** Its `sizeOfValue`, or less if its keys share prefixes that are not ASCII. */
  readonly size: number
}

/** Throws `DecodeError`. */
export function readEncodedValue(reader: ByteReader): EncodedValue {
  let size = 0
  const bytes = reader.skip(rest => {
    const found = measure(rest)
    size = found.size
    return found.length
  })
  return { bytes, size }
}

function measure(bytes: Uint8Array): { readonly length: number; readonly size: number } {
  let at = 0
  let total = 0

  function skip(size: number): void {
    if (size > bytes.length - at) throw new DecodeError('truncated', at, `${size} more bytes of a value`, 'the end')
    at += size
  }

  function content(size: number): void {
    skip(size)
    total += size
  }

  function byte(): number {
    skip(1)
    return bytes[at - 1] as number
  }

  function uint(): number {
    let n = 0
    for (let i = 0, scale = 1; i < 8; i++, scale *= 128) {
      const next = byte()
      n += (next & 0x7f) * scale
      if (next < 0x80) return n
    }
    throw new DecodeError('malformed', at, 'a varint of at most 8 bytes', 'a longer one')
  }

  function key(): void {
    const head = byte()
    total += head === 1 ? 1 + uint() : head >> 4
    content(head === 1 ? uint() : head & 15)
  }

  function items(hasKeys: boolean, depth: number): void {
    if (depth > nestingMax) throw new DecodeError('limit', at, `nesting of at most ${nestingMax} levels`, 'more')
    for (let left = uint(); left > 0; left--) {
      if (hasKeys) key()
      value(depth)
    }
  }

  function value(depth: number): void {
    const tag = byte()
    total++
    if (tag >= 128) content(tag - 128)
    else if (tag === 3 || tag === 4) uint()
    else if (tag === 5) skip(8)
    else if (tag === 6 || tag === 12) content(uint())
    else if (tag === 7 || tag === 8) items(tag === 8, depth + 1)
    else if (tag === 9) skip(2)
    else if (tag === 10) skip(3)
    else if (tag === 13) {
      skip(1)
      uint()
    } else if (tag > 2 && tag < 16) throw new DecodeError('malformed', at, 'the tag of a value', tag)
  }

  value(0)
  return { length: at, size: total }
}
