/**
 * Writes plain values, keys and text as bytes into a buffer that grows.
 */
import { longMin, mediumMin, sharedPrefix, shortMin, zigzag } from './byte-format'
import { isBytes } from './byte-values'
import { byHandMax, encodeUtf8, putUtf8, utf8Length } from './utf8'
import { isDate, type Json } from './value'

/** A growing buffer whose first `length` bytes are in use. */
export interface ByteOutput {
  bytes: Uint8Array
  length: number
  /** The offset of the first `Uint8Array` or `Date` that `Writer.markBytes` has not covered yet, or -1. */
  bytesAt: number
  /** True once a date is written. `markBytes` then inserts the marker for dates. */
  hasDate?: true
}

export function reserve(of: ByteOutput, more: number): void {
  if (of.length + more <= of.bytes.length) return
  const grown = new Uint8Array(Math.max(2 * of.bytes.length, of.length + more))
  grown.set(of.bytes)
  of.bytes = grown
}

/** Writes the low 8 bits of a number. */
export function byte(of: ByteOutput, value: number): void {
  if (of.length === of.bytes.length) reserve(of, 1)
  of.bytes[of.length++] = value
}

/** Writes a varint. */
export function uint(of: ByteOutput, n: number): void {
  let rest = n
  while (rest > 0x7f) {
    byte(of, rest | 0x80)
    rest = Math.floor(rest / 128)
  }
  byte(of, rest)
}

/** Writes well-formed text without its length. `size` is an upper bound on its bytes. */
export function writeUtf8(of: ByteOutput, text: string, size = 3 * text.length): void {
  if (text.length > byHandMax) {
    writeBytes(of, encodeUtf8(text))
    return
  }
  reserve(of, size)
  of.length = putUtf8(of.bytes, of.length, text)
}

export function writeBytes(of: ByteOutput, bytes: Uint8Array): void {
  reserve(of, bytes.length)
  of.bytes.set(bytes, of.length)
  of.length += bytes.length
}

export function varintLength(n: number): number {
  let length = 1
  for (let rest = n; rest > 0x7f; rest = Math.floor(rest / 128)) length++
  return length
}

/**
 * Tags: 0 null, 1 false, 2 true, 3 integer, 4 negative integer, 5 float, 6 text, 7 array, 8 object, 9 integer in 2
 * bytes, 10 in 3 bytes, 11 absent, 12 bytes, 13 date, 16 + n small integer, 128 + n short text.
 */
export function writeValue(to: ByteOutput, of: unknown): void {
  if (of === null) byte(to, 0)
  else if (typeof of === 'boolean') byte(to, of ? 2 : 1)
  else if (typeof of === 'number') writeNumber(to, of)
  else if (typeof of === 'string' && of.length > byHandMax) {
    const bytes = encodeUtf8(of)
    byte(to, 6)
    uint(to, bytes.length)
    writeBytes(to, bytes)
  } else if (typeof of === 'string') {
    const size = utf8Length(of)
    if (size < 128) byte(to, 128 + size)
    else {
      byte(to, 6)
      uint(to, size)
    }
    writeUtf8(to, of, size)
  } else if (Array.isArray(of)) {
    byte(to, 7)
    uint(to, of.length)
    for (const item of of as Json[]) writeValue(to, item)
  } else if (isBytes(of)) {
    if (to.bytesAt < 0) to.bytesAt = to.length
    byte(to, 12)
    uint(to, of.length)
    writeBytes(to, of)
  } else {
    const record = of as Record<string, Json>
    const keys = Object.keys(record).sort()
    // A date has no keys, so most records skip the slower check.
    if (keys.length === 0 && isDate(of)) {
      if (to.bytesAt < 0) to.bytesAt = to.length
      to.hasDate = true
      byte(to, 13)
      // The time is split, because twice the largest time is not a safe integer.
      byte(to, +of)
      uint(to, zigzag(Math.floor(+of / 256)))
      return
    }
    byte(to, 8)
    uint(to, keys.length)
    keys.forEach((name, i) => {
      writeKey(to, name, keys[i - 1])
      writeValue(to, record[name])
    })
  }
}

function writeNumber(to: ByteOutput, n: number): void {
  if (!Number.isSafeInteger(n)) {
    byte(to, 5)
    reserve(to, 8)
    new DataView(to.bytes.buffer).setFloat64(to.length, n)
    to.length += 8
  } else if (n >= 0 && n < shortMin) byte(to, 16 + n)
  else if (n >= shortMin && n < mediumMin) {
    const rest = n - shortMin
    byte(to, 9)
    byte(to, rest >> 8)
    byte(to, rest)
  } else if (n >= mediumMin && n < longMin) {
    const rest = n - mediumMin
    byte(to, 10)
    byte(to, rest >> 16)
    byte(to, rest >> 8)
    byte(to, rest)
  } else {
    byte(to, n < 0 ? 4 : 3)
    uint(to, n < 0 ? -1 - n : n)
  }
}

/** Writes a key, omitting the prefix that it shares with the previous key. */
export function writeKey(to: ByteOutput, of: unknown, previous: unknown): void {
  if (typeof of !== 'string') {
    byte(to, 0)
    writeValue(to, of)
    return
  }
  const shared = typeof previous === 'string' ? sharedPrefix(previous, of) : 0
  const rest = shared === 0 ? of : of.slice(shared)
  const size = utf8Length(rest)
  if (shared < 15 && size < 16) byte(to, 16 + 16 * shared + size)
  else {
    byte(to, 1)
    uint(to, shared)
    uint(to, size)
  }
  writeUtf8(to, rest)
}
