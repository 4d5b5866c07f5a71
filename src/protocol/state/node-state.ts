/** The options and the state of a node. docs/internals/node.md defines the terms. */

import type { CausalContext } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import type { Limits } from '../../codec/format'
import type { Pace } from '../../core/base/admission'
import type { Champ } from '../../core/collections/champ'
import type { AnyCrdt } from '../../types/contract'
import type { ChangeFilter } from '../base/change-filter'
import type { DataClass } from '../base/data-class'
import type { Members } from '../base/members'
import type { SteadyClock } from '../base/steady-clock'
import type { SyncOptions } from '../sync/core/sync'
import type { AskName, NodeMessage } from '../wire/node-message'
import type { ClassState } from './class-state'
import type { OutboxState, Topology } from './outbox-state'
import type { PartialState } from './partial-state'
import type { SchemaState } from './schema-state'

/** The options of a node. All times and sizes have defaults. */
export interface NodeOptions<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> {
  /** All eventual data as one type, such as an `openStruct`. */
  readonly eventual: E
  /** All causal data as one type. */
  readonly causal: C
  /** The fields of each strong register that is not named after its field, such as a group. */
  readonly groups?: { readonly [key: string]: readonly string[] }
  /** True if the eventual data needs causal delivery too, because a migration made one of its fields causal. */
  readonly isOrdered?: boolean
  readonly topology: Topology
  /** The anti-entropy options for eventual and causal data. */
  readonly sync?: NodeSyncOptions
  /** The group commit delay. Default: 0. */
  readonly groupMs?: number
  /** True if there is no disk. Writes are then requested with empty bytes, to skip encoding. Default: false. */
  readonly isVolatile?: boolean
  /** The interval at which a member checks for data to compact. Default: 60,000. */
  readonly compactMs?: number
  /**
   * The number of dots (units of change) that all members must have newly saved before a compaction. Default: 1,000.
   */
  readonly compactDots?: number
  /** Data that changes little is compacted this often. Default: a week. */
  readonly compactAgainMs?: number
  /** Records that are smaller in all are never replaced with a snapshot. Default: 32 KiB. */
  readonly snapshotBytes?: number
  /** Fewer past writers are listed in a handshake, since a hash may cost another round trip. Default: 256. */
  readonly pastWritersMin?: number
  /** A writer counts as past once its last change is this old. Default: a week. */
  readonly pastAfterMs?: number
  readonly limits?: StoreLimits
  /** Checks each incoming change before it is applied. By default, all are allowed. */
  readonly changeFilter?: ChangeFilter
}

/** The sync options that an application can set. */
export type NodeSyncOptions = Omit<SyncOptions<AnyCrdt>, 'type' | 'delivery' | 'canApply' | 'judge' | 'fits'>

/** The state that every node has. Other parts add properties of their own (`Part.initial`). */
export interface NodeState<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> {
  readonly self: string
  /** The id of this instance of the node, new with each start. It is 0 before the start. */
  readonly life: number
  /** The wall clock minus the monotonic clock, at the last step. */
  readonly aheadMs: number
  readonly clock: SteadyClock
  readonly eventual: ClassState<E>
  readonly causal: ClassState<C>
  /** The causal past of this instance's last causal change. A replica with that change has all of it. */
  readonly past: CausalContext
  /** The state for peers that may read only some fields. */
  readonly partial: PartialState
  readonly outbox: OutboxState
  readonly schema: SchemaState | undefined
  /** Undefined if every start uses new writer ids. */
  readonly handover: Handover | undefined
  readonly members: Members
  /** True once this node has learned that it was removed from the members. */
  readonly isRemoved: boolean
  readonly voting: Voting
  /** The names of the parts that were added on demand, because a message or a stored record needed them. */
  readonly added: readonly string[]
  /** True from a change until the next check for data to compact. */
  readonly isCompacting: boolean
  /** The token of the last requested write. */
  readonly token: number
  /** The token of the last write that is on disk. */
  readonly saved: number
  /** The keys of records found damaged at the start. Peers restore their content, if they have it. */
  readonly damaged: readonly string[]
  /** Keys of records that only a newer program can read; they stay on disk as they are. */
  readonly kept: readonly string[]
}

/** The state for reusing writer ids across restarts, if the storage allows that (`handover.ts`). */
export interface Handover {
  /** Identifies the storage, and differs in a copy of it. See `StorageSession`. */
  readonly uncopiedId: string
  /** The writers of the previous instance. Set until the deletion of their record is on disk. */
  readonly found?: FoundWriters | undefined
}

interface FoundWriters {
  readonly record: Uint8Array
  readonly writers: readonly LeftWriter[]
  /** The token of the write that deletes the record. */
  readonly token: number
  /** The fields that this node lacked. Peers rely on these writers never changing them. */
  readonly lacks: readonly string[]
}

