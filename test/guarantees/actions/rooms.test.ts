// Actions in rooms, over real sockets: follow-ups across rooms and in closed ones, every kind of room storage, and two
// processes.

import { memoryEngine } from 'meldkit/engine/memory'
import { type RoomServerOptions, readRoom, rooms } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type RelayEngine } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { webSocket } from 'meldkit/transport/websocket'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { decodeEntry } from '../../../src/rooms/room-log'
import { systemClock } from '../../../src/runtime/platform'
import { deadline, gate, pause, revisionTable, socketTo, until, urlOf } from '../../rooms/support'
import { slow } from '../../support/depth'
import { A1, actions, callsTo, contentOf, oneSale, queue, type Shop, schema, type User } from './shop'

type Options = RoomServerOptions<typeof schema, User>

async function serve(options: Options = {}) {
  const errors: unknown[] = []
  const server = await rooms(schema, {
    ...{ port: 0, host: '127.0.0.1', actions },
    authorize: ({ credentials: id }) => ({ user: { id }, actions: ['buy', 'plan', 'who', 'restock'] }),
    onError: error => void errors.push(error),
    ...options,
  })
  onTestFinished(async () => {
    await server.close()
    expect(errors).toEqual([])
  })
  const orders = async (room: string) => {
    const store = await server.open(room)
    return Promise.resolve([...store.orders.value]).finally(store.close)
  }
  return { server, errors, orders, join: (room: string) => join(() => `${urlOf(server)}/${room}`) }
}

async function join(url: () => string) {
  const store = await open(schema, { peers: [socketTo(url)], credentials: 'ann', onRefused() {} })
  onTestFinished(() => store.close())
  return { store, calls: callsTo(store) }
}

function disks() {
  const all = new Map<string, MemoryStorage>()
  const storage = (room: string) => all.set(room, all.get(room) ?? memoryStorage(room)).get(room)!
  const keys = (room: string, prefix: string) =>
    [...storage(room).records().keys()].filter(key => key.startsWith(prefix))
  /** Returns storages with what a crash would leave now. */
  async function afterCrash() {
    const next = disks()
    for (const [room, disk] of all) {
      const session = await next.storage(room).open()
      if (!('write' in session)) throw new Error('locked')
      await session.write(Array.from(disk.records(), ([key, value]) => ({ key, value })))
      await session.close()
    }
    return next
  }
  return { storage, keys, afterCrash }
}

const asAnn: Options = { actions, authorize: () => ({ user: { id: 'ann' }, actions: ['plan'] }) }
const content = (store: Shop) => contentOf({ wait: promise => promise }, store)
const hasOrders = (store: Shop, ...orders: string[]) => until(() => [...store.orders.value].join() === orders.join())
const sell = (room: string) => ({ room, action: 'buy', args: A1, orElse: { action: 'note', args: 'refund' } })
const noteIn = (afterMs: number) => ({ action: 'note', args: 'late', at: Date.now() + afterMs })

test.each<[string, () => Options]>([
  ['memory', () => ({})],
  ['a storage', () => ({ storage: disks().storage })],
  ['load and save, which does not wait for saveAfter', () => ({ ...revisionTable().hooks, saveAfter: '1m' })],
  ['an engine', () => ({ engine: memoryEngine().relay() })],
])('a room in %s runs calls and follow-ups, also after it has closed', slow, async (_, options) => {
  const opened: string[] = []
  const { server, join, orders } = await serve({ ...options(), idle: 0, onOpen: ({ room }) => opened.push(room) })
  const { store, calls } = await join('jazz')
  expect(await calls.buy(A1)).toEqual({ kind: 'ok', value: { number: 1 } })
  expect(await content(store)).toEqual(oneSale)
  expect(await calls.who()).toMatchObject({ value: { user: 'ann', room: 'jazz' } })
  expect(await calls.release(A1)).toMatchObject({ kind: 'failed', reason: expect.stringContaining('no permission') })
  await calls.plan([{ ...sell('fest'), at: Date.now() + 400 }])
  await store.close()
  await until(() => opened.includes('fest') && !server.openRooms().includes('jazz'))
  expect([await orders('jazz'), await orders('fest')]).toEqual([['ann A1'], ['ann A1']])
})

