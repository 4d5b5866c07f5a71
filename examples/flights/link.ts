// A link between two processes that can be cut: a TCP proxy on a port of its own.

import { connect, createServer, type Socket } from 'node:net'

/** A proxy to a port. */
export interface Link {
  readonly port: number
  /** The bytes transferred in both directions. */
  readonly bytes: () => number
  /** Breaks all connections, and lets none through until it is healed. */
  readonly cut: () => void
  readonly heal: () => void
  readonly close: () => void
}

/** Begins to listen, on the loopback address only. */
export async function linkTo(target: () => number): Promise<Link> {
  const sockets = new Set<Socket>()
  let isCut = false
  let bytes = 0
  const server = createServer(near => {
    if (isCut) {
      near.destroy()
      return
    }
    const far = connect(target(), '127.0.0.1')
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from)
      from.setNoDelay(true)
      from.on('data', data => {
        bytes += data.length
      })
      from.on('error', () => undefined)
      from.on('close', () => {
        sockets.delete(from)
        to.destroy()
      })
      from.pipe(to)
    }
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const breakAll = () => {
    for (const socket of sockets) socket.destroy()
  }
  return {
    port: (server.address() as { readonly port: number }).port,
    bytes: () => bytes,
    cut() {
      isCut = true
      breakAll()
    },
    heal() {
      isCut = false
    },
    close() {
      server.close()
      breakAll()
    },
  }
}
