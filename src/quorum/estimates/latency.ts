/**
 * Latency distributions as plain values, for seeded models and simulations.
 *
 * There is no normal distribution. Latencies have a minimum and a long tail, so a mixture or measured samples fit
 * better.
 */

import { exp, ln } from '../../core/base/math'
import { type Draw, type Random, randomFraction, randomFrom, randomInt } from '../../core/base/random'
import { checkNumber, checkThat } from '../systems/checks'

/** A distribution of latencies in milliseconds. */
export type Latency =
  | { readonly kind: 'exponential'; readonly meanMs: number }
  | { readonly kind: 'uniform'; readonly fromMs: number; readonly toMs: number }
  /**
   * A latency of at least `scaleMs`, which exceeds x with probability (scaleMs / x) ^ shape. A smaller shape has a
   * longer tail.
   */
  | { readonly kind: 'pareto'; readonly scaleMs: number; readonly shape: number }
  /** Measured latencies, all equally likely. */
  | { readonly kind: 'samples'; readonly samplesMs: readonly number[] }
  /** One of the parts, chosen by weight. */
  | { readonly kind: 'mixture'; readonly parts: readonly { readonly weight: number; readonly latency: Latency }[] }
  /** The sum of the parts, such as two hops, or a message and a disk write. */
  | { readonly kind: 'sum'; readonly parts: readonly Latency[] }

// Most kinds need two draws of 32 bits and a logarithm. A mixture needs two more draws, and O(parts).
/**
 * Draws a random latency in milliseconds from a distribution. Validate the distribution once with `checkLatency`.
 *
 * @example
 * ```ts
 * import { drawLatency, randomFrom } from 'meldkit/quorum'
 *
 * const [ms] = drawLatency({ kind: 'uniform', fromMs: 2, toMs: 4 }, randomFrom(7))
 * ms >= 2 && ms < 4 // => true
 * ```
 */
export function drawLatency(latency: Latency, random: Random): Draw<number> {
  if (latency.kind === 'samples') {
    const [at, next] = randomInt(random, latency.samplesMs.length)
    return [latency.samplesMs[at] as number, next]
  }
  if (latency.kind === 'sum') return drawSum(latency.parts, random)
  const [fraction, next] = randomFraction(random)
  switch (latency.kind) {
    case 'exponential':
      return [-latency.meanMs * ln(1 - fraction), next]
    case 'uniform':
      return [latency.fromMs + (latency.toMs - latency.fromMs) * fraction, next]
    case 'pareto':
      return [latency.scaleMs * exp(-ln(1 - fraction) / latency.shape), next]
    case 'mixture':
      return drawLatency(partAt(latency.parts, fraction), next)
  }
}

/**
 * Validates a latency distribution and returns it.
 *
 * @throws InvariantError `argument` if a latency is not from 0 to 10^12, a shape is not from 0.01 to 1,000, or a weight
 * is not above 0.
 * @throws InvariantError `argument` if there are no samples or parts, or the kind is unknown.
 *
 * @example
 * ```ts
 * import { checkLatency } from 'meldkit/quorum'
 *
 * checkLatency({ kind: 'exponential', meanMs: 2 }).kind // => 'exponential'
 * ```
 */
export function checkLatency(latency: Latency): Latency {
  const ms = (value: number, from = 0) => checkNumber('Latency: milliseconds', value, from, 1e12)
  switch (latency.kind) {
    case 'exponential':
      ms(latency.meanMs)
      break
    case 'uniform':
      ms(latency.toMs, ms(latency.fromMs))
      break
    case 'pareto':
      ms(latency.scaleMs)
      checkNumber('Latency: a shape', latency.shape, 0.01, 1000)
      break
    case 'samples':
      for (const sample of nonEmpty('sample', latency.samplesMs)) ms(sample)
      break
    case 'mixture':
      for (const part of nonEmpty('part', latency.parts)) {
        checkNumber('Latency: a weight', part.weight, 1e-9, 1e9)
        checkLatency(part.latency)
      }
      break
    case 'sum':
      for (const part of nonEmpty('part', latency.parts)) checkLatency(part)
      break
    default:
      checkThat(false, 'Latency: expected an exponential, uniform, pareto, samples, mixture or sum', latency)
  }
  return latency
}

function nonEmpty<Item>(what: string, items: readonly Item[]): readonly Item[] {
  checkThat(items.length > 0, `Latency: expected at least one ${what}`, items)
  return items
}

function drawSum(parts: readonly Latency[], random: Random): Draw<number> {
  let sumMs = 0
  let rest = random
  for (const part of parts) {
    const [ms, next] = drawLatency(part, rest)
    sumMs += ms
    rest = next
  }
  return [sumMs, rest]
}

type Part = Extract<Latency, { kind: 'mixture' }>['parts'][number]

function partAt(parts: readonly Part[], fraction: number): Latency {
  let left = fraction * parts.reduce((sum, { weight }) => sum + weight, 0)
  let last = parts[0] as Part
  for (const part of parts) {
    last = part
    left -= part.weight
    if (left < 0) break
  }
  return last.latency
}

/** Returns a function that draws latencies from one seeded sequence. */
export function latencySampler(seed: number): (latency: Latency) => number {
  let random = randomFrom(seed)
  return latency => {
    const [ms, next] = drawLatency(latency, random)
    random = next
    return ms
  }
}
