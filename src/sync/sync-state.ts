/**
 * The state of a sync machine, and the updates that all steps share.
 */
import type { Step } from '../base/machine'
import { emptyContext } from '../clock/causal-context'
import { type MatrixClock, matrixUpdate } from '../clock/matrix-clock'
import { isReplicaId, type ReplicaId } from '../clock/replica-id'
import { emptyReplicaMap, getOf, setOf } from '../clock/replica-map'
import { type VersionVector, versionLeq } from '../clock/version-vector'
import type { OrderedMap } from '../collections/ordered-map'
import type { AnyCrdt } from '../crdt/contract'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../replica/replica'
import type { Inbox } from './inbox'
import { type Outbox, outboxFirst } from './outbox'
import type { Barred, Copied } from './rejection'
import type { Common, OutStream } from './stream'
import type { PeerKnowledge, SyncEffect, SyncView } from './sync'
import type { MessageOf, SyncSession } from './sync-message'
import type { Asked, Given, Giving, Taking, Whole } from './transfer'

/** A peer: what is known of it, told to it, and heard from it. */
export interface Peer extends PeerKnowledge {
  /** Undefined until it has said hello in this life. */
  readonly out: OutStream | undefined
  readonly inbox: Inbox | undefined
  /** When it was said hello last, and how often since it was heard. */
  readonly helloMs: number
  readonly unanswered: number
  /** What it was told last of what is saved here. */
  readonly toldSaved: VersionVector | undefined
  /** What it is given, being far behind; what it gives; and the version of ours that it asks about. */
  readonly giving: Giving | undefined
  readonly given: Given | undefined
  readonly taking: Taking | undefined
  readonly asked: Asked | undefined
  /** Whether the network said that it cannot be reached. */
  readonly isLost: boolean
  /** When it is due an acknowledgement; never while it is owed none. */
  readonly owedMs: number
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
  readonly common: Common
  /** Changes that are not taken in again from others. */
  readonly barred: readonly Barred[]
  readonly copied: Copied | undefined
  /** What this life began with, as long as the outbox has all changes since. Not where changes are judged, as at servers. */
  readonly begin: Delta<T> | undefined
  /** Whether the timer of a batch runs. */
  readonly isGathering: boolean
  /** Peers that are owed an acknowledgement, and when the timer for the next runs out. */
  readonly owed: readonly string[]
  readonly tellMs: number
  /** Peers whose changes came since others were told last what is saved here, and those before: the write may have begun without them. */
  readonly authors: readonly string[]
  readonly authorsBefore: readonly string[]
  /** Whether the timer for computing fingerprints runs. */
  readonly isWarming: boolean
  /** When the timer for heartbeats and retries runs out, at the latest when the first of them is due. */
  readonly tickMs: number
  /** What was said last to a peer that was not heard before: most are said the same. */
  readonly hello: MessageOf<'hello'> | undefined
  /** What clients are given that have nothing; undefined while there are none. */
  readonly whole: Whole<T> | undefined
}

/** What a step gives. */
export type Next<T extends AnyCrdt> = Step<SyncState<T>, SyncEffect<T>>

/** The state with some parts changed. Written out, since a spread takes ten times as long and has a hidden class of its own. */
export function stateWith<T extends AnyCrdt>(state: SyncState<T>, parts: Partial<SyncState<T>>): SyncState<T> {
  const { self, session, members, epoch, replica, peers, matrix, saved, outbox, common, barred, copied, begin, isGathering, owed, tellMs, authors, authorsBefore, isWarming, tickMs, hello, whole } = state // biome-ignore format: one line
  return Object.assign({ self, session, members, epoch, replica, peers, matrix, saved, outbox, common, barred, copied, begin, isGathering, owed, tellMs, authors, authorsBefore, isWarming, tickMs, hello, whole }, parts) // biome-ignore format: one line
}

/** The state with other peers, and those whose changes came. Most steps change nothing else, so it is written out whole. */
export function withPeers<T extends AnyCrdt>(
  state: SyncState<T>,
  peers: OrderedMap<Peer>,
  authors: readonly string[] = state.authors,
): SyncState<T> {
  const { self, session, members, epoch, replica, matrix, saved, outbox, common, barred, copied, begin, isGathering, owed, tellMs, authorsBefore, isWarming, tickMs, hello, whole } = state // biome-ignore format: one line
  return { self, session, members, epoch, replica, peers, matrix, saved, outbox, common, barred, copied, begin, isGathering, owed, tellMs, authors, authorsBefore, isWarming, tickMs, hello, whole } // biome-ignore format: one line
}

