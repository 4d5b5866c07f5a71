/**
 * Hashes strings with 32-bit integer arithmetic, so that all engines and languages get the same result.
 *
 * The hash has no secret. An attacker who chooses keys can put them all on the same members.
 *
 * Source: the mixing and constants of MurmurHash3 (Austin Appleby, 2011, public domain). We read one UTF-16 code unit
 * per step, which avoids encoding, and use two seeds for 64 bits.
 */

/** 64 bits, in two 32-bit integers. */
export type KeyHash = readonly [high: number, low: number]

/** O(length). */
export function keyHash(text: string): KeyHash {
  return [hashOf(text, 0x243f6a88), hashOf(text, 0x13198a2e)]
}

/** Combines two hashes asymmetrically into an unsigned 32-bit integer that depends on all their bits. */
export function pairHash([keyHigh, keyLow]: KeyHash, [high, low]: KeyHash): number {
  return mixed(mixed(mixed(keyHigh ^ high) + keyLow) ^ low) >>> 0
}

function hashOf(text: string, seed: number): number {
  let hash = seed
  for (let i = 0; i < text.length; i++) {
    const spread = Math.imul(text.charCodeAt(i), 0xcc9e2d51)
    hash ^= Math.imul((spread << 15) | (spread >>> 17), 0x1b873593)
    hash = (Math.imul((hash << 13) | (hash >>> 19), 5) + 0xe6546b64) | 0
  }
  return mixed(hash ^ text.length)
}

/** The finalizer of MurmurHash3: a bijection in which each input bit flips about half of the output bits. */
function mixed(bits: number): number {
  const first = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return second ^ (second >>> 16)
}
