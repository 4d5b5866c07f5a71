/** Two jobs on much data, which do not depend on page views. */
import { restMs } from '../load/processes'
import { pause } from '../shared/clock'
import { type Figures, median } from '../shared/figures'
import type { Goal } from './peer'
import { fillFolder, type GrowthRun, nothing, startTimes, withFolder, withProcesses } from './processes'
import { inSteps } from './steps'

const readerCount = 10

/** Ten clients read a text of five million letters at once, each in a process of its own. */
export const readers = (run: GrowthRun): Promise<Figures> =>
  inSteps((step, found) =>
    withProcesses(run, 1 + readerCount, async (server, ...clients) => {
      const goal: Goal = { ...nothing, letters: Math.round(5_000_000 * run.scale) }
      const { url } = await server.call('serve', undefined, nothing)
      await step('made', server.call('fill', goal))
      await pause(restMs)
      await Promise.all([server, ...clients].map(process => process.call('watch')))
      const times = await step('read', Promise.all(clients.map(client => client.call('connect', url, 1, goal))))
      found.read = Math.max(...times.flat())
      await pause(restMs)
      found.serverBlock = await server.call('blockMs')
      found.readerBlock = Math.max(...(await Promise.all(clients.map(client => client.call('blockMs')))))
    }),
  )

/** A server starts with a map of a million entries on its disk. */
export const map = (run: GrowthRun): Promise<Figures> =>
  withFolder(folder =>
    inSteps(async (step, found) => {
      const goal: Goal = { ...nothing, rows: Math.round(1_000_000 * run.scale) }
      await step(
        'made',
        fillFolder(run, folder, server => server.call('fill', goal)),
      )
      found.start = median(await startTimes(run, step, folder, goal))
    }),
  )
