/** Constants and helpers that the byte writer and the byte reader share. */
import { sharedPrefixMax } from './format'

/**
 * The header byte of an empty dot store (a list of writes, sorted by id). No entry starts with this byte, because its
 * two bits for the timestamp mode hold the unused value 3.
 */
export const noDots = 0x18
/**
 * Another unused header byte. It announces a dot store that records the edits and deletions of a row
 * (`types/row-marks.ts`).
 */
export const extended = 0x19
/** The tag of an absent optional value. */
export const noValue = 11
/** Columns and text of at least this many bytes are compressed. */
export const packMin = 64
/** The smallest integers that are written in two bytes, in three bytes, and as a varint. */
export const shortMin = 112
export const mediumMin = shortMin + 0x10000
export const longMin = mediumMin + 0x1000000

/** Maps 0, -1, 1, -2 … to 0, 1, 2, 3 …; exact up to a magnitude of 2^52. */
export function zigzag(n: number): number {
  return n < 0 ? -2 * n - 1 : 2 * n
}

/** The inverse of {@link zigzag}. */
export function unzigzag(n: number): number {
  return n % 2 === 0 ? n / 2 : -(n + 1) / 2
}

/** Returns the length of the common prefix, up to 127 code units. It never splits a surrogate pair. */
export function sharedPrefix(a: string, b: string): number {
  const most = Math.min(a.length, b.length, sharedPrefixMax)
  let shared = 0
  while (shared < most && a.charCodeAt(shared) === b.charCodeAt(shared)) shared++
  return shared > 0 && (a.charCodeAt(shared - 1) & 0xfc00) === 0xd800 ? shared - 1 : shared
}
