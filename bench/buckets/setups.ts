/** The servers of the benchmark, their clients, and the code that a user would write without Meldkit. */
import { Redis } from 'ioredis'
import { type BucketBackend, postgresBackend, redisBackend } from 'meldkit/quorum'
import pg from 'pg'
import { startPostgres } from '../../scripts/servers/postgres'
import { startRedis } from '../../scripts/servers/redis'

export type Backends = Readonly<Record<string, BucketBackend>>

/** Plain keys on the first server. */
export interface Bare {
  readonly get: (key: string) => Promise<string>
  readonly set: (key: string, text: string) => Promise<unknown>
  readonly compareAndSet: (key: string, expected: string, next: string) => Promise<boolean>
}

export interface Setup {
  readonly version: string
  readonly bare: Bare
  /** Returns a backend for each server, under its own prefix or table. */
  readonly backendsOf: (space: string) => Backends
  /** Returns the number of commands or statements that the clients have sent. */
  readonly requests: () => number
  /** Resolves to the bytes of a key's text on the first server, and of all that the server keeps for the key. */
  readonly bytesOf: (space: string, key: string) => Promise<readonly [text: number, total: number]>
  /** Removes all keys of one space from the first server. */
  readonly empty: (space: string) => Promise<unknown>
  readonly stop: () => Promise<unknown>
}

export const connections = 8
/** The space of the plain keys. */
export const bareSpace = 'bare'

const named = <Client>(clients: readonly Client[], backendOf: (client: Client) => BucketBackend): Backends =>
  Object.fromEntries(clients.map((client, at) => ['abc'[at], backendOf(client)]))

/** Counts the calls of a method through which the clients send everything. */
function counted<Client extends object>(clients: readonly Client[], method: keyof Client): () => number {
  let count = 0
  for (const client of clients) {
    const send = client[method] as (...args: unknown[]) => unknown
    Reflect.set(client, method, (...args: unknown[]) => {
      count++
      return send.apply(client, args)
    })
  }
  return () => count
}

const swapScript = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1`

export async function onRedis(count: number): Promise<Setup> {
  const group = await startRedis([...'abc'.slice(0, count)])
  const clients = group.nodes.map(({ address }) => new Redis(`redis://${address}`))
  const first = clients[0] as Redis
  const swap = String(await first.script('LOAD', swapScript))
  return {
    version: /redis_version:(\S+)/.exec(await first.info('server'))?.[1] ?? '',
    bare: {
      get: key => first.get(`${bareSpace}:${key}`) as Promise<string>,
      set: (key, text) => first.set(`${bareSpace}:${key}`, text),
      compareAndSet: async (key, expected, next) =>
        (await first.evalsha(swap, 1, `${bareSpace}:${key}`, expected, next)) === 1,
    },
    backendsOf: space => named(clients, client => redisBackend(client, { prefix: `${space}:` })),
    requests: counted(clients, 'sendCommand'),
    bytesOf: async (space, key) => [
      await first.strlen(`${space}:${key}`),
      Number(await first.memory('USAGE', `${space}:${key}`)),
    ],
    empty: async space => first.del(await first.keys(`${space}:*`)),
    stop() {
      for (const client of clients) client.disconnect()
      return group.stop()
    },
  }
}

export async function onPostgres(count: number): Promise<Setup> {
  const servers = await Promise.all(Array.from({ length: count }, () => startPostgres()))
  const pools = servers.map(({ url }) => new pg.Pool({ connectionString: url, max: connections, idleTimeoutMillis: 0 }))
  // A pool resolves `end` before its connections have closed, so they may still see the server stop.
  for (const pool of pools) pool.on('error', () => {})
  const first = pools[0] as pg.Pool
  await first.query(`CREATE TABLE ${bareSpace} (key text PRIMARY KEY, record text NOT NULL)`)
  const select = `SELECT record FROM ${bareSpace} WHERE key = $1`
  const upsert = `INSERT INTO ${bareSpace} VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET record = $2`
  const update = `UPDATE ${bareSpace} SET record = $3 WHERE key = $1 AND record = $2`
  return {
    version: (await first.query('SHOW server_version')).rows[0].server_version.split(' ')[0],
    bare: {
      get: async key => (await first.query(select, [key])).rows[0].record,
      set: (key, text) => first.query(upsert, [key, text]),
      compareAndSet: async (key, expected, next) => (await first.query(update, [key, expected, next])).rowCount === 1,
    },
    backendsOf: table => named(pools, pool => postgresBackend(pool, { table })),
    requests: counted(pools, 'query'),
    async bytesOf(table, key) {
      const sql = `SELECT octet_length(record) AS text, pg_column_size(t.*) AS total FROM ${table} t WHERE key = $1`
      const [row] = (await first.query(sql, [key])).rows
      return [row.text, row.total]
    },
    empty: table => first.query(`TRUNCATE ${table}`),
    async stop() {
      await Promise.all(pools.map(pool => pool.end()))
      await Promise.all(servers.map(server => server.stop()))
    },
  }
}
