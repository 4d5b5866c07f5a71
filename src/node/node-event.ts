import type { Moment, ProtocolEffect, ProtocolEvent } from '../base/protocol'
import type { Broadcast, PeerRole } from '../sync/sync'
import type { IncomingChange } from './incoming'
import type { DataClass, NodeMessage } from './node-message'
import type { NodeReply, NodeRequest } from './node-request'

/** What happens to a node. */
export type NodeEvent<Message = NodeMessage, Request = NodeRequest> =
  | Exclude<ProtocolEvent<Message, Request, Uint8Array>, { readonly kind: 'start' }>
  | NodeStart
  /** A connection to a peer opened or closed. Everything works without being told. */
  | (Moment & PeerEvent)

/** A start, perhaps with the `uncopiedId` of the storage (see `StorageSession`). */
export type NodeStart = Extract<ProtocolEvent<never, never, Uint8Array>, { readonly kind: 'start' }> & {
  readonly uncopiedId?: string | undefined
}

/** A connection that opened or closed, without the moment. */
export type PeerEvent =
  | {
      readonly kind: 'connected'
      readonly peer: string
      /** What the peer is to this node; undefined between equals, such as tabs. */
      readonly role?: PeerRole | undefined
      /** The fields that one of the two does not receive from the other; none if left out. */
      readonly hidden?: readonly string[]
      /** The fields that this node cannot read, if the peer decides about that. Those that are hidden by a server if left out. */
      readonly denied?: readonly string[]
    }
  | { readonly kind: 'disconnected'; readonly peer: string }
  /** The connection to a peer takes less than it is sent, or has caught up. */
  | { readonly kind: 'pressed'; readonly peer: string; readonly isSlow: boolean }

/** What a node asks for. */
export type NodeEffect<Message = NodeMessage> =
  | ProtocolEffect<Message, NodeReply, Uint8Array>
  /** A peer does not take a change that was made here. Said once for each. */
  | {
      readonly kind: 'rejected'
      readonly peer: string
      readonly of: IncomingChange['of']
      readonly data: readonly string[]
      readonly reason: string
    }
  /** Changes for many peers: only where connections are reliable, see `SyncOptions`. */
  | ({ readonly kind: 'broadcast'; readonly of: DataClass } & Broadcast)
  /** What came from a peer was refused: end its connection. */
  | { readonly kind: 'disconnect'; readonly peer: string; readonly reason: string }

/** A request with its operation id. */
export type RequestEvent<Request> = Extract<ProtocolEvent<never, Request, never>, { readonly kind: 'request' }>
