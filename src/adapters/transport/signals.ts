/**
 * Signals travel between the frames of a WebSocket, and set up its datagrams. Stores never see them.
 *
 * A server sends the first one, and only to a peer that has asked for datagrams. So earlier releases get none.
 */

import { concatBytes } from '../../codec/byte-values'
import type { Connection, ConnectionHandlers, TransportHost } from '../../runtime/adapter'

/** A client asks for datagrams with this second WebSocket subprotocol. */
export const datagramProtocol = 'meldkit.datagrams.1'

/**
 * A server is `ready` for one `offer`, and sends its `answer`. Between two processes of a server, `datagram` carries
 * one, and `working` reports whether they reach the client.
 */
const kinds = ['ready', 'offer', 'answer', 'datagram', 'working'] as const
type SignalKind = (typeof kinds)[number]

/** No frame starts with this byte or a larger one. */
const firstByte = 0xf0

export const signal = (kind: SignalKind, body: ArrayLike<number> = []): Uint8Array =>
  concatBytes([[firstByte + kinds.indexOf(kind)], body])

/** Returns undefined for a frame. */
export const signalKind = (bytes: Uint8Array): SignalKind | undefined => kinds[(bytes[0] ?? 0) - firstByte]

export const signalBody = (bytes: Uint8Array): Uint8Array => bytes.subarray(1)

/**
 * Lets a room server exchange datagrams with its clients. `datagramServer` creates one.
 *
 * @see docs/webrtc.md#datagrams-to-a-server
 */
export interface DatagramServer {
  /** Adds `sendDatagram` to the connection of a client, and reports it to `host`. `rooms` calls it. */
  readonly accept: (
    connection: Connection,
    host: Pick<TransportHost, 'connected' | 'onError' | 'random'>,
  ) => ConnectionHandlers
}

/** Calls `run` before a server's first frame, which it sends only to an authorized client. */
export function whenAuthorized(connection: Connection, run: () => void): void {
  const { send } = connection
  let isFirst = true
  Object.assign(connection, {
    send(frame: Uint8Array): void {
      if (isFirst) {
        isFirst = false
        run()
      }
      send(frame)
    },
  })
}
