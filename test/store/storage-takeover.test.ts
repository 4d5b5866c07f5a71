// A storage that becomes free, or fails, in the middle of something else.

import { addWinsSet, causal, eventual, presence, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession, StoreOptions, Transport } from 'meldkit/store'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import { inVirtualTime } from '../support/virtual-time'
import { fakePage, pause, quick, until } from './support'
import { virtualGroup } from './virtual-group'

const schema = { cart: eventual(addWinsSet<string>()) }

test('a storage that becomes free while the store is opened is taken over', async () => {
  const disk = memoryStorage()
  const holder = (await disk.open()) as StorageSession
  const storage: Storage = {
    label: 'disk',
    async open(whenFree) {
      const waiting = await disk.open(whenFree)
      void holder.close()
      return waiting
    },
  }
  const store = await open(schema, { replica: 'a', storage })
  await until(() => store.status().storage.kind === 'open')
  expect(store.status().replica).toBe('a')
  await store.cart.change(cart => cart.add('milk')).reached('saved')
  await store.close()
  expect([...disk.records().keys()]).toEqual(['replica', 'schema/1', 'eventual/outbox/1', 'eventual/ledger'])
})

test('transports that are still starting when the storage becomes free are stopped before they restart', async () => {
  const storage = memoryStorage()
  const first = await open(schema, { replica: 'a', storage })
  const running: number[] = []
  let now = 0
  const slow: Transport = {
    label: 'slow',
    async start() {
      await pause(20)
      running.push(++now)
      return async () => void now--
    },
  }
  const opening = open(schema, { replica: 'a', storage, peers: [slow] })
  await pause(5)
  await first.close()
  const second = await opening
  await until(() => second.status().storage.kind === 'open' && running.length === 2)
  await second.close()
  expect([running, now]).toEqual([[1, 1], 0])
})

test('a storage that never answers when it is opened again does not keep the store from closing', slow, async () => {
  const disk = memoryStorage()
  let opens = 0
  const storage: Storage = { label: 'disk', open: () => (++opens === 1 ? disk.open() : new Promise(() => {})) }
  // Shortens the ten-second timeout.
  const after: typeof systemClock.after = (ms, run, holds) => systemClock.after(ms === 10_000 ? 10 : ms, run, holds)
  const store = await open(schema, { replica: 'a', storage, clock: { ...systemClock, after } })
  disk.failWith(new Error('disk full'))
  store.cart.change(cart => cart.add('milk'))
  await until(() => opens === 2)
  await store.close()
})

test('a storage whose sessions are class instances is released', async () => {
  class Session implements StorageSession {
    readonly records = new Map<string, Uint8Array>()
    readonly damaged: readonly string[] = []
    isClosed = false
    async write(): Promise<void> {}
    async close(): Promise<void> {
      this.isClosed = true
    }
  }
  const session = new Session()
  const store = await open(schema, { replica: 'a', storage: { label: 'mine', open: async () => session } })
  await store.close()
  expect(session.isClosed).toBe(true)
})

test('a transport that throws synchronously stops those that have started', async () => {
  let running = 0
  const good: Transport = {
    label: 'good',
    async start() {
      running++
      return async () => void running--
    },
  }
  const bad: Transport = {
    label: 'bad',
    start() {
      throw new Error('no network')
    },
  }
  await expect(open(schema, { replica: 'a', peers: [good, bad] })).rejects.toThrow('no network')
  expect(running).toBe(0)
})

/** A transport whose successive starts succeed or fail as listed. */
function moody(...begins: readonly boolean[]) {
  const counts = { begun: 0, running: 0 }
  const transport: Transport = {
    label: 'moody',
    async start() {
      if (begins[counts.begun++] === false) throw new Error('the port is taken')
      counts.running++
      return async () => void counts.running--
    },
  }
  return { counts, transport }
}

test('a transport that fails to restart after a storage takeover is retried', { tags: ['slow'] }, async () => {
  const storage = memoryStorage()
  const first = await open(schema, { replica: 'a', storage })
  const { counts, transport } = moody(true, false, false, true)
  const errors: unknown[] = []
  const second = await open(schema, { replica: 'a', storage, peers: [transport], onError: error => errors.push(error) })
  await first.close()
  await until(() => counts.begun === 4 && counts.running === 1)
  expect(second.status()).toMatchObject({ replica: 'a', storage: { kind: 'open' } })
  expect(errors).toContainEqual(new Error('the port is taken'))
  await second.cart.change(cart => cart.add('milk')).reached('saved')
  await second.close()
  expect(counts.running).toBe(0)
})

