/**
 * The public types of the sync machine: options, events, effects and the readable state. docs/internals/sync.md
 * explains the terms.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import type { MatrixClock } from '../../../clocks/matrix-clock'
import type { VersionVector } from '../../../clocks/version-vector'
import type { Limits } from '../../../codec/format'
import type { Machine, Moment } from '../../../core/base/protocol'
import type { Delta, Replica } from '../../../replica/replica'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import type { Room } from './item-size'
import type { PastWriters } from './past-writers'
import type { SyncMessage, SyncSession } from './sync-message'

// A rejected change is never merged, so each replica's state remains a function of the changes it has seen.
// `change-filter.ts` rejects changes, and the node decides which replica discards them.

/** The reason why a change was rejected. */
export interface Rejection {
  readonly reason: string
  /** The fields that it would change. */
  readonly data: readonly string[]
  /** The peer that first rejected it. Undefined if this replica did. */
  readonly word?: string | undefined
}

/** A change that this replica discarded, and does not accept again from other peers. */
export interface Barred extends Rejection {
  readonly dots: CausalContext
  /** The peer that rejected it. Changes from that peer are always accepted. */
  readonly peer: string
  /** True if only its timestamp was wrong. Its author then replays it. */
  readonly isFast?: boolean
}

/** The peer's snapshot from which a session started. */
export interface Copied {
  readonly from: string
  readonly seen: CausalContext
}

/** A peer's rejection of changes that this replica sent. */
export interface Rejected extends Rejection {
  readonly from: string
  /** The dots of the rejected changes, each complete. */
  readonly dots: CausalContext
  /** Changes that the peer discarded and has replayed itself. */
  readonly again: CausalContext
  /**
   * The source of the changes: `made` locally, `passed` on from another peer, or `mixed` in one delta that cannot be
   * split.
   */
  readonly origin: 'made' | 'passed' | 'mixed'
  /** The peer's time, if the change was rejected because its timestamp is too far in the future. */
  readonly wallMs: number | undefined
}

/** The interval that contains the current time. It is a single instant, except shortly after a clock jump. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

/** The `canApply` of a machine that only sends. Its peers may have dots that it has skipped. */
export const sendsOnly = (): string => 'A store that lacks fields, rows or history cannot send confirmed state.'

/**
 * Options of `sync`.
 *
 * @see docs/deltas-and-sync.md
 */
export interface SyncOptions<T extends AnyCrdt> {
  /** The data type of the replicas. */
  readonly type: T
  /** The order in which changes are merged: on `arrival`, or after the changes they depend on (`causal`). */
  readonly delivery: 'arrival' | 'causal'
  /**
   * The time for which changes are batched while earlier ones are in flight, in milliseconds. A single change is sent
   * immediately. Default: 5.
   */
  readonly batchMs?: number
  /**
   * True if connections deliver all messages in order and report disconnects, as those of a store do. Default: false.
   *
   * The machine then sends no heartbeats, and clients delay their acknowledgements.
   */
  readonly isReliable?: boolean
  /** The interval between heartbeats, in milliseconds. Reliable connections have none. Default: 1,000. */
  readonly heartbeatMs?: number
  /**
   * The time before an unacknowledged message is resent, in milliseconds. Default: 500, or 5,000 on reliable
   * connections.
   */
  readonly retryMs?: number
  /**
   * The time a client may delay an acknowledgement on a reliable connection, in milliseconds. It waits at most 1,500
   * after the last change. With `isOnlySource` it takes four times as long. Default: 4,000, or less to stay below
   * `retryMs`.
   */
  readonly ackMs?: number
  /**
   * The number of deltas that the delta buffer keeps for lagging peers. A peer that lags further catches up from its
   * version. Default: 1,024.
   */
  readonly outboxMax?: number
  /** The maximum bytes in flight to one peer. Default: 1 MiB. */
  readonly windowBytes?: number
  /** The size in bytes above which data is sent in fragments, if it can be split. Default: 16 MiB minus 64 KiB. */
  readonly messageBytes?: number
  /** The maximum bytes of pending changes: those that arrived early or need a newer schema. Default: 4 MiB. */
  readonly heldBytesMax?: number
  /** The number of map and set entries above which a state is sent in fragments or as a difference. Default: 2,000. */
  readonly largeEntries?: number
  /** The limits for decoding messages. */
  readonly limits?: Limits
  /**
   * Checks an incoming change before it is applied. Return `true` to allow it, or a reason to cause the effect
   * `refused`.
   */
  readonly canApply?: (delta: Delta<T>, from: string, versions: Versions<T>) => boolean | string
  /**
   * Checks an incoming change like `canApply`, but reports a rejection to the peer and keeps the connection. Return
   * undefined to allow it.
   */
  readonly judge?: (from: string, versions: Versions<T>, delta: Delta<T>) => Rejection | undefined
  /**
   * Returns the reason why a change exceeds the memory limits, or undefined. `elsewhere` is the memory of the node's
   * other data, in bytes.
   */
  readonly fits?: (delta: Delta<T>, versions: Versions<T>, elsewhere: number) => string | undefined
  /** The maximum time by which incoming timestamps may be in the future, in milliseconds. Default: no limit. */
  readonly clockAheadMs?: number
}

/** The role of a peer: `server` if this node connected to it, `client` if it connected to this node. */
export type PeerRole = 'server' | 'client'

/** The replica before and after a change. */
export interface Versions<T extends AnyCrdt> {
  readonly before: Replica<T>
  readonly after: Replica<T>
}

