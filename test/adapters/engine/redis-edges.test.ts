// Limits, failures and races of the Redis engines, on fake servers and in virtual time.

import { Redis } from 'ioredis'
import { ok } from 'meldkit'
import { introduceRedis, redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import { describe, expect, test, vi } from 'vitest'
import { redisLink, redisOptions } from '../../../src/adapters/engine/redis-link'
import { errorNaming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'
import { addresses, fakeRedis, replyError } from './fake-redis'
import { deadline, entry, outcome, recorder } from './support'

const { a } = addresses
const byte = Uint8Array.of(7)
const named = (commands: string[][], name: string) => commands.filter(([each]) => each === name)

describe('a connection', () => {
  test('takes the options of a client, with its selected database', () => {
    const client = new Redis({ ...a, db: 1, keyPrefix: 'app:', lazyConnect: true })
    expect(redisOptions(client)).toMatchObject({ ...a, db: 1, keyPrefix: 'app:' })
    Object.assign(client, { condition: { select: 2 } })
    expect(redisOptions(client).db).toBe(2)
    expect(() => redisOptions([a] as never)).toThrow(errorNaming('argument', 'Cluster'))
  })

  test.each([
    ['ECONNRESET', undefined, 'max number of clients'],
    ['WRONGPASS', { name: 'auth' }, 'WRONGPASS'],
    ['out of range', { name: 'select' }, 'Cannot select database 9: out of range'],
  ])(
    'that gets the error %s during its handshake reports the cause, and is tried again',
    inVirtualTime(async ({ pass, wait }, message: string, command: { name: string } | undefined, cause: string) => {
      const [server] = fakeRedis()
      let answer = (_: string) => {}
      server.replies.HELLO = new Promise(resolve => (answer = resolve))
      const link = redisLink({ ...a, db: 9 })
      const written = link.write(['SET'], deadline)
      await pass(1)
      for (const client of server.clients.keys()) {
        client.emit('error', Object.assign(new Error(message), { command }))
        if (command?.name === 'select') continue
        Object.assign(client.stream, { writable: false })
        client.disconnect(true)
      }
      answer('')
      expect(await wait(written)).toEqual(outcome('failed', cause))
      await pass(1)
      expect(await link.write(['SET'], deadline)).toEqual(outcome('failed', cause))
      await pass(100)
      expect([(await link.write(['SET'], deadline)).kind, named(server.commands, 'SET').length]).toEqual(['ok', 1])
    }),
  )

  test(
    'is replaced if its handshake stays unanswered',
    inVirtualTime(async ({ wait }) => {
      const [server] = fakeRedis()
      server.replies.HELLO = new Promise(() => {})
      expect(await wait(redisLink(a).write(['SET'], { deadlineMs: 2001 }))).toMatchObject({ kind: 'failed' })
      expect(server.clients.size).toBe(0)
    }),
  )

  test(
    'that was idle is not silent, and a closed one is not renewed',
    inVirtualTime(async ({ pass, wait }) => {
      const [server] = fakeRedis()
      server.replies.SET = new Promise(() => {})
      const [link, changed] = [redisLink(a), vi.fn()]
      link.watch(changed)
      await pass(1)
      for (const client of server.clients.keys()) client.stream.emit('data')
      await pass(5000)
      await wait(link.write(['SET'], deadline))
      for (const client of server.clients.keys()) client.emit('error', new Error('ECONNRESET'))
      link.close()
      link.renew()
      await pass(1000)
      expect(changed.mock.calls).toEqual([[true], [false, expect.stringContaining('ECONNRESET')]])
    }),
  )
})

describe('the cache', () => {
  test.each([
    [0, 1],
    [1, 0],
  ])(
    'stores a value that is %i bytes above its limit %i times',
    inVirtualTime(async (_, excess: number, writes: number) => {
      const [server] = fakeRedis()
      server.replies.EVAL = 1
      const cache = redisCache(a)
      await cache.update('x', () => new Uint8Array(cache.valueBytesMax + excess), 1000, deadline)
      expect(named(server.commands, 'EVAL')).toHaveLength(writes)
    }),
  )

  test(
    'subscribes to each key once over one connection, and reads nothing while that is down',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const cache = redisCache({ ...a, keyPrefix: 'app:' })
      await cache.listen!(['x'], () => {})
      await pass(1)
      server.commands.length = 0
      const end = await cache.listen!(['x'], () => {})
      end()
      await cache.listen!(['x', 'y'], () => {})
      expect(server.clients.size).toBe(2)
      for (const [client, channels] of server.clients) if (channels.size > 0) client.disconnect(true)
      await pass(1)
      expect(server.commands).toEqual([['subscribe', 'app:meldkit:cache:y']])
    }),
  )
})

