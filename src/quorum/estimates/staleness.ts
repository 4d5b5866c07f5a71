/**
 * Probabilistically bounded staleness: how often a read of R of N replicas misses a write to W of them.
 *
 * The closed form covers the worst case, a read of R random replicas while the write is on exactly W. It ignores read
 * repair and anti-entropy, which reduce staleness, and correlated or permanently slow replicas, which increase it.
 */

import { exp, ln } from '../../core/base/math'
import { checkNumber, checkThat, checkWhole } from '../systems/checks'
import { checkLatency, type Latency, latencySampler } from './latency'

/** The number of replicas (N), and how many a read (R) and a write (W) wait for. */
export interface ReplicaCounts {
  /** N, from 1 to 1000. */
  readonly n: number
  /** R, from 1 to N. */
  readonly r: number
  /** W, from 1 to N. */
  readonly w: number
}

// Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012), sections 3.1
// and 3.2.
/**
 * Returns the probability that a read misses all of the last `versions` writes: (C(N - W, R) / C(N, R)) ^ versions.
 *
 * It is exactly 0 if R + W > N. It assumes independent writes, so reads are far staler if one replica is always late.
 *
 * @param counts.versions From 1 to 1,000,000. Default: 1.
 * @throws InvariantError `argument` if a number is out of its range.
 *
 * @example
 * ```ts
 * import { staleReadProbability } from 'meldkit/quorum'
 *
 * staleReadProbability({ n: 2, r: 1, w: 1 }) // => 0.5
 * staleReadProbability({ n: 2, r: 1, w: 1, versions: 3 }) // => 0.125
 * staleReadProbability({ n: 3, r: 2, w: 2 }) // => 0
 * ```
 */
export function staleReadProbability(counts: ReplicaCounts & { readonly versions?: number }): number {
  const versions = checkVersions(counts.versions)
  return power(missProbability(counts), versions)
}

const checkVersions = (versions = 1): number => checkWhole('Staleness: versions', versions, 1, 1_000_000)

/** Multiplies repeatedly, because the built-in power may round differently on each engine. */
function power(base: number, exponent: number): number {
  let product = 1
  for (let i = 0; i < exponent && product > 0; i++) product *= base
  return product
}

// Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012), section 3.3.
/**
 * Returns the probability that a client's read is older than its previous read: `staleReadProbability` ^ (1 +
 * writesPerRead).
 *
 * @param counts.writesPerRead The number of writes to the key, by any client, per read of this client. At least 0.
 * @throws InvariantError `argument` if a number is out of its range.
 *
 * @example
 * ```ts
 * import { nonMonotonicReadProbability } from 'meldkit/quorum'
 *
 * nonMonotonicReadProbability({ n: 2, r: 1, w: 1, writesPerRead: 0 }) // => 0.5
 * nonMonotonicReadProbability({ n: 3, r: 2, w: 2, writesPerRead: 1 }) // => 0
 * ```
 */
export function nonMonotonicReadProbability(counts: ReplicaCounts & { readonly writesPerRead: number }): number {
  const rate = checkNumber('Staleness: writes for each read', counts.writesPerRead, 0, 1e9)
  const missed = missProbability(counts)
  return missed === 0 ? 0 : missed * exp(rate * ln(missed))
}

/** Throws unless R and W are from 1 to N. */
function checkCounts({ n, r, w }: ReplicaCounts): void {
  checkWhole('Staleness: n', n, 1, 1000)
  checkWhole('Staleness: r', r, 1, n)
  checkWhole('Staleness: w', w, 1, n)
}

/** Returns the probability that all R queried replicas are among the N - W that lack the write. */
function missProbability(counts: ReplicaCounts): number {
  checkCounts(counts)
  const { n, r, w } = counts
  if (r + w > n) return 0
  let missed = 1
  for (let i = 0; i < r; i++) missed *= (n - w - i) / (n - i)
  return missed
}

// The Monte Carlo model uses message latencies to estimate how soon readers see a write.
//
// WARS names the four messages: write, acknowledgement, read request and response. The model ignores failures, read
// repair, anti-entropy and concurrent writes.

/** The latency of each message between a coordinator and a replica. */
export interface WarsLatencies {
  readonly write: Latency
  readonly ack: Latency
  readonly request: Latency
  readonly response: Latency
}

/** The results of `staleness`. Each list is ascending and has one number per trial, 24 bytes per trial in total. */
export interface StalenessEstimate {
  /**
   * The time in milliseconds from a write's commit until a read sees it. It is negative if the write was visible
   * earlier.
   */
  readonly freshAfterMs: readonly number[]
  readonly readMs: readonly number[]
  readonly writeMs: readonly number[]
}