test('a server without authorize lets every client call, and an invalid list of actions is reported', async () => {
  const { calls } = await (await serve({ authorize: undefined as never })).join('jazz')
  expect(await calls.restock()).toMatchObject({ kind: 'ok' })
  const { join, errors, server } = await serve({ authorize: () => ({ actions: ['by'] }) })
  const { store } = await join('jazz')
  await until(() => errors.length > 0)
  await Promise.all([store.close(), server.close()])
  expect(String(errors.splice(0)[0])).toContain('actions cannot list "by"')
  await expect(rooms(schema, { port: 0, actions: {} as never })).rejects.toThrow('must come from actionsOf')
})

test('a call without a deadline fails when connecting has failed, without waiting for a timeout', async () => {
  const { server } = await serve()
  const url = `${urlOf(server)}/jazz`
  await server.close()
  const socket = webSocket(url, { WebSocket: WebSocket as never })
  const store = await open(schema, { peers: [socket], clock: { ...systemClock, monotonicMs: () => 0 } })
  expect(await callsTo(store).buy(A1)).toEqual({ kind: 'failed', reason: 'Not connected to the server.' })
  await store.close()
})

describe('a follow-up in another room', () => {
  test('runs with its user and without a permission, and its orElse runs if it throws', async () => {
    const { storage, keys } = disks()
    const { server, join } = await serve({ storage })
    const [jazz, fest] = [await join('jazz'), await join('fest')]
    await jazz.calls.plan([sell('fest'), sell('fest'), { room: 'fest', action: 'note', args: 'last' }])
    await Promise.all([hasOrders(jazz.store, 'ann refund'), hasOrders(fest.store, 'ann A1', 'ann last')])
    await until(() => keys('jazz', 'actions/later/').length === 0)
    await server.close()
    expect(keys('fest', 'actions/received/at/')).toHaveLength(3)
  })

  test('fails if that room is deleted or does not exist, and does not create it', async () => {
    const { server, join } = await serve({ exists: room => room !== 'typo' })
    const { store, calls } = await join('jazz')
    await server.delete('gone')
    await calls.plan([sell('gone'), sell('typo')])
    await hasOrders(store, 'ann refund', 'ann refund')
    expect(await server.list()).toEqual(['jazz'])
    expect(await calls.plan([sell('~due')])).toMatchObject({ reason: expect.stringContaining('A room name has') })
  })

  test('is retried until that room opens', slow, async () => {
    const { storage } = disks()
    let failures = 3
    const failing = (room: string) => (room === 'fest' && failures-- > 0 ? (undefined as never) : storage(room))
    const errors: unknown[] = []
    await using app = await testRooms(schema, { ...asAnn, storage: failing, onError: error => errors.push(error) })
    const jazz = await app.client('jazz')
    await callsTo(jazz).plan([sell('fest')])
    await app.advance('10s')
    const fest = await app.client('fest')
    expect([[...jazz.orders.value], [...fest.orders.value], errors.length]).toEqual([[], ['ann A1'], 3])
  })

  test.each(['before', 'after'])('runs once if the server crashes %s that room has saved it', slow, async when => {
    const { storage, keys, afterCrash } = disks()
    const first = await serve({ storage })
    const [jazz, fest] = [await first.join('jazz'), await first.join('fest')]
    await fest.calls.who()
    storage('fest').hold()
    await jazz.calls.plan([sell('fest')])
    if (when === 'after') {
      storage('jazz').hold()
      storage('fest').release()
      await hasOrders(fest.store, 'ann A1')
    }
    const next = await afterCrash()
    for (const room of ['jazz', 'fest']) storage(room).release()
    expect(next.keys('jazz', 'actions/later/')).toHaveLength(1)
    // No client opens the room.
    const { orders } = await serve({ storage: next.storage })
    await until(() => next.keys('jazz', 'actions/later/').length + keys('jazz', 'actions/later/').length === 0)
    expect([await orders('jazz'), await orders('fest')]).toEqual([[], ['ann A1']])
  })
})

