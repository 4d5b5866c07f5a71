/**
 * The public functions on hybrid logical clocks. Each checks its arguments, then calls `../hlc.ts`.
 */

import type { Stamp } from '../hlc'
import * as hlc from '../hlc'
import { readStamp } from '../input/stamps'

/**
 * Returns the stamp of the next local event, such as sending a message.
 *
 * If the wall clock moves backwards, stamps count up until it catches up.
 *
 * @param nowMs Whole milliseconds since 1970, or 0 for a plain Lamport clock.
 * @throws InvariantError `argument` if `nowMs` is not a whole number of at least 0.
 * @throws InvariantError `clock-exhausted` if the result would exceed `stampMax`.
 *
 * @example
 * ```ts
 * import { hlcParts, hlcTick, stamp } from 'meldkit/clocks'
 *
 * const first = hlcTick(stamp(0), 5)
 * hlcParts(hlcTick(first, 9)) // => { wallMs: 9, logical: 0 }
 * hlcTick(stamp(3), 0) // => 4
 * ```
 */
export function hlcTick(last: Stamp, nowMs: number): Stamp {
  return hlc.hlcTick(readStamp(last), nowMs)
}

/**
 * Returns the stamp of the event that receives a message stamped `received`. Throws like `hlcTick`.
 *
 * @example
 * ```ts
 * import { hlcParts, hlcReceive, hlcTick, stamp } from 'meldkit/clocks'
 *
 * const sent = hlcTick(stamp(0), 8)
 * hlcParts(hlcReceive(stamp(0), sent, 5)) // => { wallMs: 8, logical: 1 }
 * ```
 */
export function hlcReceive(last: Stamp, received: Stamp, nowMs: number): Stamp {
  return hlc.hlcReceive(readStamp(last), readStamp(received), nowMs)
}

/**
 * Splits a stamp into its wall time in milliseconds and its logical counter, from 0 to 1023.
 *
 * @example
 * ```ts
 * import { hlcParts, stamp } from 'meldkit/clocks'
 *
 * hlcParts(stamp(5121)) // => { wallMs: 5, logical: 1 }
 * ```
 */
export function hlcParts(of: Stamp): { readonly wallMs: number; readonly logical: number } {
  return hlc.hlcParts(readStamp(of))
}

/**
 * Returns how many milliseconds a stamp is ahead of the wall clock, or 0 if it is not ahead.
 *
 * Use it to reject whole messages on arrival. A merge must never depend on the local clock.
 *
 * @throws InvariantError `argument` if `nowMs` is not a whole number of at least 0.
 *
 * @example
 * ```ts
 * import { hlcAhead, hlcTick, stamp } from 'meldkit/clocks'
 *
 * hlcAhead(hlcTick(stamp(0), 90000), 30000) // => 60000
 * ```
 */
export function hlcAhead(of: Stamp, nowMs: number): number {
  return hlc.hlcAhead(readStamp(of), nowMs)
}
