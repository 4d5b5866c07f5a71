// How long stores take to notice trouble and to recover from it, with the default timeouts and in virtual time.

import { memoryEngine } from 'meldkit/engine/memory'
import type { StoreOptions, Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test, vi } from 'vitest'
import { slow } from '../support/depth'
import { members, onEngine, type Stores, withStores } from './virtual-stores'

/** Two members, or two stores of one engine, and the faults between them. */
const pairs = {
  async peers({ open, hub }: Stores) {
    // With a delay, the hub drops the frames in flight when a store closes.
    hub.setDelay(0)
    const both = { members: ['a', 'b'] }
    return {
      a: await open('a', both),
      b: await open('b', both),
      cut: () => hub.cut('a', 'b'),
      heal: () => hub.heal('a', 'b'),
    }
  },
  async engine({ open }: Stores) {
    const engine = memoryEngine({ delayMs: 2 })
    return { ...engine, a: await open('a', onEngine(engine)), b: await open('b', onEngine(engine)) }
  },
}

describe.each(Object.entries(pairs))('over %s', slow, (name, make) => {
  test(
    'a bounded field stays fresh, turns stale exactly at its bound, and recovers each time',
    withStores(async stores => {
      const { a, cut, heal } = await make(stores)
      await stores.wait(a.price.fresh())
      const kinds: string[] = []
      const unsubscribe = a.price.subscribe(({ kind }) => void kinds.push(kind))
      for (let round = 0; round < 2; round++) {
        await stores.pass(130_000)
        cut()
        await stores.pass(60_000 - a.price.value.stalenessMs!)
        expect(kinds).toEqual([])
        await stores.pass(1)
        expect(kinds).toEqual(['tooStale'])
        heal()
        await stores.pass(name === 'peers' ? 20 : 5000)
        expect(kinds.splice(0)).toEqual(['tooStale', 'fresh'])
      }
      unsubscribe()
    }),
  )

  test(
    'presence survives a short outage, ends in a long one, returns after it, and ends with a close',
    withStores(async stores => {
      const { a, b, cut, heal } = await make(stores)
      const sizes: number[] = []
      b.here.subscribe(({ size }) => void sizes.push(size))
      const steps: [() => unknown, number, number[]][] = [
        [() => a.here.change(here => here.set(1)), 100_000, [1]],
        [cut, 4000, []],
        [heal, 40_000, []],
        [cut, name === 'peers' ? 5000 : 30_100, [0]],
        [heal, name === 'peers' ? 200 : 11_000, [1]],
        [a.close, 20, [0]],
      ]
      for (const [at, [act, ms, expected]] of steps.entries()) {
        act()
        await stores.pass(ms)
        expect(sizes.splice(0), `step ${at}`).toEqual(expected)
      }
    }),
  )

  test(
    'a burst of changes takes few messages, and the last change arrives promptly',
    withStores(async stores => {
      const { a, b } = await make(stores)
      await stores.pass(1000)
      const [likes, here] = [vi.fn(), vi.fn()]
      b.likes.subscribe(likes)
      b.here.subscribe(all => here(all.get('a')))
      for (let n = 1; n <= 100; n++) {
        a.likes.change(likes => likes.increment())
        a.here.change(here => here.set(n))
        await stores.pass(1)
      }
      await stores.pass(100)
      expect([b.likes.value, b.here.value.get('a')]).toEqual([100, 100])
      // A single peer gets each change of eventual data at once.
      for (const { mock } of name === 'peers' ? [here] : [likes, here]) {
        expect(mock.calls.length).toBeGreaterThan(2)
        expect(mock.calls.length).toBeLessThan(25)
      }
    }),
  )

  test(
    'the status shows an outage, and no trace of it afterwards',
    withStores(async stores => {
      const { a, b, cut, heal } = await make(stores)
      const status = () => ({ ...a.status(), peers: { ...a.status().peers.b, heardMs: 0 } })
      const notified = vi.fn()
      a.subscribeStatus(notified)
      await stores.pass(3000)
      const before = status()
      cut()
      for (const store of [a, b]) store.notes.change(notes => notes.insert(0, 'x'))
      await stores.wait(a.stock.read({ deadline: 1000 }))
      const problem = expect.stringContaining('cannot be reached')
      expect(notified.mock.lastCall?.[0]).toMatchObject({
        data: { notes: { isSynced: false } },
        ...(name === 'peers'
          ? { peers: { b: { isConnected: false, ended: 'cut', behind: 1 } } }
          : { engines: { strong: { problem }, relay: { isConnected: false, problem } } }),
      })
      heal()
      await stores.wait(a.stock.read())
      await stores.pass(3000)
      expect([status(), a.notes.value]).toEqual([before, 'xx'])
    }),
  )
})

