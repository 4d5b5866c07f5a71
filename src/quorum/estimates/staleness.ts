/**
 * Probabilistically bounded staleness: how often a read of R of N replicas misses a write to W of them.
 *
 * The closed form covers the worst case, a read of R random replicas while the write is on exactly W. It ignores read
 * repair and anti-entropy, which reduce staleness, and correlated or permanently slow replicas, which increase it.
 */

import { exp, ln } from '../../core/base/math'
import { checkNumber, checkWhole } from '../systems/checks'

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

export const checkVersions = (versions = 1): number => checkWhole('Staleness: versions', versions, 1, 1_000_000)

/** Multiplies repeatedly, because the built-in power may round differently on each engine. */
export function power(base: number, exponent: number): number {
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
export function checkCounts({ n, r, w }: ReplicaCounts): void {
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
