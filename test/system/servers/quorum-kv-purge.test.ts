// `purge` on real Redis and PostgreSQL servers, beside the clients of earlier releases.

import { Redis } from 'ioredis'
import { postgresBackend, redisBackend } from 'meldkit/quorum'
import pg from 'pg'
import { createClient } from 'redis'
import { onTestFinished, test } from 'vitest'
import { startDurableRedis } from '../../../examples/redis/servers'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import type { Servers } from '../../quorum/support/purge-servers'
import { purgesDeletedKeys } from './support/purge-contract'

const ignore = () => {}

test.skipIf(!haveServers('redis'))('purge removes deleted keys from Redis, with both drivers', async () => {
  const group = await startDurableRedis(3)
  onTestFinished(() => group.stop())
  const [first, second, third] = group.nodes.map(({ address }) => `redis://${address}`)
  const [a, b] = [new Redis(first!).on('error', ignore), new Redis(second!, { keyPrefix: 'app:' }).on('error', ignore)]
  const c = await createClient({ url: third! }).on('error', ignore).connect()
  onTestFinished(() => {
    a.disconnect()
    b.disconnect()
    c.destroy()
  })
  await purgesDeletedKeys({ a: redisBackend(a), b: redisBackend(b), c: redisBackend(c) }, () => a.flushall())
})

test.skipIf(!haveServers('postgres'))('purge removes deleted keys from PostgreSQL', async () => {
  const server = await startPostgres()
  onTestFinished(() => server.stop())
  const pool = new pg.Pool({ connectionString: server.url }).on('error', ignore)
  onTestFinished(() => pool.end())
  const servers: Servers = {
    a: postgresBackend(pool, { table: 'a' }),
    b: postgresBackend(pool, { table: 'b' }),
    c: postgresBackend(pool, { table: 'c' }),
  }
  await purgesDeletedKeys(servers, () => pool.query('DROP TABLE a'))
})
