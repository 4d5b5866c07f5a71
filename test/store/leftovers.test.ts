// A store releases its resources when it closes, a peer leaves or a listener unsubscribes. `withStores` checks the
// timers.

import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StoreOptions, Transport } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { slow } from '../support/depth'
import { gapsOf } from '../support/virtual-time'
import { fakePage } from './support'
import { type FullStore, members, onEngine, type Stores, withStores } from './virtual-stores'

function changeAll(store: FullStore, n: number): void {
  store.likes.change(likes => likes.increment())
  store.notes.change(notes => notes.insert(0, 'x'))
  store.price.change(price => price.set(n))
  store.cursor.change(cursor => cursor.set(n))
  store.here.change(here => here.set(n))
}

/** Opens a store whose adapters count their open resources, and can fail. */
async function counted({ hub, open, pass, now }: Stores, disk = memoryStorage()) {
  const { page, say, count } = fakePage()
  const state = { transports: 0, isBroken: false, starts: [] as number[], opens: [] as number[] }
  const transport: Transport = {
    label: 'counted',
    async start(host) {
      state.starts.push(now())
      if (state.isBroken) throw new Error('no port')
      const stop = await hub.transport('a').start(host)
      state.transports++
      return () => {
        state.transports--
        return stop()
      }
    },
  }
  const storage: Storage = {
    label: 'counted',
    open(whenFree) {
      state.opens.push(now())
      return disk.open(whenFree)
    },
  }
  const store = await open('a', { members, page, storage, peers: [transport], onError() {} })
  await pass(100)
  return { store, disk, say, state, held: () => [state.transports, count()] }
}

type Situation = (it: Awaited<ReturnType<typeof counted>>, stores: Stores) => unknown

test.each<[string, Situation]>([
  ['all is well', () => {}],
  ['its peer is cut off', (_, { hub }) => hub.cut('a', 'b')],
  ['its peer is silent', (_, { hub }) => hub.stall('a', 'b')],
  [
    'a handshake is unanswered',
    (_, { hub, open }) => {
      hub.stall('a', 'c')
      return open('c')
    },
  ],
  ['authorize of a peer does not answer', (_, { open }) => open('c', { authorize: () => new Promise(() => {}) })],
  ['a peer refuses it', (_, { open }) => open('c', { authorize: () => false })],
  ['its disk fails', ({ disk }) => disk.failWith(new Error('full'))],
  ['its page is hidden', ({ say }) => say('hide')],
  ['its page was restored', ({ say }) => (['hide', 'freeze', 'show'] as const).forEach(say)],
  [
    'its transport does not restart',
    ({ say, state }) => {
      state.isBroken = true
      say('hide')
      say('show')
    },
  ],
])(
  'closing leaves no timer, transport, listener or lock when %s',
  slow,
  withStores(async (stores, _, bringAbout) => {
    await stores.open('b', { members })
    const it = await counted(stores)
    await bringAbout(it, stores)
    changeAll(it.store, 2)
    await stores.pass(2000)
    changeAll(it.store, 3)
    void it.store.orders.update(n => n + 1)
    void it.store.visits.read()
    await stores.pass(1)
    await stores.closeAll()
    await stores.pass(1)
    expect([stores.pending(), it.held()]).toEqual([[], [0, 0]])
    expect(await it.disk.open()).toHaveProperty('records')
  }),
)

const doubling = [100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000]

test(
  'a failing disk is retried less and less often, and promptly again after it has worked',
  withStores(async stores => {
    const { store, disk, state } = await counted(stores)
    for (const n of [1, 2]) {
      state.opens = []
      disk.failWith(new Error('full'))
      changeAll(store, n)
      await stores.pass(120_000)
      expect(gapsOf(state.opens)).toEqual(doubling.slice(1))
      disk.failWith(undefined)
      await stores.pass(30_000)
      expect([store.status().storage.kind, store.likes.value, state.transports]).toEqual(['open', n, 1])
    }
  }),
)

test(
  'a transport that does not restart is retried less and less often',
  withStores(async stores => {
    const { say, state } = await counted(stores)
    Object.assign(state, { isBroken: true, starts: [] })
    say('hide')
    say('show')
    await stores.pass(120_000)
    expect(gapsOf(state.starts)).toEqual(doubling)
  }),
)

