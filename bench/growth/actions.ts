/** The commands of a measured process, which runs a server or some clients. */
import type { Content } from '../load/peer'
import { usageActions } from '../load/server'
import { nowMs, turn } from '../shared/clock'
import { median } from '../shared/figures'
import { wire } from '../shared/wire'
import type { Copy, Goal, GrowthLibrary, Served } from './peer'

/** The limits on a run of changes before yielding to the event loop. */
const slice = { ms: 5, changes: 100 }

export type GrowthActions = ReturnType<typeof growthActions>

export function growthActions(library: GrowthLibrary) {
  const net = wire()
  const clients: Copy[] = []
  let served: Served
  const first = (): Copy => clients[0] as Copy

  return {
    ...usageActions(net),
    traffic: () => net.traffic(),
    reset: () => net.reset(),

    /** Opens the data in the folder until it shows the goal, and listens; returns the milliseconds that this took. */
    async serve(folder: string | undefined, goal: Goal) {
      const startMs = nowMs()
      served = await library.serve(net.server, folder)
      await shown(served, goal)
      const port = await net.listen(0)
      return { ms: nowMs() - startMs, url: `ws://127.0.0.1:${port}` }
    },
    visit: (times: number, isTyping: boolean) => served.visit(times, isTyping),
    fill: (content: Content) => served.fill(content),
    /** Ends with everything saved. */
    close: () => served.close(),

    /** Connects clients, one after the other, and returns the milliseconds that each took until it showed the goal. */
    async connect(url: string, count: number, goal: Goal) {
      const times: number[] = []
      for (let i = 0; i < count; i++) {
        const startMs = nowMs()
        const client = await library.connect(url)
        clients.push(client)
        await shown(client, goal)
        times.push(nowMs() - startMs)
      }
      return times
    },
    /**
     * Makes real page views, each with its own client and connection, several at a time. One view has happened before.
     */
    async browse(url: string, times: number, isTyping: boolean, together: number) {
      let left = times
      let views = 1
      const visitors = Array.from({ length: together }, async () => {
        while (left-- > 0) {
          const client = await library.connect(url)
          await shown(client, { views, letters: isTyping ? views : 0, rows: 0 })
          client.increment()
          if (isTyping) client.type('x')
          await client.saved()
          await client.close()
          views++
        }
      })
      await Promise.all(visitors)
    },

    count: () => first().count(),
    /** Returns the milliseconds that this took. */
    increment: () => timed(first(), 1),
    untilCount: (views: number) => shown(first(), { views, letters: 0, rows: 0 }),
    /** Changes the counter for so long; returns the milliseconds of a change in the second half of that time. */
    async change(ms: number) {
      const client = first()
      client.onCount(() => {})
      const endMs = nowMs() + ms
      const slices: number[] = []
      while (nowMs() < endMs) {
        slices.push(await timed(client, slice.changes))
        await turn()
      }
      return median(slices.slice(slices.length >> 1))
    },
  }
}

/**
 * Times a change with its listener, which runs in a microtask. Uses the smaller of elapsed and CPU time, to exclude
 * other processes.
 */
async function timed(client: Copy, most: number): Promise<number> {
  const startMs = nowMs()
  const cpu = process.cpuUsage()
  let made = 0
  do {
    client.increment()
    await null
    made++
  } while (made < most && nowMs() < startMs + slice.ms)
  const ms = nowMs() - startMs
  const { user, system } = process.cpuUsage(cpu)
  return Math.min(ms, (user + system) / 1000) / made
}

/** Resolves when the copy has reached the goal. */
function shown(copy: Copy, { views, letters, rows }: Goal): Promise<void> {
  return new Promise(resolve => {
    let isShown = false
    const look = (): void => {
      // The listener stays subscribed, so skip the costly counting afterwards.
      isShown ||= copy.count() >= views && copy.length() >= letters && copy.size() >= rows
      if (isShown) resolve()
    }
    copy.onCount(look)
    if (letters > 0) copy.onText(look)
    if (rows > 0) copy.onRows(look)
    look()
  })
}
