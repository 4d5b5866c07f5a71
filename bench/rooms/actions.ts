/** The commands of the server process and of the client process. */
import { usageActions } from '../load/server'
import { nowMs, pause, turn } from '../shared/clock'
import { wire } from '../shared/wire'
import type { RoomClient, RoomLibrary } from './peer'

export function serverActions(library: RoomLibrary) {
  const net = wire()
  const saved = new Map<string, Uint8Array>()
  let count = () => 0
  return {
    ...usageActions(net),
    async serve() {
      count = await library.serve(net.server, saved)
      return net.listen(0)
    },
    /** Resolves to how many documents are saved, once none is in memory. */
    async untilUnloaded() {
      await until(
        () => count() === 0,
        () => pause(1),
      )
      return saved.size
    },
  }
}

/** The number of concurrent connection attempts. */
const together = 50

export function clientActions(library: RoomLibrary) {
  let clients: RoomClient[] = []
  return {
    /** Connects one client to each document. Resolves to the time until all have their content. */
    async open(url: string, count: number) {
      const startMs = nowMs()
      while (clients.length < count) {
        if (clients.length > 0) await pause(5)
        const numbers = Array.from({ length: Math.min(together, count - clients.length) }, (_, i) => clients.length + i)
        clients.push(...(await Promise.all(numbers.map(number => library.connect(url, `document${number}`)))))
      }
      for (const client of clients) await until(() => client.size() > 0, count === 1 ? turn : () => pause(5))
      return nowMs() - startMs
    },
    async close() {
      await Promise.all(clients.map(client => client.close()))
      clients = []
    },
  }
}

async function until(holds: () => boolean, wait: () => Promise<unknown>): Promise<void> {
  for (const endMs = nowMs() + 60_000; !holds(); await wait())
    if (nowMs() > endMs) throw new Error('Not within a minute.')
}
