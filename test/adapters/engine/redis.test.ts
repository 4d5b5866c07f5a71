// The Redis engines on fake servers, in virtual time. test/system/servers has the tests on real ones.

import { ok } from 'meldkit'
import { introduceRedis, redisCache, redisRelay, redisStrong, replaceRedis } from 'meldkit/engine/redis'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { redisLink } from '../../../src/adapters/engine/redis-link'
import { gapsOf, inVirtualTime } from '../../support/virtual-time'
import { addresses, fakeRedis, replyError } from './fake-redis'
import { deadline, entry, outcome, recorder, testLaws } from './support'

const { a } = addresses
const byte = Uint8Array.of(7)

testLaws({ cache: () => redisCache(a), relay: () => redisRelay(a), strong: () => redisStrong(addresses) }, () => {
  fakeRedis()
  return introduceRedis(addresses)
})

describe('a connection', () => {
  test.each([
    ['mode,cluster', 'Cluster'],
    ['mode,sentinel', 'a sentinel'],
    ['role,replica', 'a replica'],
  ])(
    'refuses a server with %s',
    inVirtualTime(async ({ wait }, hello, cause) => {
      fakeRedis()[0].replies.HELLO = hello
      expect(await wait(redisRelay(a).inspector!.check(deadline))).toEqual(outcome('failed', cause))
    }),
  )

  test.each([
    [replyError('OOM'), 'failed', 1],
    [replyError('READONLY replica'), 'failed', 0],
    [new Error("Stream isn't writeable"), 'failed', 1],
    [new Error('Connection is closed'), 'unknown', 1],
  ])(
    'reports %s as %s, and keeps %i connections',
    inVirtualTime(async ({ wait }, error, kind, connections) => {
      const [server] = fakeRedis()
      server.replies.SET = error
      expect(await wait(redisLink(a).write(['SET'], deadline))).toEqual(outcome(kind, error.message))
      expect(server.clients.size).toBe(connections)
    }),
  )

  test(
    'sends nothing after the deadline or after closing',
    inVirtualTime(async () => {
      fakeRedis()
      const link = redisLink(a)
      expect(await link.write(['SET'], { deadlineMs: 0 })).toEqual(outcome('failed', 'deadline'))
      link.close()
      expect(await link.write(['SET'], deadline)).toEqual(outcome('failed', 'is closed'))
    }),
  )

  test(
    'backs off while the server is down, and starts over after a success',
    inVirtualTime(async ({ pass, wait, now }) => {
      const [server] = fakeRedis()
      server.cut()
      const link = redisLink(a)
      for (const _ of [1, 2])
        expect([await wait(link.write(['SET'], deadline)), now()]).toEqual([outcome('failed', 'ECONNREFUSED'), 0])
      await pass(620)
      server.isDown = false
      await pass(500)
      link.renew()
      expect(await link.write(['SET'], deadline)).toEqual(outcome('failed', 'was lost'))
      await pass(100)
      expect(gapsOf(server.connectsMs)).toEqual([20, 40, 80, 160, 320, 500, 20])
    }),
  )

  test(
    'is replaced after more than two seconds without a byte of a reply',
    inVirtualTime(async ({ pass, wait }) => {
      const [server] = fakeRedis()
      server.replies.SET = new Promise(() => {})
      const link = redisLink(a)
      await link.read(['GET'], deadline)
      await pass(5000)
      await wait(link.write(['SET'], deadline))
      for (const client of server.clients.keys()) client.stream.emit('data')
      await wait(link.write(['SET'], { deadlineMs: 2000 }))
      expect(server.clients.size).toBe(1)
      await wait(link.write(['SET'], { deadlineMs: 1 }))
      expect(await wait(link.write(['SET'], deadline))).toEqual(outcome('failed', 'does not answer'))
    }),
  )
})

describe('the cache', () => {
  test(
    'shares a subscription among listeners, and reads what it missed during an outage',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const cache = redisCache({ ...a, db: 2 })
      const [first, second] = [vi.fn(), vi.fn()]
      const [endFirst, endSecond] = [await cache.listen!(['x'], first), await cache.listen!(['x', 'y'], second)]
      endFirst()
      await pass(1)
      expect(server.channels()).toEqual(['meldkit:cache@2:x', 'meldkit:cache@2:y'])
      server.cut()
      server.values.set('meldkit:cache:x', { value: '\x07', untilMs: Infinity })
      server.isDown = false
      await pass(100)
      expect([first.mock.calls, second.mock.calls, server.channels().length]).toEqual([[], [['x', byte]], 2])
      endSecond()
      await pass(1)
      expect(server.channels()).toEqual([])
      await cache.close()
      expect(server.clients.size).toBe(0)
    }),
  )

  test.each([
    ['mode,cluster', 1, 0],
    ['role,replica', 0, 1],
  ])(
    'on a server with %s, warns %i times and keeps %i connections',
    inVirtualTime(async ({ pass }, hello, warnings, connections) => {
      const [server] = fakeRedis()
      const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
      onTestFinished(() => warn.mockRestore())
      server.replies.HELLO = hello
      redisCache(a)
      await pass(100)
      expect([warn.mock.calls.length, server.clients.size]).toEqual([warnings, connections])
    }),
  )
})

