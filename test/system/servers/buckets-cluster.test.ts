// `buckets` and `purge` on a real Redis Cluster of three nodes, through both drivers.

import { Cluster, Redis } from 'ioredis'
import { buckets } from 'meldkit/buckets'
import { type BucketBackend, memoryBackend, redisBackend } from 'meldkit/quorum'
import { createCluster } from 'redis'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import { freePorts } from '../../../scripts/servers/ports'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { okValue, upTo } from '../../quorum/support/kv'
import { ignore, named, patient } from './support/bucket-clients'
import { counters, detectsLoss, obeysLaws, servesBuckets, settled } from './support/bucket-contract'
import { purgesDeletedKeys } from './support/purge-contract'

describe.skipIf(!haveServers('redis'))('a Redis Cluster', () => {
  const groups: ServerGroup[] = []
  const admins: Redis[] = []
  const nodeAt = (at: number) => groups[at]!.nodes[0]!

  async function healthy(): Promise<void> {
    for (const admin of admins)
      await vi.waitFor(async () => expect(await admin.call('cluster', 'info')).toContain('state:ok'), 30_000)
  }

  beforeAll(async () => {
    const busPorts: number[] = []
    for (const [at, name] of [...'abc'].entries()) {
      busPorts.push(...(await freePorts(1)))
      groups.push(await startRedis([name], ['cluster-enabled yes', `cluster-port ${busPorts[at]}`]))
      const admin = new Redis(`redis://${nodeAt(at).address}`, { retryStrategy: () => 20, maxRetriesPerRequest: null })
      admins.push(admin.on('error', ignore))
      await admin.call('cluster', 'set-config-epoch', at + 1)
      await admin.call('cluster', 'addslotsrange', at * 5462, Math.min(at * 5462 + 5461, 16_383))
      for (let other = 0; other < at; other++)
        await admin.call('cluster', 'meet', '127.0.0.1', nodeAt(other).port, busPorts[other]!)
    }
    await healthy()
  })
  beforeEach(() => Promise.all(admins.map(admin => admin.flushall())))
  afterAll(async () => {
    for (const admin of admins) admin.disconnect()
    await Promise.all(groups.map(group => group.stop()))
  })

  const drivers = {
    async ioredis(keyPrefix = ''): Promise<BucketBackend> {
      const client = new Cluster([`redis://${nodeAt(0).address}`], { keyPrefix }).on('error', ignore)
      onTestFinished(() => client.disconnect())
      return redisBackend(client)
    },
    async 'node-redis'(keyPrefix = ''): Promise<BucketBackend> {
      const client = createCluster({ rootNodes: [{ url: `redis://${nodeAt(0).address}` }], keyPrefix })
      onTestFinished(() => client.destroy())
      return redisBackend(await client.on('error', ignore).connect())
    },
  }

  /** Resolves to the index of the node that holds a key. */
  async function ownerOf(key: string): Promise<number> {
    const found = await Promise.all(admins.map(admin => admin.exists(`meldkit:kv:${key}`).catch(() => 0)))
    return found.indexOf(1)
  }

  /** Moves the slot of a key to the next node, as `redis-cli --cluster reshard` does. Runs `check` after each step. */
  async function moveSlot(key: string, check: () => Promise<unknown>): Promise<void> {
    const at = await ownerOf(key)
    const [from, to] = [admins[at]!, admins[(at + 1) % 3]!]
    const [fromId, toId] = [String(await from.call('cluster', 'myid')), String(await to.call('cluster', 'myid'))]
    const slot = Number(await from.call('cluster', 'keyslot', `meldkit:kv:${key}`))
    await to.call('cluster', 'setslot', slot, 'importing', fromId)
    await from.call('cluster', 'setslot', slot, 'migrating', toId)
    await check()
    const keys = (await from.call('cluster', 'getkeysinslot', slot, 100)) as string[]
    await from.call('migrate', '127.0.0.1', nodeAt((at + 1) % 3).port, '', 0, 30_000, 'keys', ...keys)
    await check()
    for (const admin of [to, from, admins[(at + 2) % 3]!]) await admin.call('cluster', 'setslot', slot, 'node', toId)
    await check()
  }

  describe.each(['ioredis', 'node-redis'] as const)('through %s', driver => {
    test.each(['', 'app*:'])('works as one server, and uses all nodes, with the keyPrefix "%s"', async keyPrefix => {
      await servesBuckets({ a: await drivers[driver](keyPrefix) })
      for (const admin of admins) expect(await admin.keys('*~b/*')).not.toEqual([])
      for (const admin of admins) expect((await admin.randomkey())?.startsWith(`${keyPrefix}meldkit:kv:`)).toBe(true)
    })

    test.each(['', 'app*:'])('obeys the laws of backends, with the keyPrefix "%s"', async keyPrefix =>
      obeysLaws(await drivers[driver](keyPrefix), { flush: () => Promise.all(admins.map(admin => admin.flushall())) }),
    )

    test('works as one of three servers', async () =>
      servesBuckets(named([await drivers[driver](), memoryBackend(), memoryBackend()])))

    test('purge removes deleted keys', async () =>
      purgesDeletedKeys(named([await drivers[driver](), memoryBackend(), memoryBackend()]), () =>
        Promise.all(admins.map(admin => admin.flushall())),
      ))

    test.each(['flushall', 'flushdb'])('detects %s on one node', async command =>
      detectsLoss(await drivers[driver](), async () => admins[await ownerOf('k')]!.call(command)),
    )

    test('counts exactly while a slot moves, and after one node was emptied', async () => {
      const db = buckets(counters, named([await drivers[driver](), memoryBackend(), memoryBackend()]), patient)
      const keys = upTo(12).map(String)
      const increment = () => Promise.all(keys.map(key => settled(db.eventual.change(key, it => it.increment()))))
      await increment()
      await moveSlot('~b/eventual/1', increment)
      await admins[await ownerOf('~b/eventual/1')]!.flushall()
      await increment()
      await expect.poll(async () => okValue(await db.repair()).checked).toBe(keys.length)
      for (const key of keys) expect(await settled(db.eventual.read(key))).toBe(5)
    })
  })

  test('both drivers detect the restart of one node', async () => {
    const [first, second] = [await drivers.ioredis(), await drivers['node-redis']()]
    const { generation } = await second.inspect('k')
    await detectsLoss(first, async () => {
      const at = await ownerOf('k')
      await admins[at]!.save()
      await nodeAt(at).kill()
      await nodeAt(at).start()
      await healthy()
    })
    await expect.poll(() => second.inspect('k').catch(String)).toMatchObject({ text: 'after' })
    expect(await second.replace('k', 'after', 'stale', generation)).toBe(false)
  })
})
