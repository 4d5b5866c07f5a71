// Subscribing to strong and quorum data: newly agreed values arrive, and an outdated one is never called current.

import { memoryEngine } from 'meldkit/engine/memory'
import type { LiveHandle, LiveValue, StoreOptions } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { below, random } from '../../../bench/shared/random'
import { livePart } from '../../../src/guarantees/live/part'
import { runtimes } from '../../../src/guarantees/runtimes'
import { fakePage } from '../../store/support'
import { type FullStore, members, onEngine, type Stores, withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'

function follow<V>(handle: LiveHandle<V>) {
  const seen: LiveValue<V>[] = []
  const stop = handle.subscribe(value => void seen.push(value))
  return { seen, stop, current: () => seen.flatMap(({ kind, value }) => (kind === 'current' ? [value] : [])) }
}

const current = (value: unknown) => ({ kind: 'current', value })

const fields = {
  stock: (store: FullStore, value: number) => store.stock.update(() => value, { deadline: '2s' }),
  motd: (store: FullStore, value: number) => store.motd.write(value, { deadline: '2s' }),
}

describe.each(['stock', 'motd'] as const)('%s', field => {
  const set = (stores: Stores, store: FullStore, value: number) => stores.wait(fields[field](store, value))

  test(
    'reaches members and clients, and is silent while nothing changes',
    slow,
    withStores(async stores => {
      const [a, b] = await stores.openMembers()
      // Bounded fields cause messages too, so a client without a subscriber is the measure.
      const [transferred, usual] = [vi.fn(), vi.fn()]
      const random = () => 7
      const page = await stores.open('page', { random, observer: { transferred } })
      await stores.open('idle', { random, observer: { transferred: usual } })
      stores.hub.cut('page', 'idle')
      const extraDuring = async (work: () => Promise<unknown>) => {
        for (const counter of [transferred, usual]) counter.mockClear()
        await work()
        return transferred.mock.calls.length - usual.mock.calls.length
      }
      expect(page[field].value).toEqual({ kind: 'pending' })
      const followers = [follow(a[field]), follow(page[field])]
      await stores.pass(2000)
      for (const value of [1, 2]) {
        await set(stores, b, value)
        await stores.pass(1000)
      }
      for (const each of followers) expect([...new Set(each.current())]).toEqual([0, 1, 2])
      const last = page[field].value
      await stores.pass(2000)
      expect(await extraDuring(() => stores.pass(60_000))).toBe(0)
      expect(page[field].value).toBe(last)

      followers[1]?.stop()
      expect(page[field].value).toMatchObject({ kind: 'stale', value: 2 })
      await stores.pass(8000)
      expect(await extraDuring(() => set(stores, b, 3).then(() => stores.pass(1000)))).toBe(0)
    }),
  )

  test.each([
    ['cut', 10],
    ['stall', 10_100],
  ] as const)('is stale after a %s, and is read again on reconnecting', slow, (fault, ms) =>
    withStores(async stores => {
      const server = await stores.open('a', { members: ['a'] })
      const page = await stores.open('page')
      follow(page[field])
      await stores.pass(2000)
      expect(page[field].value).toEqual(current(0))
      stores.hub[fault]('a', 'page')
      await set(stores, server, 5)
      await stores.pass(ms)
      expect(page[field].value).toMatchObject({ kind: 'stale', value: 0 })
      await stores.pass(60_000)
      expect(page[field].value).toMatchObject({ kind: 'stale', reason: expect.any(String) })
      stores.hub.heal('a', 'page')
      await stores.pass(15_000)
      expect(page[field].value).toEqual(current(5))
    })(),
  )

  test(
    'is read again when the page gets the focus',
    withStores(async stores => {
      const { page, say } = fakePage()
      const { seen } = follow((await stores.open('a', { members: ['a'], page }))[field])
      for (const event of ['focus', 'visible', 'online'] as const) {
        await stores.pass(1000)
        seen.length = 0
        say(event)
        await stores.pass(1000)
        expect(seen).toEqual([{ kind: 'stale', value: 0 }, current(0)])
      }
    }),
  )

  test(
    'is stale once its store is closed, and hidden from clients that may not read it',
    withStores(async stores => {
      const server = await stores.open('a', { members: ['a'], authorize: () => ({ read: ['cart'] }) })
      const page = await stores.open('page')
      const [own, hidden] = [follow(server[field]), follow(page[field])]
      await set(stores, server, 5)
      await stores.pass(3000)
      expect(hidden.seen.at(-1)).toMatchObject({ kind: 'pending', reason: expect.stringContaining('read') })
      await stores.wait(server.close())
      expect(own.seen.at(-1)).toEqual({ kind: 'stale', value: 5, reason: 'The store is closed.' })
    }),
  )

  test.each([1, 2, 3])('is never current and outdated, whichever connections are cut (%i)', slow, seed =>
    withStores(async stores => expect(await outdatedReads(stores, field, seed)).toBe(0))(),
  )
})

/** Counts violations of the law that, on a quiet network, a current value is the last acknowledged one or newer. */
async function outdatedReads(stores: Stores, field: keyof typeof fields, seed: number, options: StoreOptions = {}) {
  const all = await stores.openMembers(() => options)
  const readers = [...all, await stores.open('p', options), await stores.open('q', options)]
  const stops = readers.map(reader => follow(reader[field]).stop)
  const next = random(seed)
  const current = () => readers.flatMap(({ [field]: { value: live } }) => (live.kind === 'current' ? [live.value] : []))
  let [acknowledged, checked, outdated] = [0, 0, 0]
  for (let value = 1; value <= 25; value++) {
    for (const one of members)
      for (const other of [...members, 'p', 'q'])
        if (one < other && below(next, 3) === 0) stores.hub[below(next, 2) ? 'cut' : 'heal'](one, other)
    await stores.pass(below(next, 2000))
    if ((await stores.wait(fields[field](all[below(next, 3)] as FullStore, value))).kind === 'ok') acknowledged = value
    await stores.pass(10)
    outdated += current().filter(shown => shown < acknowledged).length
    await stores.pass(500)
    checked += current().length
  }
  expect(checked).toBeGreaterThan(25)
  for (const stop of stops) stop()
  return outdated
}

test.each(['disconnected', 'afterEvent'] as const)('the law notices a part without %s', slow, hook =>
  withStores(async stores => {
    const mutant = (...args: Parameters<typeof livePart>) => ({ ...livePart(...args), [hook]: undefined })
    const spies = await Promise.all(
      [runtimes.strong, runtimes.quorum].map(async ({ code }) => {
        await code.load()
        return vi.spyOn(code.get().runtime, 'livePart').mockImplementation(mutant)
      }),
    )
    onTestFinished(() => spies.forEach(spy => spy.mockRestore()))
    // Stores with other options do not share their parts.
    expect(await outdatedReads(stores, 'stock', 1, { sync: { outboxMax: 1000 + hook.length } })).toBeGreaterThan(0)
  })(),
)

test(
  'fields that are no registers are followed too',
  slow,
  withStores(async stores => {
    const [a, b] = await stores.openMembers()
    follow(a.seats)
    follow(a.votes)
    await stores.wait(
      Promise.all([b.seats.change(seats => seats.add('7a')), b.votes.change(votes => votes.increment())]),
    )
    await stores.pass(1000)
    expect([[...(a.seats.value.value ?? [])], a.votes.value]).toEqual([['7a'], current(1)])
  }),
)

test(
  'strong data in an engine is followed, and stale while the engine is away',
  withStores(async stores => {
    const engine = memoryEngine({ delayMs: 2 })
    const [a, b] = [await stores.open('a', onEngine(engine)), await stores.open('b', onEngine(engine))]
    const followed = follow(a.stock)
    await stores.pass(2000)
    await stores.wait(b.stock.update(() => 1))
    await stores.pass(200)
    await stores.wait(a.stock.update(() => 2))
    expect(a.stock.value).not.toEqual(current(1))
    await stores.pass(20_000)
    expect(followed.current()).toEqual([0, 1, 2])
    engine.stall()
    await stores.pass(10_100)
    expect(a.stock.value).toMatchObject({ kind: 'stale', value: 2, reason: expect.any(String) })
    engine.heal()
    await stores.pass(15_000)
    expect(a.stock.value).toEqual(current(2))
  }),
)
