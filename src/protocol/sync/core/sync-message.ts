/**
 * The messages of the sync protocol.
 *
 * States and deltas travel as the canonical bytes of `encode`; the rest is plain data, which the node serializes.
 *
 * Every message states a fact about one session of the sender and one of the receiver, and stays true while both last.
 * So messages may be lost, duplicated, delayed or reordered. Messages of other sessions are dropped.
 */
import type { CausalContext } from '../../../clocks/causal-context'
import type { VersionVector } from '../../../clocks/version-vector'
import type { Brief } from './brief'
import type { PastWriters } from './past-writers'

/** Identifies one run of a node. It is chosen at random on start. */
export type SyncSession = number

/** A message of the sync protocol. */
export type SyncMessage =
  /**
   * The handshake, with the sender's session and version. It is repeated until answered, and then serves as a
   * heartbeat.
   */
  | {
      readonly kind: 'hello'
      readonly session: SyncSession
      /** The receiver's session, if the sender knows it. */
      readonly heard: SyncSession | undefined
      readonly seen: CausalContext
      /** The dots of `seen` that are on disk, as reported in `epoch`. */
      readonly saved: VersionVector
      readonly epoch: number
    }
  /**
   * The sender's delta buffer from `from` up to but excluding `upTo`, merged into one delta, without what the receiver
   * is known to have. If `from` is 0, it holds everything before `upTo` that the receiver lacks.
   */
  | {
      readonly kind: 'changes'
      readonly session: SyncSession
      /** The receiver's session. Any other session drops the message. */
      readonly to: SyncSession
      readonly from: number
      readonly upTo: number
      readonly bytes: Uint8Array
      /** The compact encoding, for a single change. A received message may have this and no `bytes`. */
      readonly brief?: Brief | undefined
      /** True if the acknowledgement may be delayed. Earlier releases do not set it, and do not wait. */
      readonly isPatient?: boolean | undefined
    }
  /** Acknowledges the receiver's delta buffer before `upTo`. `saved` is the sender's version on disk. */
  | {
      readonly kind: 'ack'
      /** The session whose changes are acknowledged. */
      readonly session: SyncSession
      /** The acknowledging session. */
      readonly by: SyncSession
      readonly upTo: number
      readonly saved: VersionVector
      readonly epoch: number
      /** True if the sender cannot decode the compact change at `upTo`. @internal */
      readonly needsFull?: boolean
    }
  /**
   * A fragment of the sender's snapshot, which replaces its delta buffer before `upTo`. The first fragment holds the
   * header.
   */
  | {
      readonly kind: 'fragment'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly upTo: number
      readonly number: number
      readonly isLast: boolean
      readonly head: Uint8Array | undefined
      readonly bytes: Uint8Array
    }
  /** A chunk of a long fragment of `size` bytes, starting at offset `from`. */
  | {
      readonly kind: 'part'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly upTo: number
      readonly number: number
      readonly isLast: boolean
      readonly head: Uint8Array | undefined
      readonly from: number
      readonly size: number
      readonly bytes: Uint8Array
      /** The whole fragment, for peers that do not support chunks. Undefined in a received message. */
      readonly whole: Uint8Array | undefined
    }
  /** Acknowledges the received chunks of a fragment, in bytes. */
  | {
      readonly kind: 'had part'
      readonly session: SyncSession
      readonly by: SyncSession
      readonly upTo: number
      readonly number: number
      readonly had: number
    }
  /** Acknowledges the first `count` fragments of the snapshot for `upTo`. */
  | {
      readonly kind: 'had'
      readonly session: SyncSession
      readonly by: SyncSession
      readonly upTo: number
      readonly count: number
    }
  /** Rejects these changes, and everything that the receiver merged after them. */
  | {
      readonly kind: 'rejected'
      /** The session that sent the changes. `by` is the session that rejects them. */
      readonly session: SyncSession
      readonly by: SyncSession
      readonly seen: CausalContext
      /** Changes of other writers that the sender discarded and has replayed itself. */
      readonly again: CausalContext
      /** The fields that they would change. */
      readonly data: readonly string[]
      readonly reason: string
      /** The peer that first rejected them. Undefined if the sender did. */
      readonly word: string | undefined
      /** The sender's time, if the receiver's clock is the reason. */
      readonly wallMs: number | undefined
    }
  /**
   * Requests the receiver's content in ranges whose fingerprints differ. `begun` is the start of the comparison, by the
   * sender's clock.
   */
  | {
      readonly kind: 'ask'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly begun: number
      readonly round: number
      readonly bytes: Uint8Array
    }
  /** The sender's content in the requested ranges, all from one version. The first answer holds the header. */
  | {
      readonly kind: 'answer'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly begun: number
      readonly round: number
      readonly head: Uint8Array | undefined
      readonly bytes: Uint8Array
    }

/** The message of one kind. */
export type MessageOf<Kind extends SyncMessage['kind']> = Extract<SyncMessage, { kind: Kind }>

/** Set if a state, or the header of an `answer`, leaves out past writers. The node sends their hash instead. */
export interface WithPast {
  readonly past?: PastWriters | undefined
}

/** The estimated bytes that follow a message in its transfer. A connection reads this, and does not encode it. */
export interface Estimate {
  readonly bytesAfter?: number
}
