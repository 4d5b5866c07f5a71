/**
 * The public types of anti-entropy for one class of data: options, events, effects and the readable state.
 */

import type { Machine } from '../../core/base/machine'
import type { Moment } from '../../core/base/protocol'
import type { CausalContext } from '../../core/clock/causal-context'
import type { MatrixClock } from '../../core/clock/matrix-clock'
import type { VersionVector } from '../../core/clock/version-vector'
import type { Limits } from '../../core/codec/format'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt, Schemas } from '../../types/contract'
import type { Room } from './decode-limit'
import type { Barred, Copied, Rejected, Rejection, Span } from './rejection'
import type { SyncMessage, SyncSession } from './sync-message'

/** What is synchronized, and how. Numbers of milliseconds and bytes have defaults. */
export interface SyncOptions<T extends AnyCrdt> {
  readonly type: T
  /** `arrival`: joined as it comes. `causal`: only after everything that its author had seen. */
  readonly delivery: 'arrival' | 'causal'
  /** How long changes are gathered while others are in flight; a lone change leaves at once. 5 if left out. */
  readonly batchMs?: number
  /**
   * Whether messages keep their order, and none is lost while a peer is connected, of which the machine is told. Then it is silent while
   * nothing changes, and clients acknowledge late what their servers send. Connections of a store are so; false if left out.
   */
  readonly isReliable?: boolean
  /** How often peers that say nothing are told what is here; 1,000 if left out, and never where connections are reliable. */
  readonly heartbeatMs?: number
  /** How long an acknowledgement is awaited before what it is for is sent again; 500 if left out, 5,000 where connections are reliable. */
  readonly retryMs?: number
  /** How long a client may wait until it acknowledges what its server sends, where connections are reliable; 1,500 if left out. */
  readonly ackMs?: number
  /** How many deltas are kept for peers that lag behind; beyond, they get what they lack by what they have seen. 1,024 if left out. */
  readonly outboxMax?: number
  /** How many bytes are in flight to one peer at most; 1 MiB if left out. */
  readonly windowBytes?: number
  /** What has more bytes than this is sent in fragments, as far as it can be cut; 16 MiB less 64 KiB if left out. */
  readonly messageBytes?: number
  /** How many bytes that cannot be applied yet are held at most: early, or of a newer schema. 4 MiB if left out. */
  readonly heldBytesMax?: number
  /** States with more entries than this in maps and sets travel in fragments, or only where they differ. 2,000 if left out. */
  readonly largeEntries?: number
  /** What decoding refuses. */
  readonly limits?: Limits
  /**
   * Decides about changes of others before anything of them is applied: `true` allows them, a text says why not. What it forbids
   * ends as the effect `refused`.
   */
  readonly canApply?: (delta: Delta<T>, from: string, versions: Versions<T>) => boolean | string
  /** Decides the same, but the peer is told what is rejected and why, and everything else goes on. Undefined allows the changes. */
  readonly judge?: (from: string, versions: Versions<T>, delta: Delta<T>) => Rejection | undefined
  /** Says why there is no room for a change; undefined if there is. `elsewhere`: the bytes of memory that the node's other data take. */
  readonly fits?: (delta: Delta<T>, versions: Versions<T>, elsewhere: number) => string | undefined
  /** By how many milliseconds stamps of others may be ahead of the clock here; any number if left out. */
  readonly clockAheadMs?: number
}

/** What a peer is to this node: one that it connected to, or one that connected to it. */
export type PeerRole = 'server' | 'client'

/** The replica as it is, and as it would be with a change. */
export interface Versions<T extends AnyCrdt> {
  readonly before: Replica<T>
  readonly after: Replica<T>
}

