/** Receives the intervals of a peer's outbox that arrive in order. */
import type { AnyCrdt } from '../../types/contract'
import { applyBytes } from './apply-delta'
import type { Sender, Step } from './extensions'
import { restartHandshake, scheduleAck, sendHandshake } from './handshake'
import { activePeer } from './step'
import { advanceInbox, emptyInbox } from './stream'
import type { MessageOf } from './sync-message'
import type { Peer, SyncState } from './sync-state'

/** Applies an interval, and acknowledges what is joined without a gap. */
export function receiveChanges(step: Step, name: string, message: MessageOf<'changes'>): void {
  const { session, bytes, upTo } = message
  const peer = senderOf(step, name, message)
  if (peer === undefined) return
  if (message.from > peer.inbox.position) step.extensions.receiving().receiveEarly(step, peer, message)
  else {
    if (applyBytes(step, peer, session, bytes, message.brief)) advanceInbox(peer, upTo)
    if (peer.inbox.early.length > 0) step.extensions.receiving().releaseAll(step, peer)
    // Row-by-row sync delivers its dots as an empty interval, which needs no acknowledgement.
    if (upTo > 0) scheduleAck(step, peer, message.isPatient ? bytes.length : undefined)
  }
  // Our handshake makes an unknown session send its own.
  if (peer.out?.life !== session) sendHandshake(step, name)
}

/** Returns the sender of some data, with the inbox of its session. Data for another session of this node is dropped. */
export function senderOf(
  step: Step,
  name: string,
  { session, to }: MessageOf<'changes' | 'fragment' | 'part'>,
): Sender | undefined {
  if (to !== step.state.session) {
    restartHandshake(step, name)
    return undefined
  }
  const peer = activePeer(step, name)
  if (peer.inbox?.life !== session) peer.inbox = emptyInbox(session)
  return peer as Sender
}

/** Records, between two steps, that a known peer has a newer schema. */
export function markNeedsUpgrade<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  const { peers } = state
  return { ...state, peers: peers.with(name, { ...(peers.get(name) as Peer), needsUpgrade: true }) }
}