describe('the relay', () => {
  test(
    'blocks on its first stream, and polls further streams over one connection',
    inVirtualTime(async ({ pass, holding }) => {
      const [server] = fakeRedis()
      const [relay, other] = [redisRelay(a), redisRelay(a)]
      const [first, second] = [recorder(), recorder()]
      await relay.follow('s', undefined, first)
      await relay.follow('t', undefined, second)
      const end = await relay.follow('u', undefined, recorder())
      await pass(1)
      expect(server.clients.size).toBe(4)
      end()
      for (const stream of `s${'t'.repeat(17)}`) await other.publish(stream, byte, deadline)
      await pass(1)
      expect([first.events, second.events]).toEqual([['up', 7], ['up']])
      await pass(500)
      expect(second.events).toHaveLength(18)
      await relay.publish('t', byte, deadline)
      await pass(1)
      expect(second.events).toHaveLength(19)
      await relay.loadSnapshot('s', deadline)
      await relay.close()
      await pass(1)
      expect([server.clients.size, holding(), first.events]).toEqual([1, [], ['up', 7]])
    }),
  )

  test(
    'reconnects a follower after a failed read, and then grows its batches from one message',
    inVirtualTime(async ({ pass }) => {
      const [server] = fakeRedis()
      const [relay, follower] = [redisRelay(a), recorder()]
      await relay.publish('s', byte, deadline)
      server.replies.XREAD = replyError('LOADING')
      await relay.follow('s', undefined, follower)
      await pass(1)
      server.replies = { XADD: replyError('READONLY replica') }
      await pass(50)
      expect(server.commands.filter(([name]) => name === 'XREAD').map(command => command[2])).toEqual(['16', '1', '2'])
      expect(await relay.publish('s', byte, deadline)).toEqual(outcome('failed', 'READONLY'))
      expect(follower.events).toEqual(['up', 'down', 'up', 7, 'down'])
    }),
  )

  test(
    'lists streams, warns of unsafe settings, and refuses a snapshot of a lost stream',
    inVirtualTime(async () => {
      const [server] = fakeRedis()
      const relay = redisRelay(a)
      const { check, streams, end } = relay.inspector!
      for (const name of ['a1', 'b', 'a2']) await relay.publish(name, byte, deadline)
      expect([await streams('a', deadline), await end('b', deadline), await check(deadline)]).toEqual([
        ok(['a1', 'a2']),
        ok('2-0'),
        ok([]),
      ])
      expect(await relay.saveSnapshot('c', { bytes: byte, upTo: '1-0' }, deadline)).toEqual(
        outcome('failed', 'has lost'),
      )
      server.replies = { INFO: 'maxmemory_policy:allkeys-lru', CONFIG: ['appendfsync', 'no'] }
      expect(await check(deadline)).toEqual(
        ok([expect.stringContaining('appendfsync'), expect.stringContaining('noeviction')]),
      )
      server.cut()
      expect([await check(deadline), await streams('', deadline)]).toMatchObject([
        { kind: 'unknown' },
        { kind: 'failed' },
      ])
    }),
  )
})

describe('strong data', () => {
  async function withValue() {
    const servers = fakeRedis()
    await introduceRedis(addresses)
    const engine = redisStrong(addresses)
    await engine.compareAndSet([entry(0, 7)], deadline)
    return { servers, engine }
  }
  const replacement = { instances: addresses, lost: 'c', by: { name: 'd', address: addresses.c } }

  test(
    'a watch is notified of each new version once, and closes its connections',
    inVirtualTime(async ({ pass, holding }) => {
      const { servers, engine } = await withValue()
      const changed = vi.fn()
      const end = await engine.watch(['x'], changed)
      await engine.watch(['z'], changed)
      await pass(1)
      for (const write of [entry(1, 8), entry(0, 9, 'y')]) await engine.compareAndSet([write], deadline)
      await pass(50)
      expect(changed.mock.calls).toEqual([[entry(2, 8)]])
      await pass(2000)
      expect(changed).toHaveBeenCalledOnce()
      end()
      expect(servers[0].clients.size).toBe(2)
      await engine.close()
      expect([servers[0].clients.size, holding()]).toEqual([0, []])
    }),
  )

  test(
    'a read starts a Paxos round only after three attempts without a majority',
    inVirtualTime(async ({ wait, pass }) => {
      const { servers, engine } = await withValue()
      await pass(1)
      async function requestsOfRead() {
        servers[0].commands.length = 0
        expect(await wait(engine.read(['x'], deadline))).toEqual(ok([entry(1, 7)]))
        return servers[0].commands.map(command => command[10])
      }
      expect(await requestsOfRead()).toEqual(['look'])
      servers[1].registers.clear()
      servers[2].cut()
      expect(await requestsOfRead()).toEqual(['look', 'look', 'look', 'accept'])
    }),
  )

  test(
    'a replacement first copies each value to a majority, and then refuses older ballots',
    inVirtualTime(async ({ wait, pass }) => {
      const { servers, engine } = await withValue()
      await pass(1)
      await engine.close()
      servers[1].registers.clear()
      const counter = Number.parseInt(servers[0].registers.get('x')!.promised, 10)
      const members = await wait(replaceRedis(replacement))
      expect(servers[2].member).toEqual({ name: 'd', floor: `${counter + 1_000_000}` })
      expect(servers.map(({ clients }) => clients.size)).toEqual([0, 0, 0])
      servers[0].cut()
      expect(await wait(redisStrong(members).read(['x'], deadline))).toEqual(ok([entry(1, 7)]))
    }),
  )

  test(
    'unsafe changes of the members are refused',
    inVirtualTime(async ({ wait }) => {
      const { servers } = await withValue()
      const replace = (options: object) => expect(wait(replaceRedis({ ...replacement, ...options }))).rejects
      await expect(introduceRedis(addresses)).rejects.toThrow('already holds registers')
      await expect(introduceRedis({ a })).rejects.toThrow('got 1')
      await replace({ instances: { a, c: addresses.c } }).toThrow('got 2')
      await replace({ lost: 'z' }).toThrow('name of a member')
      await replace({ by: { name: 'c', address: a } }).toThrow('no member has had')
      await replace({ isGone: true }).toThrow('must be empty')
      servers[2].replies.INFO = 'maxmemory_policy:allkeys-lru'
      await replace({}).toThrow('must not evict')
      servers[1].cut()
      await replace({}).toThrow('2 are needed')
      servers[2].cut()
      await replace({}).toThrow('isGone: true')
    }),
  )
})

