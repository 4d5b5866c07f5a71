/** The WebSocket server of one store. The listener, which rooms share, is in `websocket-listener.ts`. */
import { type WebSocketServerOptions, type WebSocketServerTransport, webSocketListener } from './websocket-listener'

export { type OriginCheck, sameOrigin } from './gate'
export type { WebSocketServerOptions, WebSocketServerTransport }

// Each frame is copied once, out of the socket's buffers.
/**
 * Creates a transport that accepts WebSocket clients, for Node. Without `authorize` in `open`, every client can read
 * and change all data.
 *
 * @throws InvariantError `argument` unless exactly one of `port` and `server` is passed.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { checkToken, open } from 'meldkit/store'
 * import { webSocketServer } from 'meldkit/transport/websocket-server'
 *
 * const schema = { likes: eventual(pnCounter()) }
 * const serve = (secret: string) =>
 *   open(schema, { peers: [webSocketServer({ port: 8080 })], authorize: (_, hello) => checkToken(secret, hello) })
 * ```
 *
 * @see docs/transports.md#a-server-and-its-clients
 */
export function webSocketServer(options: WebSocketServerOptions): WebSocketServerTransport {
  return webSocketListener(options)
}
