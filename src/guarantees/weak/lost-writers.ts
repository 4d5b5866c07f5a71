/**
 * Handles writers that disconnect without removing their values, such as a crashed tab or a dropped network.
 *
 * A writer has a grace period to resend its values, during which they stay visible. After it, this node removes them on
 * the writer's behalf. Values of indirectly connected writers expire, or are removed by the peer that lost them.
 */

import { champEach } from '../../core/collections/champ'
import { keepSlot, never, nowIn, ownSlot, shareSlot, slotOf, updateWeak, type WeakContext } from './state'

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
  const lostMs = nowIn(context) + reconnectMs
  context.weak.fields.forEach(({ isRepeated }, at) => {
    const slot = slotOf(context, at, writer)
    // Applies only to values that heartbeats keep alive, and that came directly from their writer.
    if (!isRepeated || slot?.content === undefined || slot.from !== writer || slot.lostMs !== undefined) return
    keepSlot(context, at, writer, { ...slot, lostMs })
    updateWeak(context, { lostMs: Math.min(context.weak.lostMs, lostMs) })
  })
}

/** Records a disconnected peer, which has now started a grace period for this node. */
export function missedBy(context: WeakContext, peer: string): void {
  const { data, missing, missingMs } = context.weak
  if (data.every(({ repeatMs }) => repeatMs === never)) return
  const dueMs = Math.min(missingMs, nowIn(context) + reconnectMs / 2)
  updateWeak(context, { missing: new Set([...missing, peer]), missingMs: dueMs })
}

/** Records that the peer has reconnected, and so receives this node's values directly. */
export function foundBy(context: WeakContext, peer: string): void {
  const left = new Set(context.weak.missing)
  if (!left.delete(peer)) return
  updateWeak(context, { missing: left, ...(left.size === 0 && { missingMs: never }) })
}

/**
 * Sends an urgent heartbeat, which reaches disconnected peers through other nodes. A mere copy of the old value would
 * prove nothing, because two peers that both lost the writer could echo it to each other.
 */
export function proveAlive(context: WeakContext): void {
  const nowMs = nowIn(context)
  if (nowMs < context.weak.missingMs) return
  updateWeak(context, { missing: new Set(), missingMs: never })
  context.weak.data.forEach(({ repeatMs }, at) => {
    const own = ownSlot(context, at)
    if (own && repeatMs !== never) shareSlot(context, at, context.self, { ...own, beat: own.beat + urgentBeats }, 0)
  })
}

/** Removes the values of writers whose grace period has ended. */
export function removeLost(context: WeakContext): void {
  const nowMs = nowIn(context)
  if (nowMs < context.weak.lostMs) return
  let firstMs = never
  context.weak.data.forEach(({ slots }, at) => {
    champEach(slots, ({ stamp, beat, untilMs, lostMs = never }, writer) => {
      if (lostMs > nowMs) {
        firstMs = Math.min(firstMs, lostMs)
        return
      }
      // If a hostile writer used the largest counter, its value is removed only here, and expires elsewhere.
      const overtaking = Math.min(beat + overtakeBeats, Number.MAX_SAFE_INTEGER)
      shareSlot(context, at, writer, { stamp, beat: overtaking, content: undefined, untilMs, from: context.self })
    })
  })
  updateWeak(context, { lostMs: firstMs })
}
