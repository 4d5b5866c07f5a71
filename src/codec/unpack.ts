/**
 * Decompresses untrusted input in the format of `pack.ts`.
 *
 * It is tuned for the first call, before the JIT has compiled it. A code takes one table lookup, a match takes two
 * reads, and `copyWithin` does long copies. Bits are read highest first, so a symbol's table entries are adjacent.
 */
import {
  allSymbols,
  codeBits,
  distanceSplit,
  extraBits,
  lengthSplit,
  literals,
  mainSymbols,
  matchMin,
  packed,
  repeat,
  repeatMin,
  tableOffsets,
  tableSize,
} from './pack-format'

type Fail = (expected: string, got: unknown) => never

/**
 * The largest expansion per input byte. A match of 258 bytes takes at least 7 bits, so 8 bits yield at most 294.9
 * bytes.
 */
const expansionMax = 295

/** Matches up to this length are copied byte by byte. */
const byHandMax = 24
/** From this size on, it pays to decode two literals per lookup. */
const pairsMin = 4096

/** Larger buffers are not reused. */
const reusedMax = 256 * 1024

/** Reuses one scratch buffer, because touching fresh memory takes as long as decompressing. */
function scratchBuffer(): (size: number) => Uint8Array {
  let buffer = new Uint8Array(0)
  return size => {
    if (size > reusedMax) return new Uint8Array(size)
    if (size > buffer.length) buffer = new Uint8Array(Math.min(2 * size, reusedMax))
    return buffer.subarray(0, size)
  }
}

const inputMemory = /* @__PURE__ */ scratchBuffer()
const outputMemory = /* @__PURE__ */ scratchBuffer()

/**
 * Decompresses `bytes[start, end)`, or calls `fail`. The result is valid until the next call. O(size).
 *
 * Output is allocated only after its size is known to be within `sizeMax` and 295 times the input. Any valid
 * compression is accepted, not only the one that `pack` would choose.
 */
export function unpack(bytes: Uint8Array, start: number, end: number, sizeMax: number, fail: Fail): Uint8Array {
  const count = end - start
  // Pad with zeros: a match that starts in the last bit reads up to 7 bytes past the end.
  const padded = inputMemory(count + 8)
  padded.set(bytes.subarray(start, end))
  padded.fill(0, count)
  const input = new DataView(padded.buffer)
  const head = input.getInt32(0)
  const isStored = padded[0] === 0
  const size = isStored ? count - 1 : head - packed
  const most = isStored ? sizeMax : Math.min(sizeMax, packed - 1, expansionMax * count)
  if (size < 0 || size > most) fail(`a size up to ${most}`, size)
  if (isStored) return padded.subarray(1, count)
  const codes = new Uint8Array(allSymbols)
  const bit = readCodes(input, 8 * count, codes, fail)
  const table = tableOf(codes, fail)
  const out = outputMemory(size)
  const left = 8 * count - copy(input, bit, 8 * count, table, out, fail)
  // The last byte may have bits left, all 0.
  if (left < 0 || left > 7 || (padded[count - 1] as number) & ((1 << left) - 1)) fail('no more bits', left)
  return out
}

/**
 * Fills `out` and returns the next bit offset. Each read loads 32 bits at a byte boundary, so at least 25 are usable.
 */
