/**
 * The HTTP server that all stores listen on, which counts their traffic.
 *
 * It counts the TCP payload in both directions, including the WebSocket upgrade and frame headers.
 */
import { createServer, type Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'

/** The traffic since the last reading. */
export interface Traffic {
  readonly received: number
  readonly sent: number
  /**
   * The number of times that the server sent after receiving. These are round trips if each end waits for the other.
   */
  readonly turns: number
}

export interface Wire {
  readonly server: Server
  readonly listen: (port: number) => Promise<number>
  /** Ends all connections and refuses new ones, until `listen` is called again. */
  readonly cut: () => Promise<void>
  readonly traffic: () => Traffic
  readonly reset: () => void
}

export function wire(): Wire {
  const server = createServer()
  const open = new Set<Socket>()
  let closed: Traffic = { received: 0, sent: 0, turns: 0 }
  let base: Traffic = closed
  const turnsOf = new WeakMap<Socket, number>()

  server.on('connection', socket => {
    open.add(socket)
    let bytesSeen = 0
    const write = socket.write.bind(socket) as (...args: unknown[]) => boolean
    socket.write = ((...args: unknown[]) => {
      if (socket.bytesRead > bytesSeen) turnsOf.set(socket, (turnsOf.get(socket) ?? 0) + 1)
      bytesSeen = socket.bytesRead
      return write(...args)
    }) as typeof socket.write
    socket.on('error', () => {})
    socket.on('close', () => {
      open.delete(socket)
      closed = sum(closed, of(socket))
    })
  })

  const of = (socket: Socket): Traffic => {
    return { received: socket.bytesRead, sent: socket.bytesWritten, turns: turnsOf.get(socket) ?? 0 }
  }
  const total = (): Traffic => [...open].map(of).reduce(sum, closed)

  return {
    server,
    listen: port =>
      new Promise(resolve => server.listen(port, '127.0.0.1', () => resolve((server.address() as AddressInfo).port))),
    cut: () =>
      new Promise(resolve => {
        server.close(() => resolve())
        for (const socket of open) socket.destroy()
      }),
    traffic: () => sum(total(), { received: -base.received, sent: -base.sent, turns: -base.turns }),
    reset() {
      base = total()
    },
  }
}

function sum(a: Traffic, b: Traffic): Traffic {
  return { received: a.received + b.received, sent: a.sent + b.sent, turns: a.turns + b.turns }
}
