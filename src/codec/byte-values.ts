/**
 * Helpers for `Uint8Array` values: base64url, copying, comparison and JSON.
 *
 * Bytes are copied when they enter a replica, but cannot be frozen. `read-only.ts` keeps readers away from them.
 */

import { decodeUtf8 } from './utf8'

// Base64url without padding (RFC 4648, section 5), which is safe in cookies, headers and links.
//
// Decoding rejects stray bits in the last character, so each byte sequence has exactly one text. No built-in function
// for this exists on all platforms.

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'

export function toBase64Url(bytes: Uint8Array): string {
  const text = new Uint8Array(Math.ceil((bytes.length * 4) / 3))
  let at = 0
  for (let i = 0; i < bytes.length; i += 3) {
    // Bytes past the end read as undefined, which the bit operators treat as 0.
    const bits = ((bytes[i] as number) << 16) | ((bytes[i + 1] as number) << 8) | (bytes[i + 2] as number)
    for (let shift = 18; shift >= 0 && at < text.length; shift -= 6)
      text[at++] = alphabet.charCodeAt((bits >> shift) & 63)
  }
  return decodeUtf8(text)
}

/** Returns undefined if the text is not canonical base64url. */
export function fromBase64Url(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array(Math.floor((text.length * 3) / 4))
  let bits = 0
  let bitCount = 0
  let at = 0
  for (let i = 0; i < text.length; i++) {
    const value = alphabet.indexOf(text.charAt(i))
    if (value < 0) return undefined
    bits = ((bits << 6) | value) & 0xffff
    bitCount += 6
    if (bitCount < 8) continue
    bitCount -= 8
    bytes[at++] = bits >> bitCount
  }
  // The remaining bits must be zero, and fewer than one character.
  const isCanonical = bitCount < 6 && (bits & ((1 << bitCount) - 1)) === 0
  return isCanonical ? bytes : undefined
}

/** Unlike `instanceof`, this also accepts a `Uint8Array` or `Buffer` of another realm. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

/**
 * Copies bytes into a plain `Uint8Array` that `JSON.stringify` writes as base64url. All empty copies are one object.
 */
export function copyBytes(of: Uint8Array): Uint8Array {
  return of.length === 0 ? noBytes : ownBytes(of)
}

/** Like `copyBytes`, but always returns a new array. */
export const ownBytes = (of: ArrayLike<number>): Uint8Array =>
  Object.defineProperty(new Uint8Array(of), 'toJSON', asJson)

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  let at = a.length === b.length ? 0 : -1
  while (at >= 0 && at < a.length && a[at] === b[at]) at++
  return at === a.length
}

/** Returns a new array with the bytes of all parts. */
export function concatBytes(parts: readonly ArrayLike<number>[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

/**
 * Returns a read-only range of bytes. For a small array, `subarray` allocates a buffer, which costs more than a copy.
 */
export function partOfBytes(bytes: Uint8Array, start: number, end?: number): Uint8Array {
  return bytes.length > 64 ? bytes.subarray(start, end) : bytes.slice(start, end)
}

/** The form of bytes in JSON. */
export interface JsonBytes {
  readonly $bytes: string
}

export function jsonOfBytes(of: Uint8Array): JsonBytes {
  return { $bytes: toBase64Url(of) }
}

/** Like `JSON.stringify`, but writes every `Uint8Array` and `Buffer` as `{ $bytes }`. */
export function jsonText(value: unknown): string | undefined {
  return JSON.stringify(value, function (this: Readonly<Record<string, unknown>>, key, part: unknown) {
    // `part` is the result of `toJSON`, which has already converted a `Buffer`.
    const whole = this[key]
    return isBytes(whole) ? jsonOfBytes(whole) : part
  })
}

const asJson: PropertyDescriptor & ThisType<Uint8Array> = {
  value() {
    return jsonOfBytes(this)
  },
}

/** Shared, because an empty array takes two bytes in a message but about 250 in memory. */
const noBytes = /* @__PURE__ */ Object.freeze(/* @__PURE__ */ ownBytes([]))
