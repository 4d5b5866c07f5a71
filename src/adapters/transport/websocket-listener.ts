/**
 * Accepts WebSocket connections on Node with the package ws, on its own port or on the application's HTTP server.
 *
 * Oversized frames are rejected before they are buffered. Compression is off, because it costs memory per connection
 * and lets a short message expand into a large one. Encryption is left to the HTTPS server or a proxy, and
 * authentication to `authorize`.
 */
import type { EventEmitter } from 'node:events'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http'
import { InvariantError } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import type { ConnectionHandlers, Transport, TransportHost } from '../../runtime/adapter'
import { reportError, soon } from '../../runtime/platform'
import { type Client, gate, limitHandshake, makeRoom, type OriginCheck } from './gate'
import { handleUpgrades, refuse } from './upgrades'
import { closeNumbers, closeReason, codeOf, subprotocol } from './websocket'
import { checkWs, newWebSocketServer, type RawData, type WebSocket, type WebSocketServer } from './ws'

/** Options of `webSocketServer`. Pass either `port` or `server`. */
export interface WebSocketServerOptions {
  /** The port that the server listens on. With 0, the system picks a free port and `address()` returns it. */
  readonly port?: number
  /** The address to listen on, with `port`. Default: all addresses. */
  readonly host?: string
  /** An existing HTTP or HTTPS server to accept upgrades from. It keeps running when the store closes. */
  readonly server?: EventEmitter
  /**
   * The only path to accept. Other requests go to the other `upgrade` listeners of `server`, or get a 404 if there are
   * none.
   *
   * Default: any path. If `server` has other listeners, only requests for the subprotocol `meldkit.1` are then
   * accepted.
   *
   * @remarks
   * If two stores have the same path, the newer one gets the connections. The stores of a server share one `upgrade`
   * listener, which is removed with the last store.
   */
  readonly path?: string
  /** The origins whose pages may connect, such as `['https://app.example']`. Default: all origins. */
  readonly allowedOrigins?: readonly string[]
  /** An alternative to `allowedOrigins`: `sameOrigin`, or your own function. Only `true` accepts a request. */
  readonly isOriginAllowed?: OriginCheck
  /** The number of unsent bytes at which a slow client is disconnected. Default: 8 MiB. */
  readonly bufferedBytesMax?: number
  /**
   * The maximum number of connections. At the limit, a new client displaces one that is not authorized yet, or is
   * rejected. Default: 1,024.
   */
  readonly connectionsMax?: number
  /** The time in milliseconds that a client has to send its request, with `port`. Default: 10,000. */
  readonly requestMs?: number
}

/** The transport that `webSocketServer` returns. */
export interface WebSocketServerTransport extends Transport {
  /**
   * Returns the address that the server listens on, or `undefined` if it has not started or uses the option `server`.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   * import { webSocketServer } from 'meldkit/transport/websocket-server'
   *
   * async function listen() {
   *   const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
   *   await open({ likes: eventual(pnCounter()) }, { peers: [listener] })
   *   return listener.address()?.port
   * }
   * ```
   */
  readonly address: () => { readonly host: string; readonly port: number } | undefined
}

/** Lets a listener take all paths below its own. */
export interface Subpaths {
  /** Returns a status that refuses a request, or `trusted` to skip the check of its origin. */
  readonly screen: (request: IncomingMessage) => number | 'trusted' | undefined
  /** True if the workers of `node:cluster` must not share the port. */
  readonly isExclusive?: boolean
}

/** @throws InvariantError `argument` unless exactly one of `port` and `server` is given. */
export function webSocketListener(options: WebSocketServerOptions, subpaths?: Subpaths): WebSocketServerTransport {
  const { port, server, host = '', path, connectionsMax = 1024, requestMs = 10_000 } = options
  checkWs()
  if ((port === undefined) === (server === undefined))
    throw new InvariantError(
      'argument',
      `${subpaths ? 'rooms' : 'webSocketServer'} needs either port or server, but not both.`,
    )
  const label = port === undefined ? `websocket-server ${path ?? '/'}` : `websocket-server ${host}:${port}`
  const requests = gate(options.allowedOrigins, options.isOriginAllowed)
  let listening: Server | undefined
  return {
    label,
    role: 'server',
    address() {
      const address = listening?.address()
      return typeof address === 'object' && address !== null ? { host: address.address, port: address.port } : undefined
    },
    async start(transportHost) {
      const { frameBytesMax, isGuarded, onError = reportError } = transportHost
      const clients = new Set<Client>()
      const upgrader = upgraderFor(frameBytesMax)
      const own = port === undefined ? undefined : createServer(timesOf(requestMs), askForUpgrade)
      const http = (own ?? server) as EventEmitter
      const detach = handleUpgrades(http, {
        path,
        isPrefix: subpaths !== undefined,
        take(request, socket, head) {
          try {
            const verdict = subpaths?.screen(request)
            if (typeof verdict === 'number') refuse(socket, verdict)
            else if (verdict === undefined && !requests.isOpen(request, onError)) refuse(socket, 403)
            else if (!makeRoom(clients, connectionsMax)) refuse(socket, 503)
            else
              upgrader.handleUpgrade(request, socket, head, client =>
                acceptClient(client, request, label, transportHost, options, clients),
              )
          } catch (error) {
            // Another listener of the application has taken the same request.
            onError(error)
          }
        },
      })
      const unwatch = isGuarded ? () => {} : requests.watch(http)
      if (own !== undefined) {
        await once(own.listen({ port, host: options.host, exclusive: subpaths?.isExclusive }), 'listening')
        // A later error of the listening socket concerns single connections.
        own.on('error', () => {})
      }
      listening = own
      return async () => {
        listening = undefined
        unwatch()
        detach()
        for (const { end } of [...clients]) end('the server closes')
        if (own !== undefined) await closed(own)
      }
    },
  }
}

