/** Publishes, renews and removes a node's own weak values. */

import { hlcAhead, hlcTick, type Stamp } from '../../clocks/hlc'
import { type Json, valuesEqual } from '../../codec/value'
import { champEach, champGet } from '../../core/collections/champ'
import { stampTime } from '../../node/steady-clock'
import { sendBy } from './send'
import type { WeakContext } from './state'
import { datumWith, never, slotWith, type WeakDatum, type WeakTimes } from './state'

/** A clock that shows a time before 2025 was never set. */
const earliestMs = 1_735_689_600_000
/** The year 2060. Adding `aheadMsMax` stays below the largest timestamp, so a later one always exists. */
const latestMs = 2_840_140_800_000
/** Ten years: clocks are set to a wrong year, but seldom to a wrong decade. */
const aheadMsMax = 315_360_000_000

/**
 * Sets or removes this node's value, with a timestamp after all known ones of the field and after `heard`.
 *
 * Timestamps are derived from the slots, which expire. So a clock that was ahead has no lasting effect.
 */
export function say(context: WeakContext, at: number, content: Json | undefined, heard = 0): void {
  const { monotonicMs: nowMs, random } = context.moment
  const { expireMs, gatherMs, isRepeated } = context.weak.fields[at] as WeakTimes
  const isHeld = isRepeated && content !== undefined
  const stamp = nextStamp(context.weak.data[at] as WeakDatum, timeOf(context), heard)
  const said = champGet((context.weak.data[at] as WeakDatum).slots, context.self)
  const same = valuesEqual(said?.content, content) ? said?.content : content
  // A value that is republished only to outrank an old copy keeps its expiry time.
  const isOld = heard > 0 && said !== undefined && content !== undefined
  const untilMs = isHeld ? never : isOld ? said.untilMs : nowMs + expireMs
  // Breaks the tie if a clock always starts at the same time, so that two runs use the same timestamp.
  const beat = random % 0x100000
  const slot = { stamp, beat, content: same, untilMs, from: context.self }
  context.weak = slotWith(context.weak, at, expireMs, context.self, slot)
  context.weak = datumWith(context.weak, at, { repeatMs: isHeld ? nowMs + pauseMs(expireMs, random) : never })
  sendBy(context, Math.max(nowMs, context.weak.sentMs + gatherMs))
}

/** Sends the due heartbeats. Those that are nearly due share the message. */
export function repeat(context: WeakContext): void {
  const { monotonicMs: nowMs, random } = context.moment
  if (context.weak.data.every(({ repeatMs }) => nowMs < repeatMs)) return
  context.weak.fields.forEach(({ expireMs }, at) => {
    const { slots, repeatMs } = context.weak.data[at] as WeakDatum
    const own = champGet(slots, context.self)
    if (own === undefined || nowMs + expireMs / 12 < repeatMs) return
    const { stamp, beat, content, untilMs, from } = own
    // The clock was far ahead and has been corrected. Peers rejected the old timestamp.
    if (isTooFar(stamp, timeOf(context))) {
      say(context, at, content)
      return
    }
    context.weak = slotWith(context.weak, at, expireMs, context.self, { stamp, beat: beat + 1, content, untilMs, from })
    context.weak = datumWith(context.weak, at, { repeatMs: nowMs + pauseMs(expireMs, random) })
    sendBy(context, nowMs)
  })
}

/** About a third of the expiry time, so that a value survives lost heartbeats. */
function pauseMs(expireMs: number, random: number): number {
  return Math.ceil(expireMs / 4 + (expireMs / 6) * (random / 4_294_967_296))
}

/** Returns the wall time, corrected by the clocks of peers. */
export function timeOf({ clock, moment }: WeakContext): number {
  return stampTime(clock, moment, moment.wallMs)
}

/** Returns a timestamp after `heard` and all slots, ignoring timestamps so far ahead that peers reject them. */
function nextStamp({ slots }: WeakDatum, wallMs: number, heard: number): number {
  let last = heard
  champEach(slots, ({ stamp }) => {
    if (stamp > last && !isTooFar(stamp, wallMs)) last = stamp
  })
  return hlcTick(last as Stamp, plausible(wallMs))
}

/** Returns true if a timestamp is further ahead than a wrong clock could explain. */
export function isTooFar(stamp: number, wallMs: number): boolean {
  return hlcAhead(stamp as Stamp, plausible(wallMs)) > aheadMsMax
}

function plausible(wallMs: number): number {
  return Math.max(earliestMs, Math.min(wallMs, latestMs))
}
