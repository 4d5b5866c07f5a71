// `quorumKv` on real Redis and PostgreSQL servers: each driver, and histories while servers are killed and restarted.

import { PGlite } from '@electric-sql/pglite'
import { Redis } from 'ioredis'
import { verdictText } from 'meldkit/check'
import { type KvBackend, postgresBackend, quorumKv, redisBackend } from 'meldkit/quorum'
import pg from 'pg'
import { createClient } from 'redis'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { startDurableRedis } from '../../../examples/redis/servers'
import type { ServerGroup } from '../../../scripts/servers/group'
import { startPostgres } from '../../../scripts/servers/postgres'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers } from '../../../scripts/servers/programs'
import { type Backends, increment, okValue, routed, seeded, upTo, wait, workload } from '../../quorum/support/kv'
import {
  comparesAndSets,
  copies,
  keepsKeysAndValues,
  listsKeys,
  scansInPages,
  survivesEmptying,
} from '../../quorum/support/kv-contract'

const closing: (() => unknown)[] = []
const ignore = () => {}

afterEach(async () => {
  vi.unstubAllEnvs()
  await Promise.all(closing.splice(0).map(close => close()))
})

const named = (backends: readonly KvBackend[]): Backends =>
  Object.fromEntries(backends.map((backend, at) => ['abc'[at], backend]))

/** Kills each server in turn and then all at once, while clients with their own connections work. */
async function survivesKills(nodes: readonly ServerNode[], connect: (client: number) => Promise<Backends>) {
  const work = workload(seeded(1), ['x', 'y'])
  const counts: number[] = []
  let isOver = false
  const connected = await Promise.all(upTo(3).map(connect))
  const running = connected.flatMap((backends, at) => {
    const kv = quorumKv<string>(backends, { deadline: '1s' })
    const count = async () => {
      for (const counter = quorumKv<number>(backends, { deadline: '1s' }); !isOver; )
        counts.push(await increment(counter, 'n'))
    }
    return [work.run(kv, `p${at}`, () => isOver), work.run(kv, `q${at}`, () => isOver), count()]
  })
  const more = (kind: 'ok' | 'failed', count: number) => {
    const before = work.counts[kind]
    return expect.poll(() => work.counts[kind] - before).toBeGreaterThanOrEqual(count)
  }
  // PostgreSQL does not start until its old processes have noticed the kill.
  const restart = (node: ServerNode) => expect.poll(() => node.start().then(() => 'up', String)).toBe('up')
  try {
    for (const node of nodes) {
      await more('ok', 30)
      await node.kill()
      await more('ok', 30)
      await restart(node)
    }
    await Promise.all(nodes.map(node => node.kill()))
    await more('failed', 6)
    await Promise.all(nodes.map(restart))
    await more('ok', 30)
  } finally {
    isOver = true
  }
  await Promise.all(running)
  console.log(work.counts, `${counts.length} increments`)
  expect(verdictText(work.verdict())).toBe('linearizability: ok')
  expect(counts.sort((a, b) => a - b)).toEqual(upTo(counts.length))
  expect(okValue(await quorumKv(connected[0]!).get('n'))).toBe(counts.length)
}

