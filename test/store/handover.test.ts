// A store that closes cleanly and reopens can keep its writer ids.

import { addWinsSet, boundedCounter, causal, eventual } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Storage, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, expect, test, vi } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import { fakeLocks } from '../support/locks'
import { uncopied } from '../support/uncopied'
import { fakePage, pause, until } from './support'

const schema = {
  cart: eventual(addWinsSet<number>()),
  seats: eventual(boundedCounter()),
  log: causal(addWinsSet<number>()),
}
type Shop = Store<typeof schema>

const opened: Shop[] = []
afterEach(async () => {
  vi.unstubAllGlobals()
  await Promise.all(opened.splice(0).map(store => store.close()))
})

async function enter(storage: Storage, options: Partial<StoreOptions> = {}): Promise<Shop> {
  const store = await open(schema, { replica: 'tab', storage, ...options })
  opened.push(store)
  return store
}

let made = 0
/** Returns the writer ids of the next eventual and the next causal change. */
function writersOf(store: Shop): readonly unknown[] {
  const next = ++made
  const receipts = [store.cart.change(cart => cart.add(next)), store.log.change(log => log.add(next))]
  return receipts.map(({ operation }) => operation?.split('/')[0])
}

test('ten restarts keep the same writers and all data', slow, async () => {
  const storage = uncopied(memoryStorage())
  const names = new Set<unknown>()
  const first = await enter(storage)
  first.seats.change(seats => seats.increment(5))
  const { operation } = first.cart.change(cart => cart.add(-1))
  await first.close()
  for (let i = 0; i < 10; i++) {
    const store = await enter(storage)
    for (const name of writersOf(store)) names.add(name)
    expect((await store.receipt(operation!).reached('saved')).kind).toBe('ok')
    // The writer keeps its quota of the bounded counter.
    if (i < 5) store.seats.change(seats => seats.decrement(1))
    await store.close()
  }
  expect(names.size).toBe(2)
  const last = await enter(storage)
  expect([last.cart.value.size, last.log.value.size, last.seats.value.value]).toEqual([11, 10, 0])
  expect([...storage.records().keys()]).not.toContain('writers')
})

test('a store that changes nothing keeps its writers, and one without writers saves none', async () => {
  const storage = uncopied(memoryStorage())
  await (await enter(storage)).close()
  expect([...storage.records().keys()]).toEqual(['replica', 'schema/1'])
  const first = await enter(storage)
  const names = writersOf(first)
  await first.close()
  for (let i = 0; i < 3; i++) await (await enter(storage)).close()
  expect(writersOf(await enter(storage))).toEqual(names)
})

test('a store that crashed has new writers, and so has one under another name', async () => {
  const storage = uncopied(memoryStorage())
  const first = await enter(storage)
  const names = writersOf(first)
  await pause(5)
  storage.crash()
  const second = await enter(storage)
  const others = writersOf(second)
  for (const name of others) expect(names).not.toContain(name)
  await second.close()
  expect(writersOf(await enter(storage, { replica: 'desk' }))[0]).toMatch(/^desk#/)
})

test('a store that is opened again after more than an hour, or before it was closed, has new writers', async () => {
  const storage = uncopied(memoryStorage())
  const first = await enter(storage)
  const names = writersOf(first)
  await first.close()
  for (const hours of [1.01, -1]) {
    const clock = { ...systemClock, wallMs: () => Date.now() + hours * 3_600_000 }
    const store = await enter(storage, { clock })
    for (const name of writersOf(store)) expect(names).not.toContain(name)
    storage.crash()
  }
})

test('a copy of the records has new writers, and so have storages that can be copied', async () => {
  const disk = memoryStorage()
  const first = await enter(uncopied(disk))
  const names = writersOf(first)
  await first.close()
  for (const storage of [uncopied(disk, 'copy'), disk]) {
    const store = await enter(storage)
    for (const name of writersOf(store)) expect(names).not.toContain(name)
    await store.close()
  }
})

test('a release without this feature can open the storage in between', async () => {
  const disk = memoryStorage()
  const first = await enter(uncopied(disk))
  const names = writersOf(first)
  await first.close()
  const between = await enter(disk)
  writersOf(between)
  await between.close()
  const last = await enter(uncopied(disk))
  expect(writersOf(last)).toEqual(names)
  expect(last.cart.value.size).toBe(3)
})

test('a store gets new writer ids while the record of the old ones cannot be deleted', slow, async () => {
  const storage = uncopied(memoryStorage())
  const first = await enter(storage)
  const names = writersOf(first)
  await first.close()
  storage.failWith(new Error('no space left'))
  const second = await enter(storage)
  for (const name of writersOf(second)) expect(names).not.toContain(name)
  storage.failWith(undefined)
  await until(() => second.status().storage.kind === 'open')
  // Nobody has used them since.
  expect(writersOf(second)).toEqual(names)
})

test.each(['hide', 'freeze'] as const)(
  'a page that is left (%s) and restored does not reuse writer ids that another page has taken',
  slow,
  async event => {
    const hub = inProcessHub({ reconnectMs: 2 })
    const storage = uncopied(memoryStorage())
    const { page, say } = fakePage()
    const first = await enter(storage, { page })
    const names = writersOf(first)
    say('hide')
    say(event)
    await pause(5)
    const second = await enter(storage, { replica: 'tab', peers: [hub.transport('tab')] })
    expect(writersOf(second)).toEqual(names)
    for (const name of writersOf(first)) expect(names).not.toContain(name)
    say('show')
    await second.close()
    await until(() => first.status().storage.kind === 'open')
    expect(first.cart.value.size).toBe(3)
  },
)

test('the storage of a browser hands writers over while a tab is reloaded', async () => {
  const kept = new Map<string, string>()
  const tab = {
    getItem: (key: string) => kept.get(key) ?? null,
    setItem: (key: string, value: string) => kept.set(key, value),
  }
  const idOf = async (options: object = {}) => {
    const level = {
      open: async () => {},
      close: async () => {},
      batch: async () => {},
      iterator: () => ({ all: async () => [] }),
    }
    const session = await indexedDbStorage('a', { locks: fakeLocks(), openLevel: () => level, ...options }).open()
    return 'records' in session ? session.uncopiedId : undefined
  }
  expect(await idOf()).toBeUndefined()
  vi.stubGlobal('sessionStorage', tab)
  expect(await idOf()).toBeUndefined()
  vi.stubGlobal('IDBTransaction', { prototype: { durability: 'strict' } })
  const id = await idOf()
  expect(id).toMatch(/^(\d+-){3}\d+$/)
  expect(await idOf()).toBe(id)
  expect(await idOf({ durability: 'relaxed' })).toBeUndefined()
  kept.clear()
  expect(await idOf()).not.toBe(id)
  vi.stubGlobal('sessionStorage', {
    ...tab,
    setItem: () => {
      throw new Error('full')
    },
  })
  expect(await idOf()).toBeUndefined()
})
