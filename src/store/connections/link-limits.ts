/**
 * Bounds of connections: what one peer can make a store hold, wait for and do.
 */
import type { FrameLimits } from './frame'

/** Bounds of a link; each has a safe default. */
export interface LinkLimits extends FrameLimits {
  /** From the opening of a connection until both sides have let each other in. Default 10 000. */
  readonly handshakeMs: number
  /** After so long without a frame the peer is asked for one, and after three times as long it is given up. Default 15 000. */
  readonly keepAliveMs: number
  /**
   * Bytes of frames that may wait to be taken in; above half of it the transport is asked to stop reading. Where it cannot, a message
   * of `messageBytesMax` may wait besides. Default 8 MiB.
   */
  readonly inboundBytesMax: number
  /** Bytes that may wait to be sent besides the longest message among them; a peer that takes less is given up. Default 16 MiB. */
  readonly outboundBytesMax: number
}

/** Bounds of all links together, and of each. */
export interface LinksLimits extends LinkLimits {
  /** Connections at once to peers that were let in. Default 1024. */
  readonly connectionsMax: number
  /** Connections at once to peers that are not let in yet. Where more wait, those that have sent nothing are closed. Default 1024. */
  readonly handshakesMax: number
  /** Bytes taken in before the event loop gets its turn. Default 1 MiB. */
  readonly turnBytesMax: number
}

export const linkLimits: LinksLimits = {
  frameBytesMax: 256 * 1024,
  // What decoding takes by default (`sizeMaxDefault`), and what stands around it.
  messageBytesMax: 65 * 1024 * 1024,
  handshakeMs: 10_000,
  keepAliveMs: 15_000,
  inboundBytesMax: 8 * 1024 * 1024,
  outboundBytesMax: 16 * 1024 * 1024,
  connectionsMax: 1024,
  handshakesMax: 1024,
  turnBytesMax: 1024 * 1024,
}
