/** The compression format that `pack.ts` and `unpack.ts` share. Like DEFLATE, it is LZ77 with two Huffman codes. */

/**
 * Both codes share one list of symbols. The main code has 256 literals and 28 match lengths. The distance code has 46
 * symbols, so a distance is below 2^23 and fits in 32 bits with its two bit counts.
 */
export const literals = 256
export const mainSymbols = literals + 28
export const allSymbols = mainSymbols + 46
export const distanceMax = 0x7fffff
/** A shorter match costs more than its literals. The maximum is the largest length that the last symbol covers. */
export const matchMin = 3
export const matchMax = 258
/** The longest code. A length code, its 5 extra bits and a distance code must fit in the 25 bits of one read. */
export const codeBits = 10
export const tableSize = 1 << codeBits
/** Each power of two is divided among 2^2 length symbols, or 2^1 distance symbols. */
export const lengthSplit = 2
export const distanceSplit = 1
/** A code length takes 4 bits. A byte of at least this value instead counts repeats of the previous length. */
export const repeat = 0xb0
export const repeatMin = 3
export const repeatMax = repeatMin + 0xff - repeat
/**
 * Compressed data starts with this plus its original size, in 4 bytes. Uncompressed data starts with a 0 byte. Input of
 * at least this size stays uncompressed.
 */
export const packed = 0x1000000

/** Returns how many low bits of a length or distance follow its symbol. */
export function extraBits(symbol: number, split: number): number {
  return Math.max(0, (symbol >> split) - 1)
}

/**
 * Returns each symbol's first index in the 10-bit lookup table of its code. The last two items are the ends of both
 * tables.
 */
export function tableOffsets(codes: Uint8Array): Int32Array {
  const offsets = new Int32Array(allSymbols + 2)
  const lengthOf = (symbol: number): number => codes[symbol] as number
  const used: number[] = []
  codes.forEach((length, symbol) => {
    if (length > 0) used.push(symbol)
  })
  for (const symbol of used.sort((a, b) => lengthOf(a) - lengthOf(b))) {
    const end = symbol < mainSymbols ? allSymbols : allSymbols + 1
    offsets[symbol] = offsets[end] as number
    ;(offsets[end] as number) += tableSize >> lengthOf(symbol)
  }
  return offsets
}
