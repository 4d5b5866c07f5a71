import { Redis } from 'ioredis'
import { memcached } from 'meldkit/engine/memcached'
import { memoryEngine } from 'meldkit/engine/memory'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import type { CacheEngine, RelayEngine, StrongEngine } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { FakePool } from './fake-pool'
import { fakeServer, silentNats } from './fake-server'

type Engine = StrongEngine | RelayEngine | CacheEngine

interface Silent {
  readonly engines: readonly Engine[]
  /** Counts the open connections. */
  readonly held: () => number
}

const postgres = (state: 'silent' | 'full') => async (): Promise<Silent> => {
  const pool = new FakePool(state)
  return {
    engines: [postgresStrong(pool, { copies: [pool] }), postgresRelay(pool)],
    held() {
      pool.emit('room')
      return pool.taken.size + pool.listenerCount('error')
    },
  }
}

const kinds: Record<string, (time: VirtualTime) => Promise<Silent>> = {
  async memory() {
    const server = memoryEngine()
    server.stall()
    return { engines: [server.strong(), server.relay(), server.cache()], held: () => 0 }
  },
  PostgreSQL: postgres('silent'),
  'PostgreSQL with a full pool': postgres('full'),
  async Redis({ until }) {
    const { address, held } = await fakeServer('', () => '')
    const url = `redis://${address}`
    const engines = [redisStrong({ a: url, b: url, c: url }), redisRelay(url), redisCache(url)]
    await until(() => held() === 5)
    return { engines, held }
  },
  async NATS({ until, wait }) {
    const { address, held, count } = await silentNats()
    const [strong, relay] = [natsStrong({ servers: [address] }), natsRelay({ servers: [address] })]
    // The first call connects.
    const first = [strong.read(['x'], { deadlineMs: 1 }), relay.loadSnapshot('x', { deadlineMs: 1 })]
    await until(() => count(/^PUB/gm) >= 2)
    await wait(Promise.all(first))
    return { engines: [strong, relay], held }
  },
  async memcached() {
    const { address, held } = await fakeServer('', () => '')
    return { engines: [memcached({ servers: [address] })], held }
  },
}

function callsOf(engine: Engine, deadlineMs: number): Record<string, Promise<unknown> | undefined> {
  const [deadline, bytes] = [{ deadlineMs }, Uint8Array.of(1)]
  if (engine.capability === 'cache')
    return { get: engine.get('x', deadline), 'cache update': engine.update('x', () => bytes, 1000, deadline) }
  if (engine.capability === 'relay')
    return { publish: engine.publish('x', bytes, deadline), loadSnapshot: engine.loadSnapshot('x', deadline) }
  const writes = [{ key: 'y', revision: '0', value: bytes }]
  return {
    read: engine.read(['x'], deadline),
    compareAndSet: engine.compareAndSet(writes, deadline),
    update: engine.update?.(['y'], () => writes, deadline),
    'copies.position': engine.copies?.position(deadline),
    'copies.read': engine.copies?.read(['x'], [], deadline),
  }
}

/** Makes every call, and checks that it ends without success between two moments. */
async function expectEnds(
  { stopwatch, wait }: VirtualTime,
  { engines }: Silent,
  deadlineMs: number,
  [least, most]: [number, number],
) {
  const elapsed = stopwatch()
  const calls = engines.flatMap(engine => Object.entries(callsOf(engine, deadlineMs)))
  const ends = calls.flatMap(([name, call]) => call?.then(outcome => ({ name, outcome, ms: elapsed() })) ?? [])
  const ended = await wait(Promise.all(ends))
  expect(ended.filter(({ ms }) => ms < least || ms > most)).toEqual([])
  expect(ended.map(({ outcome }) => outcome)).not.toContainEqual(expect.objectContaining({ kind: 'ok' }))
}

const closeAll = ({ engines }: Silent) => Promise.all(engines.map(engine => engine.close()))

async function expectReleased({ until, pass, holding }: VirtualTime, { held }: Silent): Promise<void> {
  await until(() => held() === 0)
  await pass(10)
  expect(held()).toBe(0)
  // A client library keeps a timer until its socket has closed.
  await until(() => holding().length === 0).catch(() => expect(holding()).toEqual([]))
}

describe.each(Object.entries(kinds))('%s', (_, make) => {
  test(
    'every call ends at its deadline',
    inVirtualTime(async time => {
      const silent = await make(time)
      await expectEnds(time, silent, 400, [400, 402])
      await closeAll(silent)
      await expectReleased(time, silent)
    }),
  )

  test(
    'closing ends every call and subscription, and later calls fail at once',
    inVirtualTime(async time => {
      const silent = await make(time)
      const subscribed = silent.engines.map(engine => {
        if (engine.capability === 'strong') return engine.watch(['x'], () => {})
        if (engine.capability === 'cache') return engine.listen?.(['x'], () => {})
        return engine.follow('x', undefined, { message() {}, gap() {}, connected() {} })
      })
      setTimeout(() => closeAll(silent), 100)
      await expectEnds(time, silent, 60_000, [100, 110])
      await expectEnds(time, silent, 60_000, [0, 10])
      await Promise.all(subscribed)
      await expectReleased(time, silent)
    }),
  )
})

test(
  'a NATS follower subscribes to notifications until it ends',
  inVirtualTime(async ({ until }) => {
    const { address, count } = await silentNats()
    const relay = natsRelay({ servers: [address] })
    const end = await relay.follow('x', undefined, { message() {}, gap() {}, connected() {} })
    await until(() => count(/^SUB meldkit-news/gm) === 1)
    end()
    await until(() => count(/^UNSUB/gm) === 1)
    await relay.close()
  }),
)

test(
  'a call that has waited for a connection to Redis leaves no listener',
  inVirtualTime(async () => {
    const reply = (command: string) => (/^info/im.test(command) ? '$9\r\nloading:0\r\n' : '+OK\r\n')
    const { address } = await fakeServer('', received => received.split(/^\*/m).slice(1).map(reply).join(''))
    const on = vi.spyOn(Redis.prototype, 'on')
    onTestFinished(() => on.mockRestore())
    const cache = redisCache(`redis://${address}`)
    const client = on.mock.contexts[0] as Redis
    const listeners = () => ['ready', 'close'].map(event => client.listenerCount(event))
    const before = listeners()
    expect(await cache.get('x', { deadlineMs: 1000 })).toBeDefined()
    expect(listeners()).toEqual(before)
    await cache.close()
  }),
)