/** Starts writes without waiting for their outcomes, before, during and after a pause of all servers. */
async function recoversFromPause(backends: Backends, pause: () => Promise<() => unknown>) {
  let sent = 0
  const counted = routed(backends, (send, server) => {
    if (server === 'a') sent++
    return send()
  })
  const kv = quorumKv<number>(counted, { deadline: '1s' })
  okValue(await kv.put('first', 0, { deadline: '30s' }))
  const calls: Promise<unknown>[] = []
  const written: number[] = []
  const refused: number[] = []
  async function write(number: number) {
    const outcome = await kv.put(`order${number}`, number)
    if (outcome.kind === 'ok') written.push(number)
    if (outcome.kind === 'failed' && outcome.reason.includes('overloaded')) refused.push(number)
  }
  async function offerUntil(isDone: () => boolean) {
    for (; !isDone(); await wait(10)) {
      expect(calls.length).toBeLessThan(30_000)
      for (const _ of upTo(10)) calls.push(write(calls.length))
    }
  }

  await offerUntil(() => written.length >= 20)
  const resume = await pause()
  try {
    const before = { sent, calls: calls.length, refused: refused.length }
    await offerUntil(() => refused.length >= before.refused + 100 && calls.length >= before.calls + 1200)
    // Without a limit, every write would send two requests.
    expect(sent - before.sent).toBeLessThan(2 * (calls.length - before.calls))
  } finally {
    await resume()
  }
  const resumedAt = calls.length
  await offerUntil(() => written.filter(number => number >= resumedAt).length >= 100)
  await Promise.all(calls)
  const read = async (number: number) => okValue(await kv.get(`order${number}`, { deadline: '30s' }))
  expect(await Promise.all(written.slice(-100).map(read))).toEqual(written.slice(-100))
  expect(new Set(await Promise.all(refused.slice(0, 200).map(read)))).toEqual(new Set([undefined]))
}

describe.skipIf(!haveServers('redis'))('on Redis', () => {
  let group: ServerGroup
  beforeAll(async () => {
    group = await startDurableRedis(3)
  })
  afterAll(() => group.stop())

  function ioredis({ address }: ServerNode) {
    const client = new Redis(`redis://${address}`, { retryStrategy: () => 20 }).on('error', ignore)
    closing.push(() => client.disconnect())
    return client
  }

  async function nodeRedis({ address }: ServerNode) {
    const client = createClient({ url: `redis://${address}`, socket: { reconnectStrategy: 20 } }).on('error', ignore)
    closing.push(() => client.destroy())
    return client.connect()
  }

  test.each([
    ['ioredis', ioredis],
    ['node-redis', nodeRedis],
  ])('%s makes a backend', async (prefix, connect) => {
    const backends = await Promise.all(group.nodes.map(async node => redisBackend(await connect(node), { prefix })))
    await comparesAndSets(backends[0]!)
    await keepsKeysAndValues(named(backends))
  })

  test('a key of another type is reported and left alone', async () => {
    const clients = group.nodes.map(ioredis)
    for (const client of clients) await client.rpush('meldkit:kv:list', 'theirs')
    const outcome = await quorumKv(named(clients.map(client => redisBackend(client)))).put('list', 1)
    expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringContaining('WRONGTYPE') })
    for (const client of clients) expect(await client.lrange('meldkit:kv:list', 0, -1)).toEqual(['theirs'])
  })

  test('a write survives FLUSHALL on one of its two servers', async () => {
    const clients = group.nodes.map(ioredis)
    const backends = clients.map(client => redisBackend(client, { prefix: 'flushed:' }))
    await survivesEmptying(backends, () => clients[0]!.flushall())
  })

  test('the example of the guide runs, with one server frozen', async () => {
    for (const [at, { address }] of group.nodes.entries()) vi.stubEnv(`REDIS_${'ABC'[at]}`, `redis://${address}`)
    group.nodes[0]!.pause()
    closing.push(group.nodes[0]!.resume)
    const { door } = await import('../../../examples/quorum-servers/redis')
    expect(door).toMatchObject({ kind: 'ok', value: 'open' })
  })

  test('writes recover from a pause while the load continues', () =>
    recoversFromPause(named(group.nodes.map(node => redisBackend(ioredis(node), { prefix: 'paused:' }))), async () => {
      for (const node of group.nodes) node.pause()
      return () => group.nodes.map(node => node.resume())
    }))

  test('histories are linearizable and a counter is exact while servers are killed', () =>
    survivesKills(group.nodes, async client => {
      const clients = await Promise.all(group.nodes.map(async node => (client === 1 ? nodeRedis(node) : ioredis(node))))
      return named(clients.map(each => redisBackend(each)))
    }))
})

