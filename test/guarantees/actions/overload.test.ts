// Actions on a storage or an engine of finite speed, in virtual time.
// @module-tag slow
// @module-tag long

import { failed, type Outcome } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { rooms } from 'meldkit/rooms'
import type { RelayEngine, Storage, StorageSession, StoreObserver } from 'meldkit/store'
import { beforeAll, describe, expect, test } from 'vitest'
import { actions, callsTo, queue, type Shop, schema, type World, withShop } from './shop'

const loopback = { port: 0, host: '127.0.0.1' }
const soon = { deadline: 1000 }
const refused = { kind: 'failed', reason: expect.stringContaining('overloaded') }
const sleep = (shop: World, ms: number) => new Promise<void>(resolve => shop.clock.after(ms, resolve, false))
const countOf = (outcomes: readonly Outcome<unknown>[], kind: string) =>
  outcomes.filter(each => each.kind === kind).length

/** Each write takes `writeMs`, and `resultMs` more for each result in it. */
function slowStorage(shop: World, writeMs: number, resultMs: number): Storage {
  return {
    label: 'slow',
    open: async (): Promise<StorageSession> => ({
      ...{ records: new Map(), damaged: [], close: async () => {} },
      write(changes) {
        const results = changes.filter(({ key, value }) => value && key.startsWith('actions/result/'))
        return sleep(shop, writeMs + resultMs * results.length)
      },
    }),
  }
}

function metrics() {
  const seen = { waiting: 0, waited: 0, refused: 0 }
  const observer: StoreObserver = {
    waiting(change, of) {
      if (of !== 'action') return
      seen.waiting += change
      seen.waited += Math.max(0, change)
    },
    overloaded: () => void seen.refused++,
  }
  return { seen, observer }
}

async function offer(shop: World, count: number, gapMs: number, call: (i: number) => Promise<Outcome<unknown>>) {
  const outcomes: Promise<Outcome<unknown>>[] = []
  for (let i = 0; i < count; i++) {
    outcomes.push(call(i))
    await shop.pass(gapMs)
  }
  return shop.wait(Promise.all(outcomes))
}

/** Checks that call `i`, which notes `i`, has run once if it is `ok`, and never if it is `failed`. */
function expectEffects(outcomes: readonly Outcome<unknown>[], stores: readonly Shop[]): void {
  const noted = stores.flatMap(store => [...store.orders.value].map(order => Number(order.split(' ')[1])))
  for (const [i, outcome] of outcomes.entries()) {
    if (outcome.kind === 'failed') expect(outcome).toEqual(refused)
    if (outcome.kind !== 'unknown') expect(noted.filter(each => each === i).length).toBe(outcome.kind === 'ok' ? 1 : 0)
  }
  expect(countOf(outcomes, 'unknown')).toBeLessThan(outcomes.length / 10)
}

// An import takes real time, during which virtual time would run ahead.
beforeAll(async () => {
  const server = await rooms(schema, { ...loopback, actions, engine: memoryEngine().relay() })
  await callsTo(await server.open('first')).restock()
  await server.close()
}, 60_000)

