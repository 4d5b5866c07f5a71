/**
 * The state of a sync machine, and the updates that all steps share.
 */
import type { Step } from '../../core/base/machine'
import { emptyContext, joinContexts } from '../../core/clock/causal-context'
import { type MatrixClock, matrixUpdate } from '../../core/clock/matrix-clock'
import { isReplicaId, type ReplicaId } from '../../core/clock/replica-id'
import { emptyReplicaMap, getOf, setOf } from '../../core/clock/replica-map'
import { type VersionVector, versionLeq } from '../../core/clock/version-vector'
import type { OrderedMap } from '../../core/collections/ordered-map'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Inbox } from './inbox'
import { type Outbox, outboxFirst } from './outbox'
import type { Barred, Copied } from './rejection'
import type { Flight, OutStream, SharedStream } from './stream'
import type { PeerKnowledge, SyncEffect, SyncView } from './sync'
import type { MessageOf, SyncSession } from './sync-message'
import type { IncomingTransfer, LastTransfer, Query, Snapshot, Transfer } from './transfer'

/** The knowledge about a peer, and the streams to and from it. */
export interface Peer extends PeerKnowledge {
  /** Undefined until its handshake arrives. */
  readonly out: OutStream | undefined
  readonly inbox: Inbox | undefined
  /** The time of our last `hello`, and the number sent since the peer's last message. */
  readonly helloMs: number
  readonly unanswered: number
  /** The saved version that it was last sent. */
  readonly announcedSaved: VersionVector | undefined
  /** See `transfer.ts` for these four. */
  readonly transfer: Transfer | undefined
  readonly lastTransfer: LastTransfer | undefined
  readonly incoming: IncomingTransfer | undefined
  readonly query: Query | undefined
  /** Whether the network said that it cannot be reached. */
  readonly isLost: boolean
  /** True if it reads the named form of records. */
  readonly readsNames: boolean
  /** The time of the next acknowledgement; infinite if none is pending. */
  readonly ackDueMs: number
}

/** The whole state. `session` is 0 before the start. */
export interface SyncState<T extends AnyCrdt> extends SyncView<T> {
  readonly self: string
  readonly session: SyncSession
  readonly members: readonly string[]
  readonly epoch: number
  readonly peers: OrderedMap<Peer>
  readonly saved: VersionVector
  readonly outbox: Outbox<T>
  readonly shared: SharedStream
  /** Discarded changes, which are rejected if peers send them. */
  readonly barred: readonly Barred[]
  readonly copied: Copied | undefined
  /** The state at the start of the session, while the outbox has every later change. A node with a change filter keeps it only for a copy. */
  readonly begin: Delta<T> | undefined
  /** True while the `batch` timer runs. */
  readonly isBatching: boolean
  /** Peers with a pending acknowledgement, and the time at which the timer for them fires. */
  readonly pendingAcks: readonly string[]
  readonly ackTimerMs: number
  /** Peers whose changes arrived since the last save was announced, and in the period before: a write may have started without them. */
  readonly authors: readonly string[]
  readonly authorsBefore: readonly string[]
  /** Whether the timer for computing fingerprints runs. */
  readonly isWarming: boolean
  /** When the timer for heartbeats and retries runs out, at the latest when the first of them is due. */
  readonly tickMs: number
  /** The last `hello` to an unknown peer, kept for reuse. */
  readonly hello: MessageOf<'hello'> | undefined
  /** The snapshot for empty clients, while one of them needs it. */
  readonly snapshot: Snapshot<T> | undefined
}

/** The result of a step. */
export type Next<T extends AnyCrdt> = Step<SyncState<T>, SyncEffect<T>>

/** The state with some parts changed. Written out, since a spread takes ten times as long and has a hidden class of its own. */
export function stateWith<T extends AnyCrdt>(state: SyncState<T>, parts: Partial<SyncState<T>>): SyncState<T> {
  const { self, session, members, epoch, replica, peers, matrix, saved, outbox, shared, barred, copied, begin, isBatching, pendingAcks, ackTimerMs, authors, authorsBefore, isWarming, tickMs, hello, snapshot } = state // biome-ignore format: one line
  return Object.assign({ self, session, members, epoch, replica, peers, matrix, saved, outbox, shared, barred, copied, begin, isBatching, pendingAcks, ackTimerMs, authors, authorsBefore, isWarming, tickMs, hello, snapshot }, parts) // biome-ignore format: one line
}

/** Replaces the peers and authors. Most steps change nothing else, so this case has its own function. */
export function withPeers<T extends AnyCrdt>(
  state: SyncState<T>,
  peers: OrderedMap<Peer>,
  authors: readonly string[] = state.authors,
): SyncState<T> {
  const { self, session, members, epoch, replica, matrix, saved, outbox, shared, barred, copied, begin, isBatching, pendingAcks, ackTimerMs, authorsBefore, isWarming, tickMs, hello, snapshot } = state // biome-ignore format: one line
  return { self, session, members, epoch, replica, peers, matrix, saved, outbox, shared, barred, copied, begin, isBatching, pendingAcks, ackTimerMs, authors, authorsBefore, isWarming, tickMs, hello, snapshot } // biome-ignore format: one line
}

/** A session is a random number times this unit, plus the wall clock modulo the unit. */
export const sessionUnit = 2_097_152

/** Returns a peer with some fields changed; written out like the state. */
export function peerWith(peer: Peer, parts: Partial<Peer>): Peer {
  const { seen, saved, heardMs, role, needsUpgrade, readsNames, out, inbox, helloMs, unanswered, announcedSaved, transfer, lastTransfer, incoming, query, isLost, ackDueMs } = peer // biome-ignore format: one line
  return Object.assign({ seen, saved, heardMs, role, needsUpgrade, readsNames, out, inbox, helloMs, unanswered, announcedSaved, transfer, lastTransfer, incoming, query, isLost, ackDueMs }, parts) // biome-ignore format: one line
}

