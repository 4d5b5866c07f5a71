// PgBouncer in transaction mode, in front of a PostgreSQL server.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import { ownerOf } from './postgres'
import { program } from './programs'

/** Starts a PgBouncer with two server connections, which it uses in turn. */
export function startPgBouncer(serverPort: number): Promise<ServerGroup> {
  return startGroup<ServerGroup>('pgbouncer', async pen => {
    const [port = 0] = await freePorts(1)
    const folder = join(pen.folder, 'data')
    mkdirSync(folder)
    const [config, log] = [join(folder, 'pgbouncer.ini'), join(folder, 'log')]
    const lines = [
      ...['[databases]', `postgres = host=127.0.0.1 port=${serverPort} user=postgres`],
      ...['[pgbouncer]', 'listen_addr = 127.0.0.1', `listen_port = ${port}`, 'unix_socket_dir =', 'auth_type = any'],
      ...['pool_mode = transaction', 'default_pool_size = 2', 'server_round_robin = 1', `logfile = ${log}`],
    ]
    writeFileSync(config, `${lines.join('\n')}\n`)
    const node = pen.add({
      name: 'pgbouncer',
      address: `127.0.0.1:${port}`,
      // Like PostgreSQL, it refuses to run as root.
      command: [...ownerOf(folder), program('pgbouncer'), config] as unknown as [string, ...string[]],
      isReady: async pid => readFileSync(log, 'utf8').includes(`[${pid}] LOG process up`),
    })
    return { nodes: [node] }
  })
}
