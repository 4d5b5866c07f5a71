// A server keeps working while a large room opens in slices.
// @module-tag slow

import { addWinsSet, causal, eventual, lwwMap, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Storage, type StorageSession } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, test, vi } from 'vitest'
import { turnToLoad } from '../../src/rooms/large-rooms'
import { lanes } from '../../src/rooms/scheduling'
import { systemClock } from '../../src/runtime/platform'
import { inSlices, sliceCost } from '../../src/runtime/slices'
import { serverOf, slicingClock } from './stored-rooms'
import { deadline, gate } from './support'

const schema = { notes: eventual(lwwMap<string>()), posts: causal(lwwMap<string>()), seats: strong(lwwMap<string>()) }
const long = 'x'.repeat(40_000)

/** Each note is a record of its own. */
async function largeStorage(notes = 3): Promise<Storage> {
  const storage = memoryStorage()
  const server = await serverOf(schema, { storage: () => storage })
  const room = await server.open('large')
  for (let i = 0; i < notes; i++) await room.notes.change(map => map.set(`${i}`, long)).reached('saved', deadline)
  room.posts.change(map => map.set('a', long + long))
  for (const key of 'abc') await room.seats.change(map => map.set(key, long))
  await room.seats.change(map => map.delete('b'))
  await server.close()
  return storage
}

/** Starts to open a large room, and stops before its second slice. */
async function halfOpen() {
  const storage = await largeStorage()
  const reached = gate()
  const resumed = gate()
  let turns = 0
  const clock = slicingClock(() => {
    if (++turns !== 2) return undefined
    reached.open()
    return resumed.opened
  })
  const server = await serverOf(schema, { clock, storage: name => (name === 'large' ? storage : memoryStorage()) })
  const opening = server.open('large')
  await reached.opened
  return { server, storage, opening, resume: resumed.open }
}

async function expectComplete(storage: Storage, notes = 3): Promise<void> {
  const server = await serverOf(schema, { storage: () => storage })
  const room = await server.open('large')
  const seats = await room.seats.read()
  expect([room.notes.value.size, room.posts.value.size]).toEqual([notes, 1])
  expect(seats.kind === 'ok' && [...seats.value.keys()].sort()).toEqual(['a', 'c'])
  await server.close()
}

test('other rooms open and save meanwhile, and a second user waits for all data', async () => {
  const { server, resume } = await halfOpen()
  const second = server.open('large')
  const { notes } = await server.open('small')
  expect(await notes.change(map => map.set('a', 'b')).reached('saved', deadline)).toMatchObject({ kind: 'ok' })
  resume()
  expect((await second).notes.value.size).toBe(3)
})

test('a server that closes meanwhile releases the storage with all data', async () => {
  const { server, storage, opening, resume } = await halfOpen()
  const closing = server.close()
  resume()
  await Promise.allSettled([opening, closing])
  await expectComplete(storage)
})

test('a wrong schema rejects, and releases the storage with all data', async () => {
  const storage = await largeStorage()
  const server = await serverOf({ ...schema, posts: causal(addWinsSet()) }, { storage: () => storage })
  await expect(server.open('large')).rejects.toMatchObject({ code: 'schema' })
  await expectComplete(storage)
})

test('a long log is replaced by one complete snapshot', async () => {
  const storage = await largeStorage(65)
  await expectComplete(storage, 65)
  const session = (await storage.open()) as StorageSession
  expect([...session.records.keys()].filter(key => /^eventual\/\d/.test(key))).toHaveLength(1)
  await session.close()
  await expectComplete(storage, 65)
})

test('in virtual time, clients that connect meanwhile get all data', async () => {
  const storage = await largeStorage()
  const app = await testRooms(schema, { storage: () => storage })
  const [ann, bob] = await Promise.all([app.client('large'), app.client('large')])
  ann.notes.change(map => map.set('ann', 'hello'))
  await app.settle()
  expect(bob.notes.value.size).toBe(4)
  await app.close()
})

test('a small store opens without a turn, and a large one also under fake timers', async () => {
  const storage = memoryStorage()
  const onTurn = vi.fn()
  for (const text of ['short', long + long]) {
    const store = await open({ notes: schema.notes }, { storage, clock: slicingClock(onTurn) })
    store.notes.change(map => map.set('a', text))
    await store.close()
  }
  expect(onTurn).not.toHaveBeenCalled()
  vi.useFakeTimers()
  const store = await open({ notes: schema.notes }, { storage }).finally(() => vi.useRealTimers())
  expect(store.notes.value.get('a')).toBe(long + long)
  await store.close()
})

test('several openings share one slice a turn, in rotation', async () => {
  const order: string[] = []
  function* work(name: string) {
    order.push(name)
    yield sliceCost
    order.push(name)
  }
  const due: (() => void)[] = []
  const clock = { ...systemClock, afterTurn: (run: () => void) => void due.push(run) }
  const done = Promise.all([inSlices(clock, work('a')), inSlices(clock, work('b'))])
  for (let turn = 0; turn < 6; turn++) {
    await new Promise(setImmediate)
    expect(due).toHaveLength(1)
    due.pop()!()
  }
  await done
  expect(order.join('')).toBe('abab')
})

test('large rooms of a similar size take turns, and smaller ones do not wait for them', async () => {
  const shared = lanes()
  const end = await turnToLoad(shared, 5e6)
  const began = vi.fn()
  const next = turnToLoad(shared, 6e6).then(began)
  await Promise.all([1e5, 100, 100].map(bytes => turnToLoad(shared, bytes)))
  expect(began).not.toHaveBeenCalled()
  end()
  await next
})
