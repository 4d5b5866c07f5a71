/**
 * What a node makes of its wall clock: for a while after a great jump it goes by the time before, and it corrects a
 * clock that others have found to be fast.
 */

import { stampMax } from '../clocks/hlc'
import type { Moment } from '../core/base/protocol'
import type { Span } from './sync/rejection'

/** What is known about the wall clock. */
export interface SteadyClock {
  /** By how much it is ahead of the clocks of others, as they have said. */
  readonly fastMs: number
  /** The last great jump: by how much the wall clock was ahead of the monotonic one before it, and when that was. */
  readonly jump: { readonly aheadMs: number; readonly sinceMs: number } | undefined
}

export const rightClock: SteadyClock = { fastMs: 0, jump: undefined }

/** No sleep is longer: where the monotonic clock stands still meanwhile, to wake up looks like a jump. */
const jumpMs = 30 * 86_400_000
/** How long a jump is doubted. */
const doubtMs = 10_000
/** Somebody has set the clock: what others have said of it does not hold any more. */
const setMs = 60_000

/**
 * A month before stamps end, in 2074. A later clock is wrong: with its time nothing could be written, and no server
 * could correct it.
 */
const latestMs = Math.floor(stampMax / 1024) - 30 * 86_400_000

/**
 * What is known after the clocks were read again. `aheadMs` is by how much the wall clock was ahead of the monotonic
 * one before.
 */
export function clockAt(clock: SteadyClock, aheadMs: number, { wallMs, monotonicMs }: Moment): SteadyClock {
  const { fastMs, jump } = clock
  const nowMs = wallMs - monotonicMs
  const isSet = Math.abs(nowMs - aheadMs) > setMs
  if (isSet && Math.abs(nowMs - aheadMs) > jumpMs) {
    const before = jump?.aheadMs ?? aheadMs
    const isBack = Math.abs(nowMs - before) <= jumpMs
    return { fastMs: 0, jump: isBack ? undefined : { aheadMs: before, sinceMs: monotonicMs } }
  }
  const isOver = jump !== undefined && monotonicMs - jump.sinceMs > doubtMs
  if (!isOver && !(isSet && fastMs > 0)) return clock
  return { fastMs: isSet ? 0 : fastMs, jump: isOver ? undefined : jump }
}

/** The time as others would see it: a span for a while after a jump. */
export function timeSpan(clock: SteadyClock, moment: Moment): Span {
  const [now, before] = [moment.wallMs - clock.fastMs, steadyMs(clock, moment) - clock.fastMs]
  return { fromMs: Math.min(now, before), toMs: Math.max(now, before) }
}

/** What the wall clock would show without its last jump. */
export function steadyMs({ jump }: SteadyClock, { wallMs, monotonicMs }: Moment): number {
  return jump === undefined ? wallMs : monotonicMs + jump.aheadMs
}

/** The time for the stamp of a change: of two readings after a jump the earlier one, without what the clock is fast. */
export function stampTime(clock: SteadyClock, moment: Moment, wallMs: number): number {
  const nowMs = Math.min(wallMs, steadyMs(clock, moment)) - clock.fastMs
  return Math.max(0, Math.floor(Math.min(nowMs, latestMs)))
}