/** One ws server for each frame size limit. They track no clients, so all stores can share them. */
const upgraders = new Map<number, WebSocketServer>()

function upgraderFor(frameBytesMax: number): WebSocketServer {
  const known = upgraders.get(frameBytesMax)
  if (known !== undefined) return known
  const made = newWebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: frameBytesMax,
    handleProtocols: names => (names.has(subprotocol) ? subprotocol : false),
  })
  upgraders.set(frameBytesMax, made)
  return made
}

/** Times out connections that never complete a request. */
const timesOf = (ms: number): ServerOptions => ({
  headersTimeout: ms,
  requestTimeout: ms,
  connectionsCheckingInterval: Math.ceil(ms / 4),
})

/** Answers a plain HTTP request: this server accepts only WebSocket connections. */
function askForUpgrade(_: IncomingMessage, response: ServerResponse): void {
  response.writeHead(426, { Connection: 'close' }).end()
}

/** Connections without a request would keep the server from closing. */
function closed(server: Server): Promise<void> {
  return new Promise(resolve => {
    server.close(() => resolve())
    server.closeAllConnections()
  })
}

function acceptClient(
  socket: WebSocket,
  request: IncomingMessage,
  label: string,
  host: TransportHost,
  { bufferedBytesMax = 8 * 1024 * 1024 }: WebSocketServerOptions,
  clients: Set<Client>,
): void {
  let handlers: ConnectionHandlers | undefined
  let isOver = false
  // No closure holds the request: a server has thousands of connections.
  const { socket: tcp, url, headers } = request
  const { remoteAddress: address = 'unknown', remotePort } = tcp
  const from = `${address}:${remotePort}`
  const isPending = (): boolean => handlers?.isAccepted?.() === false
  const client: Client = { address, isPending, end }

  function end(reason: string, number = closeNumbers.ended): void {
    if (isOver) return
    isOver = true
    clients.delete(client)
    socket.close(codeOf(number) && number, closeReason(reason))
    // ws would wait 30 seconds for a peer that ignores the close frame.
    setTimeout(() => socket.terminate(), 1000).unref()
    handlers?.closed(reason, codeOf(number))
  }

  clients.add(client)
  limitHandshake(tcp, isPending, reason => {
    end(reason)
    socket.terminate()
  })
  socket.on('message', (data: RawData, isBinary: boolean) => {
    if (isOver) return
    // Copied, because the data would keep the socket's whole read buffer alive.
    if (isBinary) handlers?.frame(new Uint8Array(data as Buffer))
    else end('expected binary messages, got text')
  })
  socket.on('close', (number, reason) => end(escapeControls(reason.toString()) || 'the connection was lost', number))
  socket.on('error', error => end(error.message))
  handlers = host.connected({
    label: `${label} ${from}`,
    info: { address: from, url, headers },
    isIncoming: true,
    send(frame) {
      if (isOver) return
      if (frame.length <= shortBytes && socket.readyState === socket.OPEN && !isBun) tcp.write(binaryMessage(frame))
      else socket.send(frame)
      if (socket.bufferedAmount > bufferedBytesMax) soon(() => end(`more than ${bufferedBytesMax} bytes wait`))
    },
    bufferedBytes: () => socket.bufferedAmount,
    close: (reason, code = 'ended') => soon(() => end(reason, closeNumbers[code])),
    cork() {
      tcp.cork()
      return () => tcp.uncork()
    },
    setReading: isReading => (isReading ? socket.resume() : socket.pause()),
  })
}

/** Longer messages are not copied. */
const shortBytes = 1024
/** Bun has its own ws, with a queue that direct writes to the socket would overtake. */
const isBun = 'Bun' in globalThis

/**
 * Builds a server frame (RFC 6455, section 5.2) for a single write. ws writes header and body separately, which takes
 * twice as long.
 */
function binaryMessage(body: Uint8Array): Buffer {
  const headBytes = body.length < 126 ? 2 : 4
  const bytes = Buffer.allocUnsafe(headBytes + body.length)
  bytes[0] = 0x82
  if (headBytes === 2) bytes[1] = body.length
  else {
    bytes[1] = 126
    bytes.writeUInt16BE(body.length, 2)
  }
  bytes.set(body, headBytes)
  return bytes
}
