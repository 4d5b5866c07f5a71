/** The jobs. Each build gets its own PostgreSQL, room server and clients, and the builds take turns. */
import { readFileSync } from 'node:fs'
import pg from 'pg'
import { startPgBouncer } from '../../scripts/servers/pgbouncer'
import { startPostgres } from '../../scripts/servers/postgres'
import { startChild } from '../shared/children'
import { type Figures, medians } from '../shared/figures'
import type { Actions, Work } from './actions'

export interface Job {
  readonly work: Work
  readonly isPooled: boolean
  /** Changes or actions a second, in all rooms together. */
  readonly rates: readonly number[]
}

export const roomCount = 120
export const clientsPerRoom = 3
export const usualRate = 120
export const roundSeconds = 3
export const warmCount = 2400
const warmRate = 400

export const jobs: Readonly<Record<string, Job>> = {
  'changes-direct': { work: 'change', isPooled: false, rates: [usualRate, 1000] },
  'changes-pgbouncer': { work: 'change', isPooled: true, rates: [usualRate] },
  'actions-direct': { work: 'action', isPooled: false, rates: [usualRate] },
  'actions-pgbouncer': { work: 'action', isPooled: true, rates: [usualRate] },
}

/** The costs of one change or action. */
export interface Row {
  readonly job: Job
  readonly rate: number
  readonly earlier: Figures
  readonly now: Figures
}

/** Runs one round, and resolves to the costs of one change or action. */
type Round = (rate: number) => Promise<Figures>
type Stop = () => Promise<unknown>

/** Returns the processor time of a process, or 0 if it has ended. Only Linux has this file. */
function processorMs(pid: number): number {
  try {
    return Number.parseFloat(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1e6
  } catch {
    return 0
  }
}

/** Each transaction that writes takes one id. */
const progress = `SELECT txid_snapshot_xmax(txid_current_snapshot()) AS commits,
  ARRAY(SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()) AS pids`

/** Starts and warms up the processes of one build. Adds the functions that stop them to `stops`. */
async function start({ work, isPooled }: Job, file: string, scale: number, stops: Stop[]): Promise<Round> {
  const postgres = await startPostgres({ isSynced: true })
  stops.push(postgres.stop)
  const bouncer = isPooled ? await startPgBouncer(postgres.nodes[0]?.port ?? 0) : undefined
  if (bouncer) stops.push(bouncer.stop)
  const admin = new pg.Client(postgres.url)
  await admin.connect()
  stops.push(() => admin.end())
  const server = await startChild<Actions>(file, [])
  stops.push(server.end)
  const clients = await startChild<Actions>(file, [])
  stops.push(clients.end)
  const address = (bouncer ?? postgres).nodes[0]?.address
  const url = await server.call('serve', work, `postgres://postgres@${address}/postgres`, isPooled)
  for (let i = 0; i < clientsPerRoom; i++) await clients.call('connect', work, url, roomCount)
  await clients.call('work', warmRate, Math.ceil(warmCount * scale))

  async function totals() {
    const [{ commits, pids }] = (await admin.query(progress)).rows as [{ commits: string; pids: number[] }]
    const times = new Map(pids.map(pid => [pid, processorMs(pid)]))
    return { ...(await server.call('counts')), commits: Number(commits), times }
  }

  return async rate => {
    // As under a steady load, every room has written lately.
    await clients.call('work', rate, roomCount)
    const count = Math.ceil(rate * roundSeconds * scale)
    const before = await totals()
    await clients.call('work', rate, count)
    const after = await totals()
    let postgresMs = 0
    for (const [pid, ms] of after.times) postgresMs += Math.max(0, ms - (before.times.get(pid) ?? 0))
    const counted = ['statements', 'reads', 'commits', 'serverMs'] as const
    const costs = counted.map(name => [name, (after[name] - before[name]) / count])
    return { ...Object.fromEntries(costs), postgresMs: postgresMs / count }
  }
}

export interface Settings {
  /** The bundles of `side.ts`. */
  readonly files: { readonly earlier: string; readonly now: string }
  readonly rounds: number
  readonly scale: number
}

export async function measure(job: Job, { files, rounds, scale }: Settings): Promise<readonly Row[]> {
  const stops: Stop[] = []
  try {
    const earlier = await start(job, files.earlier, scale, stops)
    const run = { earlier, now: await start(job, files.now, scale, stops) }
    const rows: Row[] = []
    for (const rate of job.rates) {
      const found: Record<keyof typeof run, Figures[]> = { earlier: [], now: [] }
      const order: (keyof typeof run)[] = ['earlier', 'now']
      for (let round = 0; round < rounds; round++)
        for (const build of order.reverse()) found[build].push(await run[build](rate))
      rows.push({ job, rate, earlier: medians(found.earlier), now: medians(found.now) })
    }
    return rows
  } finally {
    for (const stop of stops.reverse()) await stop()
  }
}
