/** Measures latency from each change's scheduled time, which avoids coordinated omission. */

/** A change's scheduled time, and the counter's value after it. */
export interface Due {
  readonly made: number
  readonly count: number
}

/**
 * Returns the milliseconds until an observed value included each change, or infinity if none did.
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

/** The observed values of the counter and their times, as parallel arrays. */
export interface Seen {
  readonly counts: Float64Array
  readonly times: Float64Array
}
