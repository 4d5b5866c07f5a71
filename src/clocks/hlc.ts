/**
 * Hybrid logical clocks: Lamport time that stays close to wall time, as one safe integer.
 *
 * A stamp is `wall milliseconds * 1024 + logical`. It is larger than every stamp that its event has seen. If wall
 * clocks are right, it is also the time of the event. With a wall time of 0, this is a Lamport clock. Stamps from the
 * future are not rejected here, because replicas with different clocks would diverge. Use `hlcAhead` to reject them on
 * arrival.
 *
 * Source: Kulkarni, Demirbas, Madappa, Avva & Leone, "Logical Physical Clocks" (OPODIS 2014), figure 5. We pack their
 * `l` and `c` into one number, so `c` carries into `l` after 1,024 events in one millisecond, and both rules become a
 * maximum. Order and monotonicity are preserved. `l` is still bounded by a clock that was read, plus 1 ms per 1,024
 * events.
 */

import type { Brand } from '../core/base/brand'
import { InvariantError, invariant, show } from '../core/base/error'
import { isUint } from '../core/base/objects'

/** A hybrid logical timestamp: `wall milliseconds * 1024 + logical`, from 0 to `stampMax`. 0 is before every event. */
export type Stamp = Brand<number, 'Stamp'>

/** How many stamps one millisecond has. */
export const perMs = 1024

// The wire format writes signed differences between stamps and counters in 53 bits.
/**
 * The largest stamp, 2^52 - 2^50 - 1. A wall clock reaches it in the year 2074.
 *
 * @example
 * ```ts
 * import { hlcParts, stamp, stampMax } from 'meldkit/clocks'
 *
 * new Date(hlcParts(stamp(stampMax)).wallMs).getUTCFullYear() // => 2074
 * ```
 */
export const stampMax = 0xbffffffffffff

/**
 * Validates a number and returns it as a `Stamp`.
 *
 * @throws InvariantError `argument` if it is not an integer from 0 to `stampMax`.
 *
 * @example
 * ```ts
 * import { stamp } from 'meldkit/clocks'
 *
 * stamp(5121) // => 5121
 * ```
 */
export function stamp(value: number): Stamp {
  invariant(isUint(value) && value <= stampMax, 'argument', () => {
    return `Stamp must be an integer from 0 to 2^52 - 2^50 - 1, got ${show(value)}.`
  })
  return value as Stamp
}

/** Returns the stamp of the next local event, such as sending a message. */
export function hlcTick(last: Stamp, nowMs: number): Stamp {
  if (nowMs !== 0) requireMs(nowMs)
  const next = Math.max(last + 1, nowMs * perMs)
  if (!(next <= stampMax))
    throw new InvariantError(
      'clock-exhausted',
      `No stamp is left after ${last} at ${nowMs} ms. ` +
        'Check for a clock far in the future, and reject its stamps on arrival.',
    )
  return next as Stamp
}

/** Returns the stamp of the event that receives a message stamped `received`. Throws like `hlcTick`. */
export function hlcReceive(last: Stamp, received: Stamp, nowMs: number): Stamp {
  return hlcTick(received > last ? received : last, nowMs)
}

/** Splits a stamp into its wall time in milliseconds and its logical counter, from 0 to 1023. */
export function hlcParts(of: Stamp): { readonly wallMs: number; readonly logical: number } {
  return { wallMs: Math.floor(of / perMs), logical: of % perMs }
}

/** Returns how many milliseconds a stamp is ahead of the wall clock, or 0 if it is not ahead. */
export function hlcAhead(of: Stamp, nowMs: number): number {
  requireMs(nowMs)
  return Math.max(0, Math.floor(of / perMs) - nowMs)
}

function requireMs(nowMs: number): void {
  invariant(isUint(nowMs), 'argument', () => {
    return `Wall time must be a whole number of milliseconds of at least 0, got ${show(nowMs)}. Round it down first.`
  })
}
