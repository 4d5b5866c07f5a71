/**
 * The keys of persistent maps: scalars, their hash and their total order.
 *
 * The hash is unseeded, because equal content must have an equal shape on every replica. An attacker can therefore
 * craft collisions. `champ.ts` handles them by rehashing on deeper levels. Keys are compared with `===`: -0 equals 0,
 * and NaN is rejected on input.
 */

/** A value that can be a map key or a set element. */
export type Scalar = string | number | boolean | null

/** From this round on, the hash is one code unit of the key per round. So different keys always separate eventually. */
const rawRound = 16

/**
 * A 32-bit hash of a key; each round is another function, and no two keys agree in all of them. O(length).
 *
 * Keys of different types never agree: for one text the hash is a bijection of its seed, and the seeds differ.
 */
export function hashKey(key: Scalar, round: number): number {
  const seed = Math.imul(round, 0x9e3779b9) ^ Math.imul(rankOf(key), 0x811c9dc5)
  if (typeof key === 'number' && (key | 0) === key) return mix(key ^ seed)
  const text = String(key)
  if (round >= rawRound) return (text.charCodeAt(round - rawRound) + 1) | 0
  let hash = seed
  // FNV-1a over UTF-16 code units, then an avalanche, so that neighbouring keys spread over all levels.
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return mix(hash)
}

/**
 * The finalizer of MurmurHash3 (Appleby, public domain): a bijection in which each input bit flips half of the output.
 */
export function mix(hash: number): number {
  const a = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35)
  return b ^ (b >>> 16)
}

/** The key order of all encodings: null, booleans, numbers, then strings by UTF-16 code units. */
export function compareKeys(a: Scalar, b: Scalar): number {
  if (a === b) return 0
  const rank = rankOf(a) - rankOf(b)
  if (rank !== 0) return rank
  return (a as string) < (b as string) ? -1 : 1
}

function rankOf(key: Scalar): number {
  return key === null ? 0 : typeof key === 'boolean' ? 1 : typeof key === 'number' ? 2 : 3
}
