/** Carries a client's datagrams between the process that it is connected to and the owner of its room. */

import { signal, signalBody, signalKind, whenAuthorized } from '../../adapters/transport/signals'
import type { WebSocket } from '../../adapters/transport/ws'
import type { Connection, ConnectionHandlers } from '../../runtime/adapter'

/** Datagrams are dropped while more than this waits for the other process. */
const bufferedBytesMax = 64 * 1024

/** The owner's end. It adds `sendDatagram` to a forwarded connection. */
export function acceptTunnel(connection: Connection, connected: () => ConnectionHandlers): ConnectionHandlers {
  whenAuthorized(connection, () => connection.send(signal('ready')))
  Object.assign(connection, {
    sendDatagram(datagram: Uint8Array): void {
      if (connection.bufferedBytes() <= bufferedBytesMax) connection.send(signal('datagram', datagram))
    },
  })
  const handlers = connected()
  return {
    closed: (reason, code) => handlers.closed(reason, code),
    frame(frame) {
      const kind = signalKind(frame)
      if (kind === 'datagram') handlers.datagram?.(signalBody(frame))
      else if (kind === 'working') handlers.setDatagrams?.(signalBody(frame)[0] === 1)
      else handlers.frame(frame)
    },
  }
}

interface TunnelEnd extends Required<Pick<ConnectionHandlers, 'datagram' | 'setDatagrams'>> {
  /** Passes a frame or datagram of the owner to the client. */
  readonly deliver: (message: Uint8Array) => void
}

/** The other end. An owner of an earlier release is never ready, and gets no signals. */
export function openTunnel(client: Connection, owner: WebSocket): TunnelEnd {
  let isReady = false
  return {
    deliver(message) {
      const kind = signalKind(message)
      if (kind === 'ready') isReady = true
      else if (kind === 'datagram') client.sendDatagram?.(signalBody(message))
      else client.send(message)
    },
    datagram(datagram) {
      if (isReady && owner.bufferedAmount <= bufferedBytesMax) owner.send(signal('datagram', datagram))
    },
    setDatagrams(areWorking) {
      if (isReady) owner.send(signal('working', [areWorking ? 1 : 0]))
    },
  }
}
