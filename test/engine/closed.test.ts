// Engines that are closed while something is begun: nothing of it goes on.

import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import type { RelayListener } from 'meldkit/store'
import { afterEach, expect, test, vi } from 'vitest'
import type { Session } from '../../src/adapters/engine/postgres-session'
import { notificationsOf, wake } from '../../src/adapters/engine/postgres-wake'
import { pendingRequests } from '../../src/adapters/engine/requests'
import { heldTimers } from '../support/timers'

const listener: RelayListener = { message() {}, gap() {}, connected() {} }
const sleep = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

/** Waits until a count stands still for longer than any engine waits before it tries again: for ever if it goes on. */
async function quiet(count: () => number): Promise<void> {
  for (let before = -1; before !== count(); ) {
    before = count()
    await sleep(1200)
  }
}

afterEach(() => void vi.useRealTimers())

/** A server that greets who comes, and counts them. */
async function played(greeting: string, answer: (heard: string) => string | undefined) {
  let count = 0
  const server = createServer(socket => {
    count++
    socket.on('error', () => {})
    if (greeting === '') socket.destroy()
    else socket.write(greeting)
    socket.on('data', data => {
      const said = answer(data.toString())
      if (said !== undefined) socket.write(said)
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return { address, count: () => count, close: () => server.close() }
}

test('Redis is left alone', async () => {
  const { address, count, close } = await played('', () => undefined)
  const url = `redis://${address}`
  const [strong, relay, cache] = [redisStrong({ a: url, b: url, c: url }), redisRelay(url), redisCache(url)]
  const watching = strong.watch(['x'], () => {})
  await Promise.all([strong, relay, cache].map(engine => engine.close()))
  await Promise.all([watching, relay.follow('x', undefined, listener), cache.listen?.(['x'], () => {})])
  await quiet(count)
  close()
})

test('NATS is asked nothing more, and nothing is rejected', async () => {
  const info = { server_id: 'a', version: '2.9.10', max_payload: 1048576, headers: true, proto: 1 }
  const { address, count, close } = await played(`INFO ${JSON.stringify(info)}\r\n`, heard =>
    heard.includes('PING') ? 'PONG\r\n' : undefined,
  )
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
  close()
})

test('PostgreSQL is not looked at any more, and gets its connections back', async () => {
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

test('an answer that came leaves no timer', async () => {
  const timers = heldTimers(ms => ms === 30_001)
  expect(await pendingRequests(() => {}).within(30_001, async () => 7)).toBe(7)
  expect(timers.count()).toBe(0)
  timers.end()
})

test('PostgreSQL is left alone when nobody waits for anything any more', async () => {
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
