/**
 * What a node says itself under weak data: said, said again while it lives, and taken back.
 */

import { hlcAhead, hlcTick, type Stamp } from '../../clocks/hlc'
import { type Json, valuesEqual } from '../../codec/value'
import { champEach, champGet } from '../../core/collections/champ'
import { stampTime } from '../../node/steady-clock'
import { sendBy } from './send'
import type { WeakContext } from './state'
import { datumWith, never, slotWith, type WeakDatum, type WeakTimes } from './state'

/** A clock that shows a time before 2025 was never set. */
const earliestMs = 1_735_689_600_000
/** The year 2060: with `aheadMsMax` still before the last stamp, so that there is always another. */
const latestMs = 2_840_140_800_000
/** Ten years: clocks are set to a wrong year, but seldom to a wrong decade. */
const aheadMsMax = 315_360_000_000

/**
 * Says something, or takes it back: later than all that is known of the datum, and than `heard`.
 *
 * What is known is forgotten soon, so a stamp from a clock that is ahead does not stay, as it would in a clock that
 * only goes up.
 */
export function say(context: WeakContext, at: number, content: Json | undefined, heard = 0): void {
  const { monotonicMs: nowMs, random } = context.moment
  const { expireMs, gatherMs, isRepeated } = context.weak.fields[at] as WeakTimes
  const isHeld = isRepeated && content !== undefined
  const stamp = nextStamp(context.weak.data[at] as WeakDatum, timeOf(context), heard)
  const said = champGet((context.weak.data[at] as WeakDatum).slots, context.self)
  const same = valuesEqual(said?.content, content) ? said?.content : content
  // Who only comes after others in its own name says nothing anew: it stays as old as it is.
  const isOld = heard > 0 && said !== undefined && content !== undefined
  const untilMs = isHeld ? never : isOld ? said.untilMs : nowMs + expireMs
  // A clock that always starts at the same time gives two lives one stamp; then these differ, and one of them is later.
  const beat = random % 0x100000
  const slot = { stamp, beat, content: same, untilMs, from: context.self }
  context.weak = slotWith(context.weak, at, expireMs, context.self, slot)
  context.weak = datumWith(context.weak, at, { repeatMs: isHeld ? nowMs + pauseMs(expireMs, random) : never })
  sendBy(context, Math.max(nowMs, context.weak.sentMs + gatherMs))
}

/** Says again what is due, or nearly so: it goes with the same message. */
export function repeat(context: WeakContext): void {
  const { monotonicMs: nowMs, random } = context.moment
  if (context.weak.data.every(({ repeatMs }) => nowMs < repeatMs)) return
  context.weak.fields.forEach(({ expireMs }, at) => {
    const { slots, repeatMs } = context.weak.data[at] as WeakDatum
    const own = champGet(slots, context.self)
    if (own === undefined || nowMs + expireMs / 12 < repeatMs) return
    const { stamp, beat, content, untilMs, from } = own
    // Others have not taken it: the clock was wrong, and is corrected by now.
    if (isTooFar(stamp, timeOf(context))) {
      say(context, at, content)
      return
    }
    context.weak = slotWith(context.weak, at, expireMs, context.self, { stamp, beat: beat + 1, content, untilMs, from })
    context.weak = datumWith(context.weak, at, { repeatMs: nowMs + pauseMs(expireMs, random) })
    sendBy(context, nowMs)
  })
}

/** About a third of the time: two messages may be lost before it expires. */
function pauseMs(expireMs: number, random: number): number {
  return Math.ceil(expireMs / 4 + (expireMs / 6) * (random / 4_294_967_296))
}

/** The time, as far as others have corrected it. */
export function timeOf({ clock, moment }: WeakContext): number {
  return stampTime(clock, moment, moment.wallMs)
}

/** The stamp after all that was said of a datum, and after `heard`; those that nobody takes in do not count. */
function nextStamp({ slots }: WeakDatum, wallMs: number, heard: number): number {
  let last = heard
  champEach(slots, ({ stamp }) => {
    if (stamp > last && !isTooFar(stamp, wallMs)) last = stamp
  })
  return hlcTick(last as Stamp, plausible(wallMs))
}

/** Whether a stamp is so far ahead that no wrong clock explains it. */
export function isTooFar(stamp: number, wallMs: number): boolean {
  return hlcAhead(stamp as Stamp, plausible(wallMs)) > aheadMsMax
}

function plausible(wallMs: number): number {
  return Math.max(earliestMs, Math.min(wallMs, latestMs))
}