describe('the list of rooms with scheduled follow-ups', () => {
  test('includes a room before it saves a follow-up', slow, async () => {
    const { storage, keys } = disks()
    const { calls } = await (await serve({ storage })).join('jazz')
    await calls.who()
    storage('~due').hold()
    const planned = calls.plan([noteIn(60_000)])
    await pause(50)
    expect([keys('jazz', 'actions/later/'), calls.pending.length]).toEqual([[], 1])
    storage('~due').release()
    expect(await planned).toMatchObject({ kind: 'ok' })
  })

  test('opens a room on time, also after a restart and a server without actions', slow, async () => {
    const { storage, keys } = disks()
    const first = await testRooms(schema, { ...asAnn, storage })
    await callsTo(await first.client('jazz')).plan([noteIn(60_000)])
    await first.close()
    const plain = await testRooms(schema, { storage })
    await plain.client('jazz')
    await plain.close()
    let opens = 0
    await using app = await testRooms(schema, { ...asAnn, storage, onOpen: () => opens++ })
    await app.advance('15s')
    expect(opens).toBe(0)
    await app.advance('45s')
    expect(keys('jazz', 'actions/later/')).toEqual([])
    expect([...(await app.client('jazz')).orders.value]).toEqual(['ann late'])
  })

  test('includes restored and copied rooms, and does not revive a deleted one', slow, async () => {
    const { storage, keys } = disks()
    const { server, orders } = await serve({ storage, list: () => ['jazz', 'copy', 'restored'] })
    const store = await server.open('jazz')
    await callsTo(store).plan([noteIn(500), sell('fest')], { user: { id: 'bob' } })
    const backup = await server.backup('jazz')
    await Promise.all([server.copy('jazz', 'copy'), server.restore('restored', backup), store.close()])
    await server.delete('jazz')
    await until(() => ['copy', 'restored'].every(room => keys(room, 'actions/later/').length === 0))
    expect([await orders('copy'), await orders('restored')]).toEqual([['bob late'], ['bob late']])
    expect([await orders('fest'), await server.list()]).toEqual([['bob A1'], ['copy', 'fest', 'restored']])
  })
})

test('a feed gets all edits of an action in one batch, and a report reads them', slow, async () => {
  const { hooks } = revisionTable()
  const batches: string[][] = []
  let position: string | undefined
  const feed = {
    fields: ['seats', 'revenue', 'orders'] as const,
    position: () => position,
    apply({ to, isWhole, rows }: { to: string; isWhole: boolean; rows: readonly { field: string }[] }) {
      position = to
      if (!isWhole) batches.push([...new Set(rows.map(({ field }) => field))].sort())
    },
  }
  const { server, join } = await serve({
    ...hooks,
    saveAfter: 0,
    feeds: { sql: feed },
    authorize: () => ({ user: { id: 'ann' }, write: true, actions: true }),
  })
  const { store, calls } = await join('jazz')
  await until(() => position !== undefined || void calls.who() !== undefined)
  for (let i = 0; i < 20; i++) {
    // Other changes keep the writes of the class busy.
    store.cart.change(cart => cart.set('tea', i))
    await calls.buy({ seat: `A${i}` })
  }
  await server.close()
  expect(new Set(batches.map(String))).toEqual(new Set(['orders,revenue,seats']))
  const { value } = await readRoom(schema, 'jazz', { load: hooks.load })
  expect([value.seats.size, value.revenue, value.orders.length]).toEqual([20, 200, 20])
})