describe('a server on a slow disk', () => {
  test.each([0, 1, 8])(
    'keeps its throughput at ten times the load of %i clients, and reports the surplus',
    withShop(async (shop, count) => {
      const { seen, observer } = metrics()
      const server = await shop.wait(
        shop.server({ storage: slowStorage(shop, 5, 50), ...(count === 0 && { observer }) }),
      )
      const stores = count === 0 ? [server] : []
      while (stores.length < count) stores.push(await shop.client(`c${stores.length}`, { observer }))
      await shop.pass(200)
      const outcomes = await offer(shop, 800, 5, i => callsTo(stores[i % stores.length]!).note(`${i}`, soon))
      await shop.pass(1000)
      expectEffects(outcomes, [server])
      expect(countOf(outcomes.slice(400), 'ok')).toBeGreaterThanOrEqual(36)
      expect(seen).toMatchObject({ waiting: 0, refused: countOf(outcomes, 'failed') })
      expect(seen.waited).toBeGreaterThan(0)
    }),
  )

  test.each([
    [230, 0],
    [5, 1],
  ])(
    'runs a burst that fits its deadline in order, at %i ms a write and %i ms a call',
    withShop(async (shop, writeMs, resultMs) => {
      const server = await shop.wait(shop.server({ storage: slowStorage(shop, writeMs, resultMs) }))
      const calls = callsTo(await shop.client('ann'))
      await shop.pass(2000)
      const texts = Array.from({ length: 600 }, (_, i) => `${i}`)
      const outcomes = await shop.wait(Promise.all(texts.map(text => calls.note(text, soon))))
      expect(countOf(outcomes, 'ok')).toBe(600)
      expect([...server.orders.value]).toEqual(texts.map(text => `ann ${text}`))
    }),
  )
})

test(
  'each batch takes one write, which also deletes the records that it replaces',
  withShop(async shop => {
    const server = await shop.wait(shop.server({ storage: slowStorage(shop, 100, 0) }))
    await shop.pass(1000)
    const elapsedMs = shop.stopwatch()
    for (let i = 0; i < 10; i++) await shop.wait(callsTo(server).note(`${i}`, soon))
    expect(elapsedMs()).toBe(1000)
  }),
)

describe('a server whose disk has stalled', () => {
  async function stalled(shop: World) {
    const { seen, observer } = metrics()
    const server = await shop.server({ observer })
    const calls = callsTo(await shop.client('ann'))
    await shop.wait(calls.restock())
    const disk = shop.storageOf('server')
    disk.hold()
    void calls.plan([{ action: 'note', args: 'later', orElse: { action: 'note', args: 'else' } }])
    await shop.pass(10)
    return { server, calls, disk, seen }
  }

  test(
    'refuses only the calls with a deadline that are not queued',
    withShop(async shop => {
      const { server, calls, disk, seen } = await stalled(shop)
      const all = [calls.note('a', { ...soon, ...queue }), calls.note('b', soon), calls.note('c')]
      await shop.pass(10_000)
      expect(await all[1]).toEqual(refused)
      expect(seen.refused).toBe(1)
      disk.release()
      await shop.wait(Promise.all(all))
      expect([...server.orders.value]).toEqual(['ann later', 'ann a', 'ann c'])
      expect(seen.waiting).toBe(0)
    }),
  )

  test(
    'stops reporting its waiting calls when it closes',
    withShop(async shop => {
      const { server, calls, disk, seen } = await stalled(shop)
      void calls.note('a')
      void callsTo(server).note('b')
      await shop.pass(10)
      expect(seen.waiting).toBe(2)
      const closed = server.close()
      disk.release()
      await shop.wait(closed)
      expect(seen.waiting).toBe(0)
    }),
  )

  test.each(['running', 'restarted'])(
    'does not run the copy of a refused call when it is %s',
    withShop(async (shop, state) => {
      const { server: first, calls, disk } = await stalled(shop)
      const outcome = calls.note('a', soon)
      const { operation } = calls.pending.at(-1)!
      expect(await shop.wait(outcome)).toEqual(refused)
      disk.release()
      if (state === 'restarted') await shop.wait(first.close())
      const server = state === 'restarted' ? await shop.server() : first
      expect((await shop.wait(callsTo(server).note('a', { operation }))).kind).not.toBe('ok')
      expect([...server.orders.value].join()).not.toContain(' a')
    }),
  )

  test.each(['on an earlier connection', 'by another store'])(
    'saves its refusal first if the call was also sent %s',
    withShop(async (shop, how) => {
      const { calls, disk } = await stalled(shop)
      const other = callsTo(await shop.client('tab', { credentials: 'ann' }))
      const first = calls.note('a', { deadline: 3000 })
      const { operation } = calls.pending.at(-1)!
      await shop.pass(10)
      shop.hub.cut('ann', 'server')
      await shop.pass(10)
      const isSame = how === 'on an earlier connection'
      if (isSame) shop.hub.heal('ann', 'server')
      const outcome = await shop.wait(isSame ? first : other.note('a', { ...soon, operation }))
      expect(outcome.kind).toBe('unknown')
      disk.release()
      expect(await shop.wait((isSame ? calls : other).outcome(operation))).toEqual(refused)
      expect(disk.records().has(`actions/result/${operation}`)).toBe(true)
    }),
  )
})