/** A writer, and its last change. */
export interface LeftWriter {
  readonly of: DataClass
  readonly id: ReplicaId
  readonly counter: number
  readonly hash: number
}

/** An answer that is sent once all writes up to its token are on disk. */
export interface HeldAnswer {
  readonly token: number
  readonly to: string
  readonly message: NodeMessage
}

/** The state shared by all parts that collect the votes of members. */
export interface Voting {
  /** The token of the last write of a vote, a copy or the members. No answer leaves before it is on disk. */
  readonly token: number
  /** Answers that wait for the disk, ascending by token. */
  readonly held: readonly HeldAnswer[]
  /** Counts the proposals and the operation ids of this node since its start. */
  readonly runs: number
  /**
   * The members that the store was opened with. A stored member list overrides this one, but these peers are still
   * trusted to report the current members.
   */
  readonly given: readonly string[]
  /** Keys that this step has transferred to the next members. */
  readonly transferred: readonly string[]
  /** The members that have lost data and not caught up yet, each with a message for people. */
  readonly lost: ReadonlyMap<string, string>
  /** The stopped strong and quorum keys, if this member's loss does not stop them all. */
  readonly stopped?: readonly string[] | undefined
  /** The epoch of the membership change that this member has started in order to recover lost data; 0 before that. */
  readonly renewed: number
  /** The requests that wait while a restarted member checks if it lost data. Otherwise undefined. */
  readonly deferred: readonly { readonly from: string; readonly message: NodeMessage }[] | undefined
  /** How fast each peer answers. Absent until the first one is measured. */
  readonly timings?: Champ<string, PeerTiming>
  /** The unanswered requests to each connected peer, one per topic. */
  readonly open?: Champ<string, readonly OpenRequest[]>
}

/** The measurements of one peer (`guarantees/membership/round-trips.ts`). */
export interface PeerTiming {
  /** Its latest answer times, the newest last. */
  readonly samplesMs: readonly number[]
  /** The requests that it has not answered, oldest first. */
  readonly asks: readonly TimedAsk[]
  /** The number of the last request, and of the last one that it has answered. */
  readonly sent: number
  readonly answered: number
  /** The time of the last request. */
  readonly sentMs: number
  readonly window: SendWindow | undefined
}

/** The limit of a member's unanswered requests, and the requests that wait for it, by topic. */
export interface SendWindow {
  readonly pace: Pace
  readonly held: ReadonlyMap<string, NodeMessage & { readonly name: AskName }>
}

export interface OpenRequest extends Pick<AskName, 'attempt' | 'call'> {
  readonly topic: string
  readonly sentMs: number
}

export interface TimedAsk {
  readonly number: number
  /** The unanswered requests when it was sent, including itself. */
  readonly load: number
  readonly attempt: number
  readonly call: number
  /** Undefined if an answer would not show how long it took. */
  readonly sentMs: number | undefined
  /**
   * The cap on this sample, since a long wait may only mean that this process slept. Each later request shows that it
   * was awake, and doubles the cap.
   */
  readonly mostMs: number
}

/** The size limits of a store, for one message and for all its data. */
export interface StoreLimits extends Limits {
  /**
   * The approximate memory limit of one field, in bytes. Default: 256 MiB.
   *
   * Text takes 2 bytes per character, and a map entry about 250 bytes plus its key and value. Deleted content counts
   * until it is compacted.
   *
   * @remarks
   * In a value, an array or object counts about 50 bytes, and a date or `Uint8Array` 280. The copy of bytes for readers
   * is not counted. A key that is a number or an id counts 70 to 350. Keys of up to 24 letters count as field names,
   * which objects share. If each object has other such keys, the estimate is too low, and a room server measures its
   * heap.
   *
   * A validator that copies `{ "917": 2 }` needs 11 KB for it. So a room server refuses one value with thousands of
   * such objects, unless its heap has room for the copy.
   */
  readonly fieldBytesMax?: number
  /** The approximate memory limit of all fields together, in bytes. Default: 384 MiB. */
  readonly storeBytesMax?: number
  /**
   * The maximum number of writers in the history. Each run of a store that changes something adds one. Default:
   * 1,000,000.
   *
   * A writer with one counter row counts as 435 bytes, so the default `storeBytesMax` holds about 925,000 of them.
   */
  readonly writersMax?: number
}

/** The memory limits, with defaults applied. */
export type HeldLimits = Required<Pick<StoreLimits, 'fieldBytesMax' | 'storeBytesMax' | 'writersMax'>>

export function heldLimits(limits: StoreLimits = {}): HeldLimits {
  return {
    fieldBytesMax: limits.fieldBytesMax ?? 256 * 1024 * 1024,
    storeBytesMax: limits.storeBytesMax ?? 384 * 1024 * 1024,
    writersMax: limits.writersMax ?? 1_000_000,
  }
}
