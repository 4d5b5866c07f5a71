/**
 * Receives intervals that come early. Such an interval is held or joined, depending on the delivery.
 */

import { sendAck } from './acks'
import { applyBytes } from './apply-delta'
import type { Sender, Step } from './extensions'
import { advanced, heldBytes, hold } from './inbox'
import { note } from './step'
import type { MessageOf } from './sync-message'

/**
 * Joins the held intervals that are now in order. One without bytes was joined when it arrived. The peer resends one
 * that fails.
 */
export function releaseAll(step: Step, peer: Sender): void {
  for (;;) {
    const { life, position, early } = peer.inbox
    const [first] = early
    if (first === undefined || first.from > position) return
    peer.inbox = { life, position, early: early.slice(1) }
    if (first.bytes === undefined || applyBytes(step, peer, life, first.bytes))
      peer.inbox = advanced(peer.inbox, first.upTo)
  }
}

/**
 * Holds an early interval, or joins it without advancing the inbox. With a change filter it is always held, because
 * rejecting an earlier interval would leave a gap.
 */
export function receiveEarly(step: Step, peer: Sender, { from, upTo, bytes, session }: MessageOf<'changes'>): void {
  const { options, state } = step
  const { inbox } = peer
  note(step, 'gap in delta interval')
  // A compact change cannot be decoded without the changes before it.
  if (bytes.length === 0) return
  const isHeld = options.delivery === 'causal' || options.judge !== undefined || state.barred.length > 0
  if (!isHeld && !applyBytes(step, peer, session, bytes)) return
  let free = options.heldBytesMax
  for (const other of state.peers.values()) if (other !== peer && other.inbox) free -= heldBytes(other.inbox)
  peer.inbox = hold(inbox, { from, upTo, bytes: isHeld ? bytes : undefined }, free)
  if (peer.inbox === inbox && isHeld) note(step, 'early interval dropped')
  sendAck(step, peer)
}
