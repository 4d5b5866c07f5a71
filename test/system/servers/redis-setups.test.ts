// Redis as applications set it up: shared options, databases, failovers, Sentinel and cluster mode.

import { Redis } from 'ioredis'
import { addWinsSet, eventual } from 'meldkit'
import { introduceRedis, type RedisAddress, redisCache, redisRelay } from 'meldkit/engine/redis'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { askText } from '../../../scripts/servers/ask'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { redisLink } from '../../../src/adapters/engine/redis-link'
import { schema } from '../../rooms/schema'
import { join } from '../../rooms/support'
import { networkTo } from './support/faults'

const [deadline, host, one] = [{ deadlineMs: 20_000 }, '127.0.0.1', Uint8Array.of(1)]

async function servers(count: number, ...settings: string[]) {
  const group = await startRedis(['a', 'b'].slice(0, count), settings)
  onTestFinished(group.stop)
  return group.nodes as [ServerNode, ServerNode]
}

async function proxyTo(node: ServerNode) {
  const network = await networkTo([node])
  onTestFinished(network.close)
  return network.links[0]!
}

function closing<T extends { close: () => unknown }>(thing: T): T {
  onTestFinished(async () => void (await thing.close()))
  return thing
}

const cartAt = async (address: RedisAddress, replica: string) =>
  closing(await open({ cart: eventual(addWinsSet<string>()) }, { replica, engine: { relay: redisRelay(address) } }))

