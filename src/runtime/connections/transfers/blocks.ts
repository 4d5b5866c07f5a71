/**
 * Cuts a message into blocks at positions that its content determines, so that an insertion changes only the blocks
 * around it (content-defined chunking; Muthitacharoen, Chen & Mazières, SOSP 2001). Both ends must cut and hash alike.
 */

import { checksum, putUint32, uint32At } from '../../../codec/checksum'
import { mix } from '../../../core/collections/key'

export const hashBytes = 8
/** A `kept` frame starts with the salt, and the number of its first block. The hashes follow. */
export const offerHeaderBytes: number = hashBytes + 4

/** The start of a message names sessions and positions, which change. Its blocks are short, so that little is lost. */
const headBytes = 192
const headSizes = { least: 32, most: 256, zeroBits: 5 }
const bodySizes = { least: 1024, most: 8192, zeroBits: 11 }
/**
 * The last block of a message is also offered in slices of this size. A break may have cut it short, and a call ends
 * with its remaining time. Otherwise a line that breaks within each attempt at that block would never pass it.
 */
export const sliceBytes = 512
/** The rolling hash depends on this many bytes. */
const rollingBytes = 32
const byteHashes = /* @__PURE__ */ Int32Array.from({ length: 256 }, (_, byte) => mix(byte + 1))

/** Returns the end of the block that begins at `start`. */
export function blockEnd(bytes: Uint8Array, start: number): number {
  const { least, most, zeroBits } = start < headBytes ? headSizes : bodySizes
  const end = Math.min(bytes.length, start + most)
  let hash = 0
  for (let at = start + least - rollingBytes; at < end; at++) {
    hash = ((hash << 1) + (byteHashes[bytes[at] as number] as number)) | 0
    if (hash >>> (32 - zeroBits) === 0 && at >= start + least) return at
  }
  return end
}

/** Returns 64 bits. The receiver draws the salt, so the authors of the data cannot choose blocks that collide. */
export function blockHash(block: Uint8Array, salt: Uint8Array): Uint8Array {
  const hash = new Uint8Array(hashBytes)
  for (const at of [0, 4]) putUint32(hash, at, checksum(block, 0, block.length, uint32At(salt, at) + at))
  return hash
}
