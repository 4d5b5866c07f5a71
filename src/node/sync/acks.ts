/**
 * Sends acknowledgements: how much of a peer's outbox was joined here, and what is saved on disk.
 */
import { versionOf } from '../../core/clock/causal-context'
import { emptyReplicaMap, mapDifferentReplicas } from '../../core/clock/replica-map'
import { type VersionVector, versionLeq } from '../../core/clock/version-vector'
import type { AnyCrdt } from '../../types/contract'
import type { Context } from './extensions'
import type { SyncMessage, SyncSession } from './sync-message'
import {
  after,
  type Next,
  none,
  type Peer,
  peerOf,
  peerWith,
  type SyncState,
  sessionUnit,
  stateWith,
  withPeer,
} from './sync-state'

/** Schedules an acknowledgement. On an unreliable network it is sent at once. */
export function scheduleAck<T extends AnyCrdt>(
  { isReliable, batchMs, ackMs }: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
  isPatient = false,
): Next<T> {
  if (!isReliable) return sendAck(state, name)
  const peer = peerOf(state, name)
  // A server needs no receipts of its clients. It has to know now and then how far they are.
  const isLate = isPatient && peer.role === 'server' && !state.members.includes(state.self)
  const ackDueMs = nowMs + (isLate ? lateMs(ackMs, state.session) : batchMs)
  return peer.ackDueMs <= ackDueMs ? { state, effects: [] } : scheduleAckAt(state, name, peer, ackDueMs, nowMs)
}

function scheduleAckAt<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  peer: Peer,
  ackDueMs: number,
  nowMs: number,
): Next<T> {
  const pendingAcks = state.pendingAcks.includes(name) ? state.pendingAcks : [...state.pendingAcks, name]
  return setAckTimer(stateWith(withPeer(state, name, peerWith(peer, { ackDueMs })), { pendingAcks }), ackDueMs, nowMs)
}

/** Returns between half and all of `ackMs`, so that a thousand clients do not acknowledge at the same moment. */
function lateMs(ackMs: number, session: SyncSession): number {
  return Math.ceil((ackMs * (1024 + (Math.floor(session / sessionUnit) % 1024))) / 2048)
}

function setAckTimer<T extends AnyCrdt>(state: SyncState<T>, ackTimerMs: number, nowMs: number): Next<T> {
  if (ackTimerMs >= state.ackTimerMs) return { state, effects: [] }
  return {
    state: stateWith(state, { ackTimerMs }),
    effects: [{ kind: 'timer', timer: 'saved', afterMs: ackTimerMs - nowMs }],
  }
}

/** Handles the `saved` timer: sends the acknowledgements that are due. */
export function sendDueAcks<T extends AnyCrdt>(state: SyncState<T>, nowMs: number): Next<T> {
  const left: string[] = []
  let nextMs = Number.POSITIVE_INFINITY
  let next: Next<T> = { state: stateWith(state, { ackTimerMs: nextMs, pendingAcks: none }), effects: [] }
  for (const name of state.pendingAcks) {
    const peer = peerOf(state, name)
    const { ackDueMs, isLost, unanswered } = peer
    if (ackDueMs === Number.POSITIVE_INFINITY) continue
    // What it sends when it is back is acknowledged anew.
    if (isLost || unanswered > 2) next = { state: cancelAck(next.state, name, peer), effects: next.effects }
    else if (ackDueMs <= nowMs) next = after(next, now => sendAck(now, name))
    else {
      left.push(name)
      nextMs = Math.min(nextMs, ackDueMs)
    }
  }
  if (left.length === 0) return next
  return after(next, now => setAckTimer(stateWith(now, { pendingAcks: left }), nextMs, nowMs))
}

function cancelAck<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  return withPeer(state, name, peerWith(peer, { ackDueMs: Number.POSITIVE_INFINITY }))
}

/** Schedules acknowledgements for members and recent authors, who wait to learn what is saved here. */
export function announceSaved<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  const { members, self, authors, authorsBefore, peers, saved } = state
  if (context.isReliable && !members.includes(self)) return { state, effects: [] }
  const names = context.isReliable ? new Set([...members, ...authors, ...authorsBefore]) : peers.keys()
  let next: Next<T> = {
    state: stateWith(state, { authors: none, authorsBefore: isAllSaved(state) ? none : authors }),
    effects: [],
  }
  for (const name of names) {
    const peer = peers.get(name)
    if (peer === undefined || peer.isLost || peer.announcedSaved === saved) continue
    const ackDueMs = Math.min(peer.ackDueMs, nowMs + context.batchMs)
    next = after(next, now => scheduleAckAt(now, name, peer, ackDueMs, nowMs))
  }
  return next
}

/** Returns true if the whole replica is on disk. */
export function isAllSaved({ replica, saved }: SyncState<AnyCrdt>): boolean {
  return versionLeq(versionOf(replica.seen), saved)
}

/** Adds peers whose changes may not be saved yet. Only members track them. */
export function authorsWith(state: SyncState<AnyCrdt>, names: readonly string[]): readonly string[] {
  const { members, self, authors, peers } = state
  if (!members.includes(self)) return authors
  const more = names.filter(name => peers.has(name) && !authors.includes(name))
  return more.length === 0 ? authors : [...authors, ...more]
}

/** Tells a peer how much of its outbox was joined, and what is saved here. */
export function sendAck<T extends AnyCrdt>(state: SyncState<T>, name: string): Next<T> {
  const peer = state.peers.get(name)
  const life = peer?.inbox?.life ?? peer?.out?.life
  if (peer === undefined) return { state, effects: [] }
  if (life === undefined) return { state: cancelAck(state, name, peer), effects: [] }
  const { session: by, saved, epoch } = state
  const upTo = peer.inbox?.position ?? 0
  // What was told is not told again; the next hello has all of it, should that message be lost. Only members are counted.
  const isNews = peer.announcedSaved !== saved && state.members.includes(state.self)
  const news = isNews ? newerThan(saved, peer.announcedSaved) : emptyReplicaMap<number>()
  const message: SyncMessage = { kind: 'ack', session: life, by, upTo, saved: news, epoch }
  return {
    state: withPeer(state, name, peerWith(peer, { announcedSaved: saved, ackDueMs: Number.POSITIVE_INFINITY })),
    effects: [{ kind: 'send', to: name, message }],
  }
}

/** The entries of a version that are larger than in an earlier one. */
function newerThan(version: VersionVector, before: VersionVector = emptyReplicaMap()): VersionVector {
  return mapDifferentReplicas(version, before, (counter, old) => (old === counter ? undefined : counter))
}
