/** The options and the state of a node. */

import type { CausalContext } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import type { Limits } from '../codec/format'
import type { Champ } from '../core/collections/champ'
import type { AnyCrdt } from '../types/contract'
import type { ChangeFilter } from './change-filter'
import type { Members } from './members'
import type { DataClass, NodeMessage } from './node-message'
import type { OutboxState, Topology } from './outbox/state'
import type { ClassState } from './replicated/class-state'
import type { PartialState } from './replicated/partial-state'
import type { SchemaState } from './schema/state'
import type { SteadyClock } from './steady-clock'
import type { SyncOptions } from './sync/sync'

/** What a node is made with. Numbers of milliseconds and bytes have defaults. */
export interface NodeOptions<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> {
  /** All eventual data as one type, such as an `openStruct`. */
  readonly eventual: E
  /** All causal data as one type. */
  readonly causal: C
  /** The fields in each register of strong data that has another name, as those of groups do. */
  readonly groups?: { readonly [key: string]: readonly string[] }
  /** True if the eventual class needs causal delivery too, because a migration made one of its fields causal. */
  readonly isOrdered?: boolean
  readonly topology: Topology
  /** How both classes are synchronized. */
  readonly sync?: NodeSyncOptions
  /** How long changes gather before they are written; 0 if left out. */
  readonly groupMs?: number
  /**
   * Whether there is no disk: then records are asked for without their bytes, which would be made for nobody. False if
   * left out.
   */
  readonly isVolatile?: boolean
  /** How often a member looks whether something can be compacted; 60,000 if left out. */
  readonly compactMs?: number
  /** From how many newly stable dots on it is done; 1,000 if left out. */
  readonly compactDots?: number
  /** What the data may take in memory. */
  readonly limits?: StoreLimits
  /** Decides about every change of others, before anything of it is applied; all are allowed if left out. */
  readonly changeFilter?: ChangeFilter
}

/** The sync options that an application can set. */
export type NodeSyncOptions = Omit<SyncOptions<AnyCrdt>, 'type' | 'delivery' | 'canApply' | 'judge' | 'fits'>

/** The state that every node has. Other parts add properties of their own (`Part.initial`). */
export interface NodeState<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> {
  readonly self: string
  /** A number that no other life of the node has; 0 before the start. */
  readonly life: number
  /** By how much the wall clock was ahead of the monotonic one at the last step. */
  readonly aheadMs: number
  readonly clock: SteadyClock
  readonly eventual: ClassState<E>
  readonly causal: ClassState<C>
  /**
   * All causal data that were here when this life made its last change of them: whoever has that change has all of it.
   */
  readonly past: CausalContext
  /** What is shared with peers that do not get all fields. */
  readonly partial: PartialState
  readonly outbox: OutboxState
  readonly schema: SchemaState | undefined
  /** What becomes of the writers between two starts; undefined where each start has new ones. */
  readonly handover: Handover | undefined
  readonly members: Members
  /** Whether this node was told that it is a member no more. */
  readonly isRemoved: boolean
  readonly voting: Voting
  /** The names of the parts that the schema does not need, and that a peer or a record has asked for. */
  readonly added: readonly string[]
  /**
   * Whether the timer runs after which a member looks whether something can be compacted: only while something changes.
   */
  readonly isCompacting: boolean
  /** The token of the last write that was asked for. */
  readonly token: number
  /** The token of the last write that is on disk. */
  readonly saved: number
  /** Keys of records that were found damaged at the start; what they held comes back from others, if they have it. */
  readonly damaged: readonly string[]
  /** Keys of records that only a newer program can read; they stay on disk as they are. */
  readonly kept: readonly string[]
}

/** The writers of a node whose storage lets the next start go on as the same ones (`handover.ts`). */
export interface Handover {
  /** Of the storage, see `StorageSession`. */
  readonly uncopiedId: string
  /** What the last start has left, until the deletion of its record is on disk. */
  readonly found: FoundWriters | undefined
}

interface FoundWriters {
  readonly record: Uint8Array
  readonly writers: readonly LeftWriter[]
  /** Of the deletion. */
  readonly token: number
  /** The fields that this node lacked: others know that these writers never change them. */
  readonly lacks: readonly string[]
}

/** A writer, and its last change. */
export interface LeftWriter {
  readonly of: DataClass
  readonly id: ReplicaId
  readonly counter: number
  readonly hash: number
}

/** An answer that leaves when the write of this token, and so all before it, is on disk. */
export interface HeldAnswer {
  readonly token: number
  readonly to: string
  readonly message: NodeMessage
}

/** The state shared by all parts that ask members. */
export interface Voting {
  /** The token of the last write of a vote, a copy or the members. No answer leaves before it is on disk. */
  readonly token: number
  /** Answers that wait for the disk, ascending by token. */
  readonly held: readonly HeldAnswer[]
  /** Counts the proposals and the operation ids of this node since its start. */
  readonly runs: number
  /**
   * The members that the store was opened with. The disk overrides them, but they are trusted to name the current ones.
   */
  readonly given: readonly string[]
  /** Keys that this step has transferred to the next members. */
  readonly transferred: readonly string[]
  /** The members that have lost data and not caught up yet, each with a message for people. */
  readonly lost: ReadonlyMap<string, string>
  /** The joint epoch that this member has started in order to catch up; 0 before that. */
  readonly renewed: number
  /** Set while a member that has just started checks whether it lost data: the asks that wait for the result. */
  readonly deferred: readonly { readonly from: string; readonly message: NodeMessage }[] | undefined
  /** How fast each peer answers. Absent until the first one is measured. */
  readonly timings?: Champ<string, PeerTiming>
}

/** The measurements of one peer (`guarantees/membership/round-trips.ts`). */
export interface PeerTiming {
  /** Its latest answer times, the newest last. */
  readonly samplesMs: readonly number[]
  /** The asks that it has not answered, oldest first. */
  readonly asks: readonly TimedAsk[]
}

interface TimedAsk {
  readonly attempt: number
  readonly call: number
  /** Undefined if an answer would not show how long it took. */
  readonly sentMs: number | undefined
  /**
   * The longest time that an answer counts as. It doubles with each later ask: without those, this process may have
   * slept.
   */
  readonly mostMs: number
}

/** The size limits of a store, for one message and for all its data. */
export interface StoreLimits extends Limits {
  /**
   * The approximate memory limit of one field, in bytes. Default: 256 MiB.
   *
   * Text takes 2 bytes per character, and a map entry about 150 bytes plus its key and value. Deleted content counts
   * until it is compacted.
   */
  readonly fieldBytesMax?: number
  /** The approximate memory limit of all fields together, in bytes. Default: 384 MiB. */
  readonly storeBytesMax?: number
  /**
   * The maximum number of writers in the history. Each run of a store that changes something adds one. Default:
   * 1,000,000.
   */
  readonly writersMax?: number
}

/** The limits of memory with their defaults. */
export type HeldLimits = Required<Pick<StoreLimits, 'fieldBytesMax' | 'storeBytesMax' | 'writersMax'>>

const defaults: HeldLimits = {
  fieldBytesMax: 256 * 1024 * 1024,
  storeBytesMax: 384 * 1024 * 1024,
  writersMax: 1_000_000,
}

/** The limits of memory that options ask for. */
export function heldLimits({ fieldBytesMax, storeBytesMax, writersMax }: StoreLimits = {}): HeldLimits {
  return {
    fieldBytesMax: fieldBytesMax ?? defaults.fieldBytesMax,
    storeBytesMax: storeBytesMax ?? defaults.storeBytesMax,
    writersMax: writersMax ?? defaults.writersMax,
  }
}
