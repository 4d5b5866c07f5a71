/** Corrects the wall clock. A large jump is distrusted for a while, and an offset that peers report is subtracted. */

import { stampMax } from '../../clocks/hlc'
import type { Moment } from '../../core/base/protocol'
import type { Span } from '../sync/core/sync'

export interface SteadyClock {
  /** The time by which peers have found the wall clock to be ahead. */
  readonly fastMs: number
  /** The last large jump: the wall clock minus the monotonic clock before it, and its monotonic time. */
  readonly jump: { readonly aheadMs: number; readonly sinceMs: number } | undefined
}

export const rightClock: SteadyClock = { fastMs: 0, jump: undefined }

/** Longer than any sleep. The monotonic clock may stop during sleep, so waking up looks like a smaller jump. */
const jumpMs = 30 * 86_400_000
/** The time for which a jump is distrusted. */
const doubtMs = 10_000
/** A step larger than this means that the clock was set, so `fastMs` no longer applies. */
const setMs = 60_000

/**
 * A month before the largest timestamp, in 2074. A later clock is clamped, or it could write nothing and no server
 * could correct it.
 */
const latestMs = Math.floor(stampMax / 1024) - 30 * 86_400_000

/** Updates the state from new clock readings. `aheadMs` is the previous wall clock minus the monotonic clock. */
export function clockAt(clock: SteadyClock, aheadMs: number, { wallMs, monotonicMs }: Moment): SteadyClock {
  const { fastMs, jump } = clock
  const nowMs = wallMs - monotonicMs
  const movedMs = Math.abs(nowMs - aheadMs)
  const isSet = movedMs > setMs
  if (movedMs > jumpMs) {
    const before = jump?.aheadMs ?? aheadMs
    const isBack = Math.abs(nowMs - before) <= jumpMs
    return { fastMs: 0, jump: isBack ? undefined : { aheadMs: before, sinceMs: monotonicMs } }
  }
  const isOver = jump !== undefined && monotonicMs - jump.sinceMs > doubtMs
  if (!isOver && !(isSet && fastMs > 0)) return clock
  return { fastMs: isSet ? 0 : fastMs, jump: isOver ? undefined : jump }
}

/** Returns the corrected time. Shortly after a jump, it spans the times with and without the jump. */
export function timeSpan(clock: SteadyClock, moment: Moment): Span {
  const now = moment.wallMs - clock.fastMs
  const before = steadyMs(clock, moment) - clock.fastMs
  return { fromMs: Math.min(now, before), toMs: Math.max(now, before) }
}

/** Returns the wall clock without its last jump. */
export function steadyMs({ jump }: SteadyClock, { wallMs, monotonicMs }: Moment): number {
  return jump === undefined ? wallMs : monotonicMs + jump.aheadMs
}

/** Returns the corrected time for a change's timestamp. After a jump, the earlier of the two times is used. */
export function stampTime(clock: SteadyClock, moment: Moment, wallMs: number): number {
  const nowMs = Math.min(wallMs, steadyMs(clock, moment)) - clock.fastMs
  return Math.max(0, Math.floor(Math.min(nowMs, latestMs)))
}
