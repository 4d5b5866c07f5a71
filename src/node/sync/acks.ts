/**
 * Sends acknowledgements: how much of a peer's outbox was joined here, and what is saved on disk.
 */
import { emptyReplicaMap, mapDifferentReplicas } from '../../core/clock/replica-map'
import type { VersionVector } from '../../core/clock/version-vector'
import type { PeerDraft, Step } from './extensions'
import { editPeer, isMember, send, setTimer } from './step'
import type { SyncSession } from './sync-message'
import { none, sessionUnit, unknownPeer } from './sync-state'

/** Schedules an acknowledgement. On an unreliable network it is sent at once. */
export function scheduleAck(step: Step, peer: PeerDraft, isPatient = false): void {
  const { isReliable, batchMs, ackMs } = step.options
  // A server needs no receipts of its clients. It has to know now and then how far they are.
  const isLate = isPatient && peer.role === 'server' && !isMember(step)
  const dueMs = step.nowMs + (isLate ? lateMs(ackMs, step.state.session) : batchMs)
  if (!isReliable) sendAck(step, peer)
  else if (dueMs < peer.ackDueMs) scheduleAckAt(step, peer, dueMs)
}

export function scheduleAckAt(step: Step, peer: PeerDraft, dueMs: number): void {
  const { state } = step
  peer.ackDueMs = dueMs
  if (!state.pendingAcks.includes(peer.name)) state.pendingAcks = [...state.pendingAcks, peer.name]
  setAckTimer(step, dueMs)
}

/** Returns between half and all of `ackMs`, so that a thousand clients do not acknowledge at the same moment. */
function lateMs(ackMs: number, session: SyncSession): number {
  return Math.ceil((ackMs * (1024 + (Math.floor(session / sessionUnit) % 1024))) / 2048)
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
  let nextMs = Number.POSITIVE_INFINITY
  for (const name of state.pendingAcks) {
    const { ackDueMs, isLost, unanswered } = state.peers.get(name) ?? unknownPeer
    if (ackDueMs === Number.POSITIVE_INFINITY) continue
    // What it sends when it is back is acknowledged again.
    if (isLost || unanswered > 2) editPeer(step, name).ackDueMs = Number.POSITIVE_INFINITY
    else if (ackDueMs <= step.nowMs) sendAck(step, editPeer(step, name))
    else {
      left.push(name)
      nextMs = Math.min(nextMs, ackDueMs)
    }
  }
  state.pendingAcks = left.length === 0 ? none : left
  state.ackTimerMs = Number.POSITIVE_INFINITY
  setAckTimer(step, nextMs)
}

/** Tells a peer how much of its outbox was joined, and what is saved here. */
export function sendAck(step: Step, peer: PeerDraft): void {
  const { session: by, saved, epoch } = step.state
  const { inbox, announcedSaved } = peer
  const session = inbox?.life ?? peer.out?.life
  peer.ackDueMs = Number.POSITIVE_INFINITY
  if (session === undefined) return
  // Nothing is announced twice; the next hello has all of it, should that message be lost. Only members are counted.
  const news = announcedSaved !== saved && isMember(step) ? newerThan(saved, announcedSaved) : emptyReplicaMap<number>()
  peer.announcedSaved = saved
  send(step, peer.name, { kind: 'ack', session, by, upTo: inbox?.position ?? 0, saved: news, epoch })
}

/** The entries of a version that are larger than in an earlier one. */
function newerThan(version: VersionVector, before: VersionVector = emptyReplicaMap()): VersionVector {
  return mapDifferentReplicas(version, before, (counter, old) => (old === counter ? undefined : counter))
}
