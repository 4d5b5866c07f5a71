/**
 * Handles writers that disconnect without removing their values, such as a crashed tab or a dropped network.
 *
 * A writer has a grace period to resend its values, during which they stay visible. After it, this node removes them on
 * the writer's behalf. Values of indirectly connected writers expire, or are removed by the peer that lost them.
 */

import { champEach, champGet, champSet } from '../../core/collections/champ'
import { sendBy } from './send'
import type { WeakContext } from './state'
import { datumWith, never, slotWith, type WeakDatum, type WeakSlot, weakWith } from './state'

/** The grace period. It covers a client's reconnection attempts after 0.25, 0.5, 1 and 2 seconds. */
export const reconnectMs = 5000
/**
 * A removal advances the writer's heartbeat counter by this much. A writer that is still alive notices, and
 * republishes.
 */
const overtakeBeats = 0x100000
/** A heartbeat that jumps by this much is forwarded immediately, because a peer's grace period is running. */
export const urgentBeats = 0x400

/** Starts the grace period of a writer that has disconnected or restarted. */
export function loseWriter(context: WeakContext, writer: string): void {
  const lostMs = context.moment.monotonicMs + reconnectMs
  context.weak.fields.forEach(({ isRepeated }, at) => {
    const slot = slotOf(context, at, writer)
    // Applies only to values that heartbeats keep alive, and that came directly from their writer.
    if (!isRepeated || slot?.content === undefined || slot.from !== writer || slot.lostMs !== undefined) return
    keep(context, at, writer, { ...slot, lostMs })
    context.weak = weakWith(context.weak, { lostMs: Math.min(context.weak.lostMs, lostMs) })
  })
}

/**
 * Records that a writer has confirmed a known value directly. That ends its grace period, and ties the value to its
 * connection.
 */
export function hearItself(
  context: WeakContext,
  at: number,
  writer: string,
  { stamp, beat, content, untilMs }: WeakSlot,
): void {
  keep(context, at, writer, { stamp, beat, content, untilMs, from: writer })
}

/** Records a disconnected peer, which has now started a grace period for this node. */
export function missedBy(context: WeakContext, peer: string): void {
  const { data, missing, missingMs } = context.weak
  if (data.every(({ repeatMs }) => repeatMs === never)) return
  const dueMs = Math.min(missingMs, context.moment.monotonicMs + reconnectMs / 2)
  context.weak = weakWith(context.weak, { missing: new Set([...missing, peer]), missingMs: dueMs })
}

/** Records that the peer has reconnected, and so receives this node's values directly. */
export function foundBy(context: WeakContext, peer: string): void {
  const { missing } = context.weak
  if (!missing.has(peer)) return
  const left = new Set([...missing].filter(name => name !== peer))
  context.weak = weakWith(context.weak, { missing: left, ...(left.size === 0 && { missingMs: never }) })
}

/**
 * Sends an urgent heartbeat, which reaches disconnected peers through other nodes. A mere copy of the old value would
 * prove nothing, because two peers that both lost the writer could echo it to each other.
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

/** Removes the values of writers whose grace period has ended. */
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
      // If a hostile writer used the largest counter, its value is removed only here, and expires elsewhere.
      const overtaking = Math.min(beat + overtakeBeats, Number.MAX_SAFE_INTEGER)
      const gone = { stamp, beat: overtaking, content: undefined, untilMs, from: context.self }
      context.weak = slotWith(context.weak, at, expireMs, writer, gone)
      sendBy(context, Math.max(nowMs, context.weak.sentMs + gatherMs))
    })
  })
  context.weak = weakWith(context.weak, { lostMs: firstMs })
}

/** Updates a slot without sending it to peers. */
function keep(context: WeakContext, at: number, writer: string, slot: WeakSlot): void {
  const { slots } = context.weak.data[at] as WeakDatum
  context.weak = datumWith(context.weak, at, { slots: champSet(slots, writer, slot) })
}

const slotOf = ({ weak }: WeakContext, at: number, writer: string): WeakSlot | undefined =>
  champGet((weak.data[at] as WeakDatum).slots, writer)
