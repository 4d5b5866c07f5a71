/** Seeded Monte Carlo sampling of latencies. */
import { ln } from '../../core/base/math'
import { type Random, randomFraction, randomFrom } from '../../core/base/random'
import { drawLatency, type Latency } from '../../quorum/estimates/latency'
import { quantileOf } from '../../quorum/estimates/staleness'
import type { Deployment } from './topology'

/** The 50th, 99th and 99.9th percentiles of a time, in milliseconds. */
export interface QuantilesMs {
  readonly p50: number
  readonly p99: number
  readonly p999: number
}

/** A stateful source of samples. */
export interface Sampler {
  readonly ms: (latency: Latency) => number
  /** Uniform in [0, most). */
  readonly below: (most: number) => number
  /** The gap between two events of a Poisson process. */
  readonly gapMs: (meanMs: number) => number
}

export function samplerOf(seed: number): Sampler {
  let random: Random = randomFrom(seed)
  const fraction = (): number => {
    const [drawn, next] = randomFraction(random)
    random = next
    return drawn
  }
  return {
    ms(latency) {
      if (isFixed(latency)) return latency.fromMs
      const [ms, next] = drawLatency(latency, random)
      random = next
      return ms
    },
    below: most => fraction() * most,
    gapMs: meanMs => -meanMs * ln(1 - fraction()),
  }
}

export function quantilesOf(ascending: readonly number[]): QuantilesMs {
  return { p50: quantileOf(ascending, 0.5), p99: quantileOf(ascending, 0.99), p999: quantileOf(ascending, 0.999) }
}

/** Returns `count` samples in ascending order. */
export function sortedSamples(count: number, one: (number: number) => number): readonly number[] {
  const results = new Float64Array(count)
  for (let i = 0; i < count; i++) results[i] = one(i)
  return Array.from(results.sort())
}

export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

/** Constant latencies are the common case, and need no sampling. */
function isFixed(latency: Latency): latency is Extract<Latency, { kind: 'uniform' }> {
  return latency.kind === 'uniform' && latency.fromMs === latency.toMs
}

/** Samples the response time of each member, in ascending order. `isStored` adds a disk write. */
export type Answers = (from: string, isStored: boolean) => ArrayLike<number>

/** Caches the result if all latencies are constant. */
export function answersOf({ members, between, disk }: Deployment, { ms }: Sampler): Answers {
  const known = new Map<string, ArrayLike<number>>()
  return (from, isStored) => {
    const name = `${isStored} ${from}`
    const before = known.get(name)
    if (before !== undefined) return before
    const delays = members.map(member => between(from, member))
    const answers = Float64Array.from(delays, delay => ms(delay) + ms(delay) + (isStored ? ms(disk) : 0)).sort()
    if ([disk, ...delays].every(isFixed)) known.set(name, answers)
    return answers
  }
}
