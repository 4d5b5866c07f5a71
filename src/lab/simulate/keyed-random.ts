/**
 * Seeded randomness. `Dice` draws in sequence. `randomBits` is counter-based: a seed, a stream and an index determine
 * the bits, so the fate of one message does not depend on how many were sent on other paths.
 */

import { type Draw, type Random, randomFrom, randomInt } from '../../core/base/random'
import { mix } from '../../core/collections/key'

/** Hashes a seed to 32 bits, for `randomBits`. */
export function saltOf(seed: number): number {
  return mix((seed | 0) ^ 0x3c6ef372) ^ mix(Math.floor(seed / 4294967296) ^ 0x1f83d9ab)
}

/** Returns an unsigned 32-bit integer. */
export function randomBits(salt: number, stream: number, number: number): number {
  const a = Math.imul(salt ^ Math.imul(stream + 1, 0x9e3779b9), 0x85ebca6b)
  const b = (a ^ (a >>> 15)) + Math.imul(number + 1, 0x7feb352d)
  const c = Math.imul(b ^ (b >>> 16), 0x846ca68b)
  const d = Math.imul(c ^ (c >>> 13), 0xc2b2ae35)
  return (d ^ (d >>> 16)) >>> 0
}

/** A whole number from `least` to `most`, from 32 random bits. */
export function between(bits: number, [least, most]: readonly [number, number]): number {
  return least + Math.floor((bits / 4294967296) * (most - least + 1))
}

/** Sorts items by one random number each. */
export function shuffledBy<Item>(items: readonly Item[], draw: (index: number) => number): Item[] {
  const keyed = items.map((item, index) => [draw(index), item] as const)
  return keyed.sort(([a], [b]) => a - b).map(([, item]) => item)
}

/** A stateful wrapper around the immutable generator of `core/base/random.ts`. */
export interface Dice {
  /** Returns an integer from 0 to `count - 1`. */
  below(count: number): number
  chance(percent: number): boolean
  pick<Item>(items: readonly Item[]): Item
  /** Runs a function that takes and returns the immutable generator. */
  with<Value>(draw: (random: Random) => Draw<Value>): Value
}

export function diceOf(seed: number): Dice {
  let random = randomFrom(seed)
  const advance = <Value>([value, next]: Draw<Value>): Value => {
    random = next
    return value
  }
  const below = (count: number) => advance(randomInt(random, count))
  return {
    below,
    chance: percent => below(100) < percent,
    pick: items => items[below(items.length)] as never,
    with: draw => advance(draw(random)),
  }
}
