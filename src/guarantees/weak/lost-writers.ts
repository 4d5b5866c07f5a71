/**
 * Writers whose connection ended without a goodbye: a tab that crashed, a worker that was terminated, a network that
 * dropped.
 *
 * They have a few seconds to say again what they said, in which nothing changes for others. After that it is taken back
 * in their name. Left out: writers that were never connected here. What they said expires, or the peer that lost them
 * takes it back.
 */

import { champEach, champGet, champSet } from '../../core/collections/champ'
import { sendBy } from './send'
import type { WeakContext } from './state'
import { datumWith, never, slotWith, type WeakDatum, type WeakSlot, weakWith } from './state'

/**
 * How long a writer may take to reconnect: a client tries again after a quarter of a second, then after half a second,
 * one, two.
 */
export const reconnectMs = 5000
/** A writer that is still there finds its own beat overtaken by so much, and says its content again. */
const overtakeBeats = 0x100000
/** A repetition that is ahead by so much is passed on at once: somebody waits for it. */
export const urgentBeats = 0x400

/** The connection to a writer has ended, or begins anew. One that said goodbye has nothing left to take back. */
export function loseWriter(context: WeakContext, writer: string): void {
  const lostMs = context.moment.monotonicMs + reconnectMs
  context.weak.fields.forEach(({ isRepeated }, at) => {
    const slot = slotOf(context, at, writer)
    // What lasts as long as its writer is there, and was heard from the writer itself.
    if (!isRepeated || slot?.content === undefined || slot.from !== writer || slot.lostMs !== undefined) return
    keep(context, at, writer, { ...slot, lostMs })
    context.weak = weakWith(context.weak, { lostMs: Math.min(context.weak.lostMs, lostMs) })
  })
}

/**
 * A writer says itself what is known here: it is there, and is missed here when its connection ends, whoever passed it
 * on before.
 */
export function hearItself(
  context: WeakContext,
  at: number,
  writer: string,
  { stamp, beat, content, untilMs }: WeakSlot,
): void {
  keep(context, at, writer, { stamp, beat, content, untilMs, from: writer })
}

/** The connection to a peer has ended, which misses this node now. */
export function missedBy(context: WeakContext, peer: string): void {
  const { data, missing, missingMs } = context.weak
  if (data.every(({ repeatMs }) => repeatMs === never)) return
  const dueMs = Math.min(missingMs, context.moment.monotonicMs + reconnectMs / 2)
  context.weak = weakWith(context.weak, { missing: new Set([...missing, peer]), missingMs: dueMs })
}

/** A peer is connected again, and is told what this node says. */
export function foundBy(context: WeakContext, peer: string): void {
  const { missing } = context.weak
  if (!missing.has(peer)) return
  const left = new Set([...missing].filter(name => name !== peer))
  context.weak = weakWith(context.weak, { missing: left, ...(left.size === 0 && { missingMs: never }) })
}

/**
 * Says again what lasts, so that peers that still miss this node hear by another way that it is there. That others
 * still show it would prove nothing: two peers that have both lost a writer may tell each other of it.
 */
export function showItself(context: WeakContext): void {
  const { monotonicMs: nowMs } = context.moment
  if (nowMs < context.weak.missingMs) return
  context.weak = weakWith(context.weak, { missing: new Set(), missingMs: never })
  context.weak.fields.forEach(({ expireMs }, at) => {
    const own = slotOf(context, at, context.self)
    if (own === undefined || (context.weak.data[at] as WeakDatum).repeatMs === never) return
    context.weak = slotWith(context.weak, at, expireMs, context.self, { ...own, beat: own.beat + urgentBeats })
    sendBy(context, nowMs)
  })
}

/** Takes back what lost writers have not said again in time. */
export function giveUpLost(context: WeakContext): void {
  const { monotonicMs: nowMs } = context.moment
  if (nowMs < context.weak.lostMs) return
  let firstMs = never
  context.weak.fields.forEach(({ expireMs, gatherMs }, at) => {
    champEach((context.weak.data[at] as WeakDatum).slots, ({ stamp, beat, untilMs, lostMs = never }, writer) => {
      if (lostMs > nowMs) {
        firstMs = Math.min(firstMs, lostMs)
        return
      }
      // A hostile writer has said the largest number there is: then it is gone here, and expires elsewhere.
      const overtaking = Math.min(beat + overtakeBeats, Number.MAX_SAFE_INTEGER)
      const gone = { stamp, beat: overtaking, content: undefined, untilMs, from: context.self }
      context.weak = slotWith(context.weak, at, expireMs, writer, gone)
      sendBy(context, Math.max(nowMs, context.weak.sentMs + gatherMs))
    })
  })
  context.weak = weakWith(context.weak, { lostMs: firstMs })
}

/** Changes what is known of a slot, of which nobody is to be told. */
function keep(context: WeakContext, at: number, writer: string, slot: WeakSlot): void {
  const { slots } = context.weak.data[at] as WeakDatum
  context.weak = datumWith(context.weak, at, { slots: champSet(slots, writer, slot) })
}

const slotOf = ({ weak }: WeakContext, at: number, writer: string): WeakSlot | undefined =>
  champGet((weak.data[at] as WeakDatum).slots, writer)
