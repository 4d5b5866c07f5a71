// A store in a page that is closed, left, restored or offline, driven by simulated events.

import { describe, expect, test } from 'vitest'
import type { LevelOperation } from '../../src/adapters/storage/abstract-level'
import { indexedDbStorage } from '../../src/adapters/storage/indexed-db'
import { type MemoryStorage, memoryStorage } from '../../src/adapters/storage/memory'
import { inProcessHub } from '../../src/adapters/transport/in-process'
import { addWinsSet, causal, eventual, pnCounter, presence, register, strong, weak } from '../../src/index'
import { pageEvents } from '../../src/runtime/platform'
import { open, type PageEvent, type StorageSession, type Store, type StoreOptions } from '../../src/store/index'
import { closedAfterEach, fakePage, ownTime, until } from '../store/support'
import { slow } from '../support/depth'
import { fakeLocks } from '../support/locks'

const schema = {
  here: weak(presence<string>()),
  cart: eventual(addWinsSet<string>()),
  stock: strong(register(10)),
}
type Shop = Store<typeof schema>

const opened = closedAfterEach<Shop>()

async function enter(name: string, options: Partial<StoreOptions> = {}): Promise<Shop> {
  const store = await open(schema, { replica: name, ...options })
  opened.push(store)
  return store
}

/** Opens a tab and a peer. `soon` waits for a condition, for at most two seconds on their clock. */
async function tabAndFriend(options: Partial<StoreOptions> = {}) {
  const hub = inProcessHub({ reconnectMs: 2 })
  const { page, say, count } = fakePage()
  const { clock, pass } = ownTime()
  const soon = async (holds: () => boolean) => {
    for (let ms = 0; ms < 2000 && !holds(); ms++) await pass(1)
    await until(holds)
  }
  const friend = await enter('friend', { clock, peers: [hub.transport('friend')] })
  const tab = await enter('tab', { clock, page, peers: [hub.transport('tab')], ...options })
  tab.here.change(edit => edit.set('Ann'))
  friend.here.change(edit => edit.set('Bob'))
  await soon(() => friend.here.value.has('tab') && tab.here.value.has('friend'))
  return { hub, clock, soon, friend, tab, say, count }
}

describe.each([
  ['without a storage', undefined],
  ['with a storage', memoryStorage('page')],
])('a page that is left and restored, %s', slow, (_, storage: MemoryStorage | undefined) => {
  test('sends its last changes and removes its presence immediately, and restores its presence later', async () => {
    const { friend, tab, say, soon } = await tabAndFriend(storage && { storage })
    tab.cart.change(cart => cart.add('milk'))
    say('hide')
    await soon(() => !friend.here.value.has('tab') && friend.status().peers.tab?.isConnected !== true)
    expect(friend.cart.value.has('milk')).toBe(true)
    friend.cart.change(cart => cart.add('bread'))
    tab.cart.change(cart => cart.add('salt'))
    say('show')
    await soon(() => friend.here.value.get('tab') === 'Ann' && tab.here.value.size === 2)
    await soon(() => friend.cart.value.has('salt') && tab.cart.value.has('bread'))
    await soon(() => tab.status().storage.kind === (storage ? 'open' : 'memory'))
    expect([...tab.cart.value].sort()).toEqual(['bread', 'milk', 'salt'])
  })
})

test('a page that is left during a write saves its last changes of both guarantees', async () => {
  const counters = { likes: eventual(pnCounter()), votes: causal(pnCounter()) }
  const [{ page, say }, { clock, pass }] = [fakePage(), ownTime()]
  const records = new Map<string, Uint8Array>()
  const session = (): StorageSession => ({
    records: new Map(records),
    damaged: [],
    write: () => new Promise(() => {}),
    close: async () => {},
    closeNow(changes) {
      for (const { key, value } of changes) value === undefined ? records.delete(key) : records.set(key, value)
    },
  })
  const start = () => open(counters, { clock, page, storage: { label: 'slow', open: async () => session() } })
  const tab = await start()
  for (const field of ['likes', 'votes', 'votes', 'likes'] as const) {
    tab[field].change(counter => counter.increment())
    await pass(20)
  }
  say('hide')
  say('freeze')
  expect((await start()).value).toEqual({ likes: 2, votes: 2 })
})

