/**
 * Hedged reads: when an answer is late, another replica is queried too, and the first answer counts.
 *
 * This pure policy chooses the replicas and the next timeout, and the caller sends the requests. To avoid worsening an
 * overload, it has a budget of extra requests and a limit per read, and pauses while all replicas are slow. It does not
 * cancel the slower request. It does not hedge writes, which is safe only under the same operation id.
 *
 * Source: Dean, Barroso, "The Tail at Scale" (CACM 2013), "hedged requests". We add the budget and the pause.
 */

import { checkNumber, checkWhole } from '../systems/checks'
import { emptyWindow, hasRisen, type LatencyWindow, noteLatency, usualQuantile } from './latency-histogram'

/** The settings for hedged reads, as validated by {@link hedgePolicy}. */
export interface HedgePolicy {
  /**
   * The latency quantile above which an answer is late, from 0.5 to 0.9999. Default: 0.97, which leaves budget for slow
   * periods.
   */
  readonly quantile: number
  /** The budget of extra requests per thousand reads, from 0 to 1,000. Default: 50. */
  readonly extraPerThousand: number
  /** The number of extra requests that can be saved up, from 1 to 1,000. Default: 10. */
  readonly burst: number
  /** The maximum number of extra requests for one read, from 1 to 10. Default: 1. */
  readonly extrasMax: number
  /** Hedging pauses while recent latencies are this many times the usual ones, from 1 to 1,000. Default: 2. */
  readonly riseFactor: number
}

/** The latencies and budget of one coordinator, as plain JSON. Do not share it between coordinators. */
export interface Hedging {
  readonly latencies: LatencyWindow
  /** The remaining budget, in thousandths of a request. */
  readonly budget: number
}

/** A read that is waiting for answers. All times are integers in one unit, from a monotonic clock. */
export interface WaitingRead {
  readonly now: number
  /** The time at which each request was sent, by replica. Omit failed requests. */
  readonly sentAt: ReadonlyMap<string, number>
  /** The replicas that have answered. */
  readonly got: ReadonlySet<string>
  /** R, the number of replicas that must answer. */
  readonly needed: number
  /** The other replicas that may be queried, best first. Omit those that your locality rules exclude. */
  readonly spares: readonly string[]
}

/** The decision of `hedge` for a waiting read. */
export interface Hedge {
  readonly hedging: Hedging
  /** The additional replicas to query now. */
  readonly targets: readonly string[]
  /** The time at which to call `hedge` again if the read still waits, or `undefined` if no timer is needed. */
  readonly wakeAt: number | undefined
  /** Reports that a late answer was hedged, or why it was not. */
  readonly note: 'hedged' | 'hedge held by slow day' | 'hedge out of budget' | undefined
}

/**
 * Validates the settings for hedged reads and fills in their defaults.
 *
 * @throws InvariantError `argument` if a setting is out of its range.
 *
 * @example
 * ```ts
 * import { hedgePolicy } from 'meldkit/quorum'
 *
 * hedgePolicy({ quantile: 0.99 }).extraPerThousand // => 50
 * ```
 */
export function hedgePolicy(options: Partial<HedgePolicy> = {}): HedgePolicy {
  const { quantile = 0.97, extraPerThousand = 50, burst = 10, extrasMax = 1, riseFactor = 2 } = options
  return {
    quantile: checkNumber('Hedge: the quantile', quantile, 0.5, 0.9999),
    extraPerThousand: checkWhole('Hedge: extra requests per thousand', extraPerThousand, 0, 1000),
    burst: checkWhole('Hedge: the burst', burst, 1, 1000),
    extrasMax: checkWhole('Hedge: extra requests of one read', extrasMax, 1, 10),
    riseFactor: checkNumber('Hedge: the rise factor', riseFactor, 1, 1000),
  }
}

/**
 * The initial hedging state. Nothing is hedged until 100 answers have been counted.
 *
 * @example
 * ```ts
 * import { startHedging } from 'meldkit/quorum'
 *
 * startHedging.budget // => 0
 * ```
 */
