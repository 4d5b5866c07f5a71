/** The sender's side of resuming: it sends the number of a block that the peer has kept, instead of its bytes. */

import { putUint32, uint32At } from '../../../codec/checksum'
import { DecodeError } from '../../../codec/format'
import { blockEnd, blockHash, hashBytes, offerHeaderBytes, sliceBytes } from './blocks'
import { type Holder, overheadBytes, type ResumeBudget } from './resume-budget'

/** A message that is being sent. */
export interface Cursor {
  readonly bytes: Uint8Array
  offset: number
  /** The end of a block. The bytes before it need no further look-up. */
  newUpTo: number
}

export interface Piece {
  readonly kind: 'piece' | 'copy'
  readonly bytes: Uint8Array
}

const keyAt = (bytes: Uint8Array, at: number): string => String.fromCharCode(...bytes.subarray(at, at + hashBytes))

export class OfferedBlocks implements Holder {
  /** The numbers of the peer's blocks by their hash. Each can be used once. */
  #numbers: Map<string, number[]> | undefined
  #salt!: Uint8Array
  readonly #budget: ResumeBudget

  constructor(budget: ResumeBudget) {
    this.#budget = budget
  }

  /** Handles a `kept` frame. Throws `DecodeError`. */
  add(body: Uint8Array): void {
    const count = (body.length - offerHeaderBytes) / hashBytes
    if (!Number.isInteger(count) || count < 1) throw new DecodeError('malformed', 0, 'hashes of blocks', body.length)
    const first = uint32At(body, hashBytes)
    this.#salt = new Uint8Array(body.subarray(0, hashBytes))
    this.#numbers ??= new Map()
    for (let i = 0; i < count; i++) {
      const key = keyAt(body, offerHeaderBytes + i * hashBytes)
      const same = this.#numbers.get(key)
      if (same) same.push(first + i)
      else this.#numbers.set(key, [first + i])
    }
    this.#budget.add(this, count * overheadBytes)
  }

  drop(): void {
    this.#numbers = undefined
    this.#budget.release(this)
  }

  /** Returns the next piece of a message, and advances its cursor. */
  takePiece(cursor: Cursor, bytesMax: number): Piece {
    const { bytes, offset } = cursor
    let end = Math.min(bytes.length, offset + bytesMax)
    if (this.#numbers?.size) {
      const numbers = this.#takeKnown(cursor, Math.ceil(bytesMax / 8))
      if (numbers.length > 0) return { kind: 'copy', bytes: numbers }
      end = Math.min(end, cursor.newUpTo)
    }
    cursor.offset = end
    return { kind: 'piece', bytes: bytes.subarray(offset, end) }
  }

  /** Advances a cursor past the blocks that the peer has, and returns their encoded numbers. */
  #takeKnown(cursor: Cursor, countMax: number): Uint8Array {
    const { bytes } = cursor
    const found: number[] = []
    // The offer may have arrived after the first pieces had left.
    while (cursor.newUpTo < cursor.offset) cursor.newUpTo = blockEnd(bytes, cursor.newUpTo)
    const takeUpTo = (end: number): boolean => {
      if (end > cursor.newUpTo || found.length >= countMax) return false
      const key = keyAt(blockHash(bytes.subarray(cursor.offset, end), this.#salt), 0)
      const same = this.#numbers?.get(key)
      if (same === undefined) return false
      found.push(same.pop() as number)
      if (same.length === 0) this.#numbers?.delete(key)
      cursor.offset = end
      return true
    }
    while (cursor.offset === cursor.newUpTo && cursor.offset < bytes.length && found.length < countMax) {
      cursor.newUpTo = blockEnd(bytes, cursor.offset)
      let isKnown = takeUpTo(cursor.newUpTo) || takeUpTo(cursor.offset + sliceBytes)
      while (isKnown) isKnown = takeUpTo(cursor.offset + sliceBytes)
    }
    const encoded = new Uint8Array(4 * found.length)
    for (const [i, number] of found.entries()) putUint32(encoded, 4 * i, number)
    return encoded
  }
}
