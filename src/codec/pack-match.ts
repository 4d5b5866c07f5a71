/**
 * LZ77 match finding: splits bytes into literals and matches of earlier bytes.
 *
 * The optimal parse is a shortest path. It runs backwards, because the best step at each offset depends on the later
 * ones. A candidate only helps if it is longer than all nearer ones. So it tries the previous occurrence of the same 3
 * bytes, of the same 4 bytes, and a few of the same 5 bytes.
 *
 * Source: Storer & Szymanski, "Data Compression via Textual Substitution" (1982). They use uniform costs. We use the
 * code lengths of the previous pass, and limit the number of candidates.
 */
import {
  distanceMax,
  distanceSplit,
  extraBits,
  lengthSplit,
  literals,
  mainSymbols,
  matchMax,
  matchMin,
} from './pack-format'

/** The assumed cost in bits of a symbol without a code. The next pass may give it a long one. */
const noCode = 12
/** A match of this length ends the search and is used in full. */
const longMatch = 64

/** Returns the symbol for a length or distance. The low bits follow as extra bits. */
export function symbolOf(n: number, split: number): number {
  const extra = Math.max(0, 31 - Math.clz32(n | 1) - split)
  return (extra << split) + (n >> extra)
}

/** Builds hash chains: for each offset, the previous offset with the same hash of 3, 4 and 5 bytes, or -1. O(n). */
export function hashChains(bytes: Uint8Array): readonly Int32Array[] {
  const tables = (size: number): Int32Array[] => [3, 4, 5].map(() => new Int32Array(size).fill(-1))
  const before = tables(bytes.length)
  // Hashes have 16 bits. Short inputs get smaller tables with linear probing, which find the same offsets.
  const mask = Math.min((2 << (32 - Math.clz32(bytes.length))) - 1, 0xffff)
  const [last, hashes] = [tables(mask + 1), tables(mask + 1)]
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
