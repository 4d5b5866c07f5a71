// Interrupts a write at every millisecond, and restarts a store for every possible cause. Nothing is lost or applied
// twice.

import type { Outcome } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { AskOptions, PageEvent } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { slow } from '../support/depth'
import { fakePage } from './support'
import { type FullStore, members, onEngine, type Stores, withStores } from './virtual-stores'

type Setting = (stores: Stores) => Promise<{ store: FullStore; cut: () => void; heal: () => void }>

const peer =
  (name: string): Setting =>
  async ({ hub, open, openMembers }) => {
    const [a] = await openMembers()
    const toAll = (act: typeof hub.cut) => () => {
      for (const other of members) if (other !== name) act(name, other)
    }
    return { store: name === 'a' ? a : await open(name), cut: toAll(hub.cut), heal: toAll(hub.heal) }
  }

const engine =
  (fault: 'cut' | 'stall'): Setting =>
  async ({ open }) => {
    const server = memoryEngine({ delayMs: 2 })
    return { store: await open('a', onEngine(server)), cut: server[fault], heal: server.heal }
  }

const increments = {
  stock: (store: FullStore, options?: AskOptions): Promise<Outcome<number>> => store.stock.update(n => n + 1, options),
  votes: (store: FullStore, options?: AskOptions) => store.votes.change(votes => votes.increment(), options),
}

test.each<[string, keyof typeof increments, Setting]>([
  ['a strong write of a member', 'stock', peer('a')],
  ['a strong write of a client', 'stock', peer('client')],
  ['a quorum write of a member', 'votes', peer('a')],
  ['a quorum write of a client', 'votes', peer('client')],
  ['a write to an engine that is cut off', 'stock', engine('cut')],
  ['a write to an engine that falls silent', 'stock', engine('stall')],
])(
  '%s counts once if ok or resumed, and not if failed',
  slow,
  withStores(async (stores, _, field, setting) => {
    const { wait, pass } = stores
    const { store, cut, heal } = await setting(stores)
    const increment = (options?: AskOptions) => increments[field](store, options)
    const kinds = new Set<string>()
    let count = 0
    await pass(100)
    for (let ms = 0; ms < 9; ms++) {
      const writing = increment({ deadline: 100 })
      await pass(ms)
      cut()
      const outcome = await wait(writing)
      kinds.add(outcome.kind)
      // An unsuccessful retry must not turn `unknown` into `failed`.
      if (outcome.kind === 'unknown')
        for (const end of [{ deadline: 50 }, { signal: AbortSignal.abort() }])
          expect((await wait(increment({ operation: outcome.operation, ...end }))).kind).toBe('unknown')
      heal()
      await pass(1000)
      expect((await wait(increment())).kind).toBe('ok')
      if (outcome.kind === 'unknown') expect((await wait(increment({ operation: outcome.operation }))).kind).toBe('ok')
      count += outcome.kind === 'failed' ? 1 : 2
      expect(await wait(store[field].read()), `interrupted after ${ms} ms`).toMatchObject({ value: count })
    }
    expect([...kinds]).toEqual(expect.arrayContaining(['ok', 'unknown']))
  }),
)

/** Prepares a restart before the store opens, and returns the function that causes it. */
type Restart = (
  disk: MemoryStorage,
  emit: (event: PageEvent) => void,
  stores: Stores,
) => Promise<(store: FullStore) => Promise<void>>

