/**
 * An immutable, seeded random number generator. Each draw returns a number and the next generator.
 *
 * Simulations, jitter and generated histories must repeat on every engine, so it uses only 32-bit integer arithmetic.
 * Its output is predictable. Ids come from the platform's cryptographic source instead.
 *
 * Source: `sfc32` by Chris Doty-Humphrey (PractRand 0.94), with 128 bits of state and a period of at least 2^32. Our
 * seeding differs: 53 bits of seed, then 15 discarded draws.
 */

import { invariant, show } from './error'
import { isUint } from './objects'

/** The immutable state of a seeded random number generator: four 32-bit integers. Do not use it for secrets. */
export interface Random {
  readonly a: number
  readonly b: number
  readonly c: number
  readonly count: number
}

/** A random value, and the generator for the next draw. */
export type Draw<Value> = readonly [value: Value, next: Random]

const twoTo32 = 4294967296

/**
 * Creates a random number generator from a seed.
 *
 * @throws InvariantError `argument` when `seed` is not a safe integer of at least 0.
 *
 * @example
 * ```ts
 * import { randomFrom, randomInt } from 'meldkit/quorum'
 *
 * randomInt(randomFrom(7), 6)[0] === randomInt(randomFrom(7), 6)[0] // => true
 * ```
 */
export function randomFrom(seed: number): Random {
  invariant(isUint(seed), 'argument', () => {
    return `Random: the seed must be a safe integer of at least 0, got ${show(seed)}.`
  })
  return warmedUp(0, seed | 0, Math.floor(seed / twoTo32) | 0)
}

/**
 * Draws a uniformly distributed integer from 0 to 2^32 - 1.
 *
 * @example
 * ```ts
 * import { randomBits, randomFrom } from 'meldkit/quorum'
 *
 * const start = randomFrom(7)
 * const [first, next] = randomBits(start)
 * randomBits(start)[0] === first // => true
 * randomBits(next)[0] === first // => false
 * ```
 */
export function randomBits(random: Random): Draw<number> {
  const { a, b, c, count } = random
  const drawn = (a + b + count) | 0
  const turned = (c << 21) | (c >>> 11)
  return [drawn >>> 0, generator(b ^ (b >>> 9), (c + (c << 3)) | 0, (turned + drawn) | 0, (count + 1) | 0)]
}

// Rejection sampling avoids a bias towards small numbers. It needs fewer than two draws on average.
/**
 * Draws a uniformly distributed integer from 0 to `below - 1`.
 *
 * @throws InvariantError `argument` when `below` is not an integer from 1 to 2^32.
 *
 * @example
 * ```ts
 * import { randomFrom, randomInt } from 'meldkit/quorum'
 *
 * randomInt(randomFrom(1), 1)[0] // => 0
 * ```
 */
export function randomInt(random: Random, below: number): Draw<number> {
  invariant(Number.isInteger(below) && below >= 1 && below <= twoTo32, 'argument', () => {
    return `Random: the range must be a whole number from 1 to 2^32, got ${show(below)}.`
  })
  const fair = twoTo32 - (twoTo32 % below)
  let [bits, next] = randomBits(random)
  while (bits >= fair) [bits, next] = randomBits(next)
  return [bits % below, next]
}

/**
 * Draws a uniformly distributed number that is at least 0 and less than 1, with 53 random bits.
 *
 * @example
 * ```ts
 * import { randomFraction, randomFrom } from 'meldkit/quorum'
 *
 * const [fraction] = randomFraction(randomFrom(7))
 * fraction >= 0 && fraction < 1 // => true
 * ```
 */
export function randomFraction(random: Random): Draw<number> {
  const [high, middle] = randomBits(random)
  const [low, next] = randomBits(middle)
  // 27 bits and 26 bits; every step is exact.
  return [((high >>> 5) * 67108864 + (low >>> 6)) / 9007199254740992, next]
}

/**
 * Picks one item, each with equal probability.
 *
 * @throws InvariantError `argument` when `items` is empty.
 *
 * @example
 * ```ts
 * import { randomFrom, randomPick } from 'meldkit/quorum'
 *
 * randomPick(randomFrom(1), ['alice'])[0] // => 'alice'
 * ```
 */
export function randomPick<Item>(random: Random, items: readonly Item[]): Draw<Item> {
  const [at, next] = randomInt(random, items.length)
  return [items[at] as Item, next]
}

/**
 * Returns a uniformly shuffled copy of the items (Fisher-Yates). O(n).
 *
 * @example
 * ```ts
 * import { randomFrom, randomShuffle } from 'meldkit/quorum'
 *
 * const [shuffled] = randomShuffle(randomFrom(7), ['a', 'b', 'c'])
 * Array.from(shuffled).sort() // => ['a', 'b', 'c']
 * ```
 */
export function randomShuffle<Item>(random: Random, items: readonly Item[]): Draw<readonly Item[]> {
  const shuffled = items.slice()
  let rest = random
  for (let i = shuffled.length - 1; i > 0; i--) {
    const [at, next] = randomInt(rest, i + 1)
    const item = shuffled[i] as Item
    shuffled[i] = shuffled[at] as Item
    shuffled[at] = item
    rest = next
  }
  return [shuffled, rest]
}

/**
 * Splits a generator into two independent ones. The first is new, and the second continues the original.
 *
 * @example
 * ```ts
 * import { randomBits, randomFrom, randomSplit } from 'meldkit/quorum'
 *
 * const [forNetwork, forDisks] = randomSplit(randomFrom(7))
 * randomBits(forNetwork)[0] === randomBits(forDisks)[0] // => false
 * ```
 */
export function randomSplit(random: Random): readonly [Random, Random] {
  const [a, afterA] = randomBits(random)
  const [b, afterB] = randomBits(afterA)
  const [c, next] = randomBits(afterB)
  return [warmedUp(a | 0, b | 0, c | 0), next]
}

function generator(a: number, b: number, c: number, count: number): Random {
  return { a, b, c, count }
}

/** Mixes the seed words until each of them has reached every bit of the state. */
function warmedUp(a: number, b: number, c: number): Random {
  let random = generator(a, b, c, 1)
  for (let i = 0; i < 15; i++) random = randomBits(random)[1]
  return random
}
