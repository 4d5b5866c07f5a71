// `indexedDbStorage` on real IndexedDB and Web Locks.

import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import type { Storage, StorageSession } from 'meldkit/store'
import { expect, test } from 'vitest'
import { sparesOf } from '../../../src/runtime/persistence/spares'
import { fresh, tab } from './support'

const bytes = (...numbers: number[]) => new Uint8Array(numbers)
const sessionOf = async (storage: Storage): Promise<StorageSession> => {
  const opened = await storage.open()
  if (!('write' in opened)) throw new Error('The storage is held.')
  return opened
}

test('records survive reopening', async () => {
  const name = fresh('again')
  const first = await sessionOf(indexedDbStorage(name))
  await first.write([
    { key: 'a', value: bytes(1, 2, 3) },
    { key: 'b', value: bytes() },
    { key: 'ü/😀', value: new Uint8Array(100_000).fill(7) },
  ])
  await first.write([{ key: 'a', value: undefined }])
  await first.close()
  const second = await sessionOf(indexedDbStorage(name))
  expect([...second.records].map(([key, value]) => [key, value.length, value[0]])).toEqual([
    ['b', 0, undefined],
    ['ü/😀', 100_000, 7],
  ])
  expect(second.damaged).toEqual([])
  await second.close()
})

test('a batch of thousands is written as one', async () => {
  const name = fresh('batch')
  const first = await sessionOf(indexedDbStorage(name))
  await first.write(Array.from({ length: 3000 }, (_, i) => ({ key: `k${i}`, value: bytes(i & 0xff) })))
  await first.close()
  const second = await sessionOf(indexedDbStorage(name))
  expect(second.records.size).toBe(3000)
  await second.close()
})

test('a second tab waits, and takes over with all acknowledged writes when the first is killed', async () => {
  const name = fresh('take-over')
  const other = tab()
  const first = await sessionOf(indexedDbStorage(name, { locks: other.window.navigator.locks }))
  await expect(indexedDbStorage(name).open()).rejects.toMatchObject({ code: 'locked' })

  let hand: (session: StorageSession) => void = () => {}
  const handed = new Promise<StorageSession>(resolve => {
    hand = resolve
  })
  expect(await indexedDbStorage(name).open(hand)).toMatchObject({ kind: 'waiting' })
  await first.write([{ key: 'a', value: bytes(7) }])
  other.kill()
  const second = await handed
  expect(second.records.get('a')).toEqual(bytes(7))
  await second.write([{ key: 'b', value: bytes(8) }])
  await second.close()
})

test('a cancelled wait does not take the lock from another waiting tab', async () => {
  const name = fresh('cancelled')
  const first = await sessionOf(indexedDbStorage(name))
  const waiting = await indexedDbStorage(name).open(() => expect.unreachable('it was cancelled'))
  if (!('cancel' in waiting)) throw new Error('It should wait.')
  const handed = new Promise<StorageSession>(resolve => void indexedDbStorage(name).open(resolve))
  waiting.cancel()
  await first.close()
  await (await handed).close()
})

const done = <T>(request: IDBRequest<T>) =>
  new Promise<T>((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result))
    for (const type of ['error', 'blocked']) request.addEventListener(type, () => reject(new Error(type)))
  })

test('an open storage does not block the deletion of its database, and its next write fails', async () => {
  const name = fresh('deleted')
  const session = await sessionOf(indexedDbStorage(name))
  await done(indexedDB.deleteDatabase(`meldkit ${name}`))
  await expect(session.write([{ key: 'a', value: bytes(1) }])).rejects.toMatchObject({ code: 'failed' })
  await session.close()
})

test('a database without the object store gets it, once other code has closed its connection', async () => {
  const name = fresh('foreign')
  const foreign = await done(indexedDB.open(`meldkit ${name}`))
  await expect(indexedDbStorage(name).open()).rejects.toThrow('Close that connection')
  foreign.close()
  await navigator.locks.request(`meldkit ${name}`, async () => {})
  const session = await sessionOf(indexedDbStorage(name))
  await session.write([{ key: 'a', value: bytes(1) }])
  await session.close()
})

test('spares are listed for their own storage, read without their lock, and deleted with it', async () => {
  const name = fresh('spares')
  const storage = indexedDbStorage(name)
  const { main, list, add } = sparesOf(storage)!
  const databases = async () => (await indexedDB.databases()).filter(each => each.name?.includes(name)).length
  expect([await main.openUnlocked(), await databases()]).toEqual([undefined, 0])

  const [kept, erased] = [await add('a').open(), await add('b').open()]
  await kept.write([{ key: 'k', value: bytes(1) }])
  await erased.erase()
  await expect(add('b').open()).rejects.toMatchObject({ code: 'locked' })
  await erased.close()
  const other = await sparesOf(indexedDbStorage(`x ${name}`))!
    .add('c')
    .open()
  const found = await list()
  const copy = await found[0]!.openUnlocked()
  await copy!.close()
  expect([found.length, copy!.records.get('k')]).toEqual([1, bytes(1)])

  await kept.close()
  await expect(kept.erase()).rejects.toMatchObject({ code: 'closed' })
  await storage.delete!()
  expect([await list(), await databases()]).toEqual([[], 1])
  await other.erase()
  await other.close()
})