describe('rooms on an engine with one connection', () => {
  const count = 60

  /** A write takes 100 ms, so one write of each room takes longer than the timeout of a message. */
  async function served(
    shop: World,
    body: (stores: Shop[], engine: { freeAtMs: number; most: number }) => Promise<void>,
  ) {
    const relay = memoryEngine().relay()
    const state = { freeAtMs: 0, most: 0 }
    let running = 0
    let isStarted = false
    const publish: RelayEngine['publish'] = async (stream, message, options) => {
      const waitMs = Math.max(0, state.freeAtMs - shop.now()) + 100
      const isInTime = waitMs <= options.deadlineMs
      if (isInTime) state.freeAtMs = shop.now() + waitMs
      state.most = Math.max(state.most, ++running)
      await sleep(shop, Math.min(waitMs, options.deadlineMs))
      running--
      return isInTime ? relay.publish(stream, message, options) : failed('No answer in time.')
    }
    const starting = rooms(schema, {
      ...{ ...loopback, clock: shop.clock, actions },
      engine: { ...relay, publish: (...args) => (isStarted ? publish : relay.publish)(...args) },
      onError: error => void shop.errors.push(error),
    })
    const server = await shop.wait(starting)
    isStarted = true
    try {
      const stores = await shop.wait(Promise.all(Array.from({ length: count }, (_, i) => server.open(`r${i}`))))
      await shop.pass(15_000)
      state.most = 0
      await body(stores, state)
    } finally {
      isStarted = false
      await shop.wait(server.close())
    }
  }

  test(
    'open at once, keep their throughput under a rush, and recover from a pause during it',
    withShop(shop =>
      served(shop, async (stores, engine) => {
        expect(shop.errors).toEqual([])
        const outcomes = await offer(shop, 900, 20, i => {
          if (i === 100) engine.freeAtMs = shop.now() + 7000
          return callsTo(stores[i % count]!).note(`${i}`, { deadline: 2000 })
        })
        await shop.pass(3000)
        expectEffects(outcomes, stores)
        expect(countOf(outcomes.slice(-250), 'ok')).toBeGreaterThanOrEqual(45)
        expect(engine.most).toBeLessThan(25)
        expect(shop.errors.splice(0).filter(error => !/will be retried/.test(String(error)))).toEqual([])

        const receipts = stores.map(store => store.revenue.change(revenue => revenue.increment()).reached('majority'))
        const patient = stores.map(store => callsTo(store).restock())
        expect(countOf(await shop.wait(Promise.all([...receipts, ...patient])), 'ok')).toBe(2 * count)
      }),
    ),
  )

  test(
    'keep their throughput of strong updates under a rush',
    withShop(shop =>
      served(shop, async stores => {
        const sell = (store: Shop, options = {}) => store.stock.update(sold => sold + 1, options)
        for (const store of stores) await shop.wait(sell(store))
        const outcomes = await offer(shop, 500, 20, i => sell(stores[i % count]!, { deadline: 3000 }))
        expect(countOf(outcomes.slice(-250), 'ok')).toBeGreaterThanOrEqual(40)
        let sold = -count
        for (const store of stores) sold += ((await shop.wait(store.stock.read())) as { value: number }).value
        expect([sold, countOf(outcomes, 'unknown')]).toEqual([countOf(outcomes, 'ok'), 0])
      }),
    ),
  )
})