describe('a storage that does not reopen when the page is restored', () => {
  async function restored() {
    const [disk, { page, say }, { clock, pass }] = [memoryStorage('page'), fakePage(), ownTime()]
    const errors: unknown[] = []
    const door = { problem: undefined as Error | undefined, attempts: 0 }
    const open: MemoryStorage['open'] = whenFree => {
      door.attempts++
      return door.problem === undefined ? disk.open(whenFree) : Promise.reject(door.problem)
    }
    const storage = { label: disk.label, open }
    const tab = await enter('tab', { clock, page, storage, onError: error => errors.push(error) })
    const kinds: string[] = [tab.status().storage.kind]
    tab.subscribeStatus(({ storage }) => storage.kind === kinds.at(-1) || kinds.push(storage.kind))
    say('hide')
    await pass(0)
    door.problem = new Error('The database is gone.')
    say('show')
    return { tab, disk, door, errors, kinds, pass, say }
  }
  const failing = { kind: 'failing', label: 'page', reason: 'The database is gone.' }

  test.each([
    ['without a change', false],
    ['after a change', true],
  ])('is reported once, %s, and retried until it saves again', async (_, isChanged) => {
    const { tab, disk, door, errors, kinds, pass } = await restored()
    if (isChanged) tab.cart.change(cart => cart.add('salt'))
    await pass(0)
    expect([tab.status().storage, kinds, errors]).toEqual([failing, ['open', 'failing'], [door.problem]])
    tab.cart.change(cart => cart.add('milk'))
    await pass(5000)
    expect(door.attempts).toBeGreaterThan(4)
    expect([tab.status().storage, errors.length]).toEqual([failing, 1])
    door.problem = undefined
    await pass(30_000)
    expect([kinds, errors.length]).toEqual([['open', 'failing', 'open'], 1])
    disk.crash()
    expect((await enter('tab', { storage: disk })).cart.value.size).toBe(isChanged ? 2 : 1)
  })

  test('is reported again if it fails after it has recovered', async () => {
    const { door, errors, pass, say } = await restored()
    await pass(0)
    door.problem = undefined
    await pass(1000)
    say('hide')
    await pass(0)
    door.problem = new Error('The database is gone again.')
    say('show')
    await pass(0)
    expect(errors).toEqual([new Error(failing.reason), door.problem])
  })
})

test('a page that is left passes its storage and changes to a waiting tab, and waits when restored', slow, async () => {
  const storage = memoryStorage()
  const { hub, clock, tab, say, soon } = await tabAndFriend({ storage })
  const other = await enter('tab', { clock, storage, peers: [hub.transport('other')] })
  expect(other.status().storage.kind).toBe('waiting')
  for (const other of ['friend', 'other']) hub.cut('tab', other)
  tab.cart.change(cart => cart.add('milk'))
  say('hide')
  await soon(() => other.status().storage.kind === 'open')
  expect(other.cart.value.has('milk')).toBe(true)
  say('show')
  await soon(() => tab.status().storage.kind === 'waiting')
  for (const other of ['friend', 'other']) hub.heal('tab', other)
  other.cart.change(cart => cart.add('bread'))
  await soon(() => tab.cart.value.has('bread'))
  await other.close()
  await soon(() => tab.status().storage.kind === 'open')
})

/** A database that completes writes, but confirms them only after the page is restored. */
function frozenLevel() {
  const records = new Map<string, Uint8Array>()
  const state = { isFrozen: false, toTell: [] as (() => void)[] }
  const level = {
    open: async () => {},
    close: async () => {},
    iterator: () => ({ all: async () => [...records] }),
    batch(operations: readonly LevelOperation[]) {
      for (const operation of operations) {
        if (operation.type === 'put') records.set(operation.key, operation.value)
        else records.delete(operation.key)
      }
      if (!state.isFrozen) return Promise.resolve()
      return new Promise<void>(resolve => state.toTell.push(resolve))
    },
  }
  return { state, level }
}

