// `buckets` on real Redis and PostgreSQL servers: each driver, the commands that it sends, and one key in great demand.

import type { Redis } from 'ioredis'
import { eventual, quorum, register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { type BucketBackend, postgresBackend, redisBackend } from 'meldkit/quorum'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import { startPgBouncer } from '../../../scripts/servers/pgbouncer'
import { startPostgres } from '../../../scripts/servers/postgres'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { okValue, upTo } from '../../quorum/support/kv'
import { ioredis, type Named, named, nearest, nodeRedis, patient, pool, storedKeys } from './support/bucket-clients'
import { counters, guarantees, obeysLaws, servesBuckets, settled, tally } from './support/bucket-contract'

const hasRedis = haveServers('redis')
const hasPostgres = haveServers('postgres')
const groups: ServerGroup[] = []
let redis: readonly ServerNode[]
let postgres: ServerNode

async function nodesOf(starting: Promise<ServerGroup>): Promise<readonly ServerNode[]> {
  const group = await starting
  groups.push(group)
  return group.nodes
}

beforeAll(async () => {
  if (hasRedis) redis = await nodesOf(startRedis(['a', 'b', 'c']))
  if (hasPostgres) postgres = (await nodesOf(startPostgres()))[0]!
})
afterAll(() => Promise.all(groups.map(group => group.stop())))

let spaces = 0
const onRedis = (client: Parameters<typeof redisBackend>[0]): BucketBackend =>
  redisBackend(client, { prefix: `space${++spaces}:` })
const onPostgres = (client: Parameters<typeof postgresBackend>[0]): BucketBackend =>
  postgresBackend(client, { table: `space${++spaces}` })

async function servesAlone(backend: BucketBackend): Promise<void> {
  await servesBuckets({ a: backend })
  await obeysLaws(backend)
}

/** Checks the number of commands that the drivers send to three servers. */
async function sendsFewCommands(backends: Named, sent: () => number): Promise<void> {
  async function commandsOf(call: () => Parameters<typeof settled>[0]): Promise<number> {
    const before = sent()
    await settled(call())
    return sent() - before
  }
  const create = () => buckets(counters, backends, patient)
  const shared = create()
  // The first change of a bucket also stores its type.
  await settled(shared.eventual.change('old', count => count.increment()))
  for (const [at, db] of [() => shared, create].entries())
    for (const key of ['old', `new ${at}`]) {
      expect(await commandsOf(() => db().eventual.read(key))).toBe(1)
      expect(await commandsOf(() => db().eventual.change(key, count => count.increment()))).toBe(6)
    }
  await settled(shared.quorum.change('old', count => count.increment()))
  expect(await commandsOf(() => create().quorum.read('old', { level: 'one' }))).toBe(1)
}

/** Lets 100 new instances book one seat, and then increment one counter of each guarantee. */
async function survivesRush(backends: Named): Promise<void> {
  const schema = {
    eventual: eventual(tally),
    quorum: quorum(tally),
    strong: strong(tally),
    seats: strong(register('free')),
  }
  const instance = (at: number) => buckets(schema, nearest(backends, at), { deadline: '30s' })
  const book = (at: number) =>
    instance(at).seats.change('1A', (seat, owner) => {
      if (owner === undefined) seat.set(`guest ${at}`)
      return owner === undefined
    })
  const bookings = await Promise.all(upTo(100).map(book))
  const winners = upTo(100).filter(at => (bookings[at - 1] as { result?: boolean }).result)
  expect(winners).toHaveLength(1)
  expect(bookings.map(okValue)).toEqual(Array(100).fill(`guest ${winners[0]}`))

  for (const name of guarantees) {
    const count = (at: number) =>
      instance(at)[name].change('hot', edit => {
        edit.total.increment()
        edit.ids.at(`${at}`).increment()
      })
    const outcomes = await Promise.all(upTo(100).map(count))
    await Promise.all(outcomes.map(({ done }) => done))
    const { total, ids } = (await settled(instance(0)[name].read('hot')))!
    expect([total, new Set(ids.values())]).toEqual([ids.size, new Set([1])])
    // A key remembers a limited number of changes, so a call that many later ones overtake can be `unknown`.
    const forgotten = { kind: 'unknown', reason: expect.stringContaining('no longer knows') }
    for (const [at, outcome] of outcomes.entries())
      if (outcome.kind === 'ok') expect(ids.get(`${at + 1}`)).toBe(1)
      else expect(outcome).toMatchObject(forgotten)
    expect(outcomes.filter(({ kind }) => kind === 'ok').length).toBeGreaterThan(64)
  }
}

/** Checks that new instances can change keys while the nearest of three servers refuses writes. */
async function avoidsRefusals(backends: Named, whileRefusing: (run: (own: Named) => Promise<void>) => Promise<void>) {
  async function incrementAll(own: Named, key: string): Promise<void> {
    for (const name of guarantees)
      await settled(buckets(counters, own, patient)[name].change(key, count => count.increment()))
  }
  await incrementAll(backends, 'old')
  await whileRefusing(async own => {
    expect(await settled(buckets(counters, own, patient).eventual.read('old'))).toBe(1)
    for (const key of ['old', 'old', 'new']) await incrementAll(own, key)
  })
  const db = buckets(counters, backends, patient)
  okValue(await db.repair())
  for (const name of guarantees)
    expect([await settled(db[name].read('old')), await settled(db[name].read('new'))]).toEqual([3, 1])
}

describe.skipIf(!hasRedis)('on Redis', () => {
  const drivers = {
    ioredis: async (node: ServerNode, protocol: 2 | 3, keyPrefix: string) => ioredis(node, { protocol, keyPrefix }),
    'node-redis': (node: ServerNode, RESP: 2 | 3, keyPrefix: string) => nodeRedis(node, { RESP, keyPrefix }),
  }

  describe.each(['ioredis', 'node-redis'] as const)('through %s', driver => {
    test.each([
      [1, 2, ''],
      [1, 3, 'app*:'],
      [3, 2, 'app*:'],
      [3, 3, ''],
    ] as const)(
      'works on %i of the servers, with RESP%i and the keyPrefix "%s"',
      async (count, protocol, keyPrefix) => {
        const clients = await Promise.all(redis.slice(0, count).map(node => drivers[driver](node, protocol, keyPrefix)))
        const backends = named(clients.map(onRedis))
        await servesBuckets(backends)
        await obeysLaws(backends.a!)
        const stored = await ioredis(redis[count - 1]!).keys(`*space${spaces}:*`)
        expect(new Set(stored.map(key => key.split('space')[0]))).toEqual(new Set([keyPrefix]))
      },
    )

    test('an eventual change sends 6 commands, and a read at level one sends 1', async () => {
      const clients = await Promise.all(redis.map(node => drivers[driver](node, 3, 'app:')))
      const spies = clients.map(client => vi.spyOn(client as Redis, 'sendCommand'))
      await sendsFewCommands(named(clients.map(onRedis)), () => spies.flatMap(spy => spy.mock.calls).length)
    })
  })

  test('works with minimal permissions', async () => {
    const commands = ['get', 'set', 'del', 'scan', 'eval', 'info', 'time'].map(name => `+${name}`)
    await ioredis(redis[0]!).call('acl', 'setuser', 'app', 'on', '>secret', '~meldkit:kv:*', ...commands)
    await servesAlone(redisBackend(ioredis(redis[0]!, { username: 'app', password: 'secret' })))
  })

  test('100 new instances sell a seat once and count exactly, on three servers', () =>
    survivesRush(named(redis.map(node => onRedis(ioredis(node))))))

  test('a counter stays within 1.5 KB after 10,000 changes by new instances in three regions', async () => {
    const backends = named(redis.map(node => onRedis(ioredis(node))))
    const schema = { eventual: counters.eventual }
    for (const at of upTo(10_000))
      await settled(buckets(schema, nearest(backends, at), patient).eventual.change('n', count => count.increment()))
    expect(await settled(buckets(schema, backends, patient).eventual.read('n'))).toBe(10_000)
    for (const backend of Object.values(backends)) {
      expect(await storedKeys(backend, '')).toEqual(['~b/eventual/n', '~buckets', '~generation'])
      expect((await backend.get('~b/eventual/n'))!.length).toBeLessThanOrEqual(1500)
    }
  })

  test.each(['full', 'a replica'])('changes succeed while the nearest server is %s', state => {
    const backends = named(redis.map(node => onRedis(ioredis(node))))
    const admin = ioredis(redis[0]!)
    return avoidsRefusals(backends, async run => {
      // A replica of itself never syncs, so it keeps its data.
      await (state === 'full' ? admin.config('SET', 'maxmemory', 1) : admin.replicaof('127.0.0.1', redis[0]!.port))
      await run(backends).finally(() =>
        Promise.all([admin.config('SET', 'maxmemory', 0), admin.replicaof('NO', 'ONE')]),
      )
    })
  })

  test('a single full server still answers reads, and names the reason when it refuses a change', async () => {
    const admin = ioredis(redis[0]!)
    const db = buckets(counters, { a: onRedis(admin) }, patient)
    await settled(db.strong.change('n', count => count.increment()))
    await admin.config('SET', 'maxmemory', 1)
    const calls = Promise.all([db.strong.change('n', count => count.increment()), db.strong.read('n')])
    const [change, read] = await calls.finally(() => admin.config('SET', 'maxmemory', 0))
    expect([change, read]).toMatchObject([{ reason: expect.stringContaining('OOM') }, { value: 1 }])
    expect(await settled(db.strong.read('n'))).toBe(1)
  })
})

describe.skipIf(!hasPostgres)('on PostgreSQL', () => {
  const serializable = () => pool(postgres, { max: 8, options: '-c default_transaction_isolation=serializable' })

  test('works through a Pool, with any table name', () =>
    servesAlone(postgresBackend(pool(postgres), { table: `My "table's"; $1 $&.é` })))

  test('works through a single Client', async () => {
    const client = new pg.Client(`postgres://postgres@${postgres.address}/postgres`)
    onTestFinished(() => client.end())
    await client.connect()
    await servesAlone(onPostgres(client))
  })

  test.skipIf(!haveServers('pgbouncer'))('works behind PgBouncer in transaction mode', async () => {
    const [bouncer] = await nodesOf(startPgBouncer(postgres.port))
    await servesAlone(onPostgres(pool(bouncer!)))
  })

  test('works if transactions are SERIALIZABLE by default', async () => {
    const backends = { a: onPostgres(serializable()) }
    await servesAlone(backends.a)
    const db = buckets(counters, backends, patient)
    // Even different keys conflict there, because they share the pages of the index.
    await Promise.all(upTo(400).map(at => settled(db.eventual.change(`k${at % 200}`, count => count.increment()))))
    expect(await Promise.all(upTo(200).map(at => settled(db.eventual.read(`k${at - 1}`))))).toEqual(Array(200).fill(2))
  })

  test('repeats a read that SERIALIZABLE has refused', async () => {
    const client = pool(postgres)
    // A real conflict hits about one read in 10,000, so the server raises this one on request.
    const refusal = "DO 'BEGIN RAISE serialization_failure; END'"
    let reads = 0
    const query = (sql: string, values: Uint8Array[]) =>
      sql.startsWith('SELECT') && reads++ % 2 === 0 ? client.query(refusal) : client.query(sql, values)
    const backend = onPostgres({ query })
    const db = buckets(counters, { a: backend }, patient)
    expect(await settled(db.strong.change('n', count => count.increment()))).toBe(1)
    expect(okValue(await db.strong.list()).keys).toEqual(['n'])
    expect(await backend.get('missing')).toBeUndefined()
  })

  test('works with minimal permissions', async () => {
    const admin = pool(postgres)
    await postgresBackend(admin, { table: 'granted' }).get('creates the table')
    await admin.query('CREATE ROLE app LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON granted TO app')
    await servesAlone(postgresBackend(pool(postgres, { user: 'app' }), { table: 'granted' }))
  })

  test('works on three tables, as on three servers', () =>
    servesBuckets(named(upTo(3).map(() => onPostgres(pool(postgres))))))

  test.skipIf(!hasRedis)('works together with two Redis servers', async () =>
    servesBuckets(
      named([onPostgres(pool(postgres)), onRedis(ioredis(redis[0]!)), onRedis(await nodeRedis(redis[1]!))]),
    ),
  )

  test('changes succeed while the nearest server is read-only', () => {
    const backends = named(upTo(3).map(at => postgresBackend(pool(postgres), { table: `refusing${at}` })))
    const readOnly = pool(postgres, { options: '-c default_transaction_read_only=on' })
    return avoidsRefusals(backends, run => run({ ...backends, a: postgresBackend(readOnly, { table: 'refusing1' }) }))
  })

  test('an eventual change sends 6 statements, and a read at level one sends 1', async () => {
    const client = pool(postgres)
    const spy = vi.spyOn(client, 'query')
    await sendsFewCommands(named(upTo(3).map(() => onPostgres(client))), () => spy.mock.calls.length)
  })

  test('100 new instances sell a seat once and count exactly, on one server', () =>
    survivesRush({ a: onPostgres(pool(postgres, { max: 10 })) }))
})
