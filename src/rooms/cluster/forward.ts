/**
 * Proxies the connections of a room's clients to the process that owns the room, frame by frame.
 *
 * This process has authorized the client. It sends the permissions in a header, signed with the secret that the two
 * processes share.
 */

import type { IncomingHttpHeaders } from 'node:http'
import { closeNumbers, closeReason, codeOf, subprotocol } from '../../adapters/transport/websocket'
import { type WebSocket, webSocketTo } from '../../adapters/transport/ws'
import { escapeControls } from '../../core/base/log-text'
import type { ConnectionHandlers } from '../../runtime/adapter'
import { grantOf } from '../../runtime/connections/handshake'
import type { Clock } from '../../runtime/platform'
import type { Admitted, Room } from '../room'
import { ignore, sleep } from '../scheduling'
import type { Ticket } from '../visit'
import { openTunnel } from './datagram-tunnel'
import { decodeValue, encodeValue } from './notices'
import { type Process, type Processes, silentTicks, suspectTicks, tickMs } from './processes'

/** The ids of the two processes, the permissions, and the signature. */
const header = 'meldkit-forward'
/** HTTP statuses: the process does not own the room, is not the addressed one, or cannot accept the connection now. */
export const notOwner = 409
export const otherProcess = 421
export const later = 503
/** A process that is alive, but does not answer on its port, is awaited for 20 s. */
const ticksMax = 40
/** Reading from one side stops while the other has this much to send. */
const bufferedBytesMax = 1024 * 1024
const drainMs = 20

/** A request that claims to be forwarded. */
export interface Forwarded {
  readonly from: string
  readonly to: string
  /** The text that `signature` has to prove. */
  readonly signed: string
  readonly signature: string
  readonly ticket: () => Ticket
}

/** Returns undefined for the request of a client. */
export function forwardedIn(headers: IncomingHttpHeaders, room: string): Forwarded | undefined {
  if (headers[header] === undefined) return undefined
  const [from = '', to = '', encoded = '', signature = ''] = String(headers[header]).split(' ')
  const ticket = (): Ticket => decodeValue(Buffer.from(encoded, 'base64url')) as Ticket
  return { from, to, signed: `${from} ${to} ${encoded} ${room}`, signature, ticket }
}

export interface Forwarder {
  readonly self: string
  readonly clock: Clock
  readonly processes: Processes
  /** The open connections to each process. */
  readonly pipes: Map<Process, Set<WebSocket>>
}

/** @param onLost is called when the owner is dead, no longer has the room, or cannot be reached. */
export function remoteRoom(
  host: Forwarder,
  name: string,
  owner: Process,
  onLost: (isUnreachable: boolean) => void,
): Room {
  const { self, clock, processes } = host
  const sockets = new Map<WebSocket, Admitted>()
  let isGone = false

  function dial(connection: Admitted): WebSocket {
    const { permissions, isServer, keepsDeleted, sendDatagram } = connection
    const ticket = encodeValue({
      permissions: grantOf(permissions),
      isServer,
      ...(keepsDeleted && { keepsDeleted }),
      hasDatagrams: sendDatagram !== undefined,
    })
    const text = `${self} ${owner.id} ${Buffer.from(ticket).toString('base64url')}`
    const headers = { [header]: `${text} ${processes.sign(owner, `${text} ${name}`)}` }
    const socket = webSocketTo(`${owner.address}/${name}`, subprotocol, headers)
    sockets.set(socket, connection)
    return socket.once('close', () => sockets.delete(socket))
  }

  return {
    isGone: () => isGone,
    async connect(connection) {
      const { address } = owner
      const socket = owner.isDead ? undefined : dial(connection)
      let answer = socket === undefined ? notOwner : await answerOf(host, socket, owner)
      if (socket && answer === 'open') return pipe(host, connection, socket, owner)
      // Workers may share a port. The owner then moves to one of its own.
      if (answer === otherProcess && address === owner.address) await processes.answers(owner, suspectTicks, address)
      if (answer === otherProcess && !owner.isDead) answer = later
      if (answer === later) await sleep(clock, tickMs / 5)
      else {
        isGone = true
        onLost(answer === 'unreachable')
      }
      return undefined
    },
    holdings: () =>
      Array.from(sockets, ([socket, connection]) => {
        return { connection, input: socket.bufferedAmount, output: connection.bufferedBytes() }
      }),
    save: async () => true,
    async close() {
      for (const socket of sockets.keys()) socket.terminate()
    },
  }
}

