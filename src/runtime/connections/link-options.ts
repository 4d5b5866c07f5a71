/** The callbacks of connections, and the limits on the memory, time and work that one peer can cost a store. */

import type { ConnectionCodec } from '../../protocol/wire/connection-codec'
import type { CloseCode, Connection } from '../adapter'
import type { FrameLimits } from './frame'
import type { Grant, Permissions, Refusal } from './handshake'
import type { Later } from './outbound-queue'

/** The limits of one connection. Each has a safe default. */
export interface LinkLimits extends FrameLimits {
  /** The time in milliseconds for both peers to accept a new connection. Default: 10,000. */
  readonly handshakeMs: number
  /**
   * The idle time in milliseconds before a ping. After three times as long, the connection is closed. Default: 15,000.
   */
  readonly keepAliveMs: number
  /**
   * The maximum bytes of received frames that wait to be processed. Default: 8 MiB.
   *
   * Above half of it, the transport pauses reading. If it cannot pause, one more message of `messageBytesMax` may wait.
   */
  readonly inboundBytesMax: number
  /**
   * The maximum bytes in the send queue, not counting its longest message. A slower peer is disconnected. Default: 16
   * MiB.
   */
  readonly outboundBytesMax: number
}

/**
 * The limits of a store's connections, in total and for each one.
 *
 * @remarks
 * A connection that exceeds a limit of its own is closed. Senders split large messages into frames. A corrupt,
 * truncated, repeated or reordered frame closes the connection, and `onRefused` receives the reason.
 *
 * A handshake has at most 16 KiB. A server holds 4 KB for each unauthorized peer, and longer credentials share 2 MiB.
 * When that is full, some clients must reconnect. Oversized frames are never buffered. Nothing is compressed.
 *
 * If a peer connects more than once, a store sends on the newest connection and receives on up to four. It closes the
 * older ones if the peer has restarted or its permissions have changed.
 */
export interface LinksLimits extends LinkLimits {
  /** The maximum number of open connections to authorized peers. Default: 1024. */
  readonly connectionsMax: number
  /** The maximum number of connections that are not authorized yet. Above it, silent ones are closed. Default: 1024. */
  readonly handshakesMax: number
  /** The maximum bytes to process before yielding to the event loop. Default: 1 MiB. */
  readonly turnBytesMax: number
}

export const linkLimits: LinksLimits = {
  frameBytesMax: 256 * 1024,
  // The decoder's default limit (`sizeMaxDefault`), plus room for the envelope.
  messageBytesMax: 65 * 1024 * 1024,
  handshakeMs: 10_000,
  keepAliveMs: 15_000,
  inboundBytesMax: 8 * 1024 * 1024,
  outboundBytesMax: 16 * 1024 * 1024,
  connectionsMax: 1024,
  handshakesMax: 1024,
  turnBytesMax: 1024 * 1024,
}

/** The reason with which a connection is closed after an exception. It reveals nothing about that to the peer. */
export const internalError = 'an internal error'

export const isTabLabel = (label: string): boolean => label.startsWith('broadcast-channel ')

export interface LinkClock extends Later {
  /** Calls `run` every `ms` milliseconds, on a timer that all connections share. Returns a function that stops it. */
  readonly every: (ms: number, run: () => void) => () => void
  /** Returns monotonic time in whole milliseconds. */
  readonly nowMs: () => number
  /** Calls `run` after yielding to the event loop. */
  readonly soon: (run: () => void) => void
}

/** A connection, and the name of its peer once that is known. */
export interface NamedConnection {
  readonly name: string | undefined
  readonly connection: Connection
  /** Undefined unless the handshake was completed. */
  readonly roundTripMs: number | undefined
}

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
  /** Called when an exception has closed a connection. Without `error`, it was the peer's. @internal */
  readonly broke?: (link: NamedConnection, error?: unknown) => void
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
  /** True if its release supports pending changes, which a client keeps until the server accepts or rejects them. */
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
