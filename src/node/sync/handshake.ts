/**
 * The handshake: sends `hello`, and updates the knowledge about a peer from its `hello` and `ack` messages.
 */

import { joinContexts, sharedContext } from '../../clocks/causal-context'
import { joinVersions } from '../../clocks/version-vector'
import { scheduleAck } from './acks'
import type { Receiver, Step } from './extensions'
import { outboxEnd } from './outbox'
import { activePeer, editPeer, isMember, note, refuse, send, setRow, streamOf } from './step'
import { copyStream } from './stream'
import type { MessageOf } from './sync-message'
import { type Peer, unknownPeer } from './sync-state'

type Hello = MessageOf<'hello'>

/** Sends `hello` to a peer. */
export function sendHandshake(step: Step, name: string): void {
  const { state } = step
  const { session, saved, epoch, replica } = state
  const peer = editPeer(step, name)
  peer.helloMs = step.nowMs
  peer.unanswered++
  peer.announcedSaved = saved
  step.sending?.addAuthors(step, name)
  send(step, name, { kind: 'hello', session, heard: peer.out?.life, seen: replica.seen, saved, epoch })
}

/** Records a peer's session and version, and sends it what it lacks. */
export function receiveHandshake(step: Step, name: string, hello: Hello): void {
  const { options, state } = step
  const { session } = hello
  const known = state.peers.get(name) ?? unknownPeer
  const { unanswered, out } = known
  const isUnheard = hello.heard !== state.session
  const isMeeting = isUnheard && isHandshakeInFlight(step, known, hello)
  const isNew = out?.life !== session
  const peer = activePeer(step, name)
  if (isMeeting) peer.unanswered = unanswered
  peer.readsNames = step.event.readsNames ?? false
  peer.seen = sharedContext(isNew ? hello.seen : joinContexts(peer.seen, hello.seen), state.replica.seen)
  peer.saved = isNew ? hello.saved : joinVersions(peer.saved, hello.saved)
  setRow(step, name, hello.epoch, hello.saved, isNew)
  if (isNew) {
    if (out !== undefined) note(step, 'peer restarted')
    if (peer.inbox?.life !== session) peer.inbox = undefined
    if (peer.incoming?.life !== session) peer.incoming = undefined
    peer.out = copyStream({ life: session })
    peer.transfer = undefined
    peer.query = undefined
    peer.needsUpgrade = false
  }
  // Earlier releases repeat their handshake, and forget a silent peer.
  const isRepeated = !isUnheard && !isNew
  // Saves since our own handshake were not reported yet, because the peer's session was unknown.
  const hasSavedMore = peer.announcedSaved !== state.saved && isMember(step)
  if (isUnheard && !isMeeting) sendHandshake(step, name)
  else if (options.isReliable && (isRepeated || hasSavedMore)) scheduleAck(step, peer)
  step.sending?.greeted(step, peer as Receiver)
}

/**
 * Returns true if our `hello` crossed the peer's, so that no second one is needed.
 *
 * A new session is always answered: if it is a replay, the running one can then correct it. So is a known peer on a
 * reliable connection: it may have reconnected and forgotten our `hello`, which nothing would repeat.
 */
function isHandshakeInFlight(
  { options, nowMs }: Step,
  { unanswered, helloMs, out }: Peer,
  { session }: Hello,
): boolean {
  const { retryMs, isReliable } = options
  return unanswered > 0 && nowMs - helloMs < retryMs && (out === undefined || (out.life === session && !isReliable))
}

/** Records that a peer has joined what it was sent. */
export function receiveAck(step: Step, name: string, ack: MessageOf<'ack'>): void {
  const { state } = step
  const { upTo, saved } = ack
  if (ack.session !== state.session) note(step, 'old session dropped')
  else if (!streamOf(step, name, ack)) restartHandshake(step, name)
  else if (upTo > outboxEnd(state.outbox))
    refuse(step, name, 'The peer acknowledged changes that were never sent to it.')
  else {
    const peer = activePeer(step, name) as Receiver
    peer.saved = joinVersions(peer.saved, saved)
    setRow(step, name, ack.epoch, saved)
    step.sending?.acknowledged(step, peer, upTo)
  }
}

/** Drops a message of another session, and sends `hello`. */
export function restartHandshake(step: Step, name: string): void {
  note(step, 'old session dropped')
  sendHandshake(step, name)
}
