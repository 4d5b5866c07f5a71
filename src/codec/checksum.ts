/**
 * Checksums of bytes, and big-endian 32-bit integers.
 *
 * A checksum detects corruption, not attacks. Against those, authenticate connections or sign messages.
 */
import type { Steps } from '../core/base/steps'
import { mix } from '../core/collections/key'

/** A 32-bit hash of `bytes[start … end)`; each seed is an independent function. O(length). */
export function checksum(bytes: Uint8Array, start: number, end: number, seed: number): number {
  return mix(absorbed(bytes, start, end, mix(seed ^ (end - start)))) >>> 0
}

/** Another hash than `checksum`, of the bytes from `start` on. It reads words, so it is faster for long inputs. */
export function wordChecksum(bytes: Uint8Array, start: number, seed: number): number {
  const { buffer, byteOffset, length } = bytes
  const end = length - ((length - start) % 4)
  return checksum(bytes, end, length, absorbedWords(new DataView(buffer, byteOffset, end), start, end, seed ^ length))
}

/** A loop that has its own function, and only 32-bit integers, is compiled early and stays so. */
function absorbedWords(words: DataView, start: number, end: number, before: number): number {
  let hash = before
  for (let at = start; at < end; at += 4) {
    const word = Math.imul(words.getInt32(at, true), 0x1b873593)
    hash = Math.imul(hash ^ word ^ (word >>> 15), 0xcc9e2d51)
    hash = (hash << 13) | (hash >>> 19)
  }
  return hash
}

const stepBytes = 16_384

/** Computes the `checksum` of all bytes. */
export function* checksumInSteps(bytes: Uint8Array, seed: number): Steps<number> {
  let hash = mix(seed ^ bytes.length)
  for (let at = 0; at < bytes.length; at += stepBytes) {
    hash = absorbed(bytes, at, Math.min(at + stepBytes, bytes.length), hash)
    yield stepBytes / 32
  }
  return mix(hash) >>> 0
}

function absorbed(bytes: Uint8Array, start: number, end: number, before: number): number {
  let hash = before
  for (let i = start; i < end; i++) {
    // One multiplication and rotation a byte: the step of MurmurHash3, at byte instead of word granularity.
    hash = Math.imul(hash ^ (bytes[i] as number), 0xcc9e2d51)
    hash = (hash << 13) | (hash >>> 19)
  }
  return hash
}

// These avoid `DataView`, because creating one takes longer than the rest of a small message.

/** Writes a big-endian 32-bit integer. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24
  bytes[at + 1] = value >> 16
  bytes[at + 2] = value >> 8
  bytes[at + 3] = value
}

/** Reads a big-endian 32-bit integer. */
export function uint32At(bytes: Uint8Array, at: number): number {
  const high = (bytes[at] as number) * 256 + (bytes[at + 1] as number)
  return (high * 256 + (bytes[at + 2] as number)) * 256 + (bytes[at + 3] as number)
}
