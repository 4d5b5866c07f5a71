/**
 * A room that another process has: the connections of its clients are passed on to that process, frame by frame.
 *
 * This process has authorized the client. It sends the permissions in a header, with the key of the owner's claim as proof.
 */

import type { IncomingHttpHeaders } from 'node:http'
import { WebSocket } from 'ws'
import { closeNumbers, closeReason, codeOf, subprotocol } from '../adapters/transport/websocket'
import { escapeControls } from '../core/base/escape'
import type { ConnectionHandlers } from '../store/adapter'
import type { Permissions } from '../store/connections/grant'
import { decodeGrant, encodeGrant, grantOf } from '../store/connections/grant'
import type { Clock } from '../store/platform'
import type { Admitted, Room } from './room'
import type { Owner } from './room-log'

const keyHeader = 'meldkit-room-key'
const permissionsHeader = 'meldkit-permissions'
/** An owner counts as dead after 5 s of silence. A busy one is awaited for 20 s. */
const [tickMs, askTicks, silentTicksMax, ticksMax] = [500, 2, 10, 40]
/** Reading from one side stops while the other has this much to send. */
const bufferedBytesMax = 1024 * 1024
const drainMs = 20

/** The key that a forwarded request names; undefined for the request of a client. */
export const keyIn = (headers: IncomingHttpHeaders): string | undefined => headers[keyHeader]?.toString()

/** The permissions of a forwarded request, whose key has been checked. */
export function permissionsIn(headers: IncomingHttpHeaders): Permissions {
  return decodeGrant(Buffer.from(String(headers[permissionsHeader]), 'base64')) ?? {}
}

/** The signs of life of one process. */
export interface Pulse {
  /** Counts its answers, on all connections and through the engine. */
  count: number
  /** Asks it through the engine, which works while new connections wait in its queue. */
  readonly ask: () => void
}

/** An owner, and what is known about its process. */
export interface Remote extends Owner {
  readonly pulse: Pulse
  /** Called when it is dead, or no longer has the room. */
  readonly gone: () => void
}

export function remoteRoom(name: string, owner: Remote, clock: Clock): Room {
  const sockets = new Set<WebSocket>()
  let isGone = false
  return {
    key: owner.key,
    isGone: () => isGone,
    async connect(connection) {
      const permissions = Buffer.from(encodeGrant(grantOf(connection.permissions))).toString('base64')
      const headers = { [keyHeader]: owner.key, [permissionsHeader]: permissions }
      const socket = new WebSocket(`${owner.address}/${name}`, [subprotocol], { headers, perMessageDeflate: false })
      sockets.add(socket)
      socket.once('close', () => sockets.delete(socket))
      const answer = await answerOf(socket, owner.pulse, clock)
      if (answer === 'open') return pipe(connection, socket, owner.pulse, clock)
      isGone ||= answer === 'gone'
      if (answer === 'gone') owner.gone()
      return undefined
    },
    save: async () => true,
    async close() {
      for (const socket of sockets) socket.terminate()
    },
  }
}

/**
 * Waits for the answer of an owner. It is gone if it refuses, or if its process gives no sign of life: a takeover would only add
 * to the load of a busy one. Silence is counted in ticks, so a pause of this process does not count.
 */
function answerOf(socket: WebSocket, pulse: Pulse, clock: Clock): Promise<'open' | 'gone' | 'later'> {
  let cancel = (): void => {}
  return new Promise<'open' | 'gone' | 'later'>((resolve, reject) => {
    function wait(ticks: number, silent: number, heard: number): void {
      if (silent === askTicks) pulse.ask()
      if (silent < silentTicksMax && ticks < ticksMax) {
        cancel = clock.after(tickMs, () => wait(ticks + 1, pulse.count === heard ? silent + 1 : 0, pulse.count), false)
        return
      }
      if (silent < silentTicksMax)
        reject(
          new Error(
            `rooms: the process at ${socket.url} is alive, but does not accept connections. Check its load and its address.`,
          ),
        )
      else resolve('gone')
      socket.terminate()
    }
    wait(0, 0, pulse.count)
    socket.once('open', () => {
      pulse.count++
      resolve('open')
    })
    // A full server is alive. Nor do a lack of files here, or an attempt that was ended here, say anything about it.
    socket.on('error', ({ message }) =>
      resolve(/ 503$|EMFILE|ENFILE|was closed before/.test(message) ? 'later' : 'gone'),
    )
  }).finally(() => cancel())
}

function pipe(client: Admitted, owner: WebSocket, pulse: Pulse, clock: Clock): ConnectionHandlers {
  const throttle = (buffered: () => number, setReading: (isReading: boolean) => void): (() => void) => {
    let isPaused = false
    const check = (): void => {
      const isFull = buffered() > bufferedBytesMax && owner.readyState === owner.OPEN
      if (isFull !== isPaused) setReading(!isFull)
      isPaused = isFull
      if (isFull) clock.after(drainMs, check, false)
    }
    return () => void (isPaused || check())
  }
  const sentDown = throttle(client.bufferedBytes, isReading => (isReading ? owner.resume() : owner.pause()))
  const sentUp = throttle(
    () => owner.bufferedAmount,
    isReading => client.setReading?.(isReading),
  )
  owner.on('message', (data: Buffer) => {
    pulse.count++
    client.send(data)
    sentDown()
  })
  owner.on('close', (number, reason) =>
    client.close(escapeControls(reason.toString()) || 'the connection was lost', codeOf(number)),
  )
  return {
    frame(frame) {
      owner.send(frame)
      sentUp()
    },
    closed(reason, code = 'ended') {
      owner.close(closeNumbers[code], closeReason(reason))
      clock.after(1000, () => owner.terminate(), false)
    },
  }
}
