/**
 * Compresses bytes with LZ77 and two canonical Huffman codes.
 *
 * docs/internals/codec.md describes the format. All arithmetic uses integers, so every engine produces the same output.
 */

import type { Packer } from './format'
import {
  allSymbols,
  codeBits,
  distanceMax,
  distanceSplit,
  extraBits,
  lengthSplit,
  literals,
  mainSymbols,
  matchMax,
  matchMin,
  packed,
  repeat,
  repeatMax,
  repeatMin,
  tableOffsets,
} from './pack-format'
import { unpack } from './unpack'

// LZ77 match finding: splits bytes into literals and matches of earlier bytes.
//
// The optimal parse is a shortest path. It runs backwards, because the best step at each offset depends on the later
// ones. A candidate only helps if it is longer than all nearer ones. So it tries the previous occurrence of the same 3
// bytes, of the same 4 bytes, and a few of the same 5 bytes.
//
// Source: Storer & Szymanski, "Data Compression via Textual Substitution" (1982). They use uniform costs. We use the
// code lengths of the previous pass, and limit the number of candidates.

/** The assumed cost in bits of a symbol without a code. The next pass may give it a long one. */
const noCode = 12
/** A match of this length ends the search and is used in full. */
const longMatch = 64

/** Returns the symbol for a length or distance. The low bits follow as extra bits. */
function symbolOf(n: number, split: number): number {
  const extra = Math.max(0, 31 - Math.clz32(n | 1) - split)
  return (extra << split) + (n >> extra)
}

/** Builds hash chains: for each offset, the previous offset with the same hash of 3, 4 and 5 bytes, or -1. O(n). */
export function hashChains(bytes: Uint8Array): readonly Int32Array[] {
  const tables = (size: number): Int32Array[] => [3, 4, 5].map(() => new Int32Array(size).fill(-1))
  const before = tables(bytes.length)
  // Hashes have 16 bits. Short inputs get smaller tables with linear probing, which find the same offsets.
  const mask = Math.min((2 << (32 - Math.clz32(bytes.length))) - 1, 0xffff)
  const last = tables(mask + 1)
  const hashes = tables(mask + 1)
  for (let at = 0; at < bytes.length; at++) {
    let hash = 0
    for (let i = 0; i < 5 && at + i < bytes.length; i++) {
      hash = Math.imul(hash ^ (bytes[at + i] as number), 0x9e3779b1)
      if (i < 2) continue
      const offsets = last[i - 2] as Int32Array
      const taken = hashes[i - 2] as Int32Array
      let slot = (hash >>> 16) & mask
      while (taken[slot] !== hash >>> 16 && taken[slot] !== -1) slot = (slot + 1) & mask
      ;(before[i - 2] as Int32Array)[at] = offsets[slot] as number
      offsets[slot] = at
      taken[slot] = hash >>> 16
    }
  }
  return before
}

/**
 * Finds the cheapest parse for the given code lengths, with at most `depth` candidates per offset. O(n · depth).
 *
 * Returns the best step at each offset: its length in the low 9 bits (1 for a literal), and its distance above them.
 */
export function optimalParse(
  bytes: Uint8Array,
  before: readonly Int32Array[],
  codes: Uint8Array,
  depth: number,
): Int32Array {
  const size = bytes.length
  const steps = new Int32Array(size).fill(1)
  const costs = new Int32Array(size + 1)
  const prices = codes.map(length => length || noCode)
  const lengthCosts = new Uint8Array(matchMax + 1).map((_, length) =>
    length < matchMin ? 0 : priceOf(prices, literals, length - matchMin, lengthSplit),
  )
  let lastDistance = 0
  let lastLength = 0
  for (let at = size - 1; at >= 0; at--) {
    const most = Math.min(matchMax, size - at)
    let least = (costs[at + 1] as number) + (prices[bytes[at] as number] as number)
    let longest = matchMin - 1
    let longestFrom = at
    for (let tries = 0, from = at; tries < depth && longest < most && longest < longMatch; tries++) {
      from = (before[Math.min(tries, 2)] as Int32Array)[tries < 3 ? at : from] as number
      const distance = at - from
      if (from < 0 || distance > distanceMax) break
      if (bytes[from] !== bytes[at] || bytes[from + longest] !== bytes[at + longest]) continue
      // If the next offset matched at this distance, extend that match instead of comparing a long run again.
      let length = distance === lastDistance ? Math.min(lastLength + 1, most) : 1
      if (length === 1) while (length < most && bytes[from + length] === bytes[at + length]) length++
      if (length <= longest) continue
      const far = priceOf(prices, mainSymbols, distance - 1, distanceSplit)
      for (let i = length < longMatch ? longest + 1 : length; i <= length; i++) {
        const cost = (costs[at + i] as number) + far + (lengthCosts[i] as number)
        if (cost >= least) continue
        least = cost
        steps[at] = (distance << 9) | i
      }
      longest = length
      longestFrom = from
    }
    lastDistance = at - longestFrom
    lastLength = longest
    costs[at] = least
  }
  return steps
}

/** The size of the greedy parse's hash table, as a power of two. */
const greedyHashBits = (size: number): number => (size > 0x10000 ? 17 : 14)

/**
 * A greedy parse that tries only the previous occurrence of the same 4 bytes, and skips faster while nothing matches.
 * O(n). It is ten times as fast as the optimal parse, whose output is a fifth smaller.
 */
export function greedyParse(bytes: Uint8Array): Int32Array {
  const size = bytes.length
  const steps = new Int32Array(size).fill(1)
  const bits = greedyHashBits(size)
  const last = new Int32Array(1 << bits).fill(-1)
  const view = new DataView(bytes.buffer, bytes.byteOffset, size)
  let distance = 1
  for (let at = 0, misses = 0; at + 4 <= size; ) {
    const word = view.getInt32(at, true)
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - bits)
    // Prefer the previous distance: it is cheapest, and continues a long repetition.
    const from = at >= distance && view.getInt32(at - distance, true) === word ? at - distance : (last[hash] as number)
    last[hash] = at
    let length = 0
    if (from >= 0 && at - from <= distanceMax) {
      const most = Math.min(matchMax, size - at)
      while (length < most && bytes[from + length] === bytes[at + length]) length++
    }
    // A far match takes more bits than a few literals.
    if (length >= 4 + ((31 - Math.clz32(at - from)) >> 3)) {
      distance = at - from
      steps[at] = (distance << 9) | length
      at += length
      misses = 0
    } else at += 1 + (misses++ >> 6)
  }
  return steps
}

function priceOf(prices: Uint8Array, base: number, n: number, split: number): number {
  const symbol = symbolOf(n, split)
  return (prices[base + symbol] as number) + extraBits(symbol, split)
}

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
