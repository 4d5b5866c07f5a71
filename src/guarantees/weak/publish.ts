/** Publishes, renews and removes a node's own weak values. */

import { hlcAhead, hlcTick, type Stamp } from '../../clocks/hlc'
import { type Json, valuesEqual } from '../../codec/value'
import { champEach } from '../../core/collections/champ'
import { stampTime } from '../../node/steady-clock'
import { fieldAt, never, ownSlot, shareSlot, timingAt, updateField, type WeakContext } from './state'

/** A clock that shows a time before 2025 was never set. */
const earliestMs = 1_735_689_600_000
/** The year 2060. Adding `aheadMsMax` stays below the largest timestamp, so a later one always exists. */
const latestMs = 2_840_140_800_000
/** Ten years: clocks are set to a wrong year, but seldom to a wrong decade. */
const aheadMsMax = 315_360_000_000

/**
 * Sets or removes this node's value, with a timestamp after all known ones of the field and after `afterStamp`.
 *
 * Timestamps are derived from the slots, which expire. So a clock that was ahead has no lasting effect.
 */
export function publish(context: WeakContext, at: number, content: Json | undefined, afterStamp = 0): void {
  const { monotonicMs: nowMs, random } = context.moment
  const { expireMs, isRepeated } = timingAt(context, at)
  const isHeld = isRepeated && content !== undefined
  const stamp = nextStamp(context, at, afterStamp)
  const own = ownSlot(context, at)
  const same = valuesEqual(own?.content, content) ? own?.content : content
  // A value that is republished only to outrank an old copy keeps its expiry time.
  const isOld = afterStamp > 0 && own !== undefined && content !== undefined
  const untilMs = isHeld ? never : isOld ? own.untilMs : nowMs + expireMs
  // Breaks the tie if a clock always starts at the same time, so that two runs use the same timestamp.
  const beat = random % 0x100000
  shareSlot(context, at, context.self, { stamp, beat, content: same, untilMs, from: context.self })
  updateField(context, at, { repeatMs: isHeld ? nowMs + pauseMs(expireMs, random) : never })
}

/** Sends the due heartbeats. Those that are nearly due share the message. */
export function repeat(context: WeakContext): void {
  const { monotonicMs: nowMs, random } = context.moment
  if (context.weak.data.every(({ repeatMs }) => nowMs < repeatMs)) return
  context.weak.fields.forEach(({ expireMs }, at) => {
    const own = ownSlot(context, at)
    if (own === undefined || nowMs + expireMs / 12 < fieldAt(context, at).repeatMs) return
    // The clock was far ahead and has been corrected. Peers rejected the old timestamp.
    if (isTooFar(context, own.stamp)) {
      publish(context, at, own.content)
      return
    }
    shareSlot(context, at, context.self, { ...own, beat: own.beat + 1 }, 0)
    updateField(context, at, { repeatMs: nowMs + pauseMs(expireMs, random) })
  })
}

/** About a third of the expiry time, so that a value survives lost heartbeats. */
function pauseMs(expireMs: number, random: number): number {
  return Math.ceil(expireMs / 4 + (expireMs / 6) * (random / 4_294_967_296))
}

/** Returns the wall time, corrected by the clocks of peers and limited to plausible years. */
function timeOf({ clock, moment }: WeakContext): number {
  return Math.max(earliestMs, Math.min(stampTime(clock, moment, moment.wallMs), latestMs))
}

/** Returns a timestamp after `afterStamp` and all slots, ignoring timestamps so far ahead that peers reject them. */
function nextStamp(context: WeakContext, at: number, afterStamp: number): number {
  let last = afterStamp
  champEach(fieldAt(context, at).slots, ({ stamp }) => {
    if (stamp > last && !isTooFar(context, stamp)) last = stamp
  })
  return hlcTick(last as Stamp, timeOf(context))
}

/** Returns true if a timestamp is further ahead than a wrong clock could explain. */
export function isTooFar(context: WeakContext, stamp: number): boolean {
  return hlcAhead(stamp as Stamp, timeOf(context)) > aheadMsMax
}
