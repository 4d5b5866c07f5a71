/**
 * The WebSocket client, for browsers and Node 22 or later. On Node 20, pass the `WebSocket` of the package ws.
 *
 * It reconnects with backoff and jitter, unless the server's refusal is final. Use a `wss:` address for encryption. The
 * server learns only the client's HTTP request and handshake.
 */
import { InvariantError, show } from '../../core/base/error'
import { escapeControls, publicAddress } from '../../core/base/log-text'
import { isArrayBuffer } from '../../core/base/realms'
import type {
  CloseCode,
  Connection,
  ConnectionHandlers,
  NetworkEvent,
  Transport,
  TransportHost,
} from '../../runtime/adapter'
import { soon } from '../../runtime/platform'
import { type Backoff, backoffMs, later, stableMsDefault } from './backoff'

export type { Backoff } from './backoff'

/** The part of `WebSocket` that the transport uses. Browsers, Node and `ws` all provide it. */
export interface WebSocketLike {
  binaryType: string
  readonly bufferedAmount: number
  onopen: ((event: never) => void) | null
  onmessage: ((event: never) => void) | null
  onclose: ((event: never) => void) | null
  onerror: ((event: never) => void) | null
  send(data: Uint8Array): void
  close(code?: number, reason?: string): void
  /** Closes the socket without waiting for the peer. Only `ws` has it. */
  terminate?(): void
}

/** Options of `webSocket`. */
export interface WebSocketOptions extends Backoff {
  /**
   * The WebSocket class. Default: the global one. On Node 20, pass the one from `ws`. To set socket options, pass a
   * subclass.
   */
  readonly WebSocket?: new (
    url: string,
    protocols: string[],
  ) => WebSocketLike
  /**
   * Returns the address for each attempt, so that it can contain a short-lived token. Default: the first argument of
   * `webSocket`.
   *
   * If it throws, rejects or exceeds `connectMs`, the transport retries after the usual delay and reports no error.
   */
  readonly url?: () => string | Promise<string>
  /** The timeout of one connection attempt, in milliseconds. Default: 10,000. */
  readonly connectMs?: number
}

const connectMsDefault = 10_000

/** The transport that `webSocket` returns. */
export interface WebSocketTransport extends Transport {
  /**
   * Forces an attempt to connect and sync now if there is no connection, even after a final refusal.
   * Call it when the user has signed in again.
   *
   * @example
   * ```ts
   * import { webSocket } from 'meldkit/transport/websocket'
   * import { WebSocket } from 'ws'
   *
   * const socket = webSocket('wss://app.example/sync', { WebSocket })
   * const onSignIn = () => socket.reconnect()
   * ```
   */
  readonly reconnect: () => void
}

/**
 * The WebSocket subprotocol of Meldkit. It keeps a client from connecting to an unrelated server by accident.
 *
 * @example
 * ```ts
 * import { subprotocol } from 'meldkit/transport/websocket'
 *
 * subprotocol // => 'meldkit.1'
 * ```
 */
export const subprotocol = 'meldkit.1'

// A frame is one binary message, and is not copied here.
/**
 * Creates a transport that connects to a WebSocket server and reconnects automatically.
 *
 * In a browser, the `online` and `offline` events make the transport test its connection. It closes the connection
 * after 600 ms and two round trips without an answer. One that answers stays open, since an offline machine may still
 * reach a local server.
 *
 * @throws InvariantError `argument` if there is no global `WebSocket` and none was passed. `open` rejects with the same
 * code if `url` is not a WebSocket address.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { webSocket } from 'meldkit/transport/websocket'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = () => open(schema, { peers: [webSocket('wss://app.example/sync')] })
 * ```
 *
 * @see docs/transports.md#a-server-and-its-clients
 */
export function webSocket(url: string, options: WebSocketOptions = {}): WebSocketTransport {
  const Socket = options.WebSocket ?? (globalThis as { WebSocket?: WebSocketOptions['WebSocket'] }).WebSocket
  if (Socket === undefined)
    throw new InvariantError(
      'argument',
      'webSocket needs a global WebSocket, or options.WebSocket: on Node 20 install ws and pass its WebSocket.',
    )
  const running = new Set<Attempts>()
  const label = `websocket ${publicAddress(url)}`
  return {
    label,
    role: 'client',
    hasFailed: () => [...running].some(attempts => attempts.hasFailed()),
    reconnect() {
      for (const attempts of running) attempts.now()
    },
    async start(host) {
      const attempts = keepConnected(host, url, label, Socket, options)
      // `options.url` may be slow, so the start does not wait for it.
      if (options.url === undefined) await attempts.first
      running.add(attempts)
      return async () => {
        running.delete(attempts)
        attempts.stop()
      }
    },
  }
}