/** A session has the random number that its life has drawn, times this, and below it the wall clock. */
export const sessionUnit = 2_097_152

/** What is known of a peer with some parts changed; written out like the state. */
export function peerWith(peer: Peer, parts: Partial<Peer>): Peer {
  const { seen, saved, heardMs, role, needsUpgrade, out, inbox, helloMs, unanswered, toldSaved, giving, given, taking, asked, isLost, owedMs } = peer // biome-ignore format: one line
  return Object.assign({ seen, saved, heardMs, role, needsUpgrade, out, inbox, helloMs, unanswered, toldSaved, giving, given, taking, asked, isLost, owedMs }, parts) // biome-ignore format: one line
}

/** The state after the replica has grown by a delta. Its log lets go of what the outbox lets go of. */
export function withGrown<T extends AnyCrdt>(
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

/** How many peers are known that are no members, where nobody says which of them are gone. */
const strangersMax = 1000

/** Nobody, and nothing: one list for all states. Nothing is written into it. */
export const none: readonly never[] = []

/** A peer of which nothing is known. */
export const unknownPeer: Peer = {
  seen: emptyContext(),
  saved: emptyReplicaMap(),
  heardMs: undefined,
  role: undefined,
  needsUpgrade: false,
  out: undefined,
  inbox: undefined,
  helloMs: Number.NEGATIVE_INFINITY,
  unanswered: 0,
  toldSaved: undefined,
  giving: undefined,
  given: undefined,
  taking: undefined,
  asked: undefined,
  isLost: false,
  owedMs: Number.POSITIVE_INFINITY,
}

/** The state with what is known of one peer; strangers beyond a number push out who was silent longest. */
export function withPeer<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  const { peers } = state
  const isStranger = peer.role === undefined && peers.size >= state.members.length + strangersMax
  const isFull = isStranger && !peers.has(name)
  return withPeers(state, (isFull ? withRoom(state) : peers).with(name, peer))
}

function withRoom({ members, peers }: SyncState<AnyCrdt>): OrderedMap<Peer> {
  let silent: readonly [string, number] | undefined
  for (const [name, { heardMs = Number.NEGATIVE_INFINITY, role }] of peers)
    if (role === undefined && !members.includes(name) && (silent === undefined || heardMs < silent[1]))
      silent = [name, heardMs]
  return silent === undefined ? peers : peers.without(silent[0])
}

/** The matrix when a member has said, in this epoch, what it saved; what non-members say, or of other epochs, is not counted. */
export function withRow(state: SyncState<AnyCrdt>, name: string, epoch: number, row: VersionVector): MatrixClock {
  const { matrix, members } = state
  if (epoch !== state.epoch || !members.includes(name) || !isReplicaId(name)) return matrix
  return matrixUpdate(matrix, epoch, name, row)
}

/** The matrix when a member begins a new life with what it has on disk, be that less than before. */
export function withNewRow(state: SyncState<AnyCrdt>, name: string, epoch: number, row: VersionVector): MatrixClock {
  const known = getOf(state.matrix.rows, name as ReplicaId)
  if (known === undefined || versionLeq(known, row)) return withRow(state, name, epoch, row)
  if (epoch !== state.epoch) return state.matrix
  return { epoch, rows: setOf(state.matrix.rows, name as ReplicaId, row) }
}

/** A peer that has just been heard, with what it has seen, sent and been sent by then. */
export function heard(peer: Peer, nowMs: number, seen = peer.seen, inbox = peer.inbox, out = peer.out): Peer {
  const { saved, role, needsUpgrade, helloMs, toldSaved, giving, given, taking, asked, owedMs } = peer
  return { seen, saved, heardMs: nowMs, role, needsUpgrade, out, inbox, helloMs, unanswered: 0, toldSaved, giving, given, taking, asked, isLost: false, owedMs } // biome-ignore format: one line
}

/** A step, and another after it. */
export function after<T extends AnyCrdt>(first: Next<T>, then: (state: SyncState<T>) => Next<T>): Next<T> {
  const second = then(first.state)
  return second.effects.length === 0
    ? { state: second.state, effects: first.effects }
    : {
        state: second.state,
        effects: first.effects.length === 0 ? second.effects : [...first.effects, ...second.effects],
      }
}

/** What is left of it when a peer needs it no more. */
export function withoutReader<T extends AnyCrdt>(whole: Whole<T> | undefined, name: string): Whole<T> | undefined {
  return whole?.last === name ? undefined : whole
}

/** A peer, known or not. */
export function peerOf({ peers }: SyncState<AnyCrdt>, name: string): Peer {
  return peers.get(name) ?? unknownPeer
}
