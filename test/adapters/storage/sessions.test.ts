// The calls that a storage session makes on its database, and the lock of the memory storage.

import { openLevel, operationOf, valueIn } from 'meldkit/storage/abstract-level'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StorageSession, WaitingForLock } from 'meldkit/store'
import { expect, test, vi } from 'vitest'

const put = { key: 'a', value: Uint8Array.of(1) }

test.each(['close', 'closeNow'] as const)('a session syncs its writes, and %s ends it once', async method => {
  const level = {
    open: vi.fn(),
    close: vi.fn(async () => {}),
    batch: vi.fn(),
    iterator: () => ({ all: async () => [] }),
  }
  const session = await openLevel(level, 'level')
  await session.write([])
  if (method === 'close') void session.write([put])
  await session[method]([put])
  session.closeNow([put])
  await session.close()
  await expect(session.write([put])).rejects.toMatchObject({ code: 'closed' })
  expect(level.batch.mock.calls).toMatchObject([[[operationOf(put)], { sync: true }]])
  expect(level.close).toHaveBeenCalledAfter(level.batch)
  for (const call of [level.open, level.close]) expect(call).toHaveBeenCalledOnce()
})

test('an empty value is intact, and a record that is shorter than a checksum is damaged', () => {
  const { value } = operationOf({ key: 'a', value: new Uint8Array() }) as typeof put
  expect([valueIn('a', value), valueIn('a', value.slice(1))]).toEqual([new Uint8Array(), undefined])
})

test('a write repairs a damaged record, and a crashed session cannot release the next one', async () => {
  const disk = memoryStorage()
  disk.damage('a')
  const crashed = (await disk.open()) as StorageSession
  await crashed.write([put])
  disk.crash()
  expect([crashed, await disk.open()]).toMatchObject([{ damaged: ['a'] }, { damaged: [] }])
  await crashed.close()
  await expect(disk.open()).rejects.toMatchObject({ code: 'locked' })
})

test('a held memory storage writes at its release, and closing waits for that, even if the write fails', async () => {
  const disk = memoryStorage()
  const session = (await disk.open()) as StorageSession
  const events: string[] = []
  disk.hold()
  const write = session.write([put]).catch(() => events.push('failed'))
  const closing = session.close().then(() => events.push('closed'))
  await new Promise(setImmediate)
  await expect(disk.open()).rejects.toMatchObject({ code: 'locked' })
  disk.failWith(new Error('full'))
  disk.release()
  await Promise.all([write, closing])
  expect([events, await disk.open()]).toMatchObject([['failed', 'closed'], { records: new Map() }])
})

test('a plain crash damages nothing, and a cancelled wait leaves the other ones', async () => {
  const disk = memoryStorage()
  const session = (await disk.open()) as StorageSession
  const [kept, cancelled] = [vi.fn(), vi.fn()]
  await disk.open(kept)
  ;((await disk.open(cancelled)) as WaitingForLock).cancel()
  disk.hold()
  void session.write([put])
  disk.crash()
  disk.crash()
  expect([kept.mock.calls, cancelled.mock.calls]).toMatchObject([[[{ damaged: [] }]], []])
})

test('closing waits for a failed write, and resolves', async () => {
  const batch = () => Promise.reject(new Error('outer', { cause: new Error('inner') }))
  const level = { open: vi.fn(), close: vi.fn(async () => {}), batch, iterator: () => ({ all: async () => [] }) }
  const session = await openLevel(level, 'level')
  expect(await Promise.allSettled([session.write([put]), session.close()])).toMatchObject([
    { reason: { code: 'failed', message: expect.stringMatching(/outer.*inner/) } },
    { status: 'fulfilled' },
  ])
})

test('a record is damaged under another key of the same length, and a deletion has no value', () => {
  const { value } = operationOf({ ...put, key: 'ab' }) as typeof put
  expect(['ab', 'ac', 'bb'].map(key => valueIn(key, value))).toEqual([put.value, undefined, undefined])
  expect(operationOf({ key: 'a', value: undefined })).toEqual({ type: 'del', key: 'a' })
})
