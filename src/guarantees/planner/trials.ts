/**
 * What predictions are made of: many tries with latencies drawn from a seed, and how long one round of asks takes in
 * each.
 */
import { ln } from '../../core/base/math'
import { type Random, randomFraction, randomFrom } from '../../core/base/random'
import { drawLatency, type Latency } from '../../quorum/estimates/latency'
import { quantileOf } from '../../quorum/estimates/wars'
import type { Places } from './topology'

/** The 50th, 99th and 99.9th percentiles of a time, in milliseconds. */
export interface QuantilesMs {
  readonly p50: number
  readonly p99: number
  readonly p999: number
}

/** Draws, one after another, from one seed. */
export interface Drawer {
  readonly ms: (latency: Latency) => number
  /** From 0, and below `most`. */
  readonly below: (most: number) => number
  /** The time to the next of events that come at random, `meanMs` apart. */
  readonly gapMs: (meanMs: number) => number
}

/** Draws from a seed; alive during one prediction. */
export function drawerOf(seed: number): Drawer {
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

/** The quantiles of an ascending list. */
export function quantilesOf(ascending: readonly number[]): QuantilesMs {
  return { p50: quantileOf(ascending, 0.5), p99: quantileOf(ascending, 0.99), p999: quantileOf(ascending, 0.999) }
}

/** What each try gives, ascending. */
export function tried(count: number, one: (number: number) => number): readonly number[] {
  const results = new Float64Array(count)
  for (let i = 0; i < count; i++) results[i] = one(i)
  return Array.from(results.sort())
}

/** The mean of a list that is not empty. */
export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

/** Most topologies say what a latency is, not how it varies. */
function isFixed(latency: Latency): latency is Extract<Latency, { kind: 'uniform' }> {
  return latency.kind === 'uniform' && latency.fromMs === latency.toMs
}

/**
 * How long it takes until each member has answered `from`, ascending; `isStored`: until each has what it is asked to
 * keep on disk.
 */
export type Answers = (from: string, isStored: boolean) => ArrayLike<number>

/** Asks all members, again and again. Where nothing varies it is computed once. */
export function answersOf({ members, between, disk }: Places, { ms }: Drawer): Answers {
  const known = new Map<string, ArrayLike<number>>()
  return (from, isStored) => {
    const name = `${isStored} ${from}`
    const before = known.get(name)
    if (before !== undefined) return before
    const ways = members.map(member => between(from, member))
    const answers = Float64Array.from(ways, way => ms(way) + ms(way) + (isStored ? ms(disk) : 0)).sort()
    if ([disk, ...ways].every(isFixed)) known.set(name, answers)
    return answers
  }
}
