/**
 * Sends acknowledgements: how much of a peer's outbox was joined here, and what is saved on disk.
 */
import { versionOf } from '../clock/causal-context'
import { emptyReplicaMap, mapDifferentReplicas } from '../clock/replica-map'
import { type VersionVector, versionLeq } from '../clock/version-vector'
import type { AnyCrdt } from '../crdt/contract'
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

/** Acknowledges soon what a peer has sent, with what else is to be told by then; at once where messages may be lost. */
export function owe<T extends AnyCrdt>(
  { isReliable, batchMs, ackMs }: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
  isPatient = false,
): Next<T> {
  if (!isReliable) return acknowledge(state, name)
  const peer = peerOf(state, name)
  // A server needs no receipts of its clients. It has to know now and then how far they are.
  const isLate = isPatient && peer.role === 'server' && !state.members.includes(state.self)
  const owedMs = nowMs + (isLate ? lateMs(ackMs, state.session) : batchMs)
  return peer.owedMs <= owedMs ? { state, effects: [] } : scheduleAckAt(state, name, peer, owedMs, nowMs)
}

function scheduleAckAt<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  peer: Peer,
  owedMs: number,
  nowMs: number,
): Next<T> {
  const owed = state.owed.includes(name) ? state.owed : [...state.owed, name]
  return tellBy(stateWith(withPeer(state, name, peerWith(peer, { owedMs })), { owed }), owedMs, nowMs)
}

/** Between half and all of it: otherwise a thousand clients that have heard the same would tell it at once. */
function lateMs(ackMs: number, session: SyncSession): number {
  return Math.ceil((ackMs * (1024 + (Math.floor(session / sessionUnit) % 1024))) / 2048)
}

function tellBy<T extends AnyCrdt>(state: SyncState<T>, tellMs: number, nowMs: number): Next<T> {
  if (tellMs >= state.tellMs) return { state, effects: [] }
  return { state: stateWith(state, { tellMs }), effects: [{ kind: 'timer', timer: 'saved', afterMs: tellMs - nowMs }] }
}

/** Acknowledges what is due. */
export function acknowledgeOwed<T extends AnyCrdt>(state: SyncState<T>, nowMs: number): Next<T> {
  const left: string[] = []
  let nextMs = Number.POSITIVE_INFINITY
  let next: Next<T> = { state: stateWith(state, { tellMs: nextMs, owed: none }), effects: [] }
  for (const name of state.owed) {
    const peer = peerOf(state, name)
    const { owedMs, isLost, unanswered } = peer
    if (owedMs === Number.POSITIVE_INFINITY) continue
    // What it sends when it is back is acknowledged anew.
    if (isLost || unanswered > 2) next = { state: notOwed(next.state, name, peer), effects: next.effects }
    else if (owedMs <= nowMs) next = after(next, now => acknowledge(now, name))
    else {
      left.push(name)
      nextMs = Math.min(nextMs, owedMs)
    }
  }
  if (left.length === 0) return next
  return after(next, now => tellBy(stateWith(now, { owed: left }), nextMs, nowMs))
}

function notOwed<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  return withPeer(state, name, peerWith(peer, { owedMs: Number.POSITIVE_INFINITY }))
}

/** More is saved here. Members count on it, and whoever has made it waits for it; others hear it by the way. */
export function tellSaved<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  const { members, self, authors, authorsBefore, peers, saved } = state
  if (context.isReliable && !members.includes(self)) return { state, effects: [] }
  const names = context.isReliable ? new Set([...members, ...authors, ...authorsBefore]) : peers.keys()
  let next: Next<T> = {
    state: stateWith(state, { authors: none, authorsBefore: isAllSaved(state) ? none : authors }),
    effects: [],
  }
  for (const name of names) {
    const peer = peers.get(name)
    if (peer === undefined || peer.isLost || peer.toldSaved === saved) continue
    const owedMs = Math.min(peer.owedMs, nowMs + context.batchMs)
    next = after(next, now => scheduleAckAt(now, name, peer, owedMs, nowMs))
  }
  return next
}

export function isAllSaved({ replica, saved }: SyncState<AnyCrdt>): boolean {
  return versionLeq(versionOf(replica.seen), saved)
}

/** Peers whose changes are here and perhaps not saved yet, with some more: only members tell what they save. */
export function authorsWith(state: SyncState<AnyCrdt>, names: readonly string[]): readonly string[] {
  const { members, self, authors, peers } = state
  if (!members.includes(self)) return authors
  const more = names.filter(name => peers.has(name) && !authors.includes(name))
  return more.length === 0 ? authors : [...authors, ...more]
}

/** Tells a peer how much of its outbox was joined, and what is saved here. */
export function acknowledge<T extends AnyCrdt>(state: SyncState<T>, name: string): Next<T> {
  const peer = state.peers.get(name)
  const life = peer?.inbox?.life ?? peer?.out?.life
  if (peer === undefined) return { state, effects: [] }
  if (life === undefined) return { state: notOwed(state, name, peer), effects: [] }
  const { session: by, saved, epoch } = state
  const upTo = peer.inbox?.position ?? 0
  // What was told is not told again; the next hello has all of it, should that message be lost. Only members are counted.
  const isNews = peer.toldSaved !== saved && state.members.includes(state.self)
  const news = isNews ? newerThan(saved, peer.toldSaved) : emptyReplicaMap<number>()
  const message: SyncMessage = { kind: 'ack', session: life, by, upTo, saved: news, epoch }
  return {
    state: withPeer(state, name, peerWith(peer, { toldSaved: saved, owedMs: Number.POSITIVE_INFINITY })),
    effects: [{ kind: 'send', to: name, message }],
  }
}

/** The entries of a version that are larger than in an earlier one. */
function newerThan(version: VersionVector, before: VersionVector = emptyReplicaMap()): VersionVector {
  return mapDifferentReplicas(version, before, (counter, old) => (old === counter ? undefined : counter))
}
