/**
 * One class of data on a node: its synchronization, and what of it is on disk.
 */
import type { CausalContext } from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import type { VersionVector } from '../../core/clock/version-vector'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { FieldSet } from '../field-set'
import type { Barred, Rejected } from '../sync/rejection'
import type { PeerRole, SyncView } from '../sync/sync'
import type { SyncMessage } from '../sync/sync-message'

/** The state of a class of data. */
export interface ClassState<T extends AnyCrdt> {
  /** The state of its sync machine; `sync.replica` is the newest version. */
  readonly sync: SyncView<T>
  readonly disk: ClassDisk<T>
  /** How many dots were stable when it was compacted last in this life. */
  readonly compactedDots: number
  /** The copy of a peer that is fetched to take the place of the replica, if one is. */
  readonly retake: Retake<T> | undefined
  /** Changes of this replica that it gave up in this life, the latest of them. */
  readonly givenUp: readonly GivenUp[]
  /** The rejections in a row that this replica has given way to last. */
  readonly row: RejectedRow | undefined
  /** Changes of which the application was told that they are rejected. */
  readonly told: readonly CausalContext[]
  readonly retired: Retired
}

/** What is known about writers that an earlier release has retired. See `edition.ts`. */
export interface Retired {
  /** The retired parts, encoded, by the number of the edition that retired them. */
  readonly pasts: ReadonlyMap<number, Uint8Array>
  /** Connected peers with another edition, and their handshakes: they exchange no data with this replica. */
  readonly apart: ReadonlyMap<string, Hello>
  /** Whether a peer has connected since the start, and may have received changes. */
  readonly isMet: boolean
  /** The peer whose data a new replica receives first, and what that includes: until then it has the edition of these data. */
  readonly coming: { readonly peer: string; readonly seen: CausalContext } | undefined
  /** The restored version, which the next members must save before the joint epoch ends. */
  readonly owed: VersionVector | undefined
  readonly aside: readonly Aside[]
}

/** A version of another edition that waits for its translation, and the fields that it lacks. See `deferred-merge.ts`. */
export interface Aside {
  readonly number: number
  readonly version: Delta<AnyCrdt>
  readonly lacks: readonly string[]
}

export type Hello = Extract<SyncMessage, { kind: 'hello' }>

/** How many changes were rejected in a row for one reason, of the same fields. */
export interface RejectedRow {
  readonly about: string
  readonly count: number
}

/** What is not made again on top of a copy. */
export interface Dropped {
  readonly rejected: Rejected | undefined
  /** What the peer has made again itself. */
  readonly again: CausalContext
}

/** A copy of a peer that is on its way. Until all of it is here, the replica is shown and edited as before. */
export interface Retake<T extends AnyCrdt> {
  readonly peer: string
  /** The state of the sync machine that fetches it. */
  readonly sync: SyncView<T>
  /** What the peer has; undefined until it has said so. */
  readonly goal: CausalContext | undefined
  readonly dropped: Dropped
  readonly fewer: Fewer | undefined
  /** If the copy is of another edition. */
  readonly edition?: OtherEdition<T> | undefined
}

/** The edition of a server that has retired writers known here. */
export interface OtherEdition<T extends AnyCrdt> {
  /** The server's handshake, and the changes it had then. */
  readonly seen: CausalContext
  readonly hello: Hello
  readonly role: PeerRole | undefined
  /** The last question: its number, and the changes whose writers it names. Then its answer: the retired part. */
  readonly number: number
  readonly asked: CausalContext
  readonly past: Delta<T> | undefined
  /** See `RetiredAnswer`. */
  readonly needed: CausalContext
}

/** What is special about a copy with other fields than the replica has. */
export interface Fewer {
  /** Fields that it lacks: what is here of them is not taken over. */
  readonly fields: FieldSet
  /** Changes that are here without some fields of the copy: it must have them before it takes the replica's place. */
  readonly awaited: CausalContext
}

/** A change that is here no more. Without a reason it was made again; `again` names the new one, if anything was left to do. */
export interface GivenUp extends Barred {
  readonly again: { readonly id: ReplicaId; readonly counter: number } | undefined
}

/** What of a class is on disk, and what is on its way there. */
export interface ClassDisk<T extends AnyCrdt> {
  /** What was made and joined since the last write, newest first. */
  readonly gathered: Gathered<T> | undefined
  readonly writing: Writing<T> | undefined
  /** What is on disk, ascending by number. */
  readonly records: readonly DiskRecord<T>[]
  /** The number of the next record. */
  readonly next: number
  /** What would survive a crash. */
  readonly saved: CausalContext
  /** Whether the next record takes the place of all that were written before. */
  readonly isReplaced: boolean
}

/** A chain of deltas that wait for the next write. */
export interface Gathered<T extends AnyCrdt> {
  readonly delta: Delta<T>
  readonly bytes: Uint8Array | undefined
  readonly older: Gathered<T> | undefined
}

/** A record on disk: the join of some changes. */
export interface DiskRecord<T extends AnyCrdt> {
  readonly number: number
  readonly size: number
  /** What it holds, while it is small enough to be merged with its neighbours. */
  readonly delta: Delta<T> | undefined
  /** Whether what was written before it does not count. */
  readonly isWhole: boolean
}

/** A write that is under way. */
export interface Writing<T extends AnyCrdt> {
  readonly token: number
  readonly record: DiskRecord<T>
  /** Records whose content the new one holds as well; they go when it is on disk. */
  readonly replaced: readonly DiskRecord<T>[]
  /** What the disk has afterwards. */
  readonly seen: CausalContext
}