test(
  'closed engines open no connection for a late subscriber',
  inVirtualTime(async ({ pass }) => {
    const [server] = fakeRedis()
    const [cache, relay] = [redisCache(a), redisRelay(a)]
    await Promise.all([cache.close(), relay.close()])
    await Promise.all([cache.listen?.(['x'], () => {}), relay.follow('s', undefined, recorder())])
    await pass(1)
    expect(server.clients.size).toBe(0)
    expect(await relay.saveSnapshot('s', { bytes: byte, upTo: '1-0' }, deadline)).toEqual(outcome('failed', 'closed'))
  }),
)

test(
  'a watch completes a write that only a minority has accepted',
  inVirtualTime(async ({ pass }) => {
    const servers = fakeRedis()
    await introduceRedis(addresses)
    const [engine, changed] = [redisStrong(addresses), vi.fn()]
    await engine.compareAndSet([entry(0, 7)], deadline)
    await pass(1)
    servers[1].registers.clear()
    servers[2].cut()
    await engine.watch(['x'], changed)
    await pass(49)
    expect(changed).not.toHaveBeenCalled()
    await pass(1)
    expect(changed.mock.calls).toEqual([[entry(1, 7)]])
  }),
)

test.each([
  [{ enableReadyCheck: false }, 'failed'],
  [{ disableClientInfo: true }, 'failed'],
  [{ enableReadyCheck: false, disableClientInfo: true }, 'ok'],
])(
  'only both proxy options skip the check of the server: %j is %s',
  inVirtualTime(async ({ wait }, options, kind) => {
    fakeRedis()[0].replies.HELLO = 'mode,cluster'
    expect(await wait(redisLink({ ...a, ...options }).read(['GET'], deadline))).toMatchObject({ kind })
  }),
)

test(
  'an error reply does not count as silence, and a late watcher learns of the connection',
  inVirtualTime(async ({ pass, wait }) => {
    const [server] = fakeRedis()
    server.replies = { GET: replyError('OOM'), SET: new Promise(() => {}) }
    const [link, changed] = [redisLink(a), vi.fn()]
    await link.read(['GET'], deadline)
    link.watch(changed)
    await pass(5000)
    await wait(link.write(['SET'], deadline))
    expect(changed.mock.calls).toEqual([[true]])
  }),
)

test.each([
  ['GET', 0],
  ['EVAL', 1],
])(
  'a cache update gives up after a failed %s',
  inVirtualTime(async ({ wait }, command, calls) => {
    fakeRedis()[0].replies[command] = replyError('OOM')
    const change = vi.fn(() => byte)
    await wait(redisCache(a).update('x', change, 1000, deadline))
    expect(change).toHaveBeenCalledTimes(calls)
  }),
)

test(
  'a failed poll keeps the shared connection, and a follower can stop within a batch',
  inVirtualTime(async ({ pass }) => {
    const [server] = fakeRedis()
    const [relay, follower, message] = [redisRelay(a), recorder(), vi.fn()]
    const endFirst = await relay.follow('s', undefined, recorder())
    endFirst()
    for (const _ of [1, 2]) await relay.publish('t', byte, deadline)
    server.replies.XREAD = replyError('LOADING')
    message.mockImplementation(await relay.follow('t', undefined, { ...follower, message }))
    await pass(1)
    server.replies = { XREAD: [['t', ['1-0', '2-0'].map(id => [id, ['m', byte]])]] }
    await pass(500)
    expect([follower.events, message.mock.calls.length]).toEqual([['up'], 1])
  }),
)
