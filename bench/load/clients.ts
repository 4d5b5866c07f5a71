/** The commands of a process that runs many clients. */
import { createHash } from 'node:crypto'
import { nowMs, pause, turn } from '../shared/clock'
import type { Due, Seen } from '../shared/latency'
import type { LoadClient, LoadLibrary } from './peer'

/** The number of concurrent connection attempts. */
const together = 20

export interface Connecting {
  readonly url: string
  /** The documents. Client `i` opens number `i`, or the last one if there are fewer. */
  readonly names: readonly string[]
  /** The number of the first client, which no other client of the document has. */
  readonly first: number
  readonly count: number
  /** The clients are spread over this time. */
  readonly overMs?: number
}

export function clientActions(library: LoadLibrary) {
  const clients: LoadClient[] = []
  const at = (i: number): LoadClient => clients[i] as LoadClient
  let seen: { readonly counts: number[]; readonly times: number[] }[] = []

  return {
    /** Connects clients, and returns when that began. */
    async connect({ url, names, first, count, overMs = 0 }: Connecting) {
      const startMs = nowMs()
      for (let made = 0; made < count; made += together) {
        const ids = Array.from({ length: Math.min(together, count - made) }, (_, i) => first + made + i)
        const connected = ids.map(id => library.connect(url, (names[id] ?? names.at(-1)) as string, id))
        clients.push(...(await Promise.all(connected)))
        await pause(Math.max(1, startMs + (overMs * made) / count - nowMs()))
      }
      return startMs
    },
    /** Returns the time at which all have a text and a map of this size, or undefined on a timeout. */
    async untilAll(length: number, size: number, limitMs: number) {
      const end = nowMs() + limitMs
      const waiting = new Set(clients)
      while (nowMs() < end) {
        for (const client of waiting) {
          if (client.length() < length || client.size() < size) break
          waiting.delete(client)
        }
        if (waiting.size === 0) return nowMs()
        await pause(5)
      }
      return undefined
    },
    /** The different texts of all clients, as digests. */
    digests: () => [...new Set(clients.map(client => createHash('sha256').update(client.text()).digest('hex')))],

    length: (client: number) => at(client).length(),
    /** Makes these clients record when they see each length of the text. */
    watch(watchers: readonly number[]) {
      seen = watchers.map(() => ({ counts: [], times: [] }))
      for (const [i, watcher] of watchers.entries()) {
        const client = at(watcher)
        const { counts, times } = seen[i] as (typeof seen)[number]
        client.onText(() => {
          counts.push(client.length())
          times.push(nowMs())
        })
      }
    },
    watched: (): readonly Seen[] =>
      seen.map(({ counts, times }) => ({ counts: Float64Array.from(counts), times: Float64Array.from(times) })),
    /** Makes these clients take turns typing, each at `rate` characters per second. Returns when each was due. */
    async type(typers: readonly number[], rate: number, seconds: number): Promise<readonly Due[]> {
      const before = at(typers[0] as number).length()
      const perSecond = rate * typers.length
      const startMs = nowMs()
      const due: Due[] = []
      for (let i = 0; i < perSecond * seconds; i++) {
        const made = startMs + (i * 1000) / perSecond
        // A timer is up to a millisecond late, which would be in all latencies.
        while (nowMs() < made) await (made - nowMs() > 2 ? pause(made - nowMs() - 1) : turn())
        at(typers[i % typers.length] as number).type('x')
        due.push({ made, count: before + i + 1 })
      }
      return due
    },
  }
}
