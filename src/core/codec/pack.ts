/**
 * Packs bytes, text and columns of small numbers: literals and matches of earlier bytes, in two canonical Huffman codes.
 *
 * The format stands in docs/internals/codec.md. All arithmetic is of integers, so equal bytes pack equally on every engine.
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
  placesOf,
  repeat,
  repeatMax,
  repeatMin,
} from './pack-format'
import { chains, parse, skim, symbolOf } from './pack-match'
import { unpack } from './unpack'

/** Fewer bytes are stored: the lengths of the codes alone take some fifty. */
const packedMin = 64
/** How many candidates a match has in each of the parses, of which each finds the costs for the next. */
const depths = [2, 16] as const
/** More bytes are packed quickly: the fewest bits would take a third of a second for each MB, in which nothing else happens. */
const thoroughMax = 256 * 1024

/** Where time matters, fewer bytes are stored, since finding the codes takes longer than a keystroke; more would take over 15 ms. */
const quickMin = 512
const quickMax = 1024 * 1024

/** Packs bytes. The result is at most one byte longer: where packing does not help, they are stored. O(n). */
export function pack(bytes: Uint8Array, isQuick?: boolean): Uint8Array {
  const size = bytes.length
  const isStored = size < packedMin || size >= packed || (isQuick === true && (size < quickMin || size > quickMax))
  const small = isStored ? undefined : fold(bytes, isQuick === true || size > thoroughMax)
  if (small !== undefined) return small
  const stored = new Uint8Array(size + 1)
  stored.set(bytes, 1)
  return stored
}

/** The packed form, or undefined if it is no shorter than the bytes. */
function fold(bytes: Uint8Array, isQuick: boolean): Uint8Array | undefined {
  const steps = isQuick ? skim(bytes) : cheapest(bytes)
  return write(bytes, steps, codesOf(countsOf(bytes, steps)))
}

/** The steps that take the fewest bits, as far as `depths` go. */
function cheapest(bytes: Uint8Array): Int32Array {
  const before = chains(bytes)
  // A guess: the bytes as they are, a match for each few of them, and all distances alike.
  const counts = new Int32Array(allSymbols).fill((bytes.length >> 6) + 1, literals)
  for (const byte of bytes) (counts[byte] as number)++
  const guess = parse(bytes, before, codesOf(counts), depths[0])
  return parse(bytes, before, codesOf(countsOf(bytes, guess)), depths[1])
}

/** How often each symbol occurs. */
function countsOf(bytes: Uint8Array, steps: Int32Array): Int32Array {
  const counts = new Int32Array(allSymbols)
  walk(bytes, steps, symbol => {
    ;(counts[symbol] as number)++
  })
  return counts
}

/** The lengths of both codes. */
function codesOf(counts: Int32Array): Uint8Array {
  const codes = new Uint8Array(allSymbols)
  codes.set(codeLengths(counts.subarray(0, mainSymbols)))
  codes.set(codeLengths(counts.subarray(mainSymbols)), mainSymbols)
  return codes
}

/** Visits all symbols, each with its extra bits. */
function walk(
  bytes: Uint8Array,
  steps: Int32Array,
  visit: (symbol: number, extra: number, bits: number) => void,
): void {
  const number = (base: number, n: number, split: number): void => {
    const symbol = symbolOf(n, split)
    const bits = extraBits(symbol, split)
    visit(base + symbol, n & ((1 << bits) - 1), bits)
  }
  for (let at = 0; at < bytes.length; ) {
    const step = steps[at] as number
    const length = step & 511
    if (length === 1) visit(bytes[at] as number, 0, 0)
    else {
      number(literals, length - matchMin, lengthSplit)
      number(mainSymbols, (step >>> 9) - 1, distanceSplit)
    }
    at += length
  }
}

function write(bytes: Uint8Array, steps: Int32Array, codes: Uint8Array): Uint8Array | undefined {
  // What is written beyond the end is lost, and not wanted.
  const out = new Uint8Array(bytes.length)
  let length = 0
  let held = 0
  let bits = 0
  const put = (value: number, count: number): void => {
    bits = (bits << count) | value
    for (held += count; held >= 8; ) {
      held -= 8
      out[length++] = bits >> held
    }
  }
  put((packed + bytes.length) >> 16, 16)
  put(bytes.length & 0xffff, 16)
  for (let at = 0; at < allSymbols; ) {
    const length = codes[at] as number
    put(length, 4)
    const start = ++at
    while (at - start < repeatMax && codes[at] === length) at++
    if (at - start < repeatMin) at = start
    else put(repeat + at - start - repeatMin, 8)
  }
  const places = placesOf(codes)
  walk(bytes, steps, (symbol, extra, count) => {
    const length = codes[symbol] as number
    put((places[symbol] as number) >> (codeBits - length), length)
    put(extra, count)
  })
  put(0, -held & 7)
  return length < out.length ? out.slice(0, length) : undefined
}

// Makes a Huffman code of bounded length, as the lengths of its codes: how many bits each symbol takes when it occurs so often.
//
// If a code is too long, the rarest symbols count as more. That is not optimal as package-merge would be, but loses only a few
// bytes in 25,000.
//
// @see Huffman, A Method for the Construction of Minimum-Redundancy Codes, 1952; ours has codes of at most 10 bits.

/** The lengths of a complete code of at most 10 bits, 0 for a symbol without code. Symbols 0 and 1 always have one. */
export function codeLengths(counts: Int32Array, floor = 1): Uint8Array {
  const lengths = new Uint8Array(counts.length)
  const groups: (readonly [weight: number, symbols: readonly number[]])[] = []
  const add = (weight: number, symbols: readonly number[]): void => {
    // Before all that are as heavy, so that it is taken after them: then the longest code is short.
    const at = groups.findIndex(group => group[0] <= weight)
    groups.splice(at < 0 ? groups.length : at, 0, [weight, symbols])
  }
  counts.forEach((count, symbol) => {
    if (count > 0 || symbol < 2) add(Math.max(count, floor), [symbol])
  })
  while (groups.length > 1) {
    const [[a, some], [b, others]] = groups.splice(-2) as [(typeof groups)[0], (typeof groups)[0]]
    add(a + b, some.concat(others))
    for (const symbol of some.concat(others)) (lengths[symbol] as number)++
  }
  return lengths.some(length => length > codeBits) ? codeLengths(counts, 2 * floor) : lengths
}

export const packer: Packer = { pack, unpack }
