/**
 * Bytes among plain values: a `Uint8Array`, copied where it enters, and its form in JSON.
 *
 * Typed arrays cannot be frozen. A view hands out the array of the state, which is only to be read.
 */
import { toBase64Url } from './base64url'

/** Whether a value is a `Uint8Array`. A `Buffer` is one, and so is one of another realm. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

/**
 * A plain `Uint8Array` on memory of its own, which `JSON.stringify` writes as text. Where there are no bytes it is
 * always the same.
 */
export function copyBytes(of: Uint8Array): Uint8Array {
  return of.length === 0 ? noBytes : withJson(new Uint8Array(of))
}

const withJson = (of: Uint8Array): Uint8Array => Object.defineProperty(of, 'toJSON', asJson)

/** Whether two arrays hold the same bytes. */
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
 * Returns a part of some bytes, to be read only. A view would give a small array memory of its own, which costs more
 * than a copy.
 */
export function partOfBytes(bytes: Uint8Array, start: number, end?: number): Uint8Array {
  return bytes.length > 64 ? bytes.subarray(start, end) : bytes.slice(start, end)
}

/** The form of bytes in JSON. */
export interface JsonBytes {
  readonly $bytes: string
}

/** The bytes as base64url in a record of their own. */
export function jsonOfBytes(of: Uint8Array): JsonBytes {
  return { $bytes: toBase64Url(of) }
}

/** The JSON of values from outside. Bytes have one form in it, whoever made them. */
export function jsonText(value: unknown): string | undefined {
  return JSON.stringify(value, function (this: Readonly<Record<string, unknown>>, key, part: unknown) {
    // A `Buffer` has become something else by now.
    const whole = this[key]
    return isBytes(whole) ? jsonOfBytes(whole) : part
  })
}

const asJson: PropertyDescriptor & ThisType<Uint8Array> = {
  value() {
    return jsonOfBytes(this)
  },
}

/** Each takes some 250 bytes of memory, and two in a message. */
const noBytes = /* @__PURE__ */ withJson(new Uint8Array(0))
