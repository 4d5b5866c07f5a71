// Listing, copying, deleting and restoring work on the records of rooms. These are in memory, and no room is open.

import { expect, onTestFinished, test, vi } from 'vitest'
import { followUpPrefix } from '../../src/guarantees/actions/follow-ups'
import * as content from '../../src/rooms/feeds/content'
import * as feeds from '../../src/rooms/feeds/room-feeds'
import { management } from '../../src/rooms/manage'
import { applyChanges, decodeBackup, identityIn, revisionRecord } from '../../src/rooms/records'
import { signal } from '../../src/rooms/scheduling'
import { backendOf } from '../../src/rooms/storages'
import { roomRecord } from '../../src/runtime/persistence/identity'
import { errorNaming } from '../support/naming'
import { fakeClock, finish, pass } from './fake-time'

function start(options: object = {}, all: object[] = []) {
  const [clock, damaged, deleted] = [fakeClock(), [] as string[], new Set<string>()]
  const backend = backendOf({}, clock, vi.fn())
  const context = { state: () => ({ damaged }) }
  const openCopy = vi.spyOn(content, 'openCopy').mockResolvedValue({ context } as never)
  const feedDeletion = vi.spyOn(feeds, 'feedDeletion').mockResolvedValue(undefined as never)
  onTestFinished(() => {
    for (const spy of [openCopy, feedDeletion]) spy.mockRestore()
  })
  const [saved, end, wake] = [signal(), vi.fn(), vi.fn()]
  const run = (_: string, work: () => unknown) => work()
  const rooms = management({
    ...{ options, backend, clock, wake, feeds: { all }, registry: { reading: run, alone: run } },
    ...{ closeMs: () => 1000, openRooms: () => ['open'], register: () => ({ saved: saved.promise, end }) },
    deleted: {
      all: async (isFresh: boolean) => (isFresh ? [...deleted] : []),
      add: async (name: string) => deleted.add(name),
      remove: async (name: string, isFresh: boolean) => isFresh && deleted.delete(name),
    },
  } as never)
  const put = (name: string, ...keys: string[]) =>
    backend.replace(name, () =>
      applyChanges(new Map(), [
        roomRecord(name),
        revisionRecord(1),
        ...keys.map(key => ({ key, value: Uint8Array.of(1) })),
      ]),
    )
  const read = async (name: string) => (await backend.read(name)).records
  return { ...rooms, backend, put, read, damaged, saved, end, wake, feedDeletion, openCopy }
}

test('the list has the stored and the open rooms in order, without internal and deleted ones', async () => {
  const { put, list, delete: remove, copy } = start()
  for (const name of ['z', 'a', 'a~versions', 'b']) await put(name, 'x')
  await remove('b')
  expect(await list()).toEqual(['a', 'open', 'z'])
  await copy('a', 'b')
  expect(await list()).toEqual(['a', 'b', 'open', 'z'])
})

test.each([null, 'ab', {}])('the hook list must not return %j', names =>
  expect(start({ list: () => names }).list()).rejects.toThrow(errorNaming('argument', 'list')),
)

test('every call checks its names and its hooks', async () => {
  const { put, delete: remove, copy, backup, restore } = start({ save() {} })
  for (const name of ['a', 'a~versions']) await put(name, 'x')
  const bytes = await backup('a')
  for (const call of [remove, backup, (name: string) => copy('a', name), (name: string) => restore(name, bytes)])
    await expect(call('a~versions')).rejects.toThrow(errorNaming('argument', 'room name'))
  await expect(remove('a')).rejects.toThrow(errorNaming('argument', 'remove'))
})

test('a backup has the versions, but no revision or journal', async () => {
  const { put, backup } = start()
  await put('a', 'x', 'feed/sql/head')
  await put('a~versions', 'v')
  const { room, versions } = decodeBackup(await backup('a'))
  expect([room, versions].map(records => [...records.keys()].sort().join())).toEqual(['room,x', 'room,v'])
})

test('a refused copy leaves the versions of its target, and one without versions stores none', async () => {
  const { put, copy, read, backend } = start()
  for (const name of ['a', 'b', 'b~versions']) await put(name, 'x')
  await expect(copy('a', 'b')).rejects.toMatchObject({ code: 'argument' })
  await copy('a', 'c')
  expect([(await read('b~versions')).has('x'), ...(await backend.names!())]).toEqual([
    true,
    'a',
    'b',
    'b~versions',
    'c',
  ])
})

test('a restore keeps the generation of its own room, and shuts out the clients of another one', async () => {
  const { put, backup, restore, read, delete: remove } = start()
  for (const name of ['a', 'used', 'deleted']) await put(name, name)
  const bytes = await backup('a')
  for (const name of ['a', 'deleted']) await remove(name)
  const tombstone = identityIn(await read('deleted'))
  const identities: unknown[] = []
  for (const name of ['a', 'used', 'deleted', 'new']) {
    await restore(name, bytes)
    identities.push(identityIn(await read(name)))
  }
  expect(identities).toEqual(['a', expect.stringMatching(/^used~~\w+$/), tombstone, 'new'])
})

test.each([true, false])('a restore records its time for actions, and wakes feeds, if there are any: %s', async has => {
  const { put, backup, restore, read, wake, damaged } = start(has ? { actions: {} } : {}, has ? [{}] : [])
  await put('a', 'x')
  const bytes = await backup('a')
  await restore('b', bytes)
  expect([(await read('b')).has('actions/restored'), wake.mock.calls]).toEqual([has, has ? [['b']] : []])
  damaged.push('causal/1')
  await expect(restore('c', bytes)).rejects.toThrow(errorNaming('damaged', 'causal/1'))
})

test('a room with follow-ups is registered before it is written, and is then due at once', async () => {
  const { put, copy, read, saved, end } = start()
  await put('a', `${followUpPrefix}1`)
  const copying = copy('a', 'b')
  await pass(10)
  expect((await read('b')).size).toBe(0)
  saved.resolve()
  await copying
  expect(end.mock.calls).toEqual([[false, 10]])
})

test('a deletion removes unreadable versions too, and fails if a feed does not answer', async () => {
  const { put, read, backend, delete: remove, feedDeletion } = start()
  for (const name of ['a', 'a~versions']) await put(name, 'x')
  vi.spyOn(backend, 'read').mockRejectedValueOnce('damaged')
  feedDeletion.mockReturnValue(new Promise<never>(() => {}))
  await expect(finish(remove('a'))).rejects.toThrow(errorNaming('failed', 'a is deleted', 'feed'))
  expect([(await read('a')).has('x'), (await read('a~versions')).size]).toEqual([false, 0])
})
