/** SipHash-2-4, a keyed hash for short messages (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012). */

const wrap = (word: bigint): bigint => BigInt.asUintN(64, word)
const rotate = (word: bigint, bits: bigint): bigint => wrap(word << bits) | (word >> (64n - bits))

/** Reads up to eight bytes, the lowest first. */
const wordAt = (bytes: Uint8Array, at: number): bigint =>
  bytes.subarray(at, at + 8).reduceRight((word, byte) => (word << 8n) | BigInt(byte), 0n)

/** Returns the 64-bit hash of a message under a key of 16 bytes. */
export function sipHash(key: Uint8Array, message: Uint8Array): bigint {
  const [k0, k1] = [wordAt(key, 0), wordAt(key, 8)]
  let [v0, v1] = [k0 ^ 0x736f6d6570736575n, k1 ^ 0x646f72616e646f6dn]
  let [v2, v3] = [k0 ^ 0x6c7967656e657261n, k1 ^ 0x7465646279746573n]
  function mix(rounds: number): void {
    for (let i = 0; i < rounds; i++) {
      v0 = wrap(v0 + v1)
      v2 = wrap(v2 + v3)
      v1 = rotate(v1, 13n) ^ v0
      v3 = rotate(v3, 16n) ^ v2
      v2 = wrap(v2 + v1)
      v0 = wrap(rotate(v0, 32n) + v3)
      v1 = rotate(v1, 17n) ^ v2
      v3 = rotate(v3, 21n) ^ v0
      v2 = rotate(v2, 32n)
    }
  }
  for (let at = 0; at <= message.length; at += 8) {
    // The last word ends with the length.
    const word = wordAt(message, at) | (at + 8 > message.length ? BigInt(message.length % 256) << 56n : 0n)
    v3 ^= word
    mix(2)
    v0 ^= word
  }
  v2 ^= 0xffn
  mix(4)
  return v0 ^ v1 ^ v2 ^ v3
}