test.each(['saved', 'majority', 'all'] as const)(
  'a receipt reaches %s within 100 ms',
  slow,
  withStores(async ({ open, openMembers, wait, pass }, level) => {
    for (const store of [(await openMembers())[0], await open('client')]) {
      await pass(10_000)
      for (let i = 0; i < 2; i++) {
        const receipt = store.notes.change(notes => notes.insert(0, 'x'))
        expect((await wait(receipt.reached(level, { deadline: 100 }))).kind).toBe('ok')
      }
    }
    await pass(100)
  }),
)

test.each([
  ['cut', 600],
  ['stall', 2000],
] as const)(
  'after a %s of its member, a client finishes a write within %i ms',
  slow,
  withStores(async ({ open, openMembers, hub, wait, pass }, fault, deadline) => {
    await openMembers()
    const { stock, votes } = await open('client')
    await wait(stock.update(n => n + 1))
    const writes = [stock.update(n => n + 1, { deadline }), votes.change(votes => votes.increment(), { deadline })]
    await pass(0)
    for (const other of ['b', 'c', 'client']) hub[fault]('a', other)
    expect(await wait(Promise.all(writes))).toMatchObject([{ value: 2 }, { value: 1 }])
  }),
)

test(
  'writes in flight during a change of members each count once',
  slow,
  withStores(async ({ open, openMembers, wait, pass }) => {
    const [a, b] = await openMembers()
    const d = await open('d')
    await pass(100)
    const writes = [b, d, b, d, b, d].flatMap(({ stock, votes }) => [
      stock.update(n => n + 1),
      votes.change(votes => votes.increment()),
    ])
    const changed = a.members.add(['d']).then(() => a.members.remove(['c']))
    for (const { kind } of await wait(Promise.all([...writes, changed]))) expect(kind).toBe('ok')
    expect(await wait(Promise.all([d.stock.read(), d.votes.read()]))).toMatchObject([{ value: 6 }, { value: 6 }])
  }),
)

test(
  'a member that was removed while it was away ends its queued calls',
  slow,
  withStores(async ({ openMembers, hub, wait, pass }) => {
    const [a, , c] = await openMembers()
    for (const other of ['a', 'b']) hub.cut('c', other)
    const calls = [c.orders.read(), c.orders.read(), c.visits.read(), c.visits.read()]
    await wait(a.members.remove(['c']))
    await pass(3000)
    hub.heal('c', 'a')
    for (const { kind } of await wait(Promise.all(calls))) expect(kind).toBe('failed')
  }),
)

test(
  'after its work, a cluster returns to the timers and the traffic of an idle one',
  slow,
  withStores(async ({ open, openMembers, hub, wait, pass, pending }) => {
    const transferred = vi.fn()
    const [a] = await openMembers(() => ({ observer: { transferred } }))
    hub.cut('client', 'a')
    const client = await open('client', { members })
    async function idle() {
      await pass(120_000)
      transferred.mockClear()
      await pass(120_000)
      return { timers: pending().length, messages: transferred.mock.calls.length }
    }
    const before = await idle()
    for (const store of [a, client]) {
      store.here.change(here => here.set(1))
      store.notes.change(notes => notes.insert(0, 'x'))
      await wait(Promise.all([store.stock.update(n => n + 1), store.motd.write(1)]))
      store.here.change(here => here.leave())
    }
    const after = await idle()
    expect(after.timers).toBeLessThanOrEqual(before.timers)
    expect(after.messages).toBeLessThan(1.2 * before.messages)
  }),
)