/**
 * Waits for the owner's response as long as its process is alive. A takeover would only add to the load of a busy one.
 */
function answerOf(
  { clock, processes }: Forwarder,
  socket: WebSocket,
  owner: Process,
): Promise<'open' | 'unreachable' | number> {
  return new Promise((resolve, reject) => {
    const isWaiting = (): boolean => socket.readyState === socket.CONNECTING
    async function watch(): Promise<void> {
      for (let tick = 1; tick <= ticksMax; tick++) {
        await sleep(clock, tickMs)
        if (!isWaiting()) return
        if (tick % 2 === 0 && !(await processes.answers(owner, silentTicks - 2))) return resolve(notOwner)
      }
      throw new Error(
        `rooms: the process at ${socket.url} is alive, but does not accept connections. ` +
          'Check its load and its address.',
      )
    }
    watch()
      .catch(reject)
      .finally(() => isWaiting() && socket.terminate())
    socket.once('open', () => {
      processes.markAlive(owner)
      resolve('open')
    })
    // Running out of file descriptors, or a local abort, is no evidence against the owner.
    socket.on('error', ({ message }) => {
      const status = [notOwner, otherProcess, later].find(each => message.endsWith(` ${each}`))
      resolve(status ?? (/EMFILE|ENFILE|was closed before/.test(message) ? later : 'unreachable'))
    })
  })
}

/** The connections that have received something since the last tick. */
const active = /* @__PURE__ */ new WeakSet<Set<WebSocket>>()

/** Pings a process while connections to it are open, and ends them when it is dead or they carry nothing any more. */
function watchPipes({ clock, processes, pipes }: Forwarder, owner: Process): Set<WebSocket> {
  const sockets = new Set<WebSocket>()
  const terminate = (): void => {
    for (const socket of sockets) socket.terminate()
  }
  function tick(before: number): void {
    const reading = active.delete(sockets) ? [] : [...sockets].filter(socket => !socket.isPaused)
    const silent = reading.length === 0 ? 0 : before + 1
    if (silent > 0) reading[silent % reading.length]?.ping()
    // Also ask through the engine, since the owner may have paused these connections.
    if (silent % silentTicks === 4)
      processes.answers(owner, silentTicks - 4).then(isAlive => isAlive || terminate(), ignore)
    if (owner.isDead || silent >= ticksMax) terminate()
    if (sockets.size === 0) pipes.delete(owner)
    else clock.after(tickMs, () => tick(silent), false)
  }
  pipes.set(owner, sockets)
  clock.after(tickMs, () => tick(0), false)
  return sockets
}

function pipe(host: Forwarder, client: Admitted, socket: WebSocket, owner: Process): ConnectionHandlers {
  const { clock, processes, pipes } = host
  const sockets = (pipes.get(owner) ?? watchPipes(host, owner)).add(socket)
  const markActive = (): void => {
    active.add(sockets)
    processes.markAlive(owner)
  }
  const throttle = (buffered: () => number, setReading: (isReading: boolean) => void): (() => void) => {
    let isPaused = false
    const check = (): void => {
      const isFull = buffered() > bufferedBytesMax && socket.readyState === socket.OPEN
      if (isFull !== isPaused) setReading(!isFull)
      isPaused = isFull
      if (isFull) clock.after(drainMs, check, false)
    }
    return () => void (isPaused || check())
  }
  const sentDown = throttle(client.bufferedBytes, isReading => (isReading ? socket.resume() : socket.pause()))
  const sentUp = throttle(
    () => socket.bufferedAmount,
    isReading => client.setReading?.(isReading),
  )
  const { deliver, ...datagramHandlers } = openTunnel(client, socket)
  socket.on('pong', markActive)
  socket.on('message', (data: Buffer) => {
    markActive()
    deliver(data)
    sentDown()
  })
  socket.on('close', (number, reason) => {
    sockets.delete(socket)
    client.close(escapeControls(reason.toString()) || 'the connection was lost', codeOf(number))
  })
  return {
    ...datagramHandlers,
    frame(frame) {
      socket.send(frame)
      sentUp()
    },
    closed(reason, code = 'ended') {
      socket.close(closeNumbers[code], closeReason(reason))
      clock.after(1000, () => socket.terminate(), false)
    },
  }
}
