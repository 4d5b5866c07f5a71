// The data that a real OpenTelemetry SDK collects from stores. An observer does not change their behavior.

import { context, SpanStatusCode } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { MeterProvider, type MetricData, MetricReader } from '@opentelemetry/sdk-metrics'
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base'
import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  weak,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, open, type StoreObserver } from 'meldkit/store'
import { telemetry } from 'meldkit/telemetry'
import { testRooms } from 'meldkit/testing'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { instruments } from '../../../src/runtime/telemetry/instruments'
import { withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'

class Reader extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}

function collector() {
  const spans = new InMemorySpanExporter()
  const reader = new Reader()
  const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(spans)] })
  const meterProvider = new MeterProvider({ readers: [reader] })
  const observer = telemetry({ tracerProvider, meterProvider })
  const metrics = async (): Promise<readonly MetricData[]> =>
    (await reader.collect()).resourceMetrics.scopeMetrics.flatMap(scope => scope.metrics)
  return {
    spans,
    meterProvider,
    observer,
    metrics,
    /** The series of an instrument, by the values of its attributes. */
    async series(name: keyof typeof instruments): Promise<{ readonly [attributes: string]: unknown }> {
      const found = (await metrics()).find(({ descriptor }) => descriptor.name === name)
      const points = found?.dataPoints ?? []
      return Object.fromEntries(
        points.map(({ attributes, value }) => [
          Object.values(attributes).join(' '),
          typeof value === 'number' ? value : value.count,
        ]),
      )
    },
  }
}

beforeAll(() => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
})
afterAll(() => context.disable())

const schema = {
  where: weak(presence<number>()),
  cart: eventual(addWinsSet<string>()),
  visits: causal(pnCounter()),
  price: bounded(pnCounter(), { staleness: '5s' }),
  mail: session(pnCounter()),
  switch: quorum(register(true)),
  stock: strong(register(10)),
}

test('waiting calls, bytes, engine calls and the totals of closed servers are reported', async () => {
  const { observer, series, spans } = collector()
  for (const change of [1, 1, 1, -1]) observer.waiting?.(change, 'strong')
  observer.transferred?.('sent', 3)
  observer.transferred?.('received', 5)
  const sums = { rooms: 0, clients: 0, unsavedWrites: 0, feedsBehind: 0, memoryBytes: 0, memoryBytesMax: 0 }
  const status = () => ({ ...sums, isReady: true, takeovers: 2, throttled: 7, refusals: {} }) as never
  for (let i = 0; i < 2; i++) observer.served?.(status)()
  for (const kind of ['ok', 'failed', 'unknown', 'other'])
    await observer.call?.({ capability: 'strong', name: 'read', label: 'Postgres shop' }, async () => ({ kind }))
  expect(await series('meldkit.calls.waiting')).toEqual({ strong: 2 })
  expect(await series('meldkit.sync.io')).toEqual({ transmit: 3, receive: 5 })
  const totals = (['ready', 'takeovers', 'throttled'] as const).map(name => series(`meldkit.rooms.${name}`))
  expect(await Promise.all(totals)).toEqual([{ '': 0 }, { '': 4 }, { '': 14 }])
  expect(
    spans.getFinishedSpans().map(span => [span.name, span.attributes['meldkit.outcome'], span.status.code]),
  ).toEqual([
    ['read postgresql', 'ok', SpanStatusCode.UNSET],
    ['read postgresql', 'failed', SpanStatusCode.ERROR],
    ['read postgresql', 'unknown', SpanStatusCode.ERROR],
    ['read postgresql', undefined, SpanStatusCode.UNSET],
  ])
})

