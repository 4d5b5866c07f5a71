/** The two measurements. `scale` shortens their times. */
import { randomUUID } from 'node:crypto'
import pg from 'pg'
import { startPostgres } from '../../scripts/servers/postgres'
import { type Child, startChild, withStarted } from '../shared/children'
import { nowMs } from '../shared/clock'
import { type Actions, clientsPerRoom } from './actions'
import { startNginx } from './nginx'
import { deadlineMs, type Rates } from './open-loop'
import { type SystemName, systems } from './systems'

export interface OverloadRow extends Rates {
  readonly system: SystemName
  readonly capacity: number
  /** The planned load, as a multiple of the capacity. */
  readonly load: number
}

/** Times are processor time in microseconds, divided by the changes of all rooms. */
export interface ProcessesRow {
  readonly processes: number
  readonly isRouted: boolean
  readonly changes: number
  readonly totalUs: number
  /** The part of the total that the main threads took. It is NaN if the system does not report it. */
  readonly mainUs: number
  readonly busiestUs: number
  readonly busiestRooms: number
}

export const loads = [0.5, 1, 2, 5, 10]
export const fillMs = 1.5 * deadlineMs
export const countedMs = 3000

export const processCounts = [1, 2, 4, 8]
export const roomCount = 120
export const changesPerSecond = 120
export const warmMs = 60_000
export const editMs = 8000

const startSide = () => startChild<Actions>(process.argv[1] as string, ['--side'])

function logged<Row>(row: Row): Row {
  console.error(JSON.stringify(row))
  return row
}

export async function overload(scale: number, names = Object.keys(systems)): Promise<readonly OverloadRow[]> {
  const servers = await Promise.all([1, 2, 3].map(() => startPostgres({ isSynced: true })))
  const postgres = servers.map(({ url }) => url)
  const rows: OverloadRow[] = []
  try {
    for (const system of names as SystemName[])
      await withStarted([startSide(), startSide()], async (server, clients) => {
        const shop = system === 'tickets' ? await server.call('serveShop', postgres[0] as string) : ''
        const addresses = { postgres, shop }
        const capacity = await clients.call('capacity', system, addresses, countedMs * scale)
        if (capacity === 0) throw new Error(`${system}: no call has succeeded.`)
        for (const load of loads) {
          const rates = await clients.call('offer', system, addresses, load * capacity, fillMs, countedMs * scale)
          rows.push(logged({ system, capacity, load, ...rates }))
        }
      })
    return rows
  } finally {
    await Promise.all(servers.map(server => server.stop()))
  }
}

type Side = Child<Actions>

/** All rows use the same processes. New ones would mostly measure V8's compiler, and eight of them eight times. */
export async function processes(scale: number): Promise<readonly ProcessesRow[]> {
  const postgres = await startPostgres({ isSynced: true })
  const starting = Array.from({ length: Math.max(...processCounts) + 1 }, startSide)
  return withStarted(starting, async (clients, ...all) => {
    const rows: ProcessesRow[] = []
    await inCluster(postgres.url, { clients, servers: all, isRouted: false }, async () => {
      const endMs = nowMs() + warmMs * scale
      while (nowMs() < endMs) await clients.call('edit', 10 * roomCount, 100)
    })
    for (const count of processCounts)
      for (const isRouted of count === 1 ? [true] : [true, false]) {
        // The processes take turns, so that none gets much warmer than the rest.
        const servers = all.splice(0, count)
        all.push(...servers)
        const cluster = { clients, servers, isRouted }
        rows.push(logged(await inCluster(postgres.url, cluster, () => measure(cluster, scale))))
      }
    return rows
  }).finally(postgres.stop)
}

interface Cluster {
  readonly clients: Side
  readonly servers: readonly Side[]
  readonly isRouted: boolean
}

/** Runs `work` while the clients are connected to new servers, which have an empty database. */
async function inCluster<T>(
  postgres: string,
  { clients, servers, isRouted }: Cluster,
  work: () => Promise<T>,
): Promise<T> {
  const database = randomUUID()
  const admin = new pg.Pool({ connectionString: postgres })
  await admin.query(`CREATE DATABASE "${database}"`).finally(() => admin.end())
  const url = new URL(database, postgres).href
  const proxy = await startNginx(await Promise.all(servers.map(server => server.call('serveBoards', url))), isRouted)
  try {
    await clients.call('join', `ws://${proxy.nodes[0]?.address}/rooms`, roomCount)
    const result = await work()
    await clients.call('leave')
    await Promise.all(servers.map(server => server.call('stopServing')))
    return result
  } finally {
    await proxy.stop()
  }
}

async function measure({ clients, servers, isRouted }: Cluster, scale: number): Promise<ProcessesRow> {
  const usage = () => Promise.all(servers.map(server => server.call('usage')))
  // The first change of each client costs more.
  await clients.call('edit', roomCount, 1000 * clientsPerRoom * scale)
  const before = await usage()
  const changes = await clients.call('edit', changesPerSecond, editMs * scale)
  const after = await usage()
  if (after.some(({ takeovers }) => takeovers > 0)) throw new Error('Rooms have moved. The machine is too busy.')
  const times = after.map(({ cpuUs }, i) => Math.round((cpuUs - (before[i]?.cpuUs as number)) / changes))
  const busiestUs = Math.max(...times)
  const totalUs = times.reduce((sum, time) => sum + time)
  const mainUs = Math.round(
    after.reduce((sum, each, i) => sum + each.mainUs - (before[i]?.mainUs as number), 0) / changes,
  )
  const busiestRooms = after[times.indexOf(busiestUs)]?.rooms as number
  return { processes: servers.length, isRouted, changes, totalUs, mainUs, busiestUs, busiestRooms }
}
