/**
 * Dates the requests that a server reads from its sockets (docs/internals/admission.md#time-in-the-socket).
 *
 * A blocked process reads nothing, so a request may be as old as the block before it. A timer finds those blocks.
 */

import type { Arrival } from '../protocol/wire/node-message'
import { afterTurn, type Clock, hasFakeTimers, systemClock } from './platform'

const tickMs = 25
/** The timer ends this long after the last request, or with the node that has received it. */
const watchMs = 30_000
/** A block predicts further ones for this long. */
const recentMs = 2000

/** The node that has read a request. */
interface Reader {
  isStopped(): boolean
}

interface Watch {
  /** The time of the last tick. */
  tickedMs: number
  /** The start of the block that has just ended, until the sockets have been read. */
  blockedMs: number | undefined
  /** The longest recent block, and its end. */
  stallMs: number
  stalledMs: number
  /** The time of the last request that this process has received, and of the last one that it has sent. */
  receivedMs: number
  sentMs: number
  reader: Reader
  cancel: () => void
}

/** All stores of the process share one timer. */
const running: { watch?: Watch | undefined } = {}

function tick(own: Watch): void {
  const { tickedMs } = own
  const nowMs = systemClock.monotonicMs()
  const gapMs = nowMs - tickedMs
  if (nowMs - own.stalledMs > recentMs) own.stallMs = 0
  own.tickedMs = nowMs
  if (gapMs > 2 * tickMs) {
    own.blockedMs = tickedMs
    if (gapMs >= own.stallMs) Object.assign(own, { stallMs: gapMs, stalledMs: nowMs })
    afterTurn(() => {
      if (own.blockedMs === tickedMs) own.blockedMs = undefined
    })
  }
  own.cancel()
  if (own.reader.isStopped() || nowMs - own.receivedMs > watchMs) running.watch = undefined
  else own.cancel = systemClock.after(tickMs, () => tick(own), false)
}

/** Returns the times of a request with a deadline that a node has just read. */
export function arrivalAt(clock: Clock, reader: Reader): Arrival {
  const nowMs = clock.monotonicMs()
  // Other clocks may jump, and pages delay their timers. Neither is a block.
  if (clock !== systemClock || !('setImmediate' in globalThis) || hasFakeTimers())
    return { sinceMs: nowMs, readMs: nowMs, stallMs: 0 }
  let { watch } = running
  if (watch === undefined || watch.reader.isStopped() || nowMs < watch.tickedMs) {
    watch?.cancel()
    const times = { tickedMs: nowMs, blockedMs: undefined, stallMs: 0, stalledMs: 0, receivedMs: nowMs, sentMs: 0 }
    watch = { ...times, reader, cancel() {} }
    running.watch = watch
    tick(watch)
  }
  const own = Object.assign(watch, { reader, receivedMs: nowMs })
  if (nowMs - own.tickedMs > 2 * tickMs) tick(own)
  const sinceMs = Math.max(own.blockedMs ?? nowMs, Math.min(own.sentMs, nowMs))
  return { sinceMs, readMs: nowMs, stallMs: own.stallMs }
}

/** A client in this process cannot send during a block, so its request is not dated back past this call. */
export function noteRequestSent(): void {
  if (running.watch !== undefined) running.watch.sentMs = systemClock.monotonicMs()
}