/** What happens to the machine. */
export type SyncEvent<T extends AnyCrdt> = Moment &
  (
    | {
        readonly kind: 'start'
        /** With a fresh id: what is on disk, in the hands of this session's writer. */
        readonly replica: Replica<T>
        readonly members: readonly string[]
        readonly epoch: number
        /** What of it would survive a crash; all if left out. */
        readonly saved?: CausalContext
        /** Changes that are not applied again. */
        readonly barred?: readonly Barred[]
        /** If the replica is the copy of a peer. */
        readonly copied?: Copied | undefined
      }
    /** The node has changed the replica itself. `bytes` are those of the delta where they are at hand; `from`: who had sent it. */
    | { readonly kind: 'made'; readonly replica: Replica<T>; readonly delta: Delta<T>; readonly bytes?: Uint8Array; readonly from?: string | undefined } // biome-ignore format: one line
    /** What would survive a crash now. */
    | { readonly kind: 'saved'; readonly seen: CausalContext }
    /** A way to a peer was found or lost, where the network tells. Everything works without being told. */
    | { readonly kind: 'connected'; readonly peer: string; readonly role?: PeerRole | undefined }
    | { readonly kind: 'disconnected'; readonly peer: string }
    /** The connection to a peer takes less than it is sent: it gets nothing until it has caught up, and then all that is new as one. */
    | { readonly kind: 'pressed'; readonly peer: string; readonly isSlow: boolean }
    | {
        readonly kind: 'message'
        readonly from: string
        readonly message: SyncMessage
        /** The time, where more is known about it than `wallMs` says. */
        readonly time?: Span | undefined
        /** The bytes of memory that the node's other data take; 0 if left out. @internal */
        readonly elsewhere?: number | undefined
        /** The memory that is left for this message; any if left out. @internal */
        readonly room?: Room | undefined
        /** Reads the bytes of the sender, if it has another schema. @internal */
        readonly schemas?: Schemas | undefined
        /** With a handshake: true if the sender has announced its schema, and so reads the named form. @internal */
        readonly readsNames?: boolean
      }
    | { readonly kind: 'timer'; readonly timer: string }
    | { readonly kind: 'members'; readonly members: readonly string[]; readonly epoch: number }
  )

/** Changes for many peers. */
export interface Broadcast {
  readonly to: readonly string[]
  /** The session of each of them, in the same order. */
  readonly lives: readonly SyncSession[]
  readonly message: Omit<Extract<SyncMessage, { kind: 'changes' }>, 'to'>
}

/** What the machine asks for. */
export type SyncEffect<T extends AnyCrdt> =
  | { readonly kind: 'send'; readonly to: string; readonly message: SyncMessage }
  /** One message to many peers, each in a session of its own: only where connections are reliable. */
  | ({ readonly kind: 'broadcast' } & Broadcast)
  | { readonly kind: 'timer'; readonly timer: string; readonly afterMs: number }
  | { readonly kind: 'cancel'; readonly timer: string }
  /** The replica has grown by what came: to be persisted. `bytes` are those of the delta where they are at hand. */
  | { readonly kind: 'joined'; readonly delta: Delta<T>; readonly bytes: Uint8Array | undefined; readonly from: string }
  /** A peer does not take a change, and nothing else is sent to it in this stream of changes. It has all that came before it. */
  | ({ readonly kind: 'rejected' } & Rejected)
  /** What came is no message of this protocol, is forged or forbidden: end the connection. Nothing was changed. */
  | { readonly kind: 'refused'; readonly from: string; readonly reason: string }
  | { readonly kind: 'note'; readonly note: string }

/** What is known of a peer, for people and for receipts. */
export interface PeerKnowledge {
  /** What it said that it has. */
  readonly seen: CausalContext
  /** The part of it that would survive a crash there. */
  readonly saved: VersionVector
  /** When it was heard last, by the monotonic clock; undefined for never in this session. */
  readonly heardMs: number | undefined
  /** What it is to this node; undefined where neither has connected to the other, or nobody has said so. */
  readonly role: PeerRole | undefined
  /** Whether it runs a newer schema: something of it is held and not joined. */
  readonly needsUpgrade: boolean
  /** In which of its sessions it was heard; undefined until it has said hello. */
  readonly out: { readonly life: SyncSession } | undefined
}

/** The parts of the machine's state that others may read; the rest is its own. */
export interface SyncView<T extends AnyCrdt> {
  /** Tells this session of the node from its others; 0 before the start. */
  readonly session: SyncSession
  readonly replica: Replica<T>
  readonly peers: ReadonlyMap<string, PeerKnowledge>
  /** What the members of this epoch are known to have saved: for receipts and stability. */
  readonly matrix: MatrixClock
}

/** The machine of one class of data. */
export type SyncMachine<T extends AnyCrdt, State extends SyncView<T>> = Machine<State, SyncEvent<T>, SyncEffect<T>>