// The write commits after W acknowledgements. A read that starts t later uses the first R answers, and is stale if all
// of them left before the write arrived. O(trials × (N log N + log trials)), about 1 µs per message. Source: Bailis et
// al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012), sections 4.1 and 5.1. We differ
// in keeping the time of freshness of each trial, where the paper repeats the trials for each t.
/**
 * Estimates how stale quorum reads are, by simulating writes and reads with random latencies.
 *
 * With R + W > N, the estimated probability of a fresh read is exactly 1.
 *
 * @param options.latencies One set for all replicas, or a list with one per replica.
 * @param options.trials From 1 to 10,000,000. Default: 10,000, which keeps the standard error of a probability within
 * 0.005.
 * @param options.seed The seed, as for `randomFrom`.
 * @throws InvariantError `argument` if a number or latency is out of its range, or the list of latencies does not have
 * N entries.
 *
 * @example
 * ```ts
 * import { freshProbability, staleness } from 'meldkit/quorum'
 *
 * const ms = { kind: 'exponential', meanMs: 1 } as const
 * const latencies = { write: ms, ack: ms, request: ms, response: ms }
 * const estimate = staleness({ n: 3, r: 1, w: 1, latencies, trials: 1000, seed: 7 })
 * freshProbability(estimate, { afterMs: 5 }) > 0.9 // => true
 * ```
 *
 * @see docs/quorums.md#estimating-staleness
 */
export function staleness(
  options: ReplicaCounts & {
    readonly latencies: WarsLatencies | readonly WarsLatencies[]
    readonly trials?: number
    readonly seed: number
  },
): StalenessEstimate {
  checkCounts(options)
  const trials = checkWhole('Staleness: trials', options.trials ?? 10_000, 1, 10_000_000)
  const latencies = latenciesOf(options.n, options.latencies)
  const freshAfterMs = new Float64Array(trials)
  const readMs = new Float64Array(trials)
  const writeMs = new Float64Array(trials)
  const draw = latencySampler(options.seed)
  for (let i = 0; i < trials; i++) {
    const replicas = latencies.map(of => {
      const write = draw(of.write)
      const ack = draw(of.ack)
      const request = draw(of.request)
      return { write, request, acked: write + ack, read: request + draw(of.response) }
    })
    const committed = replicas.map(each => each.acked).sort((a, b) => a - b)[options.w - 1] as number
    const answers = replicas.sort((a, b) => a.read - b.read).slice(0, options.r)
    writeMs[i] = committed
    readMs[i] = answers.at(-1)?.read as number
    freshAfterMs[i] = Math.min(...answers.map(each => each.write - (committed + each.request)))
  }
  return { freshAfterMs: ascending(freshAfterMs), readMs: ascending(readMs), writeMs: ascending(writeMs) }
}

// Source: Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012), sections 3.4
// and 3.5.
/**
 * Returns the probability that a read sees a write that committed `afterMs` earlier. It is exactly 1 if R + W > N.
 *
 * @param at.versions Counts a read as fresh if it sees any of this many latest writes, assumed independent. Default: 1.
 * @throws InvariantError `argument` if a number is out of its range, or the estimate has no trials.
 *
 * @example
 * ```ts
 * import { freshProbability } from 'meldkit/quorum'
 *
 * const estimate = { freshAfterMs: [-1, 0, 1, 2], readMs: [1, 1, 1, 1], writeMs: [1, 1, 1, 1] }
 * freshProbability(estimate, { afterMs: 0 }) // => 0.5
 * freshProbability(estimate, { afterMs: 0, versions: 2 }) // => 0.75
 * ```
 */
export function freshProbability(
  estimate: StalenessEstimate,
  at: { readonly afterMs: number; readonly versions?: number },
): number {
  const { afterMs } = at
  checkNumber('Staleness: milliseconds after the commit', afterMs, 0, 1e15)
  const versions = checkVersions(at.versions)
  const { length } = estimate.freshAfterMs
  checkThat(length > 0, 'Staleness: expected at least one trial', length)
  const missed = (length - countUpTo(estimate.freshAfterMs, afterMs)) / length
  return 1 - power(missed, versions)
}

/**
 * Returns a quantile of an ascending list. For example, `quantileOf(estimate.readMs, 0.999)` is the 99.9th percentile
 * of reads.
 *
 * @throws InvariantError `argument` if the list is empty, or the fraction is not from 0 to 1.
 *
 * @example
 * ```ts
 * import { quantileOf } from 'meldkit/quorum'
 *
 * quantileOf([1, 2, 3, 9], 0.5) // => 2
 * quantileOf([1, 2, 3, 9], 1) // => 9
 * ```
 */
export function quantileOf(ascending: readonly number[], fraction: number): number {
  checkNumber('Quantile: the fraction', fraction, 0, 1)
  checkThat(ascending.length > 0, 'Quantile: expected at least one number', ascending)
  return ascending[Math.max(0, Math.ceil(fraction * ascending.length) - 1)] as number
}

function latenciesOf(n: number, given: WarsLatencies | readonly WarsLatencies[]): readonly WarsLatencies[] {
  const isEach = (latencies: typeof given): latencies is readonly WarsLatencies[] => Array.isArray(latencies)
  const each = isEach(given) ? given : Array.from({ length: n }, () => given)
  checkThat(each.length === n, `Staleness: expected latencies for each of ${n} replicas`, each.length)
  for (const of of each) for (const latency of [of.write, of.ack, of.request, of.response]) checkLatency(latency)
  return each
}

export function ascending(values: Float64Array): readonly number[] {
  return Array.from(values.sort())
}

function countUpTo(ascending: readonly number[], limit: number): number {
  let from = 0
  let to = ascending.length
  while (from < to) {
    const middle = (from + to) >>> 1
    if ((ascending[middle] as number) <= limit) from = middle + 1
    else to = middle
  }
  return from
}
