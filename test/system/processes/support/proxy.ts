// A TCP proxy that can delay traffic, hold it silently in either direction, or close its connections.

import { connect, createServer, type Server, type Socket } from 'node:net'

export type Direction = 'there' | 'back'

/** The direction `there` is from client to server. */
export interface CuttingProxy {
  readonly port: number
  /** Sets the target port of new connections; undefined for none. */
  readonly aim: (port: number | undefined) => void
  /** Silently holds the bytes in one direction until the proxy is healed. */
  readonly hold: (direction: Direction) => void
  /** Sets the latency in each direction. */
  readonly delay: (ms: number) => void
  /** Closes all connections, and takes no new ones until it is healed. */
  readonly drop: () => void
  readonly heal: () => void
  readonly close: () => Promise<void>
}

/** Listens on a free port of this machine. */
export async function cuttingProxy(): Promise<CuttingProxy> {
  const pairs = new Set<readonly [client: Socket, server: Socket]>()
  const held = new Set<Direction>()
  let target: number | undefined
  let isDropping = false
  let delayMs = 0

  function destroyAll(): void {
    for (const pair of pairs) for (const socket of pair) socket.destroy()
    pairs.clear()
  }

  const server = createServer({ noDelay: true }, client => {
    if (isDropping || target === undefined) {
      client.destroy()
      return
    }
    const upstream = connect({ port: target, host: '127.0.0.1', noDelay: true })
    const pair = [client, upstream] as const
    pairs.add(pair)
    follow(client, upstream, held.has('there'), () => delayMs)
    follow(upstream, client, held.has('back'), () => delayMs)
    for (const socket of pair) socket.once('close', () => pairs.delete(pair))
  })
  await listening(server)

  return {
    port: (server.address() as { readonly port: number }).port,
    aim(port) {
      target = port
    },
    hold(direction) {
      held.add(direction)
      for (const [client, upstream] of pairs) (direction === 'there' ? client : upstream).pause()
    },
    delay(ms) {
      delayMs = ms
    },
    drop() {
      isDropping = true
      destroyAll()
    },
    heal() {
      held.clear()
      isDropping = false
      for (const pair of pairs) for (const socket of pair) socket.resume()
    },
    close() {
      destroyAll()
      return new Promise(resolve => server.close(() => resolve()))
    },
  }
}

/** Forwards the data and the end of a socket, unless it is held. */
function follow(from: Socket, to: Socket, isHeld: boolean, delayMs: () => number): void {
  const later = inTurn(delayMs)
  from.on('data', data => later(() => to.write(data)))
  from.on('error', () => to.destroy())
  from.on('close', () => later(() => to.destroy()))
  if (isHeld) from.pause()
}

/** Runs callbacks in order, each after its delay. */
function inTurn(delayMs: () => number): (run: () => void) => void {
  const waiting: { readonly dueMs: number; readonly run: () => void }[] = []
  function next(): void {
    for (let [first] = waiting; first !== undefined; [first] = waiting) {
      const leftMs = first.dueMs - performance.now()
      if (leftMs > 0) {
        setTimeout(next, leftMs)
        return
      }
      first.run()
      waiting.shift()
    }
  }
  return run => {
    const ms = delayMs()
    if (ms === 0 && waiting.length === 0) run()
    else if (waiting.push({ dueMs: performance.now() + ms, run }) === 1) next()
  }
}

function listening(server: Server): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(0, '127.0.0.1', () => resolve())
  })
}