test.each(['heal', 'cut', 'stall'] as const)(
  'after %s of the engine, closing closes each part once and stops using it',
  withStores(async ({ open, pass, wait, stopwatch }, fault) => {
    const server = memoryEngine()
    const options = onEngine(server)
    const { strong, relay, cache } = options.engine
    const closes = [strong, relay, cache].map(each => vi.spyOn(each, 'close'))
    const uses = [
      vi.spyOn(strong, 'read'),
      vi.spyOn(relay, 'publish'),
      vi.spyOn(cache, 'get'),
      vi.spyOn(cache, 'update'),
    ]
    const store = await open('a', options)
    await pass(100)
    server[fault]()
    changeAll(store, 2)
    void store.orders.update(n => n + 1)
    const elapsed = stopwatch()
    await wait(store.close())
    // Three seconds for the stream and one for the cache.
    expect(elapsed()).toBeLessThanOrEqual(fault === 'stall' ? 4000 : 10)
    for (const use of uses) use.mockClear()
    await pass(60_000)
    expect([...closes, ...uses].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 0, 0, 0, 0])
  }),
)

test(
  'the process stays alive until a store with a relay has closed',
  withStores(async ({ open, pass, holding }) => {
    const store = await open('a', { peers: [], engine: { relay: memoryEngine().relay() } })
    changeAll(store, 2)
    const closed = vi.fn()
    void store.close().then(closed)
    for (await pass(0); closed.mock.calls.length === 0; await pass(1)) expect(holding()).not.toEqual([])
  }),
)

test.each(['close', 'cut', 'stall'] as const)(
  'a server forgets clients that leave by %s, and has room for more',
  slow,
  withStores(async ({ open, hub, pass, wait, pending }, how) => {
    const limits: StoreOptions = { members: ['server'], connections: { connectionsMax: 1, handshakesMax: 1 } }
    const server = await open('server', limits)
    const known = () => [Object.keys(server.status().peers), [...server.here.value.keys()]]
    await pass(120_000)
    const timers = pending().length
    for (const n of [1, 2, 3]) {
      const name = `client-${n}`
      const client = await open(name)
      changeAll(client, n)
      expect(await wait(client.stock.update(stock => stock + 1))).toMatchObject({ value: n })
      await pass(500)
      expect(known()).toEqual([[name], [name]])
      if (how === 'close') await wait(client.close())
      else hub[how]('server', name)
      await pass({ close: 5100, cut: 5100, stall: 70_000 }[how])
      expect(known()).toEqual([[], []])
      await wait(client.close())
    }
    await pass(120_000)
    expect([server.likes.value, pending().length]).toEqual([3, timers])
  }),
)

test.each<[string, (store: FullStore) => (listener: () => void) => () => void]>([
  ['the store', store => store.subscribe],
  ['the status', store => store.subscribeStatus],
  ['an eventual field', store => store.likes.subscribe],
  ['a causal field', store => store.notes.subscribe],
  ['a bounded field', store => store.price.subscribe],
  ['a weak field', store => store.cursor.subscribe],
])(
  'unsubscribing from %s, even twice, ends that subscription and no other',
  slow,
  withStores(async ({ open, pass }, _, subscribeOf) => {
    const store = await open('a', { members: ['a'] })
    const [gone, staying] = [vi.fn(), vi.fn()]
    const unsubscribe = subscribeOf(store)(gone)
    unsubscribe()
    const end = subscribeOf(store)(staying)
    unsubscribe()
    changeAll(await open('b'), 2)
    await pass(500)
    expect(gone).not.toHaveBeenCalled()
    expect(staying).toHaveBeenCalled()
    end()
  }),
)

test(
  'a connection that ends while authorize decides stays ended',
  withStores(async ({ open, hub, pass }) => {
    const answers: ((isAllowed: boolean) => void)[] = []
    const send = vi.fn()
    const watched: Transport = {
      label: 'watched',
      start: host =>
        hub.transport('a').start({ ...host, connected: made => host.connected({ ...made, isIncoming: true, send }) }),
    }
    await open('a', { peers: [watched], authorize: () => new Promise(resolve => answers.push(resolve)) })
    await open('b')
    await pass(10)
    hub.cut('a', 'b')
    await pass(10)
    answers[0]!(true)
    await pass(10)
    expect(send).not.toHaveBeenCalled()
  }),
)
