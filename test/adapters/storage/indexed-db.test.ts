// The IndexedDB storage on a fake of that API. test/system/browser/ has the tests on the real one.

import { indexedDbStorage, type LocksLike } from 'meldkit/storage/indexed-db'
import type { StorageSession, WaitingForLock } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { fakeLocks } from '../../support/locks'
import { errorNaming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'

/** Returns a request or a transaction that fires these events in a microtask. */
function firing<T extends object>(target: T, ...events: string[]): T {
  queueMicrotask(() => {
    for (const event of events) Object(target)[`on${event}`]?.()
  })
  return target
}

/** One database. Version 0 does not exist yet; any other was created by other code, without an object store. */
function fakeDatabase(version = 0) {
  const [records, stores, connections] = [new Map(), new Set(), new Set<{ onversionchange?: () => void }>()]
  const state = { version, openEvents: ['success'], writeEvent: 'complete' }
  const [error, commit] = [new Error('disk full'), vi.fn()]
  const objectStore = () => ({
    put: (value: unknown, key: string) => records.set(key, value),
    delete: (key: string) => records.delete(key),
    getAll: () => firing({ result: [...records.values()] }, 'success'),
    getAllKeys: () => firing({ result: [...records.keys()] }, 'success'),
  })
  vi.stubGlobal('indexedDB', {
    open(_: string, wanted = state.version || 1) {
      const upgrade = wanted > state.version ? ['upgradeneeded'] : []
      const result: object = {
        version: wanted,
        objectStoreNames: { contains: (name: string) => stores.has(name) },
        createObjectStore: (name: string) => stores.add(name),
        transaction: (name: string, _: string, options: object) =>
          stores.has(name) && firing({ objectStore, error, commit: () => commit(options) }, state.writeEvent),
        close: () => connections.delete(result),
      }
      state.version = wanted
      connections.add(result)
      return firing({ result, error }, ...upgrade, ...state.openEvents)
    },
    deleteDatabase: () => firing({ result: records.clear() }, 'success'),
  })
  onTestFinished(() => void vi.unstubAllGlobals())
  const storage = () => indexedDbStorage('shop', { locks: fakeLocks() })
  return { state, connections, commit, storage, open: () => storage().open() as Promise<StorageSession> }
}

const value = Uint8Array.of(7)

test.each([0, 3])('a database of version %i is upgraded once, and keeps records until it is deleted', async version => {
  const { open, state, connections, commit, storage } = fakeDatabase(version)
  const session = await open()
  await session.write([
    { key: 'a', value },
    { key: 'b', value },
    { key: 'a', value: undefined },
  ])
  await session.close()
  expect([connections.size, commit.mock.calls]).toEqual([0, [[undefined], [{ durability: 'strict' }]]])
  expect([[...(await open()).records], state.version]).toEqual([[['b', value]], version + 1])
  for (const connection of connections) connection.onversionchange?.()
  await storage().delete?.()
  expect([connections.size, (await open()).records.size]).toEqual([0, 0])
})

test('a blocked or failed open and an aborted write reject with their cause', async () => {
  const { open, state, connections } = fakeDatabase()
  state.openEvents = ['blocked', 'success']
  await expect(open()).rejects.toThrow('keeps the database')
  expect(connections.size).toBe(0)
  state.openEvents = ['error']
  await expect(open()).rejects.toThrow('disk full')
  Object.assign(state, { openEvents: ['success'], writeEvent: 'abort' })
  await expect((await open()).write([{ key: 'a', value }])).rejects.toThrow('disk full')
})

test.each(['strict', 'relaxed'] as const)('a %s storage has the id of its tab only if it syncs', async durability => {
  const { commit } = fakeDatabase()
  vi.stubGlobal('sessionStorage', { getItem: () => 'tab', setItem() {} })
  vi.stubGlobal('IDBTransaction', { prototype: { durability } })
  const session = (await indexedDbStorage('shop', { locks: fakeLocks(), durability }).open()) as StorageSession
  await session.write([{ key: 'a', value }])
  expect([session.uncopiedId, commit.mock.calls]).toEqual([
    durability === 'strict' ? 'tab' : undefined,
    [[undefined], [{ durability }]],
  ])
})

test('opening fails without IndexedDB, and if the lock cannot be requested', async () => {
  const locks: LocksLike = { request: () => Promise.reject(new Error('denied')) }
  await expect(indexedDbStorage('shop', { locks }).open()).rejects.toThrow(errorNaming('failed', 'needs IndexedDB'))
  fakeDatabase()
  await expect(indexedDbStorage('shop', { locks }).open()).rejects.toThrow('denied')
})

async function waiting() {
  const database = fakeDatabase()
  const storage = database.storage()
  const [holder, whenFree] = [(await storage.open()) as StorageSession, vi.fn()]
  await expect(storage.open()).rejects.toMatchObject({ code: 'locked' })
  return { ...database, storage, holder, whenFree, wait: (await storage.open(whenFree)) as WaitingForLock }
}

test(
  'a waiting tab takes over with the last changes of a closing page, and then keeps the lock',
  inVirtualTime(async ({ pass }) => {
    const { storage, holder, whenFree, wait } = await waiting()
    holder.closeNow!([{ key: 'a', value }])
    await pass(0)
    expect([...whenFree.mock.calls[0]![0].records]).toEqual([['a', value]])
    wait.cancel()
    await pass(0)
    await expect(storage.open()).rejects.toMatchObject({ code: 'locked' })
  }),
)

test.each([false, true])(
  'a waiting tab retries a database that fails to open, unless it is cancelled: %s',
  inVirtualTime(async ({ pass, pending }, isCancelled: boolean) => {
    const { state, holder, whenFree, wait } = await waiting()
    state.openEvents = ['error']
    await holder.close()
    await pass(0)
    state.openEvents = ['success']
    if (isCancelled) wait.cancel()
    expect(pending()).toHaveLength(isCancelled ? 0 : 1)
    await pass(500)
    expect(whenFree).toHaveBeenCalledTimes(isCancelled ? 0 : 1)
  }),
)

test(
  'a cancelled wait leaves the queue of the lock',
  inVirtualTime(async ({ pass }) => {
    const { storage, holder, whenFree, wait, connections } = await waiting()
    wait.cancel()
    await holder.close()
    await pass(0)
    expect([whenFree.mock.calls, connections.size]).toEqual([[], 0])
    await storage.open()
  }),
)