describe.skipIf(!haveServers('postgres'))('on PostgreSQL', () => {
  let servers: Awaited<ReturnType<typeof startPostgres>>[]
  beforeAll(async () => {
    servers = await Promise.all(upTo(3).map(() => startPostgres()))
  })
  afterAll(() => Promise.all(servers.map(server => server.stop())))

  function poolOf({ url }: { readonly url: string }, more: pg.PoolConfig = {}) {
    const pool = new pg.Pool({ connectionString: url, max: 4, ...more }).on('error', ignore)
    closing.push(() => pool.end())
    return pool
  }

  test('a Pool, a Client and PGlite make backends, with any table name', async () => {
    const pool = poolOf(servers[0]!, { options: '-c default_transaction_isolation=serializable' })
    // PGlite blocks the event loop while it starts, so it must be ready before any deadline runs.
    const [client, lite] = [new pg.Client(servers[1]!.url), await PGlite.create()]
    closing.push(
      () => client.end(),
      () => lite.close(),
    )
    await client.connect()
    for (const each of [pool, client, lite]) {
      const backend = postgresBackend(each, { table: 'My "table"; $1.é' })
      await comparesAndSets(backend)
      await keepsKeysAndValues({ backend })
      await listsKeys({ backend: postgresBackend(each, { table: 'listed' }) })
    }
  })

  test('a scan has pages', () => scansInPages(postgresBackend(poolOf(servers[0]!), { table: 'paged' }), 1100))

  test('the copy of the guide goes from one server to three, after the edited list was refused', async () => {
    const on = (table: string, count: number) =>
      named(servers.slice(0, count).map(server => postgresBackend(poolOf(server), { table })))
    okValue(await quorumKv(on('before', 1)).get('1'))
    expect(await quorumKv(on('before', 3)).get('1')).toMatchObject({ reason: expect.stringContaining('has changed') })
    await copies(on('before', 1), on('after', 3))
  })

  test('many sessions create one table at once', async () => {
    const pool = poolOf(servers[0]!, { max: 8 })
    for (const round of upTo(8)) {
      const swaps = upTo(8).map(() => postgresBackend(pool, { table: `t${round}` }).compareAndSet('k', undefined, 'v'))
      expect((await Promise.all(swaps)).filter(Boolean)).toHaveLength(1)
    }
  })

  test('a write survives DROP TABLE on one of its two servers', async () => {
    const pools = servers.map(server => poolOf(server))
    const backends = pools.map(pool => postgresBackend(pool, { table: 'dropped' }))
    await survivesEmptying(backends, () => pools[0]!.query('DROP TABLE dropped'))
  })

  test('writes recover from a pause while the load continues', async () => {
    const backends = servers.map(server => postgresBackend(poolOf(server), { table: 'paused' }))
    await Promise.all(backends.map(backend => backend.get('creates the table')))
    // A signal would stop only the main process, and not the sessions.
    await recoversFromPause(named(backends), async () => {
      const locks = servers.map(server => poolOf(server, { max: 1, idleTimeoutMillis: 0 }))
      await Promise.all(locks.map(lock => lock.query('BEGIN; LOCK TABLE paused')))
      return () => Promise.all(locks.map(lock => lock.query('COMMIT')))
    })
  })

  test('the example of the guide runs', async () => {
    for (const [at, { url }] of servers.entries()) vi.stubEnv(`PG_${'ABC'[at]}`, url)
    const { door } = await import('../../../examples/quorum-servers/postgres')
    expect(door).toMatchObject({ kind: 'ok', value: 'open' })
  })

  test('histories are linearizable and a counter is exact while servers are killed', () =>
    survivesKills(
      servers.flatMap(server => server.nodes),
      async () => named(servers.map(server => postgresBackend(poolOf(server)))),
    ))
})
