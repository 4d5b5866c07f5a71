/**
 * Decides what each peer is sent, and when. A single change leaves at once; further ones are batched while a message is
 * in flight.
 */

import type { AnyCrdt } from '../../../types/contract'
import { bufferEnd, bufferFirst } from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import { sendHandshake } from '../core/handshake'
import { editPeer, scheduleBatch, send, spacingMs } from '../core/step'
import { addFlight, bytesInFlight, earlyMax } from '../core/stream'
import type { Peer, SyncState } from '../core/sync-state'
import { broadcast, isByWriter, payloadOf } from './broadcast'
import { catchUp, isFarBehind } from './catch-up'
import { hasStages } from './download'
import { planChanges, sendInFragments, sendStage } from './stages'

/** Sends to all peers, and sets the `batch` timer for those that must wait. O(peers). */
export function sendToAll(step: Step, isBatch: boolean): void {
  const { state } = step
  if (isAllSent(state)) return
  let hasMore = false
  for (const name of step.options.isReliable ? broadcast(step, isBatch) : state.peers.keys()) {
    const peer = state.peers.get(name) as Peer
    if (!isBehind(state, peer)) continue
    if (peer.out?.isInStep) hasMore = true
    else {
      sendTo(step, name, isBatch)
      hasMore ||= maySend(step, name, true)
    }
  }
  if (hasMore) scheduleBatch(step)
}

function isAllSent(state: SyncState<AnyCrdt>): boolean {
  for (const name of state.peers.keys()) if (isBehind(state, state.peers.get(name) as Peer)) return false
  return true
}

/** Returns true if a peer was not sent the whole delta buffer. */
function isBehind({ shared, buffer }: SyncState<AnyCrdt>, { out }: Peer): boolean {
  return out !== undefined && (out.isInStep ? shared.next : out.next) < bufferEnd(buffer)
}

/** Sends to one peer, or sets the `batch` timer if it must wait. */
export function sendOrBatch(step: Step, name: string): void {
  sendTo(step, name)
  if (maySend(step, name, true)) scheduleBatch(step)
}

/** Sends a peer what it lacks, unless it must wait. With `isBatch`, messages in flight are no reason to wait. */
export function sendTo(step: Step, name: string, isBatch = false): void {
  for (let mayGo = maySend(step, name, isBatch); mayGo; ) {
    const { length } = step.effects
    const peer = editPeer(step, name) as Receiver
    const { next } = peer.out
    sendNext(step, peer)
    // A transfer that starts behind messages in flight leaves the position unchanged, and would be resent endlessly.
    const hasAdvanced = step.effects.length > length && peer.out.next !== next
    mayGo = hasAdvanced && (isByWriter(step, peer) || hasStages(peer, peer.out)) && maySend(step, name, true)
  }
  // A repeated handshake is acknowledged at once.
  if (awaitsPostponedAck(step, step.state.peers.get(name))) sendHandshake(step, name)
}

/**
 * Returns true if changes wait only for an acknowledgement that a peer may postpone, and it was not asked for that yet.
 * The peer cannot know that compact changes have filled its window. The stages of a download are acknowledged at once.
 */
function awaitsPostponedAck(step: Step, peer: Peer | undefined): boolean {
  if (!peer?.acksRarely || peer.unanswered > 0 || peer.transfer !== undefined) return false
  const { out, name } = peer
  if (out === undefined || out.isInStep || out.isSlow || out.retries > 0 || out.flights.length === 0) return false
  return out.next < bufferEnd(step.state.buffer) && !hasStages(peer, out) && !maySend(step, name, true)
}

/**
 * Returns true if a peer lacks something, and no backpressure applies. After a retry, a peer gets nothing more until it
 * answers.
 */
function maySend(step: Step, name: string, isBatch: boolean): boolean {
  const { options, state } = step
  const peer = state.peers.get(name)
  if (peer?.out === undefined || peer.isLost) return false
  const { isStopped, isSlow, flights, retries, next, singlyUpTo, sentMs } = peer.out
  if (isStopped || isSlow || next >= bufferEnd(state.buffer)) return false
  const idleMs = step.nowMs - sentMs
  const spacing = spacingMs(step)
  if (flights.length === 0) return isBatch || idleMs >= spacing
  // The current fragment is in flight. Its acknowledgement or retry continues the transfer.
  if (peer.transfer?.kind === 'fragments' && next < bufferFirst(state.buffer)) return false
  // A catch-up would repeat what is in flight.
  if (options.isReliable && next < bufferFirst(state.buffer) && !hasStages(peer, peer.out)) return false
  // The peer would drop further messages that overtake the fragments.
  if (peer.transfer !== undefined && flights.length > earlyMax) return false
  // Acknowledgements may come late, so a lone change does not wait for them.
  const isDue = isBatch || (options.isReliable && idleMs >= Math.max(1, spacing))
  return isDue && retries === 0 && next >= singlyUpTo && bytesInFlight(flights) < options.windowBytes
}

function sendNext(step: Step, peer: Receiver): void {
  const { options, state } = step
  const { name, seen, out } = peer
  if (sendStage(step, peer)) return
  const { life, next, flights } = out
  if (isFarBehind(step, peer, out)) {
    catchUp(step, peer)
    return
  }
  if (planChanges(step, peer, next) && sendStage(step, peer)) return
  const bytesMax = next < out.singlyUpTo ? 0 : options.windowBytes
  const payload = payloadOf(step, next, { peer: name, life, seen }, isByWriter(step, peer), bytesMax)
  const last = flights.at(-1)
  if (payload === undefined) out.next = bufferEnd(state.buffer)
  else if (payload.bytes !== undefined) {
    const { flight, bytes } = payload
    // With nothing in flight, the peer has acknowledged all earlier changes, so the interval starts at 0.
    const message = {
      kind: 'changes',
      session: state.session,
      to: life,
      from: last?.upTo ?? 0,
      upTo: flight.upTo,
      bytes,
    } as const
    // Use the full encoding for retries and during a transfer, when the peer may lack the previous change.
    const brief = out.retries === 0 && peer.transfer === undefined ? payload.brief : undefined
    // After a retry, the peer gets nothing more until it answers.
    const isPatient = options.isReliable && !(peer.acksRarely && out.retries > 0)
    send(step, name, isPatient ? { ...message, isPatient, brief } : message)
    addFlight(out, flight, step.nowMs)
  } else sendInFragments(step, peer, { upTo: payload.flight.upTo, delta: payload.delta, isChange: true })
}
