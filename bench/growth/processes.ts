/** The processes and folders of a job. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Run } from '../shared/attempts'
import { type AnyActions, type Child, startChild, withStarted } from '../shared/children'
import type { GrowthActions } from './actions'
import type { Goal } from './peer'
import { limited, type Step } from './steps'

export interface GrowthRun extends Run {
  /** The timeout of a step. */
  readonly limitMs: number
  /** Makes the page views by clients over WebSockets. */
  readonly isReal: boolean
}

export type Process = Child<GrowthActions>

/** How often times are measured. */
export const samples = 3
/** A step that takes over 5 s is measured only once. */
export const isLong = (ms: number): boolean => ms > 5_000

export const nothing: Goal = { views: 0, letters: 0, rows: 0 }

/** Runs `work` with so many new processes, and ends them. */
export function withProcesses<R, Actions extends AnyActions = GrowthActions>(
  { file, peer, limitMs }: Pick<GrowthRun, 'file' | 'peer' | 'limitMs'>,
  count: number,
  work: (...processes: Child<Actions>[]) => Promise<R>,
): Promise<R> {
  const nodeArgs = ['--expose-gc', '--max-old-space-size=6000']
  const starting = Array.from({ length: count }, async () =>
    limited(await startChild<Actions>(file, [peer], nodeArgs), limitMs),
  )
  return withStarted(starting, work)
}

/** Runs `work` with a new folder, and removes it. */
export async function withFolder<R>(work: (folder: string) => Promise<R>): Promise<R> {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-growth-'))
  try {
    return await work(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

export const folderBytes = (folder: string): number =>
  readdirSync(folder).reduce((sum, file) => sum + statSync(join(folder, file)).size, 0)

/** Runs a server that fills a folder and exits. */
export const fillFolder = (
  run: GrowthRun,
  folder: string,
  fill: (server: Process, url: string) => Promise<unknown>,
): Promise<void> =>
  withProcesses(run, 1, async server => {
    const { url } = await server.call('serve', folder, nothing)
    await fill(server, url)
    await server.call('close')
  })

/** The milliseconds of some starts, each in a new process. */
export async function startTimes(run: GrowthRun, step: Step, folder: string, goal: Goal): Promise<readonly number[]> {
  const times: number[] = []
  while (times.length < samples && !times.some(isLong))
    await withProcesses(run, 1, async server => {
      times.push((await step('start', server.call('serve', folder, goal))).ms)
      await server.call('close')
    })
  return times
}
