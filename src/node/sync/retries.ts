/**
 * The `tick` timer, which sends heartbeats and resends what was not acknowledged.
 */
import { plainClientFactor, quietMs } from './acks'
import { detach, waitingSince } from './broadcast'
import type { Receiver, Step } from './extensions'
import { sendHandshake } from './handshake'
import { sendTo } from './send'
import { editPeer, isMember, note, setTimer } from './step'
import { rewind } from './stream'
import type { Peer } from './sync-state'

/** The limit of the exponential backoff. */
const doublingsMax = 5

/** A peer that is not a member is forgotten after this many unanswered handshakes. */
const hellosMax = 12

/** Sends the heartbeats and retries that are due, and sets the timer again. */
export function tick(step: Step): void {
  const { state, nowMs } = step
  state.tickMs = Infinity
  for (const name of state.peers.keys()) {
    const peer = state.peers.get(name) as Peer
    if (peer.isLost) continue
    if (peer.unanswered > hellosMax && !isMember(step, name)) state.peers = state.peers.without(name)
    else {
      if (retryDue(step, peer) <= nowMs) retry(step, name)
      if (helloDue(step, peer) <= nowMs) sendHandshake(step, name)
    }
  }
  setTick(step)
}

/**
 * Sets the timer if a step sent something that may need a retry. O(1): peers are examined only when the timer fires.
 */
export function scheduleRetry(step: Step): void {
  const { options, state, effects } = step
  const dueMs = step.nowMs + Math.min(options.retryMs, options.heartbeatMs)
  if (state.tickMs <= dueMs) return
  if (effects.some(effect => effect.kind === 'broadcast' || (effect.kind === 'send' && effect.message.kind !== 'ack')))
    setTick(step, dueMs)
}

/** Sets the timer, unless it fires earlier. */
export function setTick(step: Step, dueMs = firstDue(step)): void {
  if (dueMs >= step.state.tickMs) return
  step.state.tickMs = dueMs
  setTimer(step, 'tick', Math.max(1, dueMs - step.nowMs))
}

/** Resends everything in flight to a peer as one message. */
function retry(step: Step, name: string): void {
  detach(step, name)
  const { out } = editPeer(step, name) as Receiver
  rewind(out)
  out.retries++
  note(step, 'sent again')
  sendTo(step, name)
}

function firstDue(step: Step): number {
  const { peers } = step.state
  let dueMs = Infinity
  for (const name of peers.keys()) {
    const peer = peers.get(name) as Peer
    if (!peer.isLost) dueMs = Math.min(dueMs, helloDue(step, peer), retryDue(step, peer))
  }
  return dueMs
}

function helloDue({ options }: Step, { helloMs, unanswered }: Peer): number {
  const { isReliable, heartbeatMs, retryMs } = options
  // A reliable connection loses no handshake, so it needs no retry.
  const waitMs =
    unanswered === 0 || isReliable
      ? heartbeatMs
      : Math.min(retryMs * doubled(unanswered), heartbeatMs * doubled(doublingsMax))
  return helloMs + waitMs
}

function retryDue({ options: { retryMs, ackMs, isReliable }, state: { shared } }: Step, { out, role }: Peer): number {
  // A client postpones its acknowledgement while more changes arrive.
  const lateMs = isReliable && role === 'client' ? Math.max(0, plainClientFactor * ackMs - quietMs) : 0
  const ackDueMs = (sinceMs: number, sentMs: number): number => Math.max(sinceMs, Math.min(sinceMs + lateMs, sentMs))
  if (out?.isInStep) return ackDueMs(waitingSince(out, shared), shared.sentMs) + retryMs
  // Under backpressure, the messages are still queued and not lost.
  if (out === undefined || out.isSlow || out.flights.length === 0) return Infinity
  return ackDueMs(out.sinceMs, out.sentMs) + retryMs * doubled(out.retries)
}

function doubled(times: number): number {
  return 1 << Math.min(times, doublingsMax)
}
