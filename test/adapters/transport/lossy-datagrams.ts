// Adds unreliable datagrams to both ends of any transport, in virtual time.

import type { ConnectionHandlers, Transport } from 'meldkit/store'
import { signal, signalBody, signalKind } from '../../../src/adapters/transport/signals'

export interface Arrivals {
  /** Returns the delay of each copy of a datagram that arrives. */
  readonly delays: (datagram: Uint8Array, handlers: ConnectionHandlers) => readonly number[]
  /** Returns how long a frame holds up itself and all later ones. */
  readonly stallMs?: (frame: Uint8Array) => number
}

export const withDatagrams = (transport: Transport, { delays, stallMs = () => 0 }: Arrivals): Transport => ({
  ...transport,
  start: host =>
    transport.start({
      ...host,
      connected(connection) {
        const sendDatagram = (datagram: Uint8Array) => connection.send(signal('datagram', datagram))
        const handlers = host.connected({ ...connection, sendDatagram })
        const waiting: (() => void)[] = []
        const inOrder = (ms: number, run: () => void): void => {
          if (waiting.length === 0 && ms === 0) run()
          else if (waiting.push(run) === 1) setTimeout(() => waiting.splice(0).map(each => each()), ms)
        }
        handlers.setDatagrams!(true)
        return {
          closed: (reason, code) => inOrder(0, () => handlers.closed(reason, code)),
          frame(frame) {
            const datagram = signalBody(frame)
            if (signalKind(frame) === undefined) inOrder(stallMs(frame), () => handlers.frame(frame))
            else for (const ms of delays(datagram, handlers)) setTimeout(() => handlers.datagram!(datagram), ms)
          },
        }
      },
    }),
})
