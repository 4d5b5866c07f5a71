// `quorumKv` with the `keyPrefix` of each Redis driver, and on a real Redis Cluster.

import { Cluster, Redis } from 'ioredis'
import { memoryBackend, quorumKv, redisBackend } from 'meldkit/quorum'
import { createClient, createClientPool, createCluster } from 'redis'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import { freePorts } from '../../../scripts/servers/ports'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { allKeys, type Backends, never, okValue } from '../../quorum/support/kv'
import { comparesAndSets, copies, listsKeys, scansInPages, survivesEmptying } from '../../quorum/support/kv-contract'

function warnings() {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  return warn.mock.calls
}

const nodeRedisClients = new Map<string, unknown>()

/** Reuses node-redis clients, which take long to create. Disconnecting ends the background work of a test. */
async function connected<Client extends { isOpen: boolean; connect(): Promise<unknown>; destroy(): void }>(
  name: string,
  create: () => Client,
): Promise<Client> {
  const client = (nodeRedisClients.get(name) as Client | undefined) ?? create()
  nodeRedisClients.set(name, client)
  if (client.isOpen) return client
  await client.connect()
  onTestFinished(() => client.destroy())
  return client
}

function closing<Client extends Redis | Cluster>(client: Client): Client {
  onTestFinished(() => client.disconnect())
  return client
}

/** Starts servers for a group of tests, and empties them before each. */
function serversOf(start: () => Promise<readonly ServerGroup[]>) {
  const groups: ServerGroup[] = []
  const urls: string[] = []
  const admins: Redis[] = []
  const flush = () => Promise.all(admins.map(admin => admin.flushall()))
  beforeAll(async () => {
    groups.push(...(await start()))
    urls.push(...groups.flatMap(group => group.nodes.map(node => `redis://${node.address}`)))
    admins.push(...urls.map(url => new Redis(url)))
  })
  beforeEach(flush)
  afterAll(async () => {
    for (const admin of admins) admin.disconnect()
    await Promise.all(groups.map(group => group.stop()))
  })
  return { urls, admins, flush }
}

describe.skipIf(!haveServers('redis'))('a keyPrefix', () => {
  const { urls, admins } = serversOf(async () => [await startRedis(['a', 'b', 'c'])])
  const drivers = {
    client: (url: string, keyPrefix: string) =>
      connected(`${url} ${keyPrefix}`, () => createClient({ url, keyPrefix })),
    bytes: (url: string, text: string) =>
      connected(`bytes ${url} ${text}`, () => createClient({ url, keyPrefix: Buffer.from(text) })),
    pool: (url: string, keyPrefix: string) =>
      connected(`pool ${url} ${keyPrefix}`, () => createClientPool({ url, keyPrefix })),
    ioredis: (url: string, keyPrefix: string) => closing(new Redis(url, { keyPrefix })),
  }
  async function backendsOf(keyPrefix: string, driver: keyof typeof drivers = 'client'): Promise<Backends> {
    const entries = urls.map(async (url, at) => ['abc'[at], redisBackend(await drivers[driver](url, keyPrefix))])
    return Object.fromEntries(await Promise.all(entries))
  }
  const kvOf = async (keyPrefix: string) => quorumKv(await backendsOf(keyPrefix, keyPrefix ? 'client' : 'ioredis'))
  async function filled(keyPrefix: string) {
    const kv = await kvOf(keyPrefix)
    okValue(await kv.repair())
    okValue(await kv.put('k', `of ${keyPrefix}`))
    await expect.poll(() => admins[0]!.get(`${keyPrefix}meldkit:kv:k`)).toContain('"of ')
    return kv
  }

  test.each(['client', 'bytes', 'pool', 'ioredis'] as const)('separates stores on new servers: %s', async driver => {
    const warned = warnings()
    okValue(await quorumKv(await backendsOf('é1:', 'ioredis')).put('other', 1))
    await listsKeys(await backendsOf('é[1]:', driver))
    expect(okValue(await quorumKv(await backendsOf('é[1]:', 'ioredis')).get('a'))).toBeNull()
    expect([await admins[0]!.keys('meldkit:*'), warned]).toEqual([[], []])
  })

  test('is ignored with a warning where data without it exists, also on a replaced server', async () => {
    const warned = warnings()
    await filled('')
    await admins[0]!.flushall()
    const kv = await kvOf('live:')
    expect([await kv.repair(), await kv.get('k')].map(okValue)).toEqual([['a'], 'of '])
    expect(okValue(await allKeys(kv))).toEqual(['k'])
    expect(warned).toEqual(Array(3).fill([expect.stringContaining('ignoring the keyPrefix "live:"')]))
    for (const admin of admins) expect(await admin.keys('live:*')).toEqual([])
  })

  test.each(['running', 'new'])('stays in use when data without it appears later, for a %s client', async kind => {
    const warned = warnings()
    const running = await filled('live:')
    const bare = await filled('')
    await admins[0]!.flushall()
    okValue(await bare.repair())
    expect(okValue(await (kind === 'new' ? await kvOf('live:') : running).repair())).toEqual(['a'])
    expect(await admins[0]!.exists('live:meldkit:kv:k', 'live:meldkit:kv:~prefix')).toBe(2)
    expect([await (await kvOf('live:')).get('k'), await bare.get('k')].map(okValue)).toEqual(['of live:', 'of '])
    expect(warned).toEqual([])
  })

  test.each(['', 'live:'])('is chosen while a server hangs, for data under "%s"', async keyPrefix => {
    warnings()
    await filled(keyPrefix)
    const c = redisBackend({ sendCommand: never, ...{ options: { keyPrefix: 'live:' } } })
    expect(okValue(await allKeys(quorumKv({ ...(await backendsOf('live:')), c })))).toEqual(['k'])
  })

  test('does not hide the old data from the check of a longer list', async () => {
    warnings()
    await quorumKv({ a: redisBackend(admins[0]!) }).put('k', 1)
    expect(await (await kvOf('live:')).get('k')).toMatchObject({ reason: expect.stringContaining('has changed') })
    expect(okValue(await quorumKv({ a: (await backendsOf('live:')).a! }).get('k'))).toBe(1)
  })

  test('takes effect after a copy to another prefix', async () => {
    warnings()
    await quorumKv({ a: redisBackend(admins[0]!) }).get('k')
    const client = await drivers.client(urls[0]!, 'live:')
    await copies({ a: redisBackend(client) }, { a: redisBackend(client, { prefix: 'kv2:' }) })
    expect(await admins[0]!.exists('meldkit:kv:1', 'live:kv2:1')).toBe(2)
  })
})

