/**
 * Usual and recent latencies, so that a policy can distinguish one slow replica from a general slowdown.
 *
 * The last 50 to 100 latencies are recent, and the last 2,000 to 4,000 are usual. Unanswered requests are not counted.
 */
import {
  emptyHistogram,
  halveHistogram,
  type LatencyHistogram,
  latencyQuantile,
  recordLatency,
} from './latency-histogram'

/**
 * Histograms of the usual and the recent latencies. The usual ones include the recent ones, and older latencies weigh
 * less.
 */
export interface LatencyWindow {
  readonly usual: LatencyHistogram
  readonly recent: LatencyHistogram
}

export const emptyWindow: LatencyWindow = { usual: emptyHistogram, recent: emptyHistogram }

const usualMin = 100
const usualMax = 4000
const recentMax = 100

/**
 * Records a latency in both histograms. O(buckets).
 *
 * @throws InvariantError `argument` when the latency is not a whole number of at least 0.
 */
export function noteLatency({ usual, recent }: LatencyWindow, latency: number): LatencyWindow {
  return { usual: recordUpTo(usualMax, usual, latency), recent: recordUpTo(recentMax, recent, latency) }
}

/**
 * Halving loses up to one sample of the tail. That matters among 100 samples, so the usual latencies have their own
 * histogram, which is rarely halved.
 */
function recordUpTo(max: number, histogram: LatencyHistogram, latency: number): LatencyHistogram {
  const more = recordLatency(histogram, latency)
  return more.total < max ? more : halveHistogram(more)
}

/** Returns a quantile of the usual latencies, or `undefined` while there are too few. */
export function usualQuantile({ usual }: LatencyWindow, fraction: number): number | undefined {
  return usual.total < usualMin ? undefined : latencyQuantile(usual, fraction)
}

/** Returns true if the recent median exceeds `factor` times the usual median. */
export function hasRisen(window: LatencyWindow, factor: number): boolean {
  const before = usualQuantile(window, 0.5)
  const now = latencyQuantile(window.recent, 0.5)
  return before !== undefined && now !== undefined && now > factor * Math.max(1, before)
}
