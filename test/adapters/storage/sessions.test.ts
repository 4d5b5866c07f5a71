// The calls that a storage session makes on its database, and the lock of the memory storage.

import { openLevel, operationOf, valueIn } from 'meldkit/storage/abstract-level'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StorageSession } from 'meldkit/store'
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
