/**
 * Bounded data: always at hand, and each read says how old it may be.
 */

import { type Duration, duration } from '../../core/base/duration'
import { invariant, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** Eventual or causal data with a bound on their age. */
export interface Bounded<
  T extends AnyCrdt,
  Over extends 'eventual' | 'causal' = 'eventual' | 'causal',
  Otherwise extends 'fail' | 'serve' = 'fail' | 'serve',
> {
  readonly guarantee: 'bounded'
  readonly type: T
  readonly over: Over
  /** Fresh up to this age. */
  readonly stalenessMs: number
  /** Fresh as long as at most so many writes are known to be missing. */
  readonly versions: number
  /** Whether what is too old is shown at all. */
  readonly otherwise: Otherwise
  /** Up to which age it is shown. */
  readonly serveMs: number
}

/** How old is too old, and what happens then. */
export interface BoundedOptions<Over extends 'eventual' | 'causal', Otherwise extends 'fail' | 'serve'> {
  /** What is called fresh lacks nothing that a member had longer ago than this. */
  readonly staleness: Duration
  /** And at most so many writes that a member is known to have had. Any number if left out. */
  readonly versions?: number
  /** Whether it is joined as it arrives, or after its causes. `eventual` if left out. */
  readonly over?: Over
  /** What a read gives when it is too old: `fail`, its age alone; `serve`, the old value as well. `fail` if left out. */
  readonly otherwise?: Otherwise
  /** With `serve`: up to which age the old value is given. Without end if left out. */
  readonly serveUpTo?: Duration
}

/**
 * Declares a datum that is read at once, with the proof that it is not older than a bound.
 *
 * Under concurrency: by the rule of the type. The age is counted from the moment when a member was asked what it has, by the reader's
 * own clock, so clocks need not agree.
 *
 * @throws InvariantError `duration` when a length of time is none.
 * @throws InvariantError `argument` when the bound is 0, `versions` is no whole number of at least 0, or what is too old is served up to
 *   less than the bound.
 *
 * @example
 * ```ts
 * import { bounded, lwwRegister } from 'meldkit'
 *
 * bounded(lwwRegister(0), { staleness: '5s' }).stalenessMs // => 5000
 * bounded(lwwRegister(0), { staleness: '5s', otherwise: 'serve', serveUpTo: '1m' }).serveMs // => 60000
 * ```
 */
export function bounded<
  T extends AnyCrdt,
  Over extends 'eventual' | 'causal' = 'eventual',
  Otherwise extends 'fail' | 'serve' = 'fail',
>(type: T, options: BoundedOptions<Over, Otherwise>): Bounded<T, Over, Otherwise> {
  invariant(options?.staleness !== undefined, 'duration', () => {
    return `Bounded: expected how old a value may be, such as { staleness: "5s" }, got ${show(options)}.`
  })
  const { staleness, versions = Number.MAX_SAFE_INTEGER, over = 'eventual', otherwise = 'fail', serveUpTo } = options
  const stalenessMs = duration(staleness)
  const serveMs = serveUpTo === undefined ? Number.MAX_SAFE_INTEGER : duration(serveUpTo)
  invariant(stalenessMs > 0, 'argument', () => {
    return `Bounded: expected a staleness of at least 1 ms, got ${show(staleness)}. Data that are never old are strong().`
  })
  invariant(Number.isSafeInteger(versions) && versions >= 0, 'argument', () => {
    return `Bounded: expected a whole number of versions of at least 0, got ${show(versions)}.`
  })
  invariant(serveMs >= stalenessMs, 'argument', () => {
    return `Bounded: expected old values to be served up to at least the staleness of ${stalenessMs} ms, got ${serveMs} ms.`
  })
  return {
    guarantee: 'bounded',
    type,
    over: over as Over,
    stalenessMs,
    versions,
    otherwise: otherwise as Otherwise,
    serveMs,
  }
}

/** What the documentation and the planner say about this guarantee. */
export const boundedFacts = {
  read: 'proven',
  write: 'receipt',
  accepts: 'every type',
  promise: 'A value marked `fresh` is never older than the limit you set.',
  mechanism: 'Eventual or causal data, plus periodic polls of the members.',
  partition: 'Reads are marked `tooStale` once the limit has passed. You choose whether they still return a value.',
  price: 'Reads may be as old as the limit. A value of unknown age counts as stale.',
} as const satisfies GuaranteeFacts
