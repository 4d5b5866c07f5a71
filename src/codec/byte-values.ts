/**
 * Helpers for `Uint8Array` values, which are copied when they enter a replica.
 *
 * Typed arrays cannot be frozen. A view returns the state's own array, so callers must not modify it.
 */
import { toBase64Url } from './base64url'

/** Unlike `instanceof`, this also accepts a `Uint8Array` or `Buffer` of another realm. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

/**
 * Copies bytes into a plain `Uint8Array` that `JSON.stringify` writes as base64url. All empty copies are one object.
 */
export function copyBytes(of: Uint8Array): Uint8Array {
  return of.length === 0 ? noBytes : withJson(new Uint8Array(of))
}

const withJson = (of: Uint8Array): Uint8Array => Object.defineProperty(of, 'toJSON', asJson)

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
const noBytes = /* @__PURE__ */ withJson(new Uint8Array(0))
