/**
 * Keeps the values of hidden pages alive. Browsers run their timers as seldom as once a minute, but deliver their
 * messages at once.
 *
 * A node that misses a heartbeat sends a reminder, an empty message, to the peer that the value came from. That peer
 * then does the work of its late timer. Only the writer renews a value, so that of a suspended page still expires.
 */

import { champEach } from '../../core/collections/champ'
import { nowMs } from '../../protocol/kernel/effects'
import { mustWait, writeNow } from './send'
import { fieldAt, keepSlot, never, peerOf, reminderOf, updateField, type WeakContext } from './state'

/** A field is searched at most this often per expiry period. A silent peer gets one reminder each time. */
const searchesMax = 12
/** A tab has this long to answer a reminder that was sent late. */
const answerMs = 1000

/** Reminds the peers whose heartbeats are overdue. */
export function remind(context: WeakContext): void {
  const now = nowMs(context)
  const late = new Set<string>()
  context.weak.fields.forEach(({ expireMs }, at) => {
    const { slots, remindMs } = fieldAt(context, at)
    if (now < remindMs) return
    let firstMs = never
    champEach(slots, (slot, writer) => {
      const dueMs = reminderOf(context, at, slot)
      firstMs = Math.min(firstMs, dueMs)
      if (now < dueMs) return
      late.add(slot.from)
      if (!slot.awaitsReminder) return
      const untilMs = Math.max(slot.untilMs, now + Math.min(answerMs, Math.floor(expireMs / 3)))
      keepSlot(context, at, writer, { ...slot, untilMs, awaitsReminder: false })
    })
    updateField(context, at, { remindMs: Math.max(firstMs, now + Math.ceil(expireMs / searchesMax)) })
  })
  for (const name of late) {
    const peer = peerOf(context, name)
    // A full connection delivers messages anyway.
    if (peer !== undefined && !mustWait(context, name)) writeNow(context, name, peer, {})
  }
}