/** An input of the sync machine. */
export type SyncEvent<T extends AnyCrdt> = Moment &
  (
    | {
        readonly kind: 'start'
        /** The replica loaded from disk, with a new writer id for this session. */
        readonly replica: Replica<T>
        readonly members: readonly string[]
        readonly epoch: number
        /** The changes that are on disk. Default: all. */
        readonly saved?: CausalContext
        /** Changes that are not applied again. */
        readonly barred?: readonly Barred[]
        /** Set if the replica is a peer's snapshot. */
        readonly copied?: Copied | undefined
      }
    /**
     * The node changed the replica. `bytes` is the encoded delta, if available, and `from` is the peer that sent it.
     * With `canWait`, it leaves with the next batch.
     */
    | {
        readonly kind: 'made'
        readonly replica: Replica<T>
        readonly delta: Delta<T>
        readonly bytes?: Uint8Array | undefined
        readonly from?: string | undefined
        readonly canWait?: boolean | undefined
      }
    /** Reports the changes that are now on disk. */
    | { readonly kind: 'saved'; readonly seen: CausalContext }
    /** Reports that a peer connected or disconnected. These events are optional. */
    | {
        readonly kind: 'connected'
        readonly peer: string
        readonly role?: PeerRole | undefined
        /** True if this machine will only receive from the peer, so that it need not keep recent deltas for it. */
        readonly isOnlySource?: boolean
      }
    | { readonly kind: 'disconnected'; readonly peer: string }
    /**
     * Reports backpressure. A slow peer receives nothing until its connection has drained, and then one merged delta.
     */
    | { readonly kind: 'pressed'; readonly peer: string; readonly isSlow: boolean }
    | {
        readonly kind: 'message'
        readonly from: string
        readonly message: SyncMessage
        /** The current time, if more is known about it than `wallMs`. */
        readonly time?: Span | undefined
        /** The memory of the node's other data, in bytes. Default: 0. @internal */
        readonly elsewhere?: number | undefined
        /** The memory available for this message. Default: no limit. @internal */
        readonly room?: Room | undefined
        /** Reads the bytes of the sender, if it has another schema. @internal */
        readonly schemas?: Schemas | undefined
        /**
         * With a handshake: true if the sender has announced its schema, and so can read struct fields by name.
         * @internal
         */
        readonly readsNames?: boolean
        /**
         * With a handshake: the past writers that the sender has too.
         * @internal
         */
        readonly past?: PastWriters | undefined
        /**
         * With a handshake: true between a client and its server, if both allow rare acknowledgements.
         * @internal
         */
        readonly acksRarely?: boolean
      }
    | { readonly kind: 'timer'; readonly timer: string }
    | { readonly kind: 'members'; readonly members: readonly string[]; readonly epoch: number }
  )

/** Changes for many peers. */
export interface Broadcast {
  readonly to: readonly string[]
  /** The session of each peer, in the same order. */
  readonly lives: readonly SyncSession[]
  readonly message: Omit<Extract<SyncMessage, { kind: 'changes' }>, 'to'>
}

/** An action that the sync machine requests from its host. */
export type SyncEffect<T extends AnyCrdt> =
  | { readonly kind: 'send'; readonly to: string; readonly message: SyncMessage }
  /** Sends one message to many peers. Only used on reliable connections. */
  | ({ readonly kind: 'broadcast' } & Broadcast)
  | { readonly kind: 'timer'; readonly timer: string; readonly afterMs: number }
  | { readonly kind: 'cancel'; readonly timer: string }
  /** A received delta was merged and must be persisted. `bytes` is its encoding, if available. */
  | { readonly kind: 'joined'; readonly delta: Delta<T>; readonly bytes: Uint8Array | undefined; readonly from: string }
  /** A peer rejected a change. It has all earlier changes, and receives nothing more in this stream. */
  | ({ readonly kind: 'rejected' } & Rejected)
  /** A message was malformed, forged or forbidden. Nothing changed, and the host must close the connection. */
  | { readonly kind: 'refused'; readonly from: string; readonly reason: string }
  | { readonly kind: 'note'; readonly note: string }

/** The known state of a peer, for status displays and receipts. */
export interface PeerKnowledge {
  /** The changes that the peer has reported. */
  readonly seen: CausalContext
  /** The changes that are on the peer's disk. */
  readonly saved: VersionVector
  /** The monotonic time of its last message. Undefined if there was none in this session. */
  readonly heardMs: number | undefined
  /** Its role. Undefined if neither node connected to the other, or the host did not report it. */
  readonly role: PeerRole | undefined
  /** True if it runs a newer schema, so that some of its changes cannot be merged. */
  readonly needsUpgrade: boolean
  /** Its current session. Undefined before its handshake. */
  readonly out: { readonly life: SyncSession } | undefined
}

/** The public properties of the sync machine's state. */
export interface SyncView<T extends AnyCrdt> {
  /** The id of this run of the node. It is 0 before `start`. */
  readonly session: SyncSession
  readonly replica: Replica<T>
  readonly peers: ReadonlyMap<string, PeerKnowledge>
  /** The changes that the members of this epoch are known to have saved. Receipts and compaction use it. */
  readonly matrix: MatrixClock
}

/** The state machine that `sync` returns. */
export type SyncMachine<T extends AnyCrdt, State extends SyncView<T>> = Machine<State, SyncEvent<T>, SyncEffect<T>>
