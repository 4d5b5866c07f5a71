// The budgets of a whole server, its rate limits, and its status.

import { once } from 'node:events'
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { type Clock, type Connection, links } from 'meldkit/store'
import { telemetry } from 'meldkit/telemetry'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { limiter, type RateLimits, Throttle } from '../../src/rooms/rate-limits'
import { slow } from '../support/depth'
import { member, two } from './members'
import { type Client, connect, deadline, hurried, items, refusalOf, revisionTable, serve, until } from './support'

const mebibyte = 2 ** 20
const write = (client: Client, length: number) =>
  client.note.change(note => note.insert(0, 'x'.repeat(length))).reached('accepted', deadline)

describe('beyond the memory budget', () => {
  const options = { budget: { memoryBytesMax: 2 * mebibyte }, saveAfter: 0 }

  test('large changes are rejected in any room, while typing and removing go on', async () => {
    const { join, server } = await serve({ ...revisionTable().hooks, ...options })
    const [ann, bob, eve] = [await join('a'), await join('b'), await join('c')]
    expect(await write(ann, 400_000)).toMatchObject({ kind: 'ok' })
    expect(await write(bob, 400_000)).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('budget.memoryBytesMax'),
    })
    expect(await write(eve, 5)).toMatchObject({ kind: 'ok' })
    expect(await ann.note.change(note => note.delete(0, 400_000)).reached('accepted', deadline)).toMatchObject({
      kind: 'ok',
    })
    expect(server.status()).toMatchObject({ memoryBytesMax: 2 * mebibyte, rooms: 3 })
  })

  test('no room opens until another has closed, and unused rooms close early', slow, async () => {
    const { join, url, server } = await serve({ ...revisionTable().hooks, ...options, idle: '1h' })
    const full = await server.open('a')
    full.note.change(note => note.insert(0, 'x'.repeat(550_000)))
    await until(() => server.status().memoryBytes > 2 * mebibyte)
    await join('a').then(ann => ann.close())
    const bob = await connect(`${url}/b`)
    await until(() => refusalOf(bob) === 'the server is out of memory for rooms')
    await full.close()
    expect(await bob.synced(deadline)).toMatchObject({ kind: 'ok' })
    expect(server.openRooms()).toEqual(['b'])
  })

  test('small changes end at the reserve, and wait instead of being lost', slow, async () => {
    const { url, server } = await serve({ ...revisionTable().hooks, ...options })
    const ann = await connect(`${url}/a`, { storage: memoryStorage() })
    const receipts = []
    while (server.status().refusals.memory === 0) {
      const receipt = ann.note.change(note => note.insert(0, 'x'.repeat(20_000)))
      receipts.push(receipt)
      await receipt.reached('accepted', { deadline: 300 })
    }
    expect(server.status().memoryBytes).toBeLessThan(3 * mebibyte)
    expect(ann.note.value.length).toBe(20_000 * receipts.length)
  })
})

describe('unfinished messages', slow, () => {
  /** Starts a message and holds back its end. Resolves to a function that returns why the connection was closed. */
  async function begin(url: string, credentials: string, bytes: number) {
    const after = (ms: number, run: () => void) => clearTimeout.bind(null, setTimeout(run, ms).unref())
    const connected = vi.fn()
    const self = { protocol: 1, store: 'meldkit', name: `guest ${Math.random()}`, life: 1, credentials }
    const node = links({
      self,
      events: { connected, message() {}, disconnected() {} },
      timers: { after, soon: run => void after(0, run) },
    })
    const socket = new WebSocket(`${url}/a`, ['meldkit.1'])
    onTestFinished(() => socket.terminate())
    let [sent, reason] = [0, '']
    await once(
      socket.on('close', (_, why) => (reason = String(why))),
      'open',
    )
    const send = (frame: Uint8Array) => {
      sent += frame.length
      if (sent < bytes) socket.send(frame)
    }
    const handlers = node.connected({
      label: 'test',
      info: {},
      isIncoming: false,
      bufferedBytes: () => 0,
      close() {},
      send,
    })
    socket.on('message', data => handlers.frame(new Uint8Array(data as Buffer)))
    await until(() => connected.mock.calls.length > 0)
    node.send('server', new Uint8Array(bytes + mebibyte))
    return () => reason
  }

  test.each([
    ['reader', 1],
    ['writer', 4],
  ])('of a %s share the budget, and honest clients stay', async (role, staying) => {
    const { url, join, server } = await serve({
      budget: { bufferBytesMax: 4 * mebibyte },
      authorize: ({ credentials }) => ({ write: credentials !== 'reader' }),
    })
    const ann = await join('a')
    const reasons: (() => string)[] = []
    // Four whole frames leave, so each connection holds 1 MiB.
    for (let i = 0; i < 6; i++) reasons.push(await begin(url, role, 1.1 * mebibyte))
    await until(() => reasons.filter(reason => reason() === '').length <= staying)
    expect([reasons[0]!(), reasons[5]!()]).toEqual(['the server is out of memory for messages', ''])
    expect(await write(ann, 5)).toMatchObject({ kind: 'ok' })
    expect([ann.status().peers.server?.ended, server.status().refusals.memory > 0]).toEqual([undefined, true])
  })
})