export const startHedging: Hedging = /* @__PURE__ */ Object.freeze({ latencies: emptyWindow, budget: 0 })

/**
 * Records the start of a read, which adds to the budget of extra requests.
 *
 * @example
 * ```ts
 * import { countRead, hedgePolicy, startHedging } from 'meldkit/quorum'
 *
 * countRead(hedgePolicy(), startHedging).budget // => 50
 * ```
 */
export function countRead(policy: HedgePolicy, { latencies, budget }: Hedging): Hedging {
  return { latencies, budget: Math.min(budget + policy.extraPerThousand, policy.burst * 1000) }
}

/**
 * Records the latency of one answer. The last 2,000 to 4,000 define the usual latencies.
 *
 * Record late answers too, even after the read has finished. Otherwise the usual latencies shrink until every answer
 * seems late.
 *
 * @throws InvariantError `argument` if the latency is not a whole number of at least 0.
 *
 * @example
 * ```ts
 * import { countAnswer, startHedging } from 'meldkit/quorum'
 *
 * countAnswer(startHedging, 12).latencies.recent.total // => 1
 * ```
 */
export function countAnswer({ latencies, budget }: Hedging, latency: number): Hedging {
  return { latencies: noteLatency(latencies, latency), budget }
}

// One extra request goes out for each answer that is late and still needed. Answers count by replica, so hedging does
// not weaken a read. O(buckets + requests).
/**
 * Decides which extra replicas to query for a slow read. Call it after the first requests, after each answer, and at
 * `wakeAt`.
 *
 * @example
 * ```ts
 * import { countAnswer, countRead, hedge, hedgePolicy, startHedging } from 'meldkit/quorum'
 *
 * const policy = hedgePolicy()
 * let hedging = startHedging
 * for (let i = 0; i < 100; i++) hedging = countAnswer(countRead(policy, hedging), i % 10)
 * const read = { sentAt: new Map([['alice', 0]]), got: new Set<string>(), needed: 1, spares: ['bob', 'carol'] }
 * hedge(policy, hedging, { ...read, now: 0 }).wakeAt // => 9
 * hedge(policy, hedging, { ...read, now: 9 }).targets // => ['bob']
 * ```
 */
export function hedge(policy: HedgePolicy, hedging: Hedging, read: WaitingRead): Hedge {
  const usual = usualQuantile(hedging.latencies, policy.quantile)
  const missing = read.needed - read.got.size
  const open = [...read.sentAt].filter(([id]) => !read.got.has(id)).map(([, at]) => at)
  const spares = [...new Set(read.spares)].filter(id => !read.sentAt.has(id) && !read.got.has(id))
  const room = Math.min(spares.length, read.needed + policy.extrasMax - read.sentAt.size)
  if (usual === undefined || missing <= 0 || room <= 0) {
    return { hedging, targets: [], wakeAt: undefined, note: undefined }
  }
  // With a coarse clock the usual latency can be 0, which would query all replicas at once.
  const delay = Math.max(1, usual)
  const onTime = open.filter(at => read.now - at < delay)
  const wanted = Math.min(open.length - onTime.length, missing - onTime.length, room)
  const isHeld = wanted > 0 && hasRisen(hedging.latencies, policy.riseFactor)
  const extras = wanted <= 0 || isHeld ? 0 : Math.min(wanted, Math.floor(hedging.budget / 1000))
  // An extra request can become late too, if there is room for another.
  if (extras > 0 && extras < room) onTime.push(read.now)
  return {
    hedging: extras === 0 ? hedging : { ...hedging, budget: hedging.budget - extras * 1000 },
    targets: spares.slice(0, extras),
    wakeAt: onTime.length === 0 ? undefined : Math.min(...onTime) + delay,
    note: wanted <= 0 ? undefined : isHeld ? 'hedge held by slow day' : extras > 0 ? 'hedged' : 'hedge out of budget',
  }
}