function copy(input: DataView, start: number, limit: number, table: Int32Array, out: Uint8Array, fail: Fail): number {
  const size = out.length
  const pairs = size < pairsMin ? undefined : pairsOf(table)
  let bit = start
  for (let at = 0; at < size; ) {
    // Decodes up to 4 literals per read. Extra bytes written here are overwritten later.
    while (pairs !== undefined && at < size - 3 && bit <= limit) {
      const ahead = input.getInt32(bit >> 3) << (bit & 7)
      const first = pairs[ahead >>> (32 - codeBits)] as number
      if (first === 0) break
      out[at] = first >> 8
      out[at + 1] = first >> 16
      at += (first >> 4) & 3
      const second = pairs[(ahead << (first & 15)) >>> (32 - codeBits)] as number
      out[at] = second >> 8
      out[at + 1] = second >> 16
      at += (second >> 4) & 3
      bit += (first & 15) + (second & 15)
    }
    if (bit > limit) fail('more bits', at)
    // The literals may have been all that was left.
    if (at === size) break
    let ahead = input.getInt32(bit >> 3) << (bit & 7)
    const entry = table[ahead >>> (32 - codeBits)] as number
    const used = entry & 15
    const value = entry >> 9
    if (value < literals) {
      bit += used
      out[at++] = value
      continue
    }
    ahead <<= used
    const extra = (entry >> 4) & 31
    // Shift in two steps, because JavaScript treats a shift by 32 as a shift by 0.
    const stop = at + value - literals + ((ahead >>> 1) >>> (31 - extra))
    const distance = table[((ahead << extra) >>> (32 - codeBits)) + tableSize] as number
    bit += used + extra + (distance & 15)
    const more = (distance >> 4) & 31
    const from = at - (distance >>> 9) - (((input.getInt32(bit >> 3) << (bit & 7)) >>> 1) >>> (31 - more))
    bit += more
    if (from < 0 || stop > size) fail('a match of earlier bytes', from)
    // For a few bytes, a loop is faster than calling `copyWithin`.
    if (stop - at <= byHandMax) for (let next = from; at < stop; at++) out[at] = out[next++] as number
    // A match may overlap its own output. Each copy then doubles the available bytes.
    while (at < stop) {
      const count = Math.min(stop - at, at - from)
      out.copyWithin(at, from, from + count)
      at += count
    }
  }
  return bit
}

/**
 * Builds a table that decodes up to two literals at once. From the lowest bit, an entry has the bits consumed (4 bits),
 * the number of literals (4), and the literals (8 each). It is 0 if the next symbol is not a literal.
 */
function pairsOf(table: Int32Array): Int32Array {
  const pairs = new Int32Array(tableSize)
  for (let index = 0; index < tableSize; index++) {
    const first = table[index] as number
    if (first >> 9 >= literals) continue
    const used = first & 15
    const second = table[(index << used) & (tableSize - 1)] as number
    const both = used + (second & 15)
    const isPair = second >> 9 < literals && both <= codeBits
    pairs[index] = ((first >> 9) << 8) | (isPair ? ((second >> 9) << 16) | 32 | both : 16 | used)
  }
  return pairs
}

/** Reads the lengths of both codes, and returns the next bit offset. */
function readCodes(input: DataView, limit: number, codes: Uint8Array, fail: Fail): number {
  let bit = 32
  for (let at = 0, last = 0; at < allSymbols; ) {
    const byte = (input.getInt32(bit >> 3) << (bit & 7)) >>> 24
    const isRepeat = byte >= repeat
    if (!isRepeat) last = byte >> 4
    const end = at + (isRepeat ? byte - repeat + repeatMin : 1)
    bit += isRepeat ? 8 : 4
    if (bit > limit || end > allSymbols) fail('code lengths', end)
    codes.fill(last, at, end)
    at = end
  }
  return bit
}

/**
 * Builds the 10-bit lookup tables of the main code and then the distance code. From the lowest bit, an entry has the
 * code length (4 bits), the number of extra bits (5), and the base value. Match lengths are offset by 256. Both codes
 * must be complete, so each has at least two symbols.
 */
function tableOf(codes: Uint8Array, fail: Fail): Int32Array {
  const offsets = tableOffsets(codes)
  if (offsets[allSymbols] !== tableSize || offsets[allSymbols + 1] !== tableSize) fail('complete codes', codes)
  const table = new Int32Array(2 * tableSize)
  codes.forEach((length, symbol) => {
    if (length === 0) return
    const isMain = symbol < mainSymbols
    const split = isMain ? lengthSplit : distanceSplit
    const n = symbol - (isMain ? literals : mainSymbols)
    const extra = extraBits(n, split)
    const least = n < 0 ? symbol : ((n - (extra << split)) << extra) + (isMain ? literals + matchMin : 1)
    const index = (offsets[symbol] as number) + (isMain ? 0 : tableSize)
    table.fill((least << 9) | (extra << 4) | length, index, index + (tableSize >> length))
  })
  return table
}
