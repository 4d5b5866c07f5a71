/** Latencies from when changes were to be made, and when the counter was seen with them in it. */
import type { Seen } from './actions'

/** A change: when it was to be made, and the value of the counter with it. */
export interface Due {
  readonly made: number
  readonly count: number
}

/**
 * The milliseconds until each change was seen, by the first value that has it in it; infinite for a change that never
 * was.
 *
 * @param due in the order of their values.
 */
export function latencies(due: readonly Due[], { counts, times }: Seen): Float64Array {
  let at = 0
  return Float64Array.from(due, ({ made, count }) => {
    while (at < counts.length && (counts[at] as number) < count) at++
    return at < counts.length ? (times[at] as number) - made : Number.POSITIVE_INFINITY
  })
}

/** The given quantiles; undefined for one that falls on a change that was never seen. */
export function quantiles(all: Float64Array, wanted: readonly number[]): readonly (number | undefined)[] {
  const sorted = all.toSorted()
  return wanted.map(quantile => {
    const latency = sorted[Math.min(sorted.length - 1, Math.floor(quantile * sorted.length))]
    return latency === undefined || latency === Number.POSITIVE_INFINITY ? undefined : latency
  })
}