test('a recovered storage is kept while a transport fails to start', { tags: ['slow'] }, async () => {
  const disk = memoryStorage()
  let opens = 0
  const storage: Storage = {
    label: 'disk',
    open(whenFree) {
      opens++
      return disk.open(whenFree)
    },
  }
  const { counts, transport } = moody(true, false, false, true)
  const store = await open(schema, { replica: 'a', storage, peers: [transport], onError: () => {} })
  disk.failWith(new Error('disk full'))
  store.cart.change(cart => cart.add('milk'))
  await until(() => store.status().storage.kind === 'failing')
  disk.failWith(undefined)
  await until(() => counts.begun === 4 && counts.running === 1)
  expect([opens, store.status().storage.kind]).toEqual([2, 'open'])
  await store.close()
  expect(counts.running).toBe(0)
})

test('changes of every kind made while another tab holds the storage are kept when it is taken over', async () => {
  const storage = memoryStorage()
  const both = { ...schema, tags: causal(addWinsSet<string>()) }
  const first = await open(both, { replica: 'a', storage })
  const second = await open(both, { replica: 'a', storage })
  second.cart.change(cart => cart.add('milk'))
  second.tags.change(tags => tags.add('dairy'))
  await first.close()
  await until(() => second.status().storage.kind === 'open')
  expect([[...second.cart.value], [...second.tags.value]]).toEqual([['milk'], ['dairy']])
  await second.close()
})

test('a store that is closed several times stops its transports and closes its storage once', async () => {
  const ended: string[] = []
  const session = {
    records: new Map(),
    damaged: [],
    write: async () => {},
    close: async () => void ended.push('storage'),
  }
  const store = await open(schema, {
    replica: 'a',
    storage: { label: 'disk', open: async () => session },
    peers: [{ label: 'peer', start: async () => async () => void ended.push('transport') }],
  })
  await Promise.all([store.close(), store.close()])
  await store.close()
  expect(ended.sort()).toEqual(['storage', 'transport'])
})

test('peers always see a second tab exactly once while it takes over the storage and its name', slow, async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  const here = { here: weak(presence<string>()) }
  const storage = memoryStorage()
  const start = (place: string, options: StoreOptions) =>
    open(here, { peers: [hub.transport(place)], sync: quick, ...options })
  const server = await start('server', { replica: 'server' })
  const [first, second] = [await start('one', { storage }), await start('two', { storage })]
  first.here.change(edit => edit.set('first'))
  second.here.change(edit => edit.set('second'))
  await until(() => server.here.value.size === 2)
  const before = second.status().replica
  const seen: string[] = []
  server.here.subscribe(value => seen.push([...value.values()].sort().join()))
  await first.close()
  await until(() => second.status().replica !== before && server.here.value.has(second.status().replica))
  // Listeners are called a moment later.
  await until(() => seen.length > 0)
  expect(new Set(seen)).toEqual(new Set(['second']))
  for (const store of [second, server]) await store.close()
})

test(
  'a storage that opens only after its store has closed is released untouched',
  inVirtualTime(async time => {
    const late: ((session: never) => void)[] = []
    const store = await virtualGroup(time).openStore(schema, {
      storage: {
        label: 'locked',
        open: whenFree =>
          new Promise(resolve => {
            late.push(whenFree ?? resolve)
            if (whenFree) resolve({ kind: 'waiting', cancel() {} })
          }),
      },
    })
    await time.wait(store.close())
    const calls: string[] = []
    for (const pass of late)
      pass({
        records: new Map(),
        damaged: [],
        write: async () => calls.push('write'),
        close: async () => calls.push('close'),
      } as never)
    await time.pass(0)
    expect([calls, store.status().storage.kind]).toEqual([['close', 'close'], 'waiting'])
  }),
)

test(
  'a page that is left disconnects at once, and releases a slow storage only after its last write',
  inVirtualTime(async time => {
    const [{ page, say }, calls] = [fakePage(), [] as string[]]
    const session = {
      records: new Map(),
      damaged: [],
      async write() {
        await new Promise(resolve => setTimeout(resolve, 10))
        calls.push('written')
      },
      close: async () => void calls.push('closed'),
    }
    const store = await virtualGroup(time).openStore(schema, {
      page,
      storage: { label: 'slow', open: async () => session },
      peers: [{ label: 'test', start: async () => async () => void calls.push('disconnected') }],
    })
    store.cart.change(cart => cart.add('tea'))
    say('hide')
    expect(calls).toEqual(['disconnected'])
    await time.pass(100)
    expect(calls.slice(-2)).toEqual(['written', 'closed'])
    await time.wait(store.close())
  }),
)
