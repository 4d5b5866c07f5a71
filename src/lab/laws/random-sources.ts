/**
 * The random numbers that arbitraries generate from.
 *
 * fast-check 5 hands out its generator only asynchronously. This is the same algorithm with the same seeding, so a seed
 * gives the values that it gives in `fc.sample`: xorshift128+ from Vigna, "Further scramblings of Marsaglia's xorshift
 * generators" (2017).
 */

import * as fc from 'fast-check'

/** Two 64-bit words, each as its high and its low half. */
type State = [number, number, number, number]

/** The coefficients that advance the state by 2^64 steps, lowest first. */
const jumpPolynomial: readonly number[] = [0x635d2dff, 0x8a5cd789, 0x5c472f96, 0x121fd215]

/** Yields one independent source for each run of a seed. */
export function* randomSources(seed: number): Generator<fc.Random, never> {
  const whole = seed | 0
  const bits = whole ^ ((seed - whole) * 0x1_0000_0000)
  for (let state: State = [-1, ~bits, bits, 0]; ; ) {
    state = jumped(state)
    yield randomAt(state)
  }
}

function randomAt(from: Readonly<State>): fc.Random {
  const state: State = [...from]
  const next = (): number => advance(state)
  // These are the methods that fast-check 3, 4 and 5 call. Their types for a generator contradict each other.
  const generator = {
    next,
    unsafeNext: next,
    getState: () => [...state],
    min: () => -0x8000_0000,
    max: () => 0x7fff_ffff,
  }
  const random = new fc.Random({ clone: () => generator } as never)
  // In late releases of fast-check 4, the inherited `clone` would share the state of such a generator.
  random.clone = () => randomAt(state)
  return random
}

/** Takes one step in place, and returns 32 random bits. */
function advance(state: State): number {
  const [xHigh, xLow, yHigh, yLow] = state
  const high = xHigh ^ ((xHigh << 23) | (xLow >>> 9))
  const low = xLow ^ (xLow << 23)
  state[0] = yHigh
  state[1] = yLow
  state[2] = high ^ (high >>> 18) ^ yHigh ^ (yHigh >>> 5)
  state[3] = low ^ ((low >>> 18) | (high << 14)) ^ yLow ^ ((yLow >>> 5) | (yHigh << 27))
  return (xLow + yLow) | 0
}

function jumped(from: Readonly<State>): State {
  const state: State = [...from]
  let sum: State = [0, 0, 0, 0]
  for (const word of jumpPolynomial)
    for (let bit = 0; bit < 32; bit++) {
      if ((word >>> bit) & 1) sum = [sum[0] ^ state[0], sum[1] ^ state[1], sum[2] ^ state[2], sum[3] ^ state[3]]
      advance(state)
    }
  return sum
}