/** Replaces the replica and the outbox. When the outbox frees memory, the replica's log is dropped too. */
export function withReplica<T extends AnyCrdt>(
  state: SyncState<T>,
  replica: Replica<T>,
  outbox: Outbox<T>,
): SyncState<T> {
  const isKept = outbox.releases === state.outbox.releases
  const begin = outboxFirst(outbox) === 1 ? state.begin : undefined
  return stateWith(state, {
    replica: isKept ? replica : replicaOf(replica.id, replica, emptyDeltaLog()),
    outbox,
    begin,
  })
}

/** The limit on peers that are neither members nor connected with a role. */
const strangersMax = 1000

/** One empty list for all states. */
export const none: readonly never[] = []

/** A peer of which nothing is known. */
export const unknownPeer: Peer = {
  seen: emptyContext(),
  saved: emptyReplicaMap(),
  heardMs: undefined,
  role: undefined,
  needsUpgrade: false,
  readsNames: false,
  out: undefined,
  inbox: undefined,
  helloMs: Number.NEGATIVE_INFINITY,
  unanswered: 0,
  announcedSaved: undefined,
  transfer: undefined,
  lastTransfer: undefined,
  incoming: undefined,
  query: undefined,
  isLost: false,
  ackDueMs: Number.POSITIVE_INFINITY,
}

/** Stores a peer. Beyond `strangersMax`, the peer that was silent longest is evicted. */
export function withPeer<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  const { peers } = state
  const isStranger = peer.role === undefined && peers.size >= state.members.length + strangersMax
  const isFull = isStranger && !peers.has(name)
  return withPeers(state, (isFull ? evictSilentPeer(state) : peers).with(name, peer))
}

function evictSilentPeer({ members, peers }: SyncState<AnyCrdt>): OrderedMap<Peer> {
  let silent: readonly [string, number] | undefined
  for (const [name, { heardMs = Number.NEGATIVE_INFINITY, role }] of peers)
    if (role === undefined && !members.includes(name) && (silent === undefined || heardMs < silent[1]))
      silent = [name, heardMs]
  return silent === undefined ? peers : peers.without(silent[0])
}

/** Records what a member has saved. Other peers and other epochs are ignored. */
export function withRow(state: SyncState<AnyCrdt>, name: string, epoch: number, row: VersionVector): MatrixClock {
  const { matrix, members } = state
  if (epoch !== state.epoch || !members.includes(name) || !isReplicaId(name)) return matrix
  return matrixUpdate(matrix, epoch, name, row)
}

/** Records what a restarted member has saved, even if that is less than before. */
export function withNewRow(state: SyncState<AnyCrdt>, name: string, epoch: number, row: VersionVector): MatrixClock {
  const known = getOf(state.matrix.rows, name as ReplicaId)
  if (known === undefined || versionLeq(known, row)) return withRow(state, name, epoch, row)
  if (epoch !== state.epoch) return state.matrix
  return { epoch, rows: setOf(state.matrix.rows, name as ReplicaId, row) }
}

/** Updates a peer whose message has just arrived. */
export function markActive(peer: Peer, nowMs: number, seen = peer.seen, inbox = peer.inbox, out = peer.out): Peer {
  const {
    saved,
    role,
    needsUpgrade,
    readsNames,
    helloMs,
    announcedSaved,
    transfer,
    lastTransfer,
    incoming,
    query,
    ackDueMs,
  } = peer
  return { seen, saved, heardMs: nowMs, role, needsUpgrade, readsNames, out, inbox, helloMs, unanswered: 0, announcedSaved, transfer, lastTransfer, incoming, query, isLost: false, ackDueMs } // biome-ignore format: one line
}

/** Runs a second step on the state of the first, and concatenates their effects. */
export function after<T extends AnyCrdt>(first: Next<T>, then: (state: SyncState<T>) => Next<T>): Next<T> {
  const second = then(first.state)
  return second.effects.length === 0
    ? { state: second.state, effects: first.effects }
    : {
        state: second.state,
        effects: first.effects.length === 0 ? second.effects : [...first.effects, ...second.effects],
      }
}

/** Drops the snapshot if this peer was its last recipient. */
export function releaseSnapshot<T extends AnyCrdt>(
  snapshot: Snapshot<T> | undefined,
  name: string,
): Snapshot<T> | undefined {
  return snapshot?.last === name ? undefined : snapshot
}

/** A peer, known or not. */
export function peerOf({ peers }: SyncState<AnyCrdt>, name: string): Peer {
  return peers.get(name) ?? unknownPeer
}

/** Returns what a peer has seen once it has joined all messages before `upTo`. */
export function seenWith({ seen, out }: Peer, upTo: number): Peer['seen'] {
  let all = seen
  // The last of them mostly holds the others.
  for (let i = (out?.flights.length ?? 0) - 1; i >= 0; i--) {
    const flight = out?.flights[i] as Flight
    if (flight.upTo <= upTo) all = joinContexts(all, flight.after)
  }
  return all
}

/** Sets the `tick` timer, unless it fires earlier. */
export function setTick<T extends AnyCrdt>(state: SyncState<T>, dueMs: number, nowMs: number): Next<T> {
  if (dueMs >= state.tickMs) return { state, effects: [] }
  const effect: SyncEffect<T> = { kind: 'timer', timer: 'tick', afterMs: Math.max(1, dueMs - nowMs) }
  return { state: stateWith(state, { tickMs: dueMs }), effects: [effect] }
}