test.each([
  ['left', ['hide']],
  ['frozen', ['hide', 'freeze']],
] as const)(
  'a page that is %s during a write passes its storage and all changes to the waiting tab',
  async (_, events) => {
    const { state, level } = frozenLevel()
    const storage = indexedDbStorage('page', { locks: fakeLocks(), openLevel: () => level })
    const { page, say } = fakePage()
    const tab = await enter('tab', { page, storage })
    const other = await enter('tab', { storage })
    expect(other.status().storage.kind).toBe('waiting')
    state.isFrozen = true
    tab.cart.change(cart => cart.add('milk'))
    await until(() => state.toTell.length === 1)
    tab.cart.change(cart => cart.add('bread'))
    for (const event of events) say(event)
    state.isFrozen = false
    await until(() => other.status().storage.kind === 'open')
    expect([...other.cart.value].sort()).toEqual(['bread', 'milk'])
    for (const notify of state.toTell) notify()
    say('show')
    await until(() => tab.status().storage.kind === 'waiting')
    await other.close()
    await until(() => tab.status().storage.kind === 'open')
  },
)

test('a page that is frozen while it waits for the storage is not given it', async () => {
  const storage = indexedDbStorage('page', { locks: fakeLocks(), openLevel: () => frozenLevel().level })
  const first = await enter('tab', { storage })
  const { page, say } = fakePage()
  await enter('tab', { storage, page })
  const third = await enter('tab', { storage })
  say('hide')
  say('freeze')
  await first.close()
  await until(() => third.status().storage.kind === 'open')
})

test('a page in the background that is frozen keeps its storage', async () => {
  const storage = indexedDbStorage('page', { locks: fakeLocks(), openLevel: () => frozenLevel().level })
  const { page, say } = fakePage()
  const tab = await enter('tab', { storage, page })
  say('freeze')
  tab.cart.change(cart => cart.add('milk'))
  expect((await tab.cart.change(cart => cart.add('bread')).reached('saved')).kind).toBe('ok')
  expect(tab.status().storage.kind).toBe('open')
})

test('a tab that waits for the storage leaves the queue while it is away', async () => {
  const storage = memoryStorage()
  const first = await enter('tab', { storage })
  const { page, say } = fakePage()
  const second = await enter('tab', { storage, page })
  say('hide')
  await first.close()
  const third = await enter('tab', { storage })
  expect(third.status().storage.kind).toBe('open')
  say('show')
  await until(() => second.status().storage.kind === 'waiting')
  await third.close()
  await until(() => second.status().storage.kind === 'open')
})

test('a tab waits for the storage only once, however often its page is left and restored', async () => {
  const storage = memoryStorage()
  const first = await enter('tab', { storage })
  const { page, say } = fakePage()
  const second = await enter('tab', { storage, page })
  for (let i = 0; i < 5; i++) for (const event of ['hide', 'show'] as const) say(event)
  const closed = first.close()
  for (const event of ['hide', 'show'] as const) say(event)
  await closed
  await until(() => second.status().storage.kind === 'open' && second.status().replica === 'tab')
  await second.close()
  const third = await enter('tab', { storage })
  expect(third.status().storage.kind).toBe('open')
})

test('a page that is left and immediately restored keeps working', slow, async () => {
  const { friend, tab, say, soon } = await tabAndFriend({ storage: memoryStorage() })
  for (let i = 0; i < 5; i++) for (const event of ['hide', 'show', 'show', 'hide', 'hide', 'show'] as const) say(event)
  tab.cart.change(cart => cart.add('milk'))
  await soon(() => friend.cart.value.has('milk') && friend.here.value.get('tab') === 'Ann')
  await soon(() => tab.status().storage.kind === 'open')
})

test('presence that the application removes while leaving the page is not restored', async () => {
  const { friend, tab, say, soon } = await tabAndFriend()
  tab.here.change(edit => edit.leave())
  say('hide')
  say('show')
  tab.cart.change(cart => cart.add('milk'))
  await soon(() => friend.cart.value.has('milk'))
  expect(friend.here.value.has('tab')).toBe(false)
})

test('a member in memory keeps what it promised while its page is away', async () => {
  const { page, say } = fakePage()
  const shop = await enter('tab', { page, members: ['tab'] })
  await shop.stock.update(n => n - 1)
  say('hide')
  say('show')
  expect(await shop.stock.read()).toMatchObject({ kind: 'ok', value: 9 })
})

test('a store that is closed listens to nothing, whether its page is there or away', async () => {
  const { tab, say, count } = await tabAndFriend({ storage: memoryStorage() })
  expect(count()).toBeGreaterThan(0)
  await tab.close()
  expect(count()).toBe(0)
  const other = await tabAndFriend({ storage: memoryStorage() })
  other.say('hide')
  await other.tab.close()
  expect(other.count()).toBe(0)
  say('show')
})