describe('a store with peers', () => {
  test('reports reads, changes, operations with their outcomes, rounds, bytes and lagging peers', slow, async () => {
    const { observer, series, metrics } = collector()
    const hub = inProcessHub()
    const members = ['one', 'two', 'three']
    const openOne = (replica: string) =>
      open(schema, { replica, members, peers: [hub.transport(replica)], ...(replica === 'one' && { observer }) })
    const [one, two, three] = [await openOne('one'), await openOne('two'), await openOne('three')]
    one.where.change(where => where.set(1))
    const receipt = one.cart.change(cart => cart.add('milk'))
    one.transaction('causal', edit => edit.visits.increment())
    expect([one.cart.value.has('milk'), one.visits.value, one.price.value.kind]).toEqual([true, 1, expect.any(String)])
    expect((await receipt.reached('all')).kind).toBe('ok')
    expect((await one.mail.read({ token: one.mail.change(n => n.increment()).token })).kind).toBe('ok')
    expect((await one.switch.write(false)).kind).toBe('ok')
    expect(await one.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
    expect(await series('meldkit.data.reads')).toEqual({ 'cart eventual': 1, 'visits causal': 1, 'price bounded': 1 })
    expect(await series('meldkit.data.changes')).toEqual({
      'where weak': 1,
      'cart eventual': 1,
      'causal causal': 1,
      'mail session': 1,
    })
    expect(await series('meldkit.operation.duration')).toEqual({
      'reached cart eventual ok': 1,
      'read mail session ok': 1,
      'write switch quorum ok': 1,
      'update stock strong ok': 1,
    })
    const rounds = await series('meldkit.member.rounds')
    expect(rounds.quorum).toBeGreaterThanOrEqual(2)
    expect(rounds.strong).toBeGreaterThanOrEqual(2)
    // One round goes to two members, and counts once.
    expect(rounds.strong).toBeLessThanOrEqual(4)
    const io = await series('meldkit.sync.io')
    expect(io.transmit).toBeGreaterThan(100)
    expect(io.receive).toBeGreaterThan(100)
    expect(await series('meldkit.peer.count')).toEqual({ '': 2 })
    expect(await series('meldkit.peer.behind')).toEqual({ '': expect.any(Number) })

    // Every name, unit and attribute is one that the documentation has.
    for (const { descriptor, dataPoints } of await metrics()) {
      const { unit, attributes } = instruments[descriptor.name as keyof typeof instruments]
      expect(descriptor.unit).toBe(unit)
      for (const point of dataPoints)
        expect(attributes, descriptor.name).toEqual(expect.arrayContaining(Object.keys(point.attributes)))
    }
    await Promise.all([one, two, three].map(store => store.close()))
  })
})

describe('a store with engines', () => {
  test('records engine calls as children of the operation span, with their failures', async () => {
    const { observer, series, spans } = collector()
    const server = memoryEngine()
    const engine = { strong: server.strong(), relay: server.relay(), cache: server.cache() }
    const store = await open(schema, { replica: 'one', members: ['one'], engine, observer })
    await store.stock.update(n => n - 1)
    const finished = spans.getFinishedSpans()
    const update = finished.find(({ name }) => name === 'update stock')
    const calls = finished.filter(span => span.parentSpanContext?.spanId === update?.spanContext().spanId)
    expect(calls.map(({ name }) => name)).toEqual(['read memory', 'compareAndSet memory'])
    expect(calls[0]?.attributes).toMatchObject({ 'db.system.name': 'memory', 'meldkit.outcome': 'ok' })

    server.stall()
    expect((await store.stock.update(n => n - 1, { deadline: 30 })).kind).toBe('unknown')
    const late = spans.getFinishedSpans().findLast(({ name }) => name === 'update stock')
    expect(late?.status.code).toBe(SpanStatusCode.ERROR)
    expect(late?.attributes).toMatchObject({ 'meldkit.outcome': 'unknown', 'error.type': 'unknown' })
    server.heal()
    const mistake = (): number => {
      throw new TypeError('no')
    }
    await expect(store.stock.update(mistake)).rejects.toThrow('no')
    expect(await series('meldkit.operation.duration')).toMatchObject({
      'update stock strong ok': 1,
      'update stock strong unknown unknown': 1,
      'update stock strong TypeError': 1,
    })
    expect(await series('meldkit.engine.call.duration')).toMatchObject({ 'memory compareAndSet ok': 1 })
    await store.close()
  })
})

test('durations below a millisecond are measured', async () => {
  const { observer, metrics } = collector()
  const store = await open(schema, { replica: 'one', engine: { strong: memoryEngine().strong() }, observer })
  for (let i = 0; i < 20; i++) await store.stock.read()
  const durations = (await metrics()).find(({ descriptor }) => descriptor.name === 'meldkit.operation.duration')
  const { min } = durations!.dataPoints[0]!.value as { readonly min: number }
  expect(min).toBeGreaterThan(0)
  await store.close()
})

test('errors are reported by name only, since their messages may contain user data', async () => {
  const { observer, spans } = collector()
  const secret = strong(register(''))
  const store = await open({ secret }, { replica: 'one', engine: { strong: memoryEngine().strong() }, observer })
  await expect(store.secret.update(() => ['4111-1111', undefined] as never)).rejects.toThrow()
  const refuse = (): string => {
    throw new TypeError('4111-1111 is no card')
  }
  await expect(store.secret.update(refuse)).rejects.toThrow('4111-1111')
  const statuses = spans.getFinishedSpans().map(({ status }) => status)
  expect(statuses.at(-1)).toEqual({ code: SpanStatusCode.ERROR, message: 'TypeError' })
  expect(JSON.stringify(statuses)).not.toContain('4111')
  await store.close()
})

test('gauges aggregate all observed stores, which bounds their cardinality', async () => {
  const { observer, series } = collector()
  const hub = inProcessHub()
  const openOne = (replica: string) =>
    open({ visits: eventual(pnCounter()) }, { replica, observer, peers: [hub.transport(replica)] })
  const stores = [await openOne('tab-1'), await openOne('tab-2')] as const
  for (const store of stores) expect((await store.synced({ deadline: '30s' })).kind).toBe('ok')
  expect(await series('meldkit.peer.count')).toEqual({ '': 2 })
  await stores[0].close()
  await vi.waitFor(async () => expect(await series('meldkit.peer.count')).toEqual({ '': 0 }), 30_000)
  await stores[1].close()
})

test('no span has the failure reason of an engine, which may contain user data', async () => {
  const { observer, spans } = collector()
  const strong = { ...memoryEngine().strong(), read: async () => ({ kind: 'failed', reason: 'no 4111-1111' }) as const }
  const store = await open({ stock: schema.stock }, { replica: 'one', engine: { strong }, observer })
  expect(await store.stock.read({ deadline: 20 })).toMatchObject({ kind: 'failed' })
  const statuses = spans.getFinishedSpans().map(({ status }) => status)
  expect(statuses.at(-1)).toEqual({ code: SpanStatusCode.ERROR, message: 'failed' })
  expect(JSON.stringify(statuses)).not.toContain('4111')
  await store.close()
})

test('an observer that throws is reported, and the store goes on', async () => {
  const errors: unknown[] = []
  const no = () => {
    throw new Error('no')
  }
  const observer: StoreObserver = { read: no, changed: no, opened: no, transferred: no, round: no }
  const store = await open(
    { visits: eventual(pnCounter()) },
    { replica: 'one', observer, onError: e => errors.push(e) },
  )
  store.visits.change(visits => visits.increment())
  expect(store.visits.value).toBe(1)
  expect(errors).toHaveLength(3)
  await store.close()
})

test('an observer is notified when a store closes, and is not called afterwards', async () => {
  const reported: string[] = []
  const observer: StoreObserver = {
    opened(status) {
      reported.push(`opened ${status().replica}`)
      return () => reported.push('closed')
    },
  }
  const store = await open({ visits: eventual(pnCounter()) }, { replica: 'one', observer })
  await Promise.all([store.close(), store.close()])
  expect(reported).toEqual(['opened one', 'closed'])
})

test('handles are not wrapped without an observer, and an empty observer changes nothing', async () => {
  const names = (object: object) => Object.keys(Object.getOwnPropertyDescriptors(object)).sort()
  const plain = await open(schema, { replica: 'one', members: ['one'] })
  const observed = await open(schema, { replica: 'one', members: ['one'], observer: {} })
  expect(names(observed)).toEqual(names(plain))
  for (const name of Object.keys(schema) as (keyof typeof schema)[]) {
    expect(names(observed[name])).toEqual(names(plain[name]))
    expect(Object.isFrozen(observed[name])).toBe(true)
  }
  expect(await observed.update(['stock'], ({ stock }) => ({ stock: stock - 1 }))).toMatchObject({ kind: 'ok' })
  expect(await observed.members.list()).toMatchObject({ kind: 'ok', value: { members: ['one'] } })
  await Promise.all([plain.close(), observed.close()])
})

test(
  'gauges have one callback, however many stores open and close',
  withStores(async ({ open, wait }) => {
    const meterProvider = new MeterProvider()
    const meter = meterProvider.getMeter('meldkit')
    const [added, removed] = [
      vi.spyOn(meter, 'addBatchObservableCallback'),
      vi.spyOn(meter, 'removeBatchObservableCallback'),
    ]
    const observer = telemetry({ meterProvider })
    const counts: number[] = []
    for (let round = 0; round < 2; round++)
      for (const store of [await open('a', { observer }), await open('b', { observer })]) {
        await wait(Promise.all([store.close(), store.close()]))
        counts.push(added.mock.calls.length - removed.mock.calls.length)
      }
    expect(counts).toEqual([1, 1, 1, 1])
  }),
)

test(
  'in an outage, gauges count connected peers only, and a deadline is recorded in seconds',
  withStores(async ({ openMembers, hub, wait, pass }) => {
    const { observer, series, metrics } = collector()
    const [a] = await openMembers(name => (name === 'a' ? { observer } : {}))
    const gauges = async () => [(await series('meldkit.peer.count'))[''], (await series('meldkit.peer.behind'))['']]
    for (const other of ['b', 'c']) hub.stall('a', other)
    await wait(a.cart.change(cart => cart.add('milk')).reached('all', { deadline: 1500 }))
    expect(await gauges()).toEqual([2, 2])
    hub.cut('a', 'b')
    await pass(0)
    expect(await gauges()).toEqual([1, 1])
    const durations = (await metrics()).find(({ descriptor }) => descriptor.name === 'meldkit.operation.duration')
    expect(durations?.dataPoints).toMatchObject([{ attributes: { 'error.type': 'unknown' }, value: { sum: 1.5 } }])
  }),
)

test('room metrics are summed over the servers, which are ready only if all are', async () => {
  const { observer, series } = collector()
  const idle = {
    clients: 0,
    unsavedWrites: 0,
    feedsBehind: 0,
    memoryBytes: 0,
    memoryBytesMax: 0,
    takeovers: 0,
    throttled: 0,
  }
  const serve = (isReady: boolean, rooms: number) =>
    observer.served!(() => ({ ...idle, isReady, rooms, refusals: { memory: 2 } }) as never)
  serve(true, 1)
  const stop = serve(false, 2)
  expect(await series('meldkit.rooms.open')).toEqual({ '': 3 })
  expect(await series('meldkit.rooms.refusals')).toEqual({ memory: 4 })
  expect(await series('meldkit.rooms.ready')).toEqual({ '': 0 })
  stop()
  expect(await series('meldkit.rooms.ready')).toEqual({ '': 1 })
  expect(await series('meldkit.rooms.refusals')).toEqual({ memory: 4 })
})

test('stopped rooms, rejected writes and refused connections of a user are reported', async () => {
  const { observer, series } = collector()
  const app = await testRooms(
    { cart: schema.cart, stock: schema.stock },
    {
      observer,
      userConnectionsMax: 1,
      authorize: () => ({ user: 'ann', write: true, strong: true }),
      canApply: ({ of }) => of === 'strong',
    },
  )
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const ann = await app.client('jazz')
  await (await app.client('jazz')).close()
  ann.cart.change(cart => cart.add('tea'))
  await ann.stock.update(() => 9)
  const backup = await app.server.backup('jazz')
  await ann.stock.update(() => 8)
  expect(await series('meldkit.rooms.stopped')).toEqual({ '': 0 })
  await app.server.restore('jazz', backup)
  await app.advance('10s')
  expect(await series('meldkit.rooms.stopped')).toEqual({ '': 1 })
  await app.close()
  expect(await series('meldkit.rooms.stopped')).toEqual({ '': 0 })
  expect(await series('meldkit.rooms.rejections')).toEqual({ cart: 1, stock: 0, '(other)': 0 })
  expect(await series('meldkit.rooms.refusals')).toMatchObject({ connections: 1 })
})

test('an observer whose stores have closed does not hide those of another', async () => {
  const { observer, meterProvider, series } = collector()
  const status = { peers: { ann: { isConnected: true, behind: 0, ahead: 0 } } } as never
  const ends = [observer, telemetry({ meterProvider })].map(each => each.opened!(() => status))
  for (const count of [2, 1, 0]) {
    expect(await series('meldkit.peer.count')).toEqual({ '': count })
    ends.pop()?.()
  }
})

test('all gauges are 0 after a server has closed with clients and waiting calls', { tags: ['slow'] }, async () => {
  const { observer, series } = collector()
  const fields = { stock: schema.stock }
  const actions = actionsOf(fields)({ sell: action(z.number(), ({ edit }, left) => edit.stock.set(left)) })
  const storage = (name: string) => {
    const disk = memoryStorage()
    if (name === 'jazz') hold = disk.hold
    return disk
  }
  let hold = () => {}
  await using app = await testRooms(fields, { actions, observer, storage, onError() {} })
  await app.client('jazz')
  const room = await app.server.open('jazz')
  hold()
  for (let left = 0; left < 3; left++) {
    void callsOf<typeof actions>(room).sell(left, { otherwise: 'queue' })
    void room.stock.update(() => left)
    await app.advance(10)
  }
  expect(await series('meldkit.calls.waiting')).toMatchObject({ action: 2 })
  await Promise.all([app.server.close(), app.advance('2m')])
  for (const [name, { kind }] of Object.entries(instruments))
    if (kind === 'gauge') expect(new Set(Object.values(await series(name as never))), name).toEqual(new Set([0]))
})
