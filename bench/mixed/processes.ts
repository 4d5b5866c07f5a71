/** Starts a database, a server and the load generator, and ends them. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startPostgres } from '../../scripts/servers/postgres'
import type { Run } from '../shared/attempts'
import { type AnyActions, type Child, startChild, withStarted } from '../shared/children'
import type { clientActions } from './clients'
import type { Database } from './peer'
import { mixedPeers } from './peers'
import type { serverActions } from './server'

export interface Busy {
  readonly server: Child<ReturnType<typeof serverActions>>
  readonly clients: Child<ReturnType<typeof clientActions>>
  readonly rooms: number
  /** The server's heap before it had any room. */
  readonly emptyBytes: number
}

/** The number of changes of the warm-up, and of a measurement of costs. */
export const changeCount = 3000

export const changesAt = (scale: number): number => Math.max(100, Math.round(changeCount * scale))

async function withDatabase<R>(peer: string, work: (database: Database) => Promise<R>): Promise<R> {
  if (mixedPeers.find(({ name }) => name === peer)?.database === 'postgres') {
    const postgres = await startPostgres({ isSynced: true })
    return work({ postgres: postgres.url }).finally(postgres.stop)
  }
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-mixed-'))
  return work({ folder }).finally(() => rmSync(folder, { recursive: true, force: true }))
}

/** Runs `work` once all clients are connected and the processes are warm. Then checks that each room converges. */
export function withBusyRooms<R>({ file, peer, scale }: Run, count: number, work: (busy: Busy) => Promise<R>) {
  const names = Array.from({ length: Math.ceil(count * scale) }, (_, i) => `r${i}`)
  const start = (role: string) =>
    startChild<AnyActions>(file, [peer, role], ['--expose-gc', '--max-old-space-size=4000'])
  return withDatabase(peer, database =>
    withStarted([start('mixed-server'), start('mixed-clients')], async (...children) => {
      const [server, clients] = children as unknown as [Busy['server'], Busy['clients']]
      const emptyBytes = await server.call('heapBytes')
      await clients.call('connect', `ws://127.0.0.1:${await server.call('serve', names, database)}`, names)
      await clients.call('work', changesAt(scale))
      const result = await work({ server, clients, rooms: names.length, emptyBytes })
      await clients.call('converged')
      return result
    }),
  )
}
