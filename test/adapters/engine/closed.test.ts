// Closing an engine stops its pending work.

import { AsyncLocalStorage } from 'node:async_hooks'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import type { RelayListener } from 'meldkit/store'
import { afterEach, expect, test, vi } from 'vitest'
import type { Session } from '../../../src/adapters/engine/postgres-session'
import { notificationsOf, wake } from '../../../src/adapters/engine/postgres-wake'
import { pendingRequests } from '../../../src/adapters/engine/requests'
import { slow } from '../../support/depth'
import { heldTimers } from '../../support/timers'
import { fakeServer, silentNats } from './fake-server'

const listener: RelayListener = { message() {}, gap() {}, connected() {} }
const sleep = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

/** Waits until a count stays unchanged for longer than any engine's retry delay. */
async function quiet(count: () => number): Promise<void> {
  for (let before = -1; before !== count(); ) {
    before = count()
    await sleep(1200)
  }
}

afterEach(() => void vi.useRealTimers())

test('closed Redis engines stop reconnecting', slow, async () => {
  const { address, connections: count } = await fakeServer()
  const url = `redis://${address}`
  const [strong, relay, cache] = [redisStrong({ a: url, b: url, c: url }), redisRelay(url), redisCache(url)]
  const watching = strong.watch(['x'], () => {})
  await Promise.all([strong, relay, cache].map(engine => engine.close()))
  await Promise.all([watching, relay.follow('x', undefined, listener), cache.listen?.(['x'], () => {})])
  await quiet(count)
})

test('closed NATS engines send no more requests, and leave no rejected promise', slow, async () => {
  const { address, connections: count } = await silentNats()
  // Other tests of this process may have timers, too.
  const own = new AsyncLocalStorage<true>()
  await own.run(true, async () => {
    const [strong, relay] = [natsStrong({ servers: [address] }), natsRelay({ servers: [address] })]
    const watching = strong.watch(['x'], () => {})
    await relay.follow('x', undefined, listener)
    await expect.poll(count).toBe(2)
    await sleep(50)
    await Promise.all([strong.close(), relay.close()])
    await watching
    await relay.follow('x', undefined, listener)
  })
  const set = globalThis.setTimeout
  let times = 0
  const timers = vi.spyOn(globalThis, 'setTimeout').mockImplementation(((...args: Parameters<typeof set>) => {
    if (own.getStore()) times++
    return set(...args)
  }) as typeof set)
  await quiet(() => times)
  timers.mockRestore()
})

test('closed PostgreSQL engines stop polling and release their connections', async () => {
  vi.useFakeTimers()
  const left = vi.fn()
  const waiting: (() => void)[] = []
  const client = { query: async () => ({ rows: [] }), release: left, on() {} }
  const connect = () => new Promise<typeof client>(resolve => waiting.push(() => resolve(client)))
  const pool = { connect, on() {}, removeListener() {} }

  const strong = postgresStrong(pool)
  const watching = strong.watch(['x'], () => {})
  await strong.close()
  await watching
  expect(vi.getTimerCount()).toBe(0)

  const relay = postgresRelay(pool)
  const end = await relay.follow('x', undefined, listener)
  end()
  for (const come of waiting) come()
  await vi.advanceTimersByTimeAsync(1000)
  expect(left).toHaveBeenCalledTimes(waiting.length)
  await relay.close()
})

test('a finished request leaves no timer', async () => {
  const timers = heldTimers(ms => ms === 30_001)
  expect(await pendingRequests(() => {}).within(30_001, async () => 7)).toBe(7)
  expect(timers.count()).toBe(0)
  timers.end()
})

test('the last unsubscribe stops polling PostgreSQL and releases the connection', async () => {
  const timers = heldTimers(ms => ms === 20_001)
  const end = vi.fn()
  const session = { listen: async () => {}, query: async () => [], end } as unknown as Session
  const all = wake(notificationsOf({}, { connect: async () => session, close: async () => {} }), 20_001)
  const off = all.on('a', () => {})
  await new Promise(resolve => setImmediate(resolve))
  expect([timers.count(), end.mock.calls.length]).toEqual([1, 0])
  off()
  expect([timers.count(), end.mock.calls.length]).toEqual([0, 1])
  timers.end()
})
