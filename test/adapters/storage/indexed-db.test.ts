// The IndexedDB storage on a fake of that API. test/system/browser/ has the tests on the real one.

import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import type { StorageSession } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { fakeLocks } from '../../support/locks'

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
  expect([connections.size, commit.mock.calls]).toEqual([0, [[{ durability: 'strict' }]]])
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