describe.each<[string, Restart]>([
  [
    'takes the storage over',
    async (disk, _, { open, wait }) => {
      const first = await open('tab', { storage: disk, peers: [] })
      return () => wait(first.close())
    },
  ],
  [
    'gets its failed disk back',
    async (disk, _, { pass }) =>
      async store => {
        disk.failWith(new Error('full'))
        store.cart.change(cart => cart.add('milk'))
        await pass(50)
        expect(store.status().storage.kind).toBe('failing')
        disk.failWith(undefined)
      },
  ],
  [
    'is restored with its page',
    async (_, emit, { pass }) =>
      async () => {
        emit('hide')
        await pass(10)
        emit('show')
      },
  ],
])('a store that %s while it is offline', slow, (_, prepare) => {
  /** `start` makes calls that are in flight when the connection ends. */
  async function offline(stores: Stores, start?: (tab: FullStore) => Promise<unknown>) {
    const { hub, open, pass } = stores
    const server = await open('server', { members: ['server'] })
    const [storage, { page, say: emit }] = [memoryStorage(), fakePage()]
    const restart = await prepare(storage, emit, stores)
    const tab = await open('tab', { storage, page, members: ['server'] })
    server.here.change(here => here.set(1))
    await pass(100)
    hub.stall('tab', 'server')
    const underWay = start?.(tab)
    await pass(0)
    hub.cut('tab', 'server')
    return {
      underWay,
      server,
      tab,
      async restart() {
        await pass(10)
        await restart(tab)
        await pass(500)
        expect(tab.status().storage.kind).toBe('open')
      },
      async reconnect() {
        hub.heal('tab', 'server')
        await pass(3000)
      },
    }
  }

  test(
    'keeps its changes, presence, receipts, tokens and listeners',
    withStores(async stores => {
      const { server, tab, restart, reconnect } = await offline(stores)
      const listener = vi.fn()
      tab.likes.subscribe(listener)
      const reached = tab.likes.change(likes => likes.increment()).reached('majority')
      tab.notes.change(notes => notes.insert(0, 'draft'))
      tab.here.change(here => here.set(2))
      const { token } = tab.seen.change(seen => seen.add('mail'))
      const shown = ({ likes, notes, here }: FullStore) => [likes.value, notes.value, Object.fromEntries(here.value)]
      await restart()
      expect(shown(tab)).toEqual([1, 'draft', { server: 1, tab: 2 }])
      server.likes.change(likes => likes.increment())
      await reconnect()
      expect(shown(server)).toEqual([2, 'draft', { server: 1, tab: 2 }])
      expect(listener.mock.calls.map(([likes]) => likes)).toEqual([1, 2])
      for (const waiting of [reached, server.seen.read({ token }), tab.price.fresh()])
        expect(await stores.wait<unknown>(waiting)).toMatchObject({ kind: 'ok' })
    }),
  )

  test(
    'continues queued and unstarted calls, and ends the rest',
    withStores(async stores => {
      const { tab, underWay, restart, reconnect } = await offline(stores, tab =>
        Promise.all([
          tab.orders.update(n => n + 1),
          tab.visits.read(),
          increments.stock(tab),
          tab.stock.read(),
          tab.votes.read(),
        ]),
      )
      const later = increments.votes(tab)
      await restart()
      await reconnect()
      expect(await stores.wait(Promise.all([underWay, later]))).toMatchObject([
        [{ value: 1 }, { value: 0 }, { kind: 'unknown' }, { kind: 'ok' }, { kind: 'failed' }],
        { value: 1 },
      ])
    }),
  )
})

test(
  'agreed values and the members survive when all members restart',
  slow,
  withStores(async ({ open, openMembers, closeAll, wait }) => {
    const disks = new Map([...members, 'd'].map(name => [name, memoryStorage(name)]))
    const onDisk = (name: string) => ({ storage: disks.get(name)! })
    const [a] = await openMembers(onDisk)
    await open('d', onDisk('d'))
    await wait(Promise.all([increments.stock(a), increments.votes(a)]))
    await wait(a.members.add(['d']))
    await closeAll()
    const [, b] = await openMembers(onDisk)
    expect(b.status().members).toEqual([...members, 'd'])
    expect(await wait(Promise.all([b.stock.read(), b.votes.read()]))).toMatchObject([{ value: 1 }, { value: 1 }])
  }),
)

test(
  'a server that restarts under another name replaces the permissions that it gave',
  withStores(async ({ open, hub, pass, wait }) => {
    const client = await open('client')
    for (const [name, write] of [
      ['first', ['cart']],
      ['second', ['likes']],
    ] as const) {
      const server = await open(name, { peers: [hub.transport('server')], authorize: () => ({ write }) })
      await pass(100)
      expect(['cart', 'likes'].filter(field => !client.status().readOnly.includes(field))).toEqual(write)
      await wait(server.close())
    }
  }),
)

test(
  'a client that loses a field notifies its neighbor, which still gets that field from the server',
  withStores(async ({ open, hub, pass }) => {
    for (const name of ['limited', 'full']) hub.cut('server', name)
    const server = await open('server', { authorize: (_, { name }) => name === 'full' || { read: ['likes'] } })
    server.cart.change(cart => cart.add('milk'))
    server.likes.change(likes => likes.increment())
    const [limited, full] = [await open('limited'), await open('full')]
    for (const name of ['limited', 'full']) {
      await pass(3000)
      hub.heal('server', name)
    }
    await pass(3000)
    expect([limited, full].map(({ likes, cart }) => [likes.value, cart.value.size])).toEqual([
      [1, 0],
      [1, 1],
    ])
  }),
)