/** A user who keeps switching windows during an outage restarts the backoff only once in this time. */
const restartMs = 30_000

interface Attempts {
  /** Rejects if the address is invalid. */
  readonly first: Promise<void>
  /** Ends the wait between two attempts. */
  readonly now: () => void
  readonly hasFailed: () => boolean
  readonly stop: () => void
}

function keepConnected(
  host: TransportHost,
  url: string,
  label: string,
  Socket: NonNullable<WebSocketOptions['WebSocket']>,
  options: WebSocketOptions,
): Attempts {
  let isStopped = false
  let isFinal = false
  let hasFailed = false
  let failures = 0
  let restartedMs = -Infinity
  let timer: ReturnType<typeof setTimeout> | undefined
  /** The backoff timer. */
  let pause: ReturnType<typeof setTimeout> | undefined
  let socket: FollowedSocket | undefined

  function scheduleRetry(lastedMs: number, code?: CloseCode): void {
    isFinal = code === 'final'
    hasFailed = lastedMs === 0
    if (isStopped || isFinal) return
    failures = lastedMs >= (options.stableMs ?? stableMsDefault) ? 1 : failures + 1
    pause = setTimeout(attempt, backoffMs(failures, host.random(), options))
  }

  /** A `url` callback that never resolves must not stop the retries. */
  function inTime(address: string | Promise<string>): Promise<string> {
    return new Promise<string>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error('no address in time')), options.connectMs ?? connectMsDefault)
      Promise.resolve(address).then(resolve, reject)
    }).finally(() => clearTimeout(timer))
  }

  /** Only the first attempt with a fixed address reports that the address is invalid. */
  async function attempt(mayThrow = false): Promise<void> {
    pause = undefined
    hasFailed = false
    try {
      const address = options.url === undefined ? url : await inTime(options.url())
      if (isStopped) return
      socket = followSocket(new Socket(address, [subprotocol]), label, host, options, scheduleRetry)
    } catch (cause) {
      if (mayThrow) {
        unsubscribe?.()
        throw new InvariantError(
          'argument',
          `webSocket: expected an address such as "ws://localhost:8080", got ${show(publicAddress(url))}.`,
          // The cause's message repeats the address, which may hold a secret.
          publicAddress(url) === url ? cause : undefined,
        )
      }
      // The address is unavailable or invalid. Nothing was opened, and the next attempt may succeed.
      scheduleRetry(0)
    }
  }

  /** Browser events are only hints: a responsive connection stays open, and retries continue while offline. */
  function networkChanged(event: NetworkEvent): void {
    if (event !== 'visible') socket?.doubt(event)
    if (event === 'offline' || isFinal) return
    now(event === 'online' || performance.now() - restartedMs >= restartMs)
  }

  /** With `restarts`, the backoff starts over. */
  function now(restarts = true): void {
    if (pause === undefined && !isFinal) return
    isFinal = false
    clearTimeout(pause)
    if (restarts) {
      failures = 0
      restartedMs = performance.now()
    }
    void attempt()
  }

  const unsubscribe = host.subscribeNetwork?.(networkChanged)
  return {
    first: attempt(options.url === undefined),
    now,
    hasFailed: () => hasFailed,
    stop() {
      isStopped = true
      unsubscribe?.()
      clearTimeout(timer)
      clearTimeout(pause)
      socket?.end('closed')
    },
  }
}

/** A socket, open or not yet. */
interface FollowedSocket {
  readonly end: (reason: string) => void
  /** Handles a network change: probes an open connection, or restarts an attempt that began offline. */
  readonly doubt: (event: NetworkEvent) => void
}

