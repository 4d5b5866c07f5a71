/**
 * Sends acknowledgements: how much of a peer's outbox was joined here, and what is saved on disk.
 */
import { emptyReplicaMap, mapDifferentReplicas } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import type { PeerDraft, Step } from './extensions'
import { editPeer, isMember, send, setTimer } from './step'
import { none, sessionUnit, unknownPeer } from './sync-state'

/** A client acknowledges this long after the last change, at the latest. */
export const quietMs = 1500
/** It also acknowledges before so many messages have arrived, or their share of the window: the sender stops at 256. */
const messagesMax = 192
/**
 * A client that only receives waits this many times `ackMs`. Other clients may have a server of an earlier release,
 * which would resend.
 */
export const plainClientFactor = 4

/**
 * Schedules an acknowledgement. On an unreliable network it is sent at once. `patientBytes` is the size of a message
 * that can wait for it.
 */
export function scheduleAck(step: Step, peer: PeerDraft, patientBytes?: number): void {
  const { options, state, nowMs } = step
  const { isReliable, batchMs, windowBytes } = options
  const ackMs = options.ackMs * (peer.isOnlySource ? plainClientFactor : 1)
  if (!isReliable) sendAck(step, peer)
  else if (patientBytes === undefined || peer.role !== 'server' || isMember(step))
    scheduleAckAt(step, peer, Math.min(peer.ackDueMs, nowMs + batchMs))
  else {
    // A server needs only the progress of its clients. The random session id adds jitter, so they do not all answer at
    // once.
    const share = 0.5 + (Math.floor(state.session / sessionUnit) % 1024) / 2048
    const usedMs = (ackMs * Math.max(1, (256 * patientBytes) / windowBytes)) / messagesMax
    const latestMs = Math.min(peer.ackLatestMs, nowMs + (ackMs * (1 + share)) / 2) - usedMs
    const dueMs = Math.min(latestMs, nowMs + Math.min(ackMs, quietMs) * share)
    scheduleAckAt(step, peer, Math.ceil(Math.max(nowMs, dueMs)), latestMs)
  }
}

/** Later messages may postpone the acknowledgement until `latestMs`. */
export function scheduleAckAt(step: Step, peer: PeerDraft, dueMs: number, latestMs: number = dueMs): void {
  const { state } = step
  // If only this acknowledgement is pending, postpone the timer too, so that it does not fire too early.
  if (dueMs > peer.ackDueMs && state.pendingAcks.length === 1) state.ackTimerMs = Infinity
  peer.ackDueMs = dueMs
  peer.ackLatestMs = latestMs
  if (!state.pendingAcks.includes(peer.name)) state.pendingAcks = [...state.pendingAcks, peer.name]
  setAckTimer(step, dueMs)
}

function setAckTimer(step: Step, dueMs: number): void {
  if (dueMs >= step.state.ackTimerMs) return
  step.state.ackTimerMs = dueMs
  setTimer(step, 'saved', dueMs - step.nowMs)
}

/** Handles the `saved` timer: sends the acknowledgements that are due. */
export function sendDueAcks(step: Step): void {
  const { state } = step
  const left: string[] = []
  let nextMs = Infinity
  for (const name of state.pendingAcks) {
    const { ackDueMs, isLost, unanswered } = state.peers.get(name) ?? unknownPeer
    if (ackDueMs === Infinity) continue
    // The peer is unreachable. It resends after reconnecting, and is acknowledged then.
    if (isLost || unanswered > 2) cancelAck(editPeer(step, name))
    else if (ackDueMs <= step.nowMs) sendAck(step, editPeer(step, name))
    else {
      left.push(name)
      nextMs = Math.min(nextMs, ackDueMs)
    }
  }
  state.pendingAcks = left.length === 0 ? none : left
  state.ackTimerMs = Infinity
  setAckTimer(step, nextMs)
}

function cancelAck(peer: PeerDraft): void {
  peer.ackDueMs = peer.ackLatestMs = Infinity
}

/** Reports how much of the peer's outbox is merged, and which changes are saved here. */
export function sendAck(step: Step, peer: PeerDraft): void {
  const { session: by, saved, epoch } = step.state
  const { inbox, announcedSaved } = peer
  const session = inbox?.life ?? peer.out?.life
  cancelAck(peer)
  if (session === undefined) return
  // Send only new entries; if they are lost, the next handshake has them all. Receipts count only members.
  const news = announcedSaved !== saved && isMember(step) ? newerThan(saved, announcedSaved) : emptyReplicaMap<number>()
  peer.announcedSaved = saved
  send(step, peer.name, { kind: 'ack', session, by, upTo: inbox?.position ?? 0, saved: news, epoch })
}

/** The entries of a version that are larger than in an earlier one. */
function newerThan(version: VersionVector, before: VersionVector = emptyReplicaMap()): VersionVector {
  return mapDifferentReplicas(version, before, (counter, old) => (old === counter ? undefined : counter))
}
