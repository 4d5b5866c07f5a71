/**
 * An immutable latency histogram of bounded size, and a window of usual and recent latencies.
 *
 * Buckets have width 1 up to 64. After that there are 32 per doubling, so the relative error is at most 1/32. Latencies
 * are integers in any one unit.
 *
 * Source: the buckets of HdrHistogram (Gil Tene, 2012). We differ in being immutable.
 */

import { checkNumber, checkWhole } from '../systems/checks'

/** Latency counts in at most 1,153 buckets. There are no trailing zeros, so equal histograms have equal JSON. */
export interface LatencyHistogram {
  readonly counts: readonly number[]
  readonly total: number
}

const latencyMax = 1099511627776

/**
 * A histogram without latencies.
 *
 * @example
 * ```ts
 * import { emptyHistogram, recordLatency } from 'meldkit/quorum'
 *
 * recordLatency(emptyHistogram, 12).total // => 1
 * ```
 */
export const emptyHistogram: LatencyHistogram = /* @__PURE__ */ Object.freeze({
  counts: /* @__PURE__ */ Object.freeze([]),
  total: 0,
})

// O(buckets): about 0.2 µs for latencies of up to a second in microseconds.
/**
 * Returns the histogram with one more latency. Latencies above 2^40 count as 2^40.
 *
 * @throws InvariantError `argument` if the latency is not a whole number of at least 0.
 *
 * @example
 * ```ts
 * import { emptyHistogram, latencyQuantile, recordLatency } from 'meldkit/quorum'
 *
 * const three = [10, 20, 900].reduce(recordLatency, emptyHistogram)
 * latencyQuantile(three, 0.5) // => 20
 * latencyQuantile(three, 1) // => 911
 * ```
 */
export function recordLatency(histogram: LatencyHistogram, latency: number): LatencyHistogram {
  const bucket = bucketOf(Math.min(checkWhole('Latency', latency, 0, Number.MAX_SAFE_INTEGER), latencyMax))
  const counts = histogram.counts.slice()
  while (counts.length <= bucket) counts.push(0)
  counts[bucket] = (counts[bucket] as number) + 1
  return { counts, total: histogram.total + 1 }
}

/**
 * Adds the counts of two histograms. It is commutative and associative, but not idempotent.
 *
 * @example
 * ```ts
 * import { emptyHistogram, mergeHistograms, recordLatency } from 'meldkit/quorum'
 *
 * const one = recordLatency(emptyHistogram, 3)
 * mergeHistograms(one, one) // => { counts: [0, 0, 0, 2], total: 2 }
 * ```
 */
export function mergeHistograms(a: LatencyHistogram, b: LatencyHistogram): LatencyHistogram {
  const [long, short] = a.counts.length >= b.counts.length ? [a, b] : [b, a]
  return { counts: long.counts.map((count, i) => count + (short.counts[i] ?? 0)), total: a.total + b.total }
}

// It halves the cumulative counts, not each bucket, so that a long tail of single counts neither vanishes nor grows.
/**
 * Halves the counts of a histogram, so that old latencies weigh less than new ones. Quantiles are preserved.
 *
 * @example
 * ```ts
 * import { halveHistogram } from 'meldkit/quorum'
 *
 * halveHistogram({ counts: [1, 1, 1, 3], total: 6 }) // => { counts: [1, 0, 1, 1], total: 3 }
 * ```
 */
export function halveHistogram({ counts, total }: LatencyHistogram): LatencyHistogram {
  const halved: number[] = []
  let upTo = 0
  let kept = 0
  for (const count of counts) {
    upTo += count
    halved.push(Math.ceil(upTo / 2) - kept)
    kept = Math.ceil(upTo / 2)
  }
  while (halved.at(-1) === 0) halved.pop()
  return { counts: halved, total: Math.ceil(total / 2) }
}

/**
 * Returns a quantile of the recorded latencies, or `undefined` if there are none. It overestimates by at most 1/32.
 *
 * @throws InvariantError `argument` if the fraction is not from 0 to 1.
 *
 * @example
 * ```ts
 * import { emptyHistogram, latencyQuantile } from 'meldkit/quorum'
 *
 * latencyQuantile(emptyHistogram, 0.5) // => undefined
 * latencyQuantile({ counts: [0, 3, 1], total: 4 }, 0.75) // => 1
 * ```
 */
export function latencyQuantile({ counts, total }: LatencyHistogram, fraction: number): number | undefined {
  let left = Math.max(1, Math.ceil(checkNumber('Quantile: the fraction', fraction, 0, 1) * total))
  for (let bucket = 0; bucket < counts.length; bucket++) {
    left -= counts[bucket] as number
    if (left <= 0) return lastOf(bucket)
  }
  return undefined
}

/** Latencies below 64 are their own bucket; the next 32 buckets hold two each, the next four, and so on. */
function bucketOf(latency: number): number {
  let shift = 0
  let high = latency
  while (high >= 64) {
    high = Math.floor(high / 2)
    shift += 1
  }
  return shift * 32 + high
}

/** The largest latency of a bucket. */
function lastOf(bucket: number): number {
  if (bucket < 64) return bucket
  let width = 1
  for (let shift = Math.floor(bucket / 32) - 1; shift > 0; shift--) width *= 2
  return ((bucket % 32) + 33) * width - 1
}

// Usual and recent latencies, so that a policy can distinguish one slow replica from a general slowdown.
//
// The last 50 to 100 latencies are recent, and the last 2,000 to 4,000 are usual. Unanswered requests are not counted.

/**
 * Histograms of the usual and the recent latencies. The usual ones include the recent ones, and older latencies weigh
 * less.
 */
export interface LatencyWindow {
  readonly usual: LatencyHistogram
  readonly recent: LatencyHistogram
}

export const emptyWindow: LatencyWindow = /* @__PURE__ */ Object.freeze({
  usual: emptyHistogram,
  recent: emptyHistogram,
})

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