describe.skipIf(!haveServers('redis'))('Redis', () => {
  test('works with the options and the client of an application', async () => {
    const [{ port }] = await servers(1)
    const shared = { lazyConnect: true, stringNumbers: true, keyPrefix: 'shop:', db: 2, monitor: true }
    const timeouts = { commandTimeout: 1, socketTimeout: 1, blockingTimeout: 1 }
    const options = { host, port, ...shared, ...timeouts }
    const url = `redis://${host}:${port}?lazyConnect=true&stringNumbers=true&socketTimeout=1`
    for (const [at, address] of [options, new Redis(options), url].entries()) {
      const [cache, received, change] = [closing(redisCache(address)), vi.fn(), vi.fn(() => one)]
      await cache.listen?.([`${at}`], received)
      await cache.update(`${at}`, change, 60_000, deadline)
      expect(change).toHaveBeenCalledTimes(1)
      await expect.poll(() => received.mock.lastCall).toEqual([`${at}`, one])
      const blocked = await closing(redisLink(address)).read(['XREAD', 'BLOCK', 20, 'STREAMS', 'none', 0], deadline)
      expect(blocked).toMatchObject({ kind: 'ok', value: null })
    }
  })

  test('keeps databases and key prefixes apart', async () => {
    const [{ port }] = await servers(1)
    const caches = [{}, { db: 1 }, { db: 2 }, { keyPrefix: 'a:' }].map(more =>
      closing(redisCache({ host, port, ...more })),
    )
    const received = caches.map(() => new Set<number | undefined>())
    for (const [at, cache] of caches.entries()) await cache.listen?.(['k'], (_, value) => received[at]?.add(value[0]))
    for (const [at, cache] of caches.entries()) await cache.update('k', () => Uint8Array.of(at), 60_000, deadline)
    await expect.poll(() => received.map(values => [...values])).toEqual([[0], [1], [2], [3]])
    const missing = await closing(redisRelay({ host, port, db: 99 })).publish('s', one, deadline)
    expect(missing).toMatchObject({ kind: 'failed', reason: expect.stringContaining('Cannot select database 99') })
  })

  test('follows a failover behind a stable address', async () => {
    const [old, next] = await servers(2)
    const proxy = await proxyTo(old)
    const address = { host, port: proxy.port }
    const [store, cache] = [await cartAt(address, 'ann'), closing(redisCache(address))]
    const add = (item: string) => store.cart.change(cart => cart.add(item)).reached('engine', { deadline: '20s' })
    expect(await add('before')).toMatchObject({ kind: 'ok' })
    await cache.update('k', () => Uint8Array.of(0), 60_000, deadline)

    // Nobody listens at port 1, so the old primary never sees a later write.
    await askText(old.port, `REPLICAOF ${host} 1`)
    const after = add('after')
    await expect
      .poll(() => store.status().engines.relay)
      .toMatchObject({ isConnected: false, problem: expect.stringContaining('replica') })
    proxy.aim(next.port)
    expect(await after).toMatchObject({ kind: 'ok' })
    const late = await cartAt(address, 'bob')
    await expect.poll(() => late.value.cart.size).toBe(2)
    // The cache writes from a script.
    await expect
      .poll(() => cache.update('k', () => one, 60_000, deadline).then(() => cache.get('k', deadline)))
      .toEqual(one)
  })

  test('keeps a room writable after a failover behind a stable address', async () => {
    const [old, next] = await servers(2, 'repl-diskless-sync-delay 0')
    await askText(next.port, `REPLICAOF ${host} ${old.port}`)
    const proxy = await proxyTo(old)
    const server = closing(
      await rooms(schema, { port: 0, host, engine: redisRelay({ host, port: proxy.port }), onError() {} }),
    )
    const client = await join(`ws://${host}:${server.address()?.port}/a`)
    const add = (item: string) => client.cart.change(cart => cart.add(item)).reached('majority', { deadline: '20s' })
    expect(await add('before')).toMatchObject({ kind: 'ok' })
    await askText(old.port, 'SET mark 1')
    await expect.poll(() => askText(next.port, 'EXISTS mark')).toBe(':1\r\n')
    await askText(next.port, 'REPLICAOF NO ONE')
    proxy.aim(next.port)
    await askText(old.port, `REPLICAOF ${host} ${next.port}`)
    expect(await add('after')).toMatchObject({ kind: 'ok' })
  })

  test('follows a failover by Sentinel', async () => {
    const [old, next] = await servers(2, 'repl-diskless-sync-delay 0')
    await askText(next.port, `REPLICAOF ${host} ${old.port}`)
    await expect.poll(() => askText(old.port, 'INFO replication')).toContain('state=online')
    const [{ port }] = await servers(1, `sentinel monitor shop ${host} ${old.port} 1`)
    const address = { sentinels: [{ host, port }], name: 'shop' }
    const [ann, bob] = [await cartAt(address, 'ann'), await cartAt(address, 'bob')]
    ann.cart.change(cart => cart.add('before'))
    await expect.poll(() => bob.value.cart.size).toBe(1)
    await expect.poll(() => askText(port, 'SENTINEL FAILOVER shop')).toContain('+OK')
    await expect.poll(() => askText(next.port, 'ROLE')).toContain('master')
    await old.kill()
    ann.cart.change(cart => cart.add('after'))
    await expect.poll(() => bob.value.cart.size).toBe(2)
  })

  test('accepts messages while a snapshot transfer is stuck', async () => {
    const [server] = await servers(1)
    const [proxy, slow] = [await proxyTo(server), await proxyTo(server)]
    const relay = closing(redisRelay({ host, port: proxy.port }))
    const { value: upTo } = (await relay.publish('s', one, deadline)) as { value: string }
    slow.hold('there')
    proxy.aim(slow.port)
    const saved = relay.saveSnapshot('s', { bytes: one, upTo }, deadline)
    expect(await relay.publish('s', one, deadline)).toMatchObject({ kind: 'ok' })
    expect(await askText(server.port, 'EXISTS meldkit:snapshot:s')).toBe(':0\r\n')
    slow.heal()
    expect(await saved).toMatchObject({ kind: 'ok' })
  })

  test('in cluster mode is rejected', async () => {
    const [{ address }] = await servers(1, 'cluster-enabled yes')
    const [url, text] = [`redis://${address}`, 'Redis Cluster is not supported']
    const store = await cartAt(url, 'ann')
    await expect.poll(() => store.status().engines.relay?.problem).toContain(text)
    await expect(introduceRedis({ a: url, b: url, c: url })).rejects.toThrow(text)
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    expect(await closing(redisCache(url)).get('k', deadline)).toBeUndefined()
    expect(warn.mock.calls).toEqual([[expect.stringContaining(text)]])
  })
})
