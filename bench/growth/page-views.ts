/** Measures an application after many page views. */
import { restMs } from '../load/processes'
import { pause } from '../shared/clock'
import { type Figures, median, medians } from '../shared/figures'
import type { Goal } from './peer'
import {
  fillFolder,
  folderBytes,
  type GrowthRun,
  isLong,
  type Process,
  samples,
  startTimes,
  withFolder,
  withProcesses,
} from './processes'
import { type Found, inSteps, type Step } from './steps'

/** The idle clients wait for two heartbeat intervals. */
const idle = { clients: 10, ms: 30_000 }
const changingMs = 1_000
/** The number of concurrent visitors. */
const together = 10

/**
 * A server after so many page views and its clients; with `isTyping` each visitor has also typed a letter into a text.
 */
export const pageViews =
  (size: number, isTyping: boolean) =>
  (run: GrowthRun): Promise<Figures> =>
    withFolder(folder =>
      inSteps(async (step, found) => {
        const views = Math.max(2, Math.round(size * run.scale))
        const goal: Goal = { views, letters: isTyping ? views : 0, rows: 0 }
        await step('made', makeViews(run, folder, goal))
        found.start = median(await startTimes(run, step, folder, goal))
        await withProcesses(run, 1 + samples, async (server, ...clients) => {
          const before = await server.call('heapBytes')
          const { url } = await step('start', server.call('serve', folder, goal))
          found.serverHeap = (await server.call('heapBytes')) - before
          found.disk = folderBytes(folder)
          const all: All = { server, clients, url }
          await firstSyncs(all, goal, step, found)
          if (isTyping) return
          await changes(all, step, found)
          await run.meet?.()
          await atRest(all, idle.ms * run.scale, step, found)
        })
      }),
    )

function makeViews(run: GrowthRun, folder: string, { views, letters }: Goal): Promise<void> {
  const isTyping = letters > 0
  return fillFolder(run, folder, async (server, url) => {
    await server.call('visit', run.isReal ? 1 : views, isTyping)
    if (run.isReal) await withProcesses(run, 1, visitors => visitors.call('browse', url, views - 1, isTyping, together))
  })
}

interface All {
  readonly server: Process
  readonly clients: readonly Process[]
  readonly url: string
}

/** Clients without data: the first in each process, then more in the last process, which is warm by then, and ends. */
async function firstSyncs({ server, clients, url }: All, goal: Goal, step: Step, found: Found): Promise<void> {
  const all: Figures[] = []
  // Without a text, the next step needs two clients.
  const least = goal.letters > 0 ? 1 : 2
  for (const client of clients) {
    if (all.length >= least && all.some(({ sync = 0 }) => isLong(sync))) return
    const before = await client.call('heapBytes')
    await server.call('reset')
    const [sync] = await step('sync', client.call('connect', url, 1, goal))
    await pause(restMs)
    const syncBytes = await bytesOf(server)
    all.push({ sync, syncBytes, clientHeap: (await client.call('heapBytes')) - before })
    Object.assign(found, medians(all))
  }
  const last = clients.at(-1) as Process
  found.syncWarm = median(await step('syncWarm', last.call('connect', url, samples, goal)))
  await last.end()
  await pause(restMs)
}

/** Measures a change between two clients: its bytes, and its author's time. */
async function changes({ server, clients }: All, step: Step, found: Found): Promise<void> {
  const [writer, reader] = clients as readonly [Process, Process]
  const arrived = async (id: string, from: Process, to: Process) =>
    step(id, to.call('untilCount', await from.call('count')))
  const increment = async (id: string, from: Process, to: Process) => {
    await server.call('reset')
    const ms = await from.call('increment')
    await arrived(id, from, to)
    await pause(restMs)
    return { ms, bytes: await bytesOf(server) }
  }
  const first = medians([await increment('firstBytes', reader, writer), await increment('firstBytes', writer, reader)])
  Object.assign(found, { firstChange: first.ms, firstBytes: first.bytes })
  const next: Figures[] = []
  while (next.length < samples) next.push(await increment('changeBytes', writer, reader))
  found.changeBytes = medians(next).bytes
  found.change = await step('change', writer.call('change', changingMs))
  await arrived('idle', writer, reader)
}

/** Measures the bytes per second of an idle connection, in the busier direction. */
async function atRest({ server, clients, url }: All, ms: number, step: Step, found: Found): Promise<void> {
  const [writer, reader] = clients as readonly [Process, Process]
  const views = await writer.call('count')
  await step('idle', reader.call('connect', url, idle.clients - 2, { views, letters: 0, rows: 0 }))
  await pause(2 * restMs)
  await server.call('reset')
  await pause(ms)
  const { received, sent } = await server.call('traffic')
  found.idle = (Math.max(received, sent) / idle.clients / ms) * 1000
}

async function bytesOf(server: Process): Promise<number> {
  const { received, sent } = await server.call('traffic')
  return received + sent
}
