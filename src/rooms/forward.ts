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
/** After this time without an answer, an owner counts as dead. */
const answerMs = 3000
/** Reading from one side stops while the other has this much to send. */
const bufferedBytesMax = 1024 * 1024
const drainMs = 20

/** The key that a forwarded request names; undefined for the request of a client. */
export const keyIn = (headers: IncomingHttpHeaders): string | undefined => headers[keyHeader]?.toString()

/** The permissions of a forwarded request, whose key has been checked. */
export function permissionsIn(headers: IncomingHttpHeaders): Permissions {
  return decodeGrant(Buffer.from(String(headers[permissionsHeader]), 'base64')) ?? {}
}

/** @param unreachable is called when the owner does not answer, or no longer has the room. */
export function remoteRoom(name: string, { key, address }: Owner, clock: Clock, unreachable: () => void): Room {
  const sockets = new Set<WebSocket>()
  return {
    key,
    connect: connection =>
      new Promise((resolve, reject) => {
        const permissions = Buffer.from(encodeGrant(grantOf(connection.permissions))).toString('base64')
        const socket = new WebSocket(`${address}/${name}`, [subprotocol], {
          headers: { [keyHeader]: key, [permissionsHeader]: permissions },
          handshakeTimeout: answerMs,
          perMessageDeflate: false,
        })
        const failed = (error: Error): void => {
          // A full server is alive, and a lack of local resources says nothing about it.
          if (/ 503$|EMFILE|ENFILE/.test(error.message)) reject(error)
          else resolve(void unreachable())
        }
        socket.on('error', failed)
        socket.once('open', () => {
          sockets.add(socket)
          socket.off('error', failed).on('error', () => {})
          socket.once('close', () => sockets.delete(socket))
          resolve(pipe(connection, socket, clock))
        })
      }),
    save: async () => true,
    async close() {
      for (const socket of sockets) socket.terminate()
    },
  }
}

function pipe(client: Admitted, owner: WebSocket, clock: Clock): ConnectionHandlers {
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
