/**
 * The events of connections.
 */
import type { RowReaders } from './rows/markers'
import type { PeerRole } from './sync/sync'

/** A connection that opened or closed, without the moment. */
export type PeerEvent =
  | {
      readonly kind: 'connected'
      readonly peer: string
      /** What the peer is to this node; undefined between equals, such as tabs. */
      readonly role?: PeerRole | undefined
      /**
       * The fields that one of the two does not receive from the other, perhaps with rules (`field-set.ts`); none if
       * left out.
       */
      readonly hidden?: readonly string[] | undefined
      /**
       * The fields that this node cannot read, if the peer decides about that. Those that are hidden by a server if
       * left out.
       */
      readonly denied?: readonly string[] | undefined
      /** The read rules that apply to the peer. */
      readonly readers?: RowReaders | undefined
      /** The number of fields that the peer lets this node change. */
      readonly writable?: number | undefined
      /** True if this node has dialed the peer, even if the connection in use is one that the peer has opened. */
      readonly isDialed?: boolean | undefined
      /** True if the peer is another tab of this browser. */
      readonly isTab?: boolean | undefined
      /** True if the peer's release has the outbox protocol. */
      readonly hasOutbox?: boolean | undefined
      /** The time that the peer took to answer the handshake. */
      readonly roundTripMs?: number | undefined
    }
  | {
      readonly kind: 'disconnected'
      readonly peer: string
      /** True if the connection stays, and `connected` follows with other permissions. */
      readonly isRenewed?: boolean
    }
  /** The connection to a peer takes less than it is sent, or has caught up. */
  | { readonly kind: 'pressed'; readonly peer: string; readonly isSlow: boolean }

export type Connected = Extract<PeerEvent, { kind: 'connected' }>
