/**
 * Lamport time: a counter that is larger than the time of every event seen before.
 *
 * If one event happened before another, its time is smaller. The reverse does not hold, so use `vector-clock.ts` to
 * detect concurrency. Breaking ties by replica id makes the order total. For wall time, see `hlc.ts`.
 *
 * Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System" (CACM 1978), rules IR1 and IR2.
 */

import type { Brand } from '../core/base/brand'
import { invariant, show } from '../core/base/error'
import { isUint } from '../core/base/objects'
import { readInteger } from './input/scalars'

/** A Lamport timestamp: a safe integer of at least 0. 0 is before every event. */
export type LamportTime = Brand<number, 'LamportTime'>

/**
 * Validates a number and returns it as a `LamportTime`.
 *
 * @throws InvariantError `argument` if it is not a safe integer of at least 0.
 *
 * @example
 * ```ts
 * import { lamportTime } from 'meldkit/clocks'
 *
 * lamportTime(7) // => 7
 * ```
 */
export function lamportTime(value: number): LamportTime {
  invariant(isUint(value), 'argument', () => {
    return `Lamport time must be a safe integer of at least 0, got ${show(value)}.`
  })
  return value as LamportTime
}

/**
 * Returns the time of the next local event, such as sending a message.
 *
 * @throws InvariantError `clock-exhausted` after 2^53 - 1.
 *
 * @example
 * ```ts
 * import { lamportTick, lamportTime } from 'meldkit/clocks'
 *
 * lamportTick(lamportTime(3)) // => 4
 * ```
 */
export function lamportTick(last: LamportTime): LamportTime {
  const time = readLamportTime(last)
  invariant(time < Number.MAX_SAFE_INTEGER, 'clock-exhausted', () => {
    const remedy = 'A replica sent a time far in the future. Reject such times on arrival.'
    return `Lamport time: expected a time before 2^53 - 1, got ${show(last)}. ${remedy}`
  })
  return (time + 1) as LamportTime
}

/**
 * Returns the time of the event that receives a message stamped `received`. Throws like `lamportTick`.
 *
 * @example
 * ```ts
 * import { lamportReceive, lamportTime } from 'meldkit/clocks'
 *
 * lamportReceive(lamportTime(3), lamportTime(7)) // => 8
 * lamportReceive(lamportTime(7), lamportTime(3)) // => 8
 * ```
 */
export function lamportReceive(last: LamportTime, received: LamportTime): LamportTime {
  return lamportTick(Math.max(readLamportTime(last), readLamportTime(received)) as LamportTime)
}

/** Reads a time from a number, a bigint or a string of digits. */
export function readLamportTime(input: unknown): LamportTime {
  return readInteger(input, 'Lamport clock', { part: 'a time' }) as LamportTime
}