test(
  'a connection that is lost while it is congested leaves no timer, and the next one is not slow',
  withStores(async ({ open, hub, pass, pending }) => {
    let buffered = 0
    const congested: Transport = {
      label: 'congested',
      start: host =>
        hub
          .transport('a')
          .start({ ...host, connected: made => host.connected({ ...made, bufferedBytes: () => buffered }) }),
    }
    const [a, b] = [await open('a', { members, peers: [congested] }), await open('b', { members })]
    await pass(100)
    buffered = 2_000_000
    a.likes.change(likes => likes.increment())
    await pass(100)
    expect(a.status().peers.b?.isSlow).toBe(true)
    hub.cut('a', 'b')
    await pass(1000)
    expect(pending().filter(ms => ms <= 20)).toEqual([])
    buffered = 0
    hub.heal('a', 'b')
    await pass(100)
    expect([a.status().peers.b?.isSlow, b.likes.value]).toEqual([false, 1])
  }),
)

test.each(['before it opens', 'later'])(
  'an engine that goes away %s is asked less and less often',
  slow,
  withStores(async ({ open, pass }, when) => {
    const [engine, calls] = [memoryEngine(), new Map<string, number>()]
    const observer: StoreOptions['observer'] = {
      call({ name }, run) {
        calls.set(name, (calls.get(name) ?? 0) + 1)
        return run()
      },
    }
    if (when !== 'later') engine.cut()
    const store = await open('a', { ...onEngine(engine), observer })
    await pass(100)
    engine.cut()
    store.likes.change(likes => likes.increment())
    void (when === 'later' ? store.orders.update(n => n + 1) : store.orders.read())
    await pass(30_000)
    for (const name of ['read', when === 'later' ? 'publish' : 'loadSnapshot']) {
      expect(calls.get(name), name).toBeGreaterThan(8)
      expect(calls.get(name), name).toBeLessThan(100)
    }
  }),
)

test(
  'an update whose answer from an engine is lost is retried after three seconds, and keeps its order',
  withStores(async ({ open, pass, wait, stopwatch }) => {
    const engine = memoryEngine()
    const { stock } = await open('a', onEngine(engine))
    engine.stall()
    const elapsed = stopwatch()
    const writes = [1, 2, 3].map(digit => stock.update(n => 10 * n + digit, digit === 2 ? { deadline: 200 } : {}))
    await pass(100)
    engine.heal()
    expect(await wait(Promise.all(writes))).toMatchObject([{ value: 1 }, { kind: 'failed' }, { value: 13 }])
    expect(Math.floor(elapsed() / 100)).toBe(30)
  }),
)

test(
  'members do not pass requests of a client on to a member that is disconnected',
  slow,
  withStores(async ({ open, openMembers, wait, pass }) => {
    const [a] = await openMembers()
    const { stock } = await open('client')
    await wait(stock.read())
    await wait(a.close())
    await wait(stock.read())
    await pass(3000)
    expect(await wait(stock.update(n => n + 1, { deadline: 50 }))).toMatchObject({ value: 1 })
  }),
)

test(
  'a client on a slow line gets a longer turn, and is not starved by fast ones',
  slow,
  withStores(async ({ open, hub, wait, pass }) => {
    const slowLine = inProcessHub({ delayMs: 80 })
    await open('a', { members: ['a'], peers: [hub.transport('a'), slowLine.transport('a')] })
    const [fast, slow] = [await open('fast'), await open('slow', { peers: [slowLine.transport('slow')] })]
    const rival = await open('rival')
    await pass(1000)
    const compete = () => Promise.all([fast, rival].map(({ stock }) => stock.update(n => n + 1)))
    // The member learns that turns are short.
    for (let i = 0; i < 20; i++) await wait(compete())
    const ended = vi.fn()
    void slow.stock.update(n => n + 1, { deadline: 1000 }).then(ended)
    while (ended.mock.calls.length === 0) await wait(compete()).then(() => pass(20))
    expect(ended.mock.lastCall).toMatchObject([{ kind: 'ok' }])
  }),
)

test(
  'the status shows the time of the last message from a silent member',
  withStores(async ({ openMembers, hub, pass, clock }) => {
    const [a] = await openMembers()
    hub.stall('a', 'b')
    const silentFromMs = clock.wallMs()
    await pass(65_000)
    expect(a.status().peers.b).toMatchObject({ isConnected: false, heardMs: expect.closeTo(silentFromMs, -3) })
  }),
)