describe("the browser's events", () => {
  /** The part of a window that the store listens to. */
  function fakeWindow() {
    const target = new EventTarget()
    const document = { visibilityState: 'visible' }
    let listeners = 0
    const received: PageEvent[] = []
    const stop = pageEvents({
      document,
      addEventListener(type, listener) {
        listeners++
        target.addEventListener(type, listener as never)
      },
      removeEventListener(type, listener) {
        listeners--
        target.removeEventListener(type, listener as never)
      },
    }).subscribe(event => received.push(event))
    const fire = (type: string, persisted?: boolean) =>
      target.dispatchEvent(Object.assign(new Event(type), { persisted }))
    return { document, fire, heard: received, stop, count: () => listeners }
  }

  test('a visible page emits hide once it is hidden, after other listeners have saved their drafts', () => {
    const { document, fire, heard: received } = fakeWindow()
    fire('pagehide', true)
    expect(received).toEqual([])
    document.visibilityState = 'hidden'
    fire('visibilitychange')
    expect(received).toEqual(['hide'])
    document.visibilityState = 'visible'
    fire('visibilitychange')
    fire('pageshow', true)
    expect(received).toEqual(['hide', 'visible', 'show'])
  })

  test('a hidden page emits hide immediately, and one without a visibility event shortly after', async () => {
    const { document, fire, heard: received } = fakeWindow()
    fire('pagehide', false)
    await until(() => received.length === 1)
    document.visibilityState = 'hidden'
    fire('pagehide', false)
    expect(received).toEqual(['hide', 'hide'])
  })

  test('a page that is frozen before it was hidden emits hide first', () => {
    const { fire, heard: received } = fakeWindow()
    fire('pagehide', true)
    fire('freeze')
    expect(received).toEqual(['hide', 'freeze'])
  })

  test('switching tabs and the first pageshow emit neither hide nor show', () => {
    const { document, fire, heard: received } = fakeWindow()
    fire('pageshow', false)
    document.visibilityState = 'hidden'
    fire('visibilitychange')
    expect(received).toEqual([])
  })

  test('a worker emits only network events, Node emits none, and unsubscribing removes all listeners', () => {
    const { fire, heard: received, stop, count } = fakeWindow()
    fire('offline')
    fire('online')
    expect(received).toEqual(['offline', 'online'])
    stop()
    expect(count()).toBe(0)
    const types: string[] = []
    pageEvents({ addEventListener: type => types.push(type) }).subscribe(() => {})
    expect(types).toEqual(['online', 'offline'])
    pageEvents({}).subscribe(() => {})()
  })
})

describe('the network', () => {
  /** Two stores on a manual clock, with a transport that forwards the browser's network events. */
  async function pair() {
    const { clock, pass } = ownTime()
    const hub = inProcessHub()
    const { page, say } = fakePage()
    const server = await enter('server', { clock, peers: [hub.transport('server')] })
    const inner = hub.transport('tab')
    const doubting = {
      ...inner,
      start: (host: Parameters<typeof inner.start>[0]) =>
        inner.start({
          ...host,
          connected(connection) {
            const handlers = host.connected(connection)
            host.subscribeNetwork?.(() => handlers.doubt?.())
            return handlers
          },
        }),
    }
    const tab = await enter('tab', { clock, page, peers: [doubting] })
    await pass(10)
    return { hub, pass, say, server, tab, isConnected: () => tab.status().peers.server?.isConnected === true }
  }

  test('is lost, and the status shows that within a second', async () => {
    const { hub, pass, say, isConnected } = await pair()
    hub.stall('tab', 'server')
    say('offline')
    expect(isConnected()).toBe(true)
    await pass(999)
    expect(isConnected()).toBe(false)
  })

  test('is wrongly reported as lost, and a responsive connection stays open', async () => {
    const { pass, say, tab, server, isConnected } = await pair()
    const seen = new Set<boolean | undefined>()
    tab.subscribeStatus(() => seen.add(isConnected()))
    say('offline')
    await pass(60_000)
    tab.cart.change(cart => cart.add('milk'))
    await pass(1000)
    expect(server.cart.value.has('milk')).toBe(true)
    expect(seen).not.toContain(false)
  })
})
