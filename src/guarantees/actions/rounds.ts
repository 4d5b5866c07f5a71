/**
 * Applies `core/base/admission.ts` to calls that share storage writes.
 *
 * On most storages a write of 500 calls takes little longer than a write of one. If that time is a large share of the
 * deadline, a burst has no time for a slow start. So the limit then applies only once a round has been slow.
 */

import {
  afterRound,
  allowedMs,
  type MeasuredRound,
  newPace,
  overloaded,
  type Pace,
  type Timing,
} from '../../core/base/admission'
import { failure, type Result } from './messages'

export interface Rounds {
  readonly pace: Pace
  /** The number of calls in the last round. */
  readonly load: number
  /** True from a slow round until a fast one that leaves no calls waiting. */
  readonly isStrained: boolean
}

/** The maximum number of calls in a batch, and of follow-ups. It bounds how long a batch blocks the process. */
export const batchMax = 500
/** An action that takes this long is slow. Batches are then planned by the clock. */
export const slowActionMs = 2
const firstLimit = 16

export const overloadedReason: string = /* @__PURE__ */ overloaded('The server')
export const overloadedResult: Result = /* @__PURE__ */ failure(overloadedReason)

export const noDeadline: Timing = { sinceMs: 0, deadlineAtMs: Infinity }

export const noRounds = (): Rounds => ({ pace: newPace(firstLimit), load: 0, isStrained: false })

export function withRound({ pace, isStrained }: Rounds, round: MeasuredRound, hasBacklog: boolean): Rounds {
  const { tookMs, load } = round
  // A first round that has missed its deadline must not become the standard for the next ones.
  const baseMs = pace.baseMs === Infinity && tookMs > 4 * round.allowedMs ? tookMs / load : pace.baseMs
  return {
    pace: afterRound({ ...pace, baseMs }, round),
    load,
    isStrained: tookMs > 2 * baseMs || (isStrained && hasBacklog),
  }
}

/** Returns how many calls may be in flight together with this one. */
export function limitFor({ pace, isStrained }: Rounds, call: Timing): number {
  const hasTimeForSlowStart = pace.baseMs <= allowedMs([call]) / 8
  return isStrained || hasTimeForSlowStart ? Math.min(batchMax, pace.limit) : batchMax
}

/** Returns the pace to expect of so many calls. The rest of a burst needs less time than a full round. */
export function paceFor({ pace, load }: Rounds, count: number): Pace {
  if (count >= load) return pace
  const scaled = (ms: number): number => Math.min(ms, pace.baseMs + ((ms - pace.baseMs) * count) / load)
  return { ...pace, recentMs: pace.recentMs.map(scaled) }
}