describe.skipIf(!haveServers('redis'))('a Redis Cluster', () => {
  const busPorts: number[] = []
  const { urls, admins, flush } = serversOf(async () => {
    const groups: ServerGroup[] = []
    for (const name of 'abc') {
      busPorts.push(...(await freePorts(1)))
      groups.push(await startRedis([name], ['cluster-enabled yes', `cluster-port ${busPorts.at(-1)}`]))
    }
    return groups
  })
  beforeAll(async () => {
    for (const [at, admin] of admins.entries()) {
      await admin.call('cluster', 'set-config-epoch', at + 1)
      await admin.call('cluster', 'addslotsrange', at * 5462, Math.min(at * 5462 + 5461, 16_383))
      for (const [other, url] of urls.slice(0, at).entries())
        await admin.call('cluster', 'meet', '127.0.0.1', new URL(url).port, busPorts[other]!)
    }
    for (const admin of admins)
      await vi.waitFor(async () => expect(await admin.call('cluster', 'info')).toContain('state:ok'), 30_000)
  })

  const drivers = {
    ioredis: (keyPrefix: string) => closing(new Cluster([urls[0]!], { keyPrefix })),
    'node-redis': (keyPrefix: string) =>
      connected(keyPrefix, () => createCluster({ rootNodes: [{ url: urls[0]! }], keyPrefix })),
  }

  describe.each(['ioredis', 'node-redis'] as const)('through %s', driver => {
    test.each(['', 'app*:'])('makes a backend that lists all nodes, with the keyPrefix "%s"', async keyPrefix => {
      const a = redisBackend(await drivers[driver](keyPrefix))
      await listsKeys({ a })
      for (const admin of admins) expect((await admin.randomkey())?.startsWith(`${keyPrefix}meldkit:kv:`)).toBe(true)
      await comparesAndSets(a)
      if (keyPrefix !== '') await scansInPages(a, 4000)
    })

    test('is repaired after it was emptied', async () =>
      survivesEmptying([redisBackend(await drivers[driver]('app:')), memoryBackend(), memoryBackend()], flush))

    test('refuses to list while a slot moves', async () => {
      const kv = quorumKv({ a: redisBackend(await drivers[driver]('')) })
      await admins[0]!.call('cluster', 'setslot', 0, 'migrating', String(await admins[1]!.call('cluster', 'myid')))
      const during = await kv.list()
      await admins[0]!.call('cluster', 'setslot', 0, 'stable')
      expect([during, await kv.list()]).toMatchObject([{ reason: expect.stringContaining('moving') }, { kind: 'ok' }])
    })
  })

  test('keeps its data without a keyPrefix in use', async () => {
    const warned = warnings()
    await quorumKv({ a: redisBackend(drivers.ioredis('')) }).put('k', 1)
    expect(okValue(await quorumKv({ a: redisBackend(await drivers['node-redis']('app:')) }).get('k'))).toBe(1)
    expect(warned).toHaveLength(1)
  })
})
