/** Declares bounded fields: local reads with a known maximum age. */

import { type Duration, duration } from '../../core/base/duration'
import { invariant, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** The declaration of a bounded field: eventual or causal data with a limit on its staleness. */
export interface Bounded<
  T extends AnyCrdt,
  Over extends 'eventual' | 'causal' = 'eventual' | 'causal',
  Otherwise extends 'fail' | 'serve' = 'fail' | 'serve',
> {
  readonly guarantee: 'bounded'
  readonly type: T
  readonly over: Over
  /** The maximum age of a `fresh` read, in milliseconds. */
  readonly stalenessMs: number
  /** The maximum number of writes that may be known to be missing from a `fresh` read. */
  readonly versions: number
  /** The behavior of a stale read: `serve` includes the value, `fail` does not. */
  readonly otherwise: Otherwise
  /** The maximum age at which a stale value is still returned, in milliseconds. */
  readonly serveMs: number
}

/** Options of `bounded`. */
export interface BoundedOptions<Over extends 'eventual' | 'causal', Otherwise extends 'fail' | 'serve'> {
  /**
   * The maximum age of a `fresh` read, such as `'5s'`. Such a read includes every write that any member had that long
   * ago.
   *
   * @remarks
   * - The age counts from a poll, by the reader's clock. Drift stretches the limit, typically by 0.05 %.
   * - Sleep or a clock change can make reads briefly stale. If the clock is set back during a longer sleep, the age is
   *   too low by that amount.
   * - A new member is polled once the reader learns of it.
   * - With a relay engine, the store checks its age through the stream three times per `staleness`, and with the
   *   members if there are any. Changes that another store has not sent yet do not count.
   */
  readonly staleness: Duration
  /** The maximum number of writes that may be known to be missing from a `fresh` read. Default: no limit. */
  readonly versions?: number
  /** The underlying guarantee. Default: `'eventual'`. */
  readonly over?: Over
  /** The content of a stale read: only its age (`fail`), or also the old value (`serve`). Default: `'fail'`. */
  readonly otherwise?: Otherwise
  /** With `otherwise: 'serve'`, the maximum age at which the old value is returned. Default: no limit. */
  readonly serveUpTo?: Duration
}

/**
 * Declares a field whose reads are synchronous and report whether they are within a staleness limit.
 *
 * @throws InvariantError `duration` if a duration is missing or invalid.
 * @throws InvariantError `argument` if `staleness` is 0, `versions` is not an integer of at least 0, or `serveUpTo` is
 * less than `staleness`.
 *
 * @example
 * ```ts
 * import { bounded, lwwRegister } from 'meldkit'
 *
 * const schema = { price: bounded(lwwRegister(0), { staleness: '5s' }) }
 * ```
 *
 * @see docs/guarantees/bounded.md
 */
export function bounded<
  T extends AnyCrdt,
  Over extends 'eventual' | 'causal' = 'eventual',
  Otherwise extends 'fail' | 'serve' = 'fail',
>(type: T, options: BoundedOptions<Over, Otherwise>): Bounded<T, Over, Otherwise> {
  invariant(options?.staleness !== undefined, 'duration', () => {
    return `Bounded: expected a staleness limit, such as { staleness: "5s" }, got ${show(options)}.`
  })
  const { staleness, versions = Number.MAX_SAFE_INTEGER, over = 'eventual', otherwise = 'fail', serveUpTo } = options
  const stalenessMs = duration(staleness)
  const serveMs = serveUpTo === undefined ? Number.MAX_SAFE_INTEGER : duration(serveUpTo)
  invariant(
    stalenessMs > 0,
    'argument',
    () =>
      `Bounded: expected a staleness of at least 1 ms, got ${show(staleness)}. ` +
      'Use strong() for data that must never be stale.',
  )
  invariant(Number.isSafeInteger(versions) && versions >= 0, 'argument', () => {
    return `Bounded: versions must be an integer of at least 0, got ${show(versions)}.`
  })
  invariant(serveMs >= stalenessMs, 'argument', () => {
    return `Bounded: serveUpTo must be at least the staleness of ${stalenessMs} ms, got ${serveMs} ms.`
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

/** The description for the documentation and the planner. */
export const boundedFacts = {
  read: 'proven',
  write: 'receipt',
  accepts: 'every type',
  promise: 'A value marked `fresh` is never older than the limit you set.',
  mechanism: 'Eventual or causal data, plus periodic polls of the members.',
  partition: 'Reads are marked `tooStale` once the limit has passed. You choose whether they still return a value.',
  price: 'Reads may be as old as the limit. A value of unknown age counts as stale.',
} as const satisfies GuaranteeFacts