describe('the relay', () => {
  test(
    'closes the connections that have no user, and blocks again on its first stream',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const relay = redisRelay(a)
      const sizes: number[] = []
      for (const streams of ['s', 't', 'ss']) {
        const ends = await Promise.all([...streams].map(stream => relay.follow(stream, undefined, recorder())))
        await relay.loadSnapshot('s', deadline)
        await pass(1)
        sizes.push(server.clients.size)
        for (const end of ends) end()
      }
      expect([sizes, server.clients.size]).toEqual([[2, 2, 3], 1])
      const reads = named(server.commands, 'XREAD').map(command => command.includes('BLOCK'))
      expect(reads).toEqual([true, false, true, false])
    }),
  )

  test(
    'passes on failures of snapshots, and closing ends a pending one',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const relay = redisRelay(a)
      server.replies = { EVAL: new Error('Connection is closed'), HMGET: new Promise(() => {}) }
      expect(await relay.saveSnapshot('s', { bytes: byte, upTo: '1-0' }, deadline)).toMatchObject({ kind: 'unknown' })
      const loading = relay.loadSnapshot('s', deadline)
      await pass(1)
      await relay.close()
      expect([await loading, server.clients.size]).toEqual([outcome('failed', 'closed'), 0])
    }),
  )

  test(
    'keeps its follower connected after a refused message, and reports no gap if the check for one fails',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const [relay, follower] = [redisRelay(a), recorder()]
      await relay.follow('s', undefined, follower)
      await pass(1)
      server.replies = { XADD: replyError('OOM') }
      await relay.publish('s', byte, deadline)
      expect(follower.events).toEqual(['up'])
      server.replies = { EVAL: replyError('BUSY') }
      await relay.publish('s', byte, deadline)
      await pass(1)
      server.replies = {}
      await pass(100)
      expect(follower.events).toEqual(['up', 'down', 'up', 7])
    }),
  )

  test(
    'reports a gap once, and then closes the connection of the follower',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const [relay, follower] = [redisRelay(a), recorder()]
      for (const _ of [1, 2]) await relay.publish('s', byte, deadline)
      await relay.follow('s', '1-5', follower)
      await pass(5000)
      expect([follower.events, server.clients.size]).toEqual([['up', 'gap'], 1])
    }),
  )

  test(
    'lists its streams without the prefix of the client',
    inVirtualTime(async () => {
      const [server] = fakeRedis()
      server.streams.set('app:meldkit:stream:a*1', [])
      expect(await redisRelay({ ...a, keyPrefix: 'app:' }).inspector!.streams('a*', deadline)).toEqual(ok(['a*1']))
      expect(named(server.commands, 'SCAN')[0]).toContain('app:meldkit:stream:a\\**')
    }),
  )
})

describe('strong data', () => {
  async function introduced() {
    const servers = fakeRedis()
    await introduceRedis(addresses)
    return { servers, engine: redisStrong(addresses) }
  }

  test.each([null, undefined, 'redis://127.0.0.1:1'])('needs named servers, not %s', instances => {
    expect(() => redisStrong(instances as never)).toThrow(errorNaming('argument', 'three', 'got 1'))
  })

  test(
    'sends nothing for no key, for two keys or after the deadline',
    inVirtualTime(async () => {
      const { servers, engine } = await introduced()
      servers[0].commands.length = 0
      expect([
        engine.isTransactional,
        await engine.compareAndSet([], deadline),
        await engine.compareAndSet([entry(0, 1), entry(0, 1, 'y')], deadline),
        await engine.compareAndSet([entry(0, 1)], { deadlineMs: 0 }),
        named(servers[0].commands, 'EVAL'),
      ]).toEqual([
        false,
        ok({ kind: 'swapped', entries: [] }),
        outcome('failed', 'one key'),
        outcome('failed', 'before'),
        [],
      ])
    }),
  )

  test(
    'a watch reads only the key of a notification, and polls all keys without one',
    inVirtualTime(async ({ pass }) => {
      const { servers, engine } = await introduced()
      const changed = vi.fn()
      await engine.watch(['x', 'y'], changed)
      async function keysRead(key: string, ms: number) {
        await pass(1)
        servers[0].commands.length = 0
        await engine.compareAndSet([entry(0, 7, key)], deadline)
        await pass(ms)
        return new Set(servers[0].commands.filter(command => command[10] === 'look').map(command => command[9]))
      }
      expect([await keysRead('z', 50), await keysRead('x', 50)]).toEqual([new Set(), new Set(['x'])])
      for (const server of servers) for (const channels of server.clients.values()) channels.clear()
      expect(await keysRead('y', 1000)).toEqual(new Set(['x', 'y']))
      expect(changed.mock.calls).toEqual([[entry(1, 7)], [entry(1, 7, 'y')]])
    }),
  )

  test(
    'a watch that starts while the engine closes leaves no connection',
    inVirtualTime(async ({ pass, wait, holding }) => {
      const { servers, engine } = await introduced()
      await wait(Promise.all([engine.watch(['x'], () => {}), engine.close()]))
      await pass(100)
      expect([servers[0].clients.size, holding()]).toEqual([0, []])
    }),
  )
})
