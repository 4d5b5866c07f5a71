/**
 * Checksums of bytes, and big-endian 32-bit integers.
 *
 * A checksum detects corruption, not attacks. Against those, authenticate connections or sign messages.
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

// These avoid `DataView`, because creating one takes longer than the rest of a small message.

/** Writes a big-endian 32-bit integer. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let i = 0; i < 4; i++) bytes[at + i] = value >> (24 - 8 * i)
}

/** Reads a big-endian 32-bit integer. */
export function uint32At(bytes: Uint8Array, at: number): number {
  let value = 0
  for (let i = 0; i < 4; i++) value = value * 256 + (bytes[at + i] as number)
  return value
}
