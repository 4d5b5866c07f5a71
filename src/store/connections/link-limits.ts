/** Connection limits, which bound the memory, time and work that one peer can cost a store. */
import type { FrameLimits } from './frame'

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

/** The limits of a store's connections, in total and for each one. */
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