test('rate limits count each call', slow, async () => {
  const { server, join } = await serve({ rateLimits: { user: { messages: 20 } } })
  const { calls } = await join('jazz')
  for (let i = 0; i < 300; i++) void calls.restock()
  await until(() => calls.pending.length < 300)
  await pause(200)
  const store = await server.open('jazz')
  expect(await store.stock.read()).toMatchObject({ value: expect.toSatisfy(count => count < 300) })
})

describe('two processes', () => {
  test('deliver follow-ups and calls of the server to the owner of a room', slow, async () => {
    const engine = memoryEngine()
    const [a, b] = [await serve({ engine: engine.relay() }), await serve({ engine: engine.relay() })]
    const [jazz, fest] = [await a.join('jazz'), await b.join('fest')]
    await fest.calls.who()
    await jazz.calls.plan([sell('fest'), sell('fest')])
    await Promise.all([hasOrders(jazz.store, 'ann refund'), hasOrders(fest.store, 'ann A1')])
    const remote = await a.server.open('fest')
    expect(await callsTo(remote).note('paid', { user: { id: 'bank' }, ...deadline })).toMatchObject({ kind: 'ok' })
    expect([a.server.openRooms(), [...remote.orders.value]]).toEqual([['jazz'], ['ann A1', 'bank paid']])
  })

  /** Process `b` deletes the room `gone`, and `a` takes it for the owner of that room until `finish` is called. */
  async function duringDeletion(delayed: 'release' | 'notice') {
    const engine = memoryEngine()
    const relay = engine.relay()
    const [releasing, finishing, asked] = [gate(), gate(), gate()]
    let isReleasing = false
    const publish: RelayEngine['publish'] = async (stream, message, by) => {
      const isRelease = !isReleasing && stream.endsWith('/gone') && decodeEntry(message).kind === 'release'
      isReleasing ||= isRelease
      if (isRelease) releasing.open()
      if (delayed === 'release' ? isRelease : isReleasing && stream.endsWith('~notices')) await finishing.opened
      return relay.publish(stream, message, by)
    }
    function exists(room: string): boolean {
      if (room === 'gone') asked.open()
      return true
    }
    const [a, b] = [await serve({ engine: engine.relay(), exists }), await serve({ engine: { ...relay, publish } })]
    const jazz = await a.join('jazz')
    await jazz.calls.who()
    await (await b.server.open('gone')).close()
    const deleted = b.server.delete('gone')
    await releasing.opened
    await jazz.calls.plan([sell('gone')])
    await asked.opened
    await pause(200)
    return { ...a, jazz, finish: () => Promise.all([finishing.open(), deleted]) }
  }

  test.each(['release', 'notice'] as const)(
    'do not create a deleted room again for a follow-up, if the %s of its last owner is late',
    slow,
    async delayed => {
      const { server, jazz, finish, orders } = await duringDeletion(delayed)
      await finish()
      await hasOrders(jazz.store, 'ann refund')
      expect([await server.list(), await orders('gone')]).toEqual([['jazz'], []])
    },
  )

  test('create a deleted room again for `open`, while a follow-up is refused there', slow, async () => {
    const { jazz, finish, orders } = await duringDeletion('release')
    const opened = orders('gone')
    await finish()
    await opened
    await expect.poll(async () => [...jazz.store.orders.value, ...(await orders('gone'))]).toHaveLength(1)
  })

  test('run each call once while the owner changes', slow, async () => {
    const engine = memoryEngine()
    const [a, b] = [await serve({ engine: engine.relay() }), await serve({ engine: engine.relay() })]
    await (await a.join('jazz')).calls.plan([noteIn(300)])
    const { store, calls } = await b.join('jazz')
    const half = gate()
    const buyer = async (name: string) => {
      for (let i = 0; i < 10; i++) {
        expect(await calls.buy({ seat: name + i }, queue)).toMatchObject({ kind: 'ok' })
        if (i === 3) half.open()
      }
    }
    await Promise.all([...['A', 'B', 'C'].map(buyer), half.opened.then(a.server.close)])
    await until(() => store.orders.value.length === 31)
    expect(await content(store)).toMatchObject({ sold: 30, revenue: 301 })
  })
})
