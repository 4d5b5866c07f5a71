/**
 * The server of one store. Left out: the listening itself, which rooms share (`websocket-listener.ts`).
 */
import { type WebSocketServerOptions, type WebSocketServerTransport, webSocketListener } from './websocket-listener'

export { type OriginCheck, sameOrigin } from './origins'
export type { WebSocketServerOptions, WebSocketServerTransport }

/**
 * A transport that takes connections.
 *
 * Cost: each frame is copied once, out of the buffers of the socket.
 *
 * @throws InvariantError `argument` unless exactly one of `port` and `server` is given.
 *
 * @example
 * ```ts
 * import { webSocketServer } from 'meldkit/transport/websocket-server'
 *
 * webSocketServer({ port: 8080 }).label // => 'websocket-server :8080'
 * ```
 */
export function webSocketServer(options: WebSocketServerOptions): WebSocketServerTransport {
  return webSocketListener(options)
}
