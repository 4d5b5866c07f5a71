/**
 * Hashes of bytes: a checksum for envelopes and the links of change chains.
 *
 * They find corruption and accidents, not attacks; authenticate connections or sign messages against those.
 */
import { mix } from '../core/collections/key'

/** A 32-bit hash of `bytes[start … end)`; each seed is an independent function. O(length). */
export function checksum(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = mix(seed ^ (end - start))
  for (let i = start; i < end; i++) {
    // One multiplication and rotation a byte: the step of MurmurHash3, at byte instead of word granularity.
    hash = Math.imul(hash ^ (bytes[i] as number), 0xcc9e2d51)
    hash = (hash << 13) | (hash >>> 19)
  }
  return mix(hash) >>> 0
}

// 32-bit numbers in bytes, the large end first, as frames and checksums have them.
//
// By hand, since making a view of an array takes longer than all the rest of a small message.

/** Writes a number in place. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let i = 0; i < 4; i++) bytes[at + i] = value >> (24 - 8 * i)
}

/** Reads a number from its place. */
export function uint32At(bytes: Uint8Array, at: number): number {
  let value = 0
  for (let i = 0; i < 4; i++) value = value * 256 + (bytes[at + i] as number)
  return value
}