/** Handles the events of one socket. `ended` receives how long it was open, or Infinity if it counts as stable. */
function followSocket(
  socket: WebSocketLike,
  label: string,
  host: TransportHost,
  options: WebSocketOptions,
  ended: (lastedMs: number, code: CloseCode | undefined) => void,
): FollowedSocket {
  let handlers: ConnectionHandlers | undefined
  let openedAt: number | undefined
  let isOver = false
  const giveUp = setTimeout(() => end('no connection in time'), options.connectMs ?? connectMsDefault)
  socket.binaryType = 'arraybuffer'

  function end(reason: string, number = closeNumbers.ended): void {
    if (isOver) return
    isOver = true
    clearTimeout(giveUp)
    closeSocket(socket, number, reason)
    // A server that ignores the close frame would keep the process alive for 30 seconds.
    if (socket.terminate !== undefined) later(() => socket.terminate?.(), 1000)
    const code = codeOf(number)
    handlers?.closed(reason, code)
    // Growing delays would starve a transfer on a line that breaks every few seconds. A server's close has a code.
    if (code === undefined && handlers?.hasAdvanced?.()) ended(Infinity, code)
    else ended(openedAt === undefined ? 0 : performance.now() - openedAt, code)
  }

  socket.onopen = () => {
    if (isOver) return
    clearTimeout(giveUp)
    openedAt = performance.now()
    handlers = host.connected(connectionOf(socket, label, () => isOver, end))
  }
  socket.onmessage = ({ data }: { readonly data: unknown }) => {
    if (isOver) return
    if (isArrayBuffer(data) && data.byteLength <= host.frameBytesMax) handlers?.frame(new Uint8Array(data))
    else end(`expected binary messages of at most ${host.frameBytesMax} bytes, got ${sizeOf(data)}`)
  }
  socket.onclose = ({ reason, code }: { readonly reason: string; readonly code: number }) =>
    end(escapeControls(reason) || 'the connection was lost', code)
  // Some releases of Node 22 fire no `close` after a failed attempt. On an open socket, the `close` that follows has
  // the reason.
  socket.onerror = () => {
    if (openedAt === undefined) end('no connection')
  }
  return {
    end,
    doubt(event) {
      if (openedAt !== undefined) handlers?.doubt?.()
      else if (event === 'online') end('the network has changed')
    },
  }
}

function connectionOf(
  socket: WebSocketLike,
  label: string,
  isOver: () => boolean,
  end: (reason: string, number?: number) => void,
): Connection {
  // Only the package ws exposes its TCP socket. Corking that socket sends several frames in one write.
  const tcp = (socket as { readonly _socket?: { cork?(): void; uncork?(): void } })._socket
  return {
    label,
    info: {},
    isIncoming: false,
    send(frame) {
      if (!isOver()) socket.send(frame)
    },
    // React Native leaves it undefined.
    bufferedBytes: () => socket.bufferedAmount ?? 0,
    cork() {
      tcp?.cork?.()
      return () => tcp?.uncork?.()
    },
    // Deferred, because the caller may be inside `connected` and have no handlers yet.
    close: (reason, code = 'ended') => soon(() => end(reason, closeNumbers[code])),
  }
}

function closeSocket(socket: WebSocketLike, code: number, reason: string): void {
  try {
    socket.close(code, closeReason(reason))
  } catch {
    // Some implementations throw if the socket never opened.
  }
}

/**
 * The WebSocket close code for each `CloseCode`. Earlier releases send 1000 for all of them.
 *
 * @example
 * ```ts
 * import { closeNumbers } from 'meldkit/transport/websocket'
 *
 * closeNumbers.refused // => 4001
 * ```
 */
export const closeNumbers: { readonly [code in CloseCode]: number } = { ended: 4000, refused: 4001, final: 4002 }

/**
 * Returns the `CloseCode` for a WebSocket close code, or `undefined` if there is none.
 *
 * @example
 * ```ts
 * import { codeOf } from 'meldkit/transport/websocket'
 *
 * codeOf(4001) // => 'refused'
 * ```
 */
export const codeOf = (number: number): CloseCode | undefined =>
  (Object.keys(closeNumbers) as CloseCode[]).find(code => closeNumbers[code] === number)

/**
 * Shortens a reason to the 123 bytes of a WebSocket close frame. Characters outside printable ASCII become `?`.
 *
 * @example
 * ```ts
 * import { closeReason } from 'meldkit/transport/websocket'
 *
 * closeReason('café closed') // => 'caf? closed'
 * ```
 */
export function closeReason(reason: string): string {
  return reason.slice(0, 123).replace(/[^ -~]/g, '?')
}

const sizeOf = (data: unknown): string =>
  isArrayBuffer(data) ? `${data.byteLength} bytes` : show(typeof data === 'string' ? data : typeof data)
