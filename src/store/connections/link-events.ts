/** The callbacks through which the connections of a node report peers and messages. */
import type { ConnectionCodec } from '../../node/wire/connection-codec'
import type { CloseCode, Connection } from '../adapter'
import type { Grant, Permissions, Refusal } from './grant'

/** Callbacks for peer events. Peer names are the names that peers claimed and `authorize` accepted. */
export interface LinkEvents {
  readonly connected: (peer: LinkedPeer) => void
  /** Called for each message. If it throws a `DecodeError`, the connection is closed. */
  readonly message: (peer: string, message: Uint8Array, codec: ConnectionCodec) => void
  /** Called when a peer disconnects. `lastFrameMs` is the monotonic time of its last frame. */
  readonly disconnected: (peer: string, reason: string, lastFrameMs: number) => void
  /** Called when backpressure starts or ends for a peer. */
  readonly pressed?: (peer: string, isSlow: boolean) => void
  /** Called when a peer's permissions at this node change, or this node's permissions at the peer. */
  readonly permitted?: (peer: LinkedPeer) => void
  /** Called with local errors, such as those from `authorize`. Without it, errors from other sources are thrown. */
  readonly failed?: (error: unknown) => void
  /** Called when a connection ends during its handshake, or for a reason worth reporting. */
  readonly refused?: (label: string, reason: string) => void
  /** Called for each connection that opens. `ended` is called when it closes. */
  readonly opened?: (connection: Connection) => void
  readonly ended?: (connection: Connection, end: LinkEnd) => void
}

/** A peer and its active connection. */
export interface LinkedPeer {
  readonly name: string
  readonly life: number
  readonly label: string
  /** The peer's role towards this node. Undefined between equals, such as tabs. */
  readonly role?: 'server' | 'client' | undefined
  /** The peer's permissions at this node. Undefined without `authorize`. */
  readonly given?: Grant | undefined
  /** This node's permissions at the peer. Undefined if the peer sent none. */
  readonly received?: Grant | undefined
  /** True if this store has dialed it, on this connection or another one. */
  readonly isDialed?: boolean
  /** True if its release has the outbox protocol. */
  readonly hasOutbox?: boolean
}

/** The details of a closed connection. */
export interface LinkEnd {
  readonly reason: string
  /** Undefined if the transport does not know, as when the peer runs an earlier release. */
  readonly code?: CloseCode | undefined
  /** True if `opened` was called before. */
  readonly wasOpen: boolean
  /** True if the peer violated the protocol. */
  readonly isFault: boolean
  /** True if the peer or the network closed the connection, false if this node did. */
  readonly isTheirs: boolean
}

/**
 * The result of `authorize`: `true` for full access, permissions, or `false`, a reason or a `Refusal` to refuse the
 * peer.
 */
export type Admission = boolean | string | Permissions | Refusal
