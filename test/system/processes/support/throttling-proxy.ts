// A TCP proxy on this machine with a limited speed. It buffers without a limit, so a sender sees no backpressure.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export interface ProxyLine {
  /** The speed of each connection in each direction. */
  readonly bytesPerSecond: number
  /** Each connection breaks when it has delivered so many bytes in one direction. */
  readonly breakBytes?: number
}

export interface ThrottlingProxy {
  readonly url: string
  /** The bytes that clients (`up`) and the server (`down`) have sent, including those that a break has lost. */
  readonly counts: { up: number; down: number; connections: number }
  readonly close: () => Promise<void>
}

const tickMs = 5

/** Listens on a free port, and forwards to `port`. */
export async function throttlingProxy(port: number, line: ProxyLine): Promise<ThrottlingProxy> {
  const counts = { up: 0, down: 0, connections: 0 }
  const clients = new Set<Socket>()
  const server = createServer({ noDelay: true }, client => {
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true })
    counts.connections++
    clients.add(client.on('close', () => clients.delete(client)))
    for (const [from, to, direction] of [
      [client, upstream, 'up'],
      [upstream, client, 'down'],
    ] as const) {
      from.on('data', ({ length }: Buffer) => {
        counts[direction] += length
      })
      forward(from, to, line)
    }
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`,
    counts,
    async close() {
      for (const client of clients) client.destroy()
      await once(server.close(), 'close')
    },
  }
}

function forward(from: Socket, to: Socket, { bytesPerSecond, breakBytes = Infinity }: ProxyLine): void {
  const waiting: Buffer[] = []
  let deliveredBytes = 0
  /** The time at which the delivered bytes had passed. */
  let passedMs = 0
  let timer: NodeJS.Timeout | undefined

  function deliver(): void {
    for (let [chunk] = waiting; chunk !== undefined; [chunk] = waiting) {
      const part = chunk.subarray(0, Math.min(Math.ceil((bytesPerSecond * tickMs) / 1000), breakBytes - deliveredBytes))
      const dueMs = passedMs + (1000 * part.length) / bytesPerSecond
      if (dueMs > performance.now()) {
        timer = setTimeout(deliver, Math.max(1, dueMs - performance.now()))
        return
      }
      passedMs = dueMs
      deliveredBytes += part.length
      if (part.length === chunk.length) waiting.shift()
      else waiting[0] = chunk.subarray(part.length)
      to.write(part)
      if (deliveredBytes === breakBytes) {
        from.destroy()
        return
      }
    }
  }

  from.on('data', (chunk: Buffer) => {
    if (waiting.push(chunk) > 1) return
    passedMs = performance.now()
    deliver()
  })
  // A `close` follows each error.
  from.on('error', () => {})
  from.on('close', () => {
    clearTimeout(timer)
    to.destroySoon()
  })
}
