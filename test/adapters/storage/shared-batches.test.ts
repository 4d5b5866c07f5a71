// The sublevels of one database share their synced batches.

import { levelStorage } from 'meldkit/storage/abstract-level'
import type { StorageSession } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'

type Operations = readonly { readonly key: string }[]

/** Returns a database whose batches first wait for `before`. */
function database(before: (keys: string[]) => unknown = () => {}) {
  const db = new MemoryLevel()
  const batches: string[][] = []
  const batch = db.batch.bind(db) as unknown as (operations: Operations, options: object) => Promise<void>
  const watched = async (operations: Operations, options: { sync: boolean }) => {
    const keys = operations.map(({ key }) => String(key))
    expect(options.sync).toBe(true)
    batches.push(keys)
    await before(keys)
    return batch(operations, options)
  }
  Object.assign(db, { batch: watched })
  const open = async (level: Parameters<typeof levelStorage>[0]) => (await levelStorage(level).open()) as StorageSession
  return {
    ...{ db, batches, open },
    rooms: (...names: string[]) => Promise.all(names.map(name => open(db.sublevel(name)))),
    read: async (name: string) => [...(await open(db.sublevel(name))).records].map(([key, [byte]]) => `${key}=${byte}`),
  }
}

const put = (byte: number, key = 'k') => [{ key, value: Uint8Array.of(byte) }]

test('thirty rooms share each batch, and read back their own records', async () => {
  const { rooms, batches, read } = database()
  const sessions = await rooms(...Array.from({ length: 30 }, (_, i) => `r${i}`))
  await Promise.all(
    sessions.map((session, i) => {
      void session.write([...put(0), ...put(0, 'gone')])
      return session.write([...put(i), { key: 'gone', value: undefined }])
    }),
  )
  expect(batches.map(({ length }) => length)).toEqual([60, 60])
  expect([await read('r0'), await read('r29')]).toEqual([['k=0'], ['k=29']])
})

test('nested sublevels share a batch, and keep their prefixes', async () => {
  const { db, open, batches } = database()
  const rooms = db.sublevel('rooms')
  const sessions = [await open(rooms.sublevel('a')), await open(db.sublevel('b'))]
  await Promise.all(sessions.map(session => session.write(put(1))))
  expect(batches).toEqual([['!rooms!!a!k', '!b!k']])
  expect([...(await open(rooms.sublevel('a'))).records.keys()]).toEqual(['k'])
})

test('a write resolves only after its batch', async () => {
  let finish = () => {}
  const { rooms, batches } = database(() => new Promise<void>(resolve => (finish = resolve)))
  const done = vi.fn()
  const writes = (await rooms('a', 'b')).map(session => session.write(put(1)).then(done))
  await vi.waitFor(() => expect(batches).toHaveLength(1), { interval: 1 })
  expect(done).not.toHaveBeenCalled()
  finish()
  await Promise.all(writes)
})

test('a failed batch fails only the room that cannot be saved', async () => {
  const { rooms, read } = database(keys => keys.includes('!bad!k') && Promise.reject(new Error('too large')))
  const results = await Promise.allSettled((await rooms('a', 'bad', 'c')).map(session => session.write(put(1))))
  expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'failed' } }, { status: 'fulfilled' }])
  expect([await read('a'), await read('bad'), await read('c')]).toEqual([['k=1'], [], ['k=1']])
})

test('a write that hangs does not stop the later ones of other rooms', slow, async () => {
  const { rooms, batches, read } = database(keys => keys.includes('!stuck!k') && new Promise(() => {}))
  const [stuck, other] = await rooms('stuck', 'other')
  void stuck!.write(put(1))
  await vi.waitFor(() => expect(batches).toHaveLength(1), { interval: 1 })
  await other!.write(put(2))
  expect(await read('other')).toEqual(['k=2'])
})

test.each(['listener', 'hook', 'wrapper'])('a sublevel with a %s still sees its writes', async kind => {
  const { db, open } = database()
  const level = db.sublevel('a')
  const seen = vi.fn()
  const batch = level.batch.bind(level) as (...args: unknown[]) => Promise<void>
  if (kind === 'listener') level.on('write', seen)
  else if (kind === 'hook') level.hooks.prewrite.add(seen)
  else Object.assign(level, { batch: (...args: unknown[]) => batch(...args).then(seen) })
  await (await open(level)).write(put(1))
  expect(seen).toHaveBeenCalledOnce()
})

test('a sublevel that is closed while its write waits fails alone', async () => {
  const { db, open, read } = database()
  const levels = [db.sublevel('a'), db.sublevel('b')]
  const sessions = await Promise.all(levels.map(open))
  const writes = Promise.allSettled(sessions.map(session => session.write(put(1))))
  await Promise.resolve()
  await levels[0]!.close()
  expect((await writes).map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
  expect(await read('a')).toEqual([])
})

test('the final write of a page begins at once, behind the one that waits', async () => {
  const { rooms, batches, read } = database()
  const [session] = await rooms('a')
  const earlier = session!.write([...put(1), ...put(1, 'other')])
  await Promise.resolve()
  session!.closeNow?.(put(2))
  expect(batches).toEqual([['!a!k', '!a!other', '!a!k']])
  await earlier
  expect(await read('a')).toEqual(['k=2', 'other=1'])
})
