/** The connection layer without a store, for testing transports. It is bundled only when used. */
import { connectionCodec, lastShort } from '../../protocol/wire/connection-codec'
import type { Connection, ConnectionHandlers } from '../adapter'
import type { OwnRoom } from '../persistence/identity'
import { systemClock } from '../platform'
import { repeating } from '../timers'
import { gateOf, permit } from './gate'
import type { Grant, Hello } from './handshake'
import { type Admission, type LinkEvents, type LinkedPeer, type LinksLimits, linkLimits } from './link-options'
import { NodeLinks } from './links'
import type { Later } from './outbound-queue'

/** Options of `links`. */
export interface LinksOptions {
  readonly self: Hello
  /**
   * Returns a peer's permissions, or false or a reason to refuse it. Default: accepts every peer that knows the store
   * name.
   *
   * It runs before anything except the hello is read, and must finish within `handshakeMs`.
   */
  readonly authorize?: (connection: Connection, hello: Hello) => Admission | Promise<Admission>
  readonly events: LinkEvents
  /** Overrides the default limits and timeouts of connections. */
  readonly limits?: Partial<LinksLimits>
  readonly timers: LinkTimers
}

/** The timers and clock that `links` uses. */
export interface LinkTimers extends Later {
  /** Calls `run` every `ms` milliseconds. Returns a function that stops the timer. */
  readonly every?: (ms: number, run: () => void) => () => void
  /** Returns monotonic time in whole milliseconds. */
  readonly nowMs?: () => number
  /** Calls `run` after yielding to the event loop. */
  readonly soon: (run: () => void) => void
}

/** The connections of one node. */
export interface Links {
  readonly frameBytesMax: number
  /** Registers a new connection. Use it as `connected` of a `TransportHost`. */
  readonly connected: (connection: Connection) => ConnectionHandlers
  /** Sends a message. Returns false if the peer is not connected. */
  readonly send: (peer: string, message: Uint8Array) => boolean
  /** Returns how many bytes wait to be sent to the peer; 0 when it is not connected. */
  readonly bufferedBytes: (peer: string) => number
  readonly peers: () => readonly LinkedPeer[]
  /** Closes all connections to a peer, for example after invalid input. */
  readonly disconnect: (peer: string, reason: string) => void
  /** Changes a peer's permissions; undefined disconnects it. Returns false if the peer is not connected. */
  readonly permit: (peer: string, given: Grant | undefined) => boolean
  /** Closes all connections and accepts no new ones. */
  readonly close: (reason: string) => void
}

/**
 * Creates the connection layer of a store on its own: handshakes, framing and heartbeats. Use it to test a transport.
 *
 * The methods of the result can be destructured.
 *
 * @example
 * ```ts
 * import { links } from 'meldkit/store'
 *
 * const after = (ms: number, run: () => void) => {
 *   const timer = setTimeout(run, ms)
 *   return () => clearTimeout(timer)
 * }
 * const node = links({
 *   self: { protocol: 1, store: 'shop', name: 'till-1', life: 1, credentials: '' },
 *   events: { connected() {}, message() {}, disconnected() {} },
 *   timers: { after, soon: run => void after(0, run) },
 * })
 * node.peers() // => []
 * ```
 */
export function links(options: LinksOptions): Links {
  return publicLinks(nodeLinks(options))
}

/** Returns the methods that `links` offers. */
export function publicLinks(made: NodeLinks): Links {
  return {
    frameBytesMax: made.setup.limits.frameBytesMax,
    connected: connection => made.connected(connection),
    send: (peer, message) => made.to(peer)?.send(message) ?? false,
    bufferedBytes: peer => made.to(peer)?.outbound.waitingBytes() ?? 0,
    peers: () => [...made.open.keys()].sort().map(name => made.peerOf(name)),
    disconnect: (peer, reason) => made.disconnect(peer, reason),
    permit: (peer, given) => permit(made, peer, given),
    close: reason => made.close(reason),
  }
}

/** Fills in the defaults of `links`. */
export function nodeLinks({ self, authorize, events, limits, timers }: LinksOptions, own?: OwnRoom): NodeLinks {
  const { after, soon, nowMs = systemClock.monotonicMs, every = (ms, run) => repeating(timers, ms, run) } = timers
  return new NodeLinks({
    self,
    events,
    own,
    gate: gateOf(authorize),
    limits: { ...linkLimits, ...limits },
    timers: { after, every, nowMs, soon },
    codec: level => connectionCodec(level, lastShort(), () => undefined),
    credentials: () => self.credentials,
  })
}