describe('rate limits', () => {
  /** Returns the times at which frames of these sizes pass, by connection. All are sent at time 0. */
  function passing(limits: RateLimits, senders: readonly (readonly [user: unknown, room: string, sizes: number[]])[]) {
    let nowMs = 0
    const timers: [number, () => void][] = []
    const clock: Clock = {
      wallMs: () => nowMs,
      monotonicMs: () => nowMs,
      after(ms, run) {
        timers.push([nowMs + ms, run])
        return () => {}
      },
    }
    const { user, room } = limiter(limits, clock)
    const times = senders.map(([name, where, sizes]) => {
      const passed: number[] = []
      const buckets = [user(name), room(where)].filter(bucket => bucket !== undefined)
      const throttle = new Throttle({} as Connection, buckets, { clock, counts: { throttled: 0 } }, () =>
        passed.push(nowMs),
      )
      for (const size of sizes) throttle.push(new Uint8Array(size))
      return passed
    })
    while (timers.length > 0) {
      const [at, run] = timers.sort(([a], [b]) => a - b).shift()!
      nowMs = at
      run()
    }
    return times.map(passed => passed.at(-1))
  }
  const frames = (count: number, size = 1) => Array<number>(count).fill(size)

  test('a user shares one limit across rooms, and delays nobody else', () => {
    const senders = [
      [{ id: 'ann' }, 'a', frames(15)],
      [{ id: 'ann', role: 'x' }, 'b', frames(15)],
      [{ id: 'bob' }, 'a', frames(10)],
    ] as const
    expect(passing({ user: { messages: 10 } }, senders)).toEqual([900, 2000, 0])
  })

  test('a room limits the bytes of all its users, and delays no other room', () => {
    const senders = [
      ['ann', 'a', frames(2, 50_000)],
      ['bob', 'a', frames(1, 50_000)],
      [undefined, 'b', frames(1, 50_000)],
    ] as const
    expect(passing({ room: { bytes: 50_000 } }, senders)).toEqual([1000, 2000, 0])
  })

  test('a client over its limit loses nothing, also when it is forwarded', slow, async () => {
    const [one, other] = await two({ rateLimits: { user: { messages: 40 }, room: { messages: 30 } } })
    const [ann, bob] = [await one.join('a'), await other.join('a')]
    for (let i = 0; [one, other].some(({ server }) => server.status().throttled === 0); i++) {
      bob.here.change(here => here.set(`${i}`))
      await Promise.race([
        bob.cart.change(cart => cart.add(`${i}`)).reached('accepted', deadline),
        new Promise(setImmediate),
      ])
    }
    await until(() => ann.cart.value.size === bob.cart.value.size)
    expect([items(ann), bob.status().peers.server?.ended]).toEqual([items(bob), undefined])
  })
})

test('a server whose engine is down starts, and is ready once that is back', async () => {
  const engine = memoryEngine()
  engine.cut()
  const { server, errors, join } = await member(engine, { clock: hurried(500) })
  expect([server.status().isReady, errors.splice(0).join()]).toEqual([
    false,
    expect.stringContaining('cannot be reached'),
  ])
  engine.heal()
  await until(() => server.status().isReady)
  await join('a')
  engine.cut()
  await until(() => server.status().problem === 'The engine cannot be reached.')
  engine.heal()
})

test('OpenTelemetry collects rooms, clients, refusals, takeovers, unsaved changes and engine calls', slow, async () => {
  const reader = new (class extends MetricReader {
    protected async onForceFlush() {}
    protected async onShutdown() {}
  })()
  const observer = telemetry({ meterProvider: new MeterProvider({ readers: [reader] }) })
  const engine = memoryEngine()
  await (await member(engine)).join('a')
  const { join, url, faults, server } = await member(engine, {
    observer,
    authorize: ({ room }) => room === 'a' || { refuse: 'No', retry: false },
  })
  const ann = await join('a')
  await connect(`${url}/b`)
  await until(() => server.status().refusals.unauthorized > 0 && server.status().unsavedWrites === 0)
  let resume = () => {}
  faults.saving = new Promise(resolve => (resume = resolve))
  await write(ann, 3)
  const { scopeMetrics } = (await reader.collect()).resourceMetrics
  resume()
  const points = scopeMetrics
    .flatMap(({ metrics }) => metrics)
    .flatMap(({ descriptor, dataPoints }) =>
      dataPoints.map(({ attributes, value }) => [[descriptor.name, ...Object.values(attributes)].join(' '), value]),
    )
  expect(Object.fromEntries(points)).toMatchObject({
    'meldkit.rooms.ready': 1,
    'meldkit.rooms.open': 1,
    'meldkit.rooms.clients': 1,
    'meldkit.rooms.refusals unauthorized': 1,
    'meldkit.rooms.takeovers': 1,
    'meldkit.rooms.unsaved': 3,
    'meldkit.engine.call.duration memory publish ok': { count: expect.any(Number) },
  })
})
