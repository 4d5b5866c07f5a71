/**
 * Compresses bytes with LZ77 and two canonical Huffman codes.
 *
 * docs/internals/codec.md describes the format. All arithmetic uses integers, so every engine produces the same output.
 */
import type { Packer } from './format'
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
  repeatMax,
  repeatMin,
  tableOffsets,
} from './pack-format'
import { greedyParse, hashChains, optimalParse, symbolOf } from './pack-match'
import { unpack } from './unpack'

/** Shorter input stays uncompressed, because the code lengths alone take about 50 bytes. */
const packedMin = 64
/** The number of match candidates in each pass. The first pass estimates the symbol costs for the second. */
const depths = [2, 16] as const
/** Longer input uses the greedy parse. The optimal one would block the thread for a third of a second per MB. */
const thoroughMax = 256 * 1024

/**
 * Quick mode compresses only in this range. Below it, building the codes costs more than a keystroke. Above it,
 * compression takes over 15 ms.
 */
const quickMin = 512
const quickMax = 1024 * 1024

/**
 * Compresses bytes, or stores them if that does not help. The result is at most one byte longer than the input. O(n).
 */
export function pack(bytes: Uint8Array, isQuick?: boolean): Uint8Array {
  const size = bytes.length
  const isStored = size < packedMin || size >= packed || (isQuick === true && (size < quickMin || size > quickMax))
  const small = isStored ? undefined : compress(bytes, isQuick === true || size > thoroughMax)
  if (small !== undefined) return small
  const stored = new Uint8Array(size + 1)
  stored.set(bytes, 1)
  return stored
}

/** Returns undefined if the result would not be shorter than the input. */
function compress(bytes: Uint8Array, isQuick: boolean): Uint8Array | undefined {
  const counts = new Int32Array(allSymbols)
  const symbols = symbolsOf(bytes, isQuick ? greedyParse(bytes) : cheapest(bytes), counts)
  return write(bytes.length, symbols, codesOf(counts))
}

/** Runs the optimal parse in two passes. */
function cheapest(bytes: Uint8Array): Int32Array {
  const before = hashChains(bytes)
  // The first estimate: actual byte frequencies, and equal frequencies for all lengths and distances.
  const counts = new Int32Array(allSymbols).fill((bytes.length >> 6) + 1, literals)
  for (const byte of bytes) (counts[byte] as number)++
  symbolsOf(bytes, optimalParse(bytes, before, codesOf(counts), depths[0]), counts.fill(0))
  return optimalParse(bytes, before, codesOf(counts), depths[1])
}

/** The lengths of both codes. */
function codesOf(counts: Int32Array): Uint8Array {
  const codes = new Uint8Array(allSymbols)
  codes.set(codeLengths(counts.subarray(0, mainSymbols)))
  codes.set(codeLengths(counts.subarray(mainSymbols)), mainSymbols)
  return codes
}

/** Returns the symbols of a parse, each in 9 bits below its extra bits, and counts how often each occurs. */
function symbolsOf(bytes: Uint8Array, steps: Int32Array, counts: Int32Array): readonly number[] {
  const symbols: number[] = []
  for (let at = 0; at < bytes.length; ) {
    const step = steps[at] as number
    const length = step & 511
    if (length > 1) addSymbol(symbols, counts, numberSymbol(literals, length - matchMin, lengthSplit))
    addSymbol(
      symbols,
      counts,
      length > 1 ? numberSymbol(mainSymbols, (step >>> 9) - 1, distanceSplit) : (bytes[at] as number),
    )
    at += length
  }
  return symbols
}

function addSymbol(symbols: number[], counts: Int32Array, symbol: number): void {
  symbols.push(symbol)
  ;(counts[symbol & 511] as number)++
}

function numberSymbol(base: number, n: number, split: number): number {
  const symbol = symbolOf(n, split)
  return base + symbol + ((n & ((1 << extraBits(symbol, split)) - 1)) << 9)
}

function write(size: number, symbols: readonly number[], codes: Uint8Array): Uint8Array | undefined {
  // Writes past the end are ignored. Such a result is too long, and is discarded below.
  const out = new Uint8Array(size)
  let length = 0
  let bitCount = 0
  let bits = 0
  const put = (value: number, count: number): void => {
    bits = (bits << count) | value
    for (bitCount += count; bitCount >= 8; ) {
      bitCount -= 8
      out[length++] = bits >> bitCount
    }
  }
  put((packed + size) >> 16, 16)
  put(size & 0xffff, 16)
  for (let at = 0; at < allSymbols; ) {
    const length = codes[at] as number
    put(length, 4)
    const start = ++at
    while (at - start < repeatMax && codes[at] === length) at++
    if (at - start < repeatMin) at = start
    else put(repeat + at - start - repeatMin, 8)
  }
  const offsets = tableOffsets(codes)
  for (let i = 0; i < symbols.length; i++) {
    const symbol = (symbols[i] as number) & 511
    const length = codes[symbol] as number
    put((offsets[symbol] as number) >> (codeBits - length), length)
    if (symbol < literals) continue
    const extra =
      symbol < mainSymbols ? extraBits(symbol - literals, lengthSplit) : extraBits(symbol - mainSymbols, distanceSplit)
    put((symbols[i] as number) >> 9, extra)
  }
  put(0, -bitCount & 7)
  return length < out.length ? out.slice(0, length) : undefined
}

// If a code is too long, this retries with a higher minimum weight for rare symbols. Package-merge would be optimal,
// but saves only a few bytes in 25,000.
//
// Source: Huffman, "A Method for the Construction of Minimum-Redundancy Codes" (1952).

/**
 * Returns the bit lengths of a complete Huffman code, at most 10, and 0 for unused symbols. Symbols 0 and 1 always get
 * a code.
 */
export function codeLengths(counts: Int32Array, floor = 1): Uint8Array {
  const size = counts.length
  // Leaves are numbered by symbol, inner nodes from `size` on. `waiting` has the nodes without a parent, lightest last.
  const weights = new Int32Array(2 * size)
  const parents = new Int32Array(2 * size)
  const waiting = new Int32Array(size)
  let count = 0
  let node = 0
  for (; node < size || count > 1; node++) {
    if (node >= size) {
      const a = waiting[--count] as number
      const b = waiting[--count] as number
      weights[node] = (weights[a] as number) + (weights[b] as number)
      parents[a] = parents[b] = node
    } else if (counts[node] || node < 2) weights[node] = Math.max(counts[node] as number, floor)
    else continue
    // Insert before nodes of equal weight, so that those merge first. This keeps the longest code short.
    let at = count++
    for (; at > 0 && (weights[waiting[at - 1] as number] as number) <= (weights[node] as number); at--)
      waiting[at] = waiting[at - 1] as number
    waiting[at] = node
  }
  const lengths = new Uint8Array(node)
  while (node-- > 0) {
    if (parents[node]) lengths[node] = (lengths[parents[node] as number] as number) + 1
    if ((lengths[node] as number) > codeBits) return codeLengths(counts, 2 * floor)
  }
  return lengths.slice(0, size)
}

export const packer: Packer = { pack, unpack }
