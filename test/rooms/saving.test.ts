// The storages of rooms: when `save` is called, what a failure causes, and how long a lock is awaited.

import { memoryStorage } from 'meldkit/storage/memory'
import { describe, expect, test, vi } from 'vitest'
import { applyChanges, decodeRoom, encodeRoom, identityIn, revisionIn, revisionRecord } from '../../src/rooms/records'
import { RoomDisk } from '../../src/rooms/room-disk'
import { decodeLoaded, savedStorage, saveOnce } from '../../src/rooms/saved-storage'
import { signal } from '../../src/rooms/scheduling'
import { nameSet } from '../../src/rooms/server-stores'
import { backendOf, openSession, recordsIn, replaceIn } from '../../src/rooms/storages'
import { roomRecord } from '../../src/runtime/persistence/identity'
import { errorNaming } from '../support/naming'
import { fakeClock, finish, pass } from './fake-time'

const record = (key: string, length = 1) => [{ key, value: new Uint8Array(length) }]

/** Opens a room whose first calls of `save` fail. `calls` has the time, the revision and the records of each. */
function saving(failures = 0, storedRevision = 0) {
  const [calls, onError] = [[] as string[], vi.fn()]
  function save(_: string, bytes: Uint8Array, revision: number) {
    const keys = [...decodeRoom(bytes).keys()].filter(key => key !== 'revision')
    return calls.push(`${Date.now()} ms: ${revision} ${keys}`) > failures
  }
  const reload = async () => applyChanges(new Map(), [revisionRecord(storedRevision)])
  return {
    calls,
    onError,
    session: savedStorage('a', undefined, { save, reload, onError, afterMs: 2000, clock: fakeClock() }),
  }
}

test('writes are batched, except during a rush', async () => {
  const { session, calls } = saving()
  const first = session.write(record('x'))
  await finish(session.rush!(() => first.then(() => session.write(record('y')))))
  expect(vi.getTimerCount()).toBe(0)
  await session.write(record('schema/1'))
  await finish(session.write(record('z')))
  expect(calls).toEqual(['0 ms: 1 x', '0 ms: 2 x,y', '2000 ms: 3 x,y,schema/1,z'])
})

test('a failed save is reported, and retried with the same revision after growing pauses', async () => {
  const { session, calls, onError } = saving(2)
  await finish(session.write(record('x')))
  expect(calls).toEqual(['2000 ms: 1 x', '2250 ms: 1 x', '2750 ms: 1 x'])
  expect(onError.mock.calls).toMatchObject(Array(2).fill([{ code: 'failed' }, 'a']))
})

test('once another process has saved that revision, all writes fail without a retry', async () => {
  const { session, calls, onError } = saving(1, 1)
  for (const key of ['x', 'y']) await expect(finish(session.write(record(key)))).rejects.toThrow(/another process/)
  expect([calls.length, onError.mock.calls, Date.now()]).toEqual([1, [], 2000])
})

test('closing ends the retries', async () => {
  const { session, calls } = saving(9)
  const failure = session.write(record('x')).catch(error => error.message)
  await pass(2000)
  await finish(session.close())
  expect([await failure, calls.length]).toEqual([expect.stringContaining('was closed'), 1])
})

test('a save hook that does not take the revision may return false', () =>
  expect(saveOnce((_room, _bytes) => false, 'a', new Map(), 1)).resolves.toBeUndefined())

test('load may return nothing, but no other data, and damaged records are not copied', () => {
  for (const nothing of [undefined, null]) expect(decodeLoaded(nothing)).toEqual({ records: new Map() })
  for (const [code, run] of [
    ['argument', () => decodeLoaded('text')],
    ['malformed', () => decodeLoaded(Buffer.from('MA\x01'))],
    ['malformed', () => decodeLoaded(Buffer.from('AR\x01'))],
    ['malformed', () => decodeLoaded(Buffer.from('AX\x01'))],
    ['version', () => decodeLoaded(Buffer.from('MR\x02'))],
    ['damaged', () => recordsIn({ damaged: ['x'] } as never, 'disk')],
  ] as const)
    expect(run).toThrow(expect.objectContaining({ code }))
})

test('a locked storage is awaited for 5 s, and a caller that gave up does not get it later', async () => {
  const [clock, storage] = [fakeClock(), memoryStorage()]
  const holder = await openSession(storage)
  await expect(finish(openSession(storage, clock))).rejects.toMatchObject({ code: 'locked' })
  expect(Date.now()).toBe(5000)
  const next = openSession(storage, clock)
  await pass(4000)
  await holder.close()
  expect(await finish(next)).toHaveProperty('records')
})

test('rooms in memory are listed once they are written, and their bytes are counted', async () => {
  const backend = backendOf({}, fakeClock(), vi.fn())
  await backend.read('unwritten')
  await backend.replace('a', () => applyChanges(new Map(), [...record('x', 10), ...record('y', 5)]))
  expect(backend.bytes!()).toBe(15)
  await backend.replace('a', () => applyChanges(new Map(), record('x', 3)))
  expect([backend.bytes!(), ...(await backend.names!())]).toEqual([3, 'a'])
})

test('a storage is closed after it was read, and the option must return one', async () => {
  const [clock, storage] = [fakeClock(), memoryStorage()]
  const backend = backendOf({ storage: room => (room === 'a' ? storage : (undefined as never)) }, clock, vi.fn())
  await backend.replace('a', () => applyChanges(new Map(), record('x')))
  for (const _ of [1, 2]) expect([...(await backend.read('a')).records.keys()]).toEqual(['x'])
  await expect(backend.read('b')).rejects.toThrow(errorNaming('argument', 'storage'))
})

test('replacing a room removes its damaged records, purges it, and finishes before it is closed', async () => {
  const steps: unknown[] = []
  const step =
    (name: string) =>
    async (...args: unknown[]) =>
      void steps.push(name, ...args)
  const session = {
    records: new Map(),
    damaged: ['x'],
    write: step('write'),
    purge: step('purge'),
    close: step('close'),
  }
  await replaceIn(session, () => new Map(), step('done'))
  expect(steps).toEqual(['write', [{ key: 'x', value: undefined }], 'purge', 'done', 'close'])
})

describe('with load and save', () => {
  const room = (identity: string, ...keys: string[]) =>
    applyChanges(new Map(), [roomRecord(identity), ...keys.flatMap(key => record(key))])

  function hooked(canRemove = true) {
    const [rows, calls] = [new Map<string, Uint8Array>(), [] as string[]]
    const load = vi.fn((name: string) => rows.get(name))
    function save(name: string, bytes: Uint8Array, revision: number) {
      rows.set(name, bytes)
      calls.push(`save ${name} ${revision}`)
    }
    const remove = (name: string) => calls.push(`remove ${name}`) && rows.delete(name)
    return { rows, calls, load, backend: backendOf({ load, save, ...(canRemove && { remove }) }, fakeClock(), vi.fn()) }
  }

  test('a deleted room leaves only a tombstone, which wins over a late save of the old room', async () => {
    const { backend, rows, calls } = hooked()
    for (const key of ['x', 'y']) await backend.replace('a', () => room('a', key))
    const late = rows.get('a')!
    for (const identity of ['a~~1', 'a~~1', 'a~~2']) await backend.replace('a', () => room(identity))
    expect([backend.removes, ...calls].join()).toBe(
      'true,save a 1,save a 2,save ~deleted~a 1,remove a,remove a,save ~deleted~a 2,remove a',
    )
    rows.set('a', late)
    const { records } = await backend.read('a')
    expect([identityIn(records), revisionIn(records), records.has('y')]).toEqual(['a~~2', 2, false])
    rows.set('a', encodeRoom(room('a~~2', 'z')))
    expect((await backend.read('a')).records.has('z')).toBe(true)
  })

  test.each([
    ['a', false, 'save a 1'],
    ['a~versions', true, 'remove a~versions'],
  ])('emptying %s reads and writes no tombstone (there is a hook remove: %s)', async (name, canRemove, call) => {
    const [{ backend, calls, load }, done] = [hooked(canRemove), vi.fn()]
    await backend.replace(name, () => room(`${name}~~1`), done)
    expect([calls, load.mock.calls, done.mock.calls]).toEqual([[call], [[name]], [[]]])
  })

  test('damaged bytes are removed before their replacement, but a failure of load changes nothing', async () => {
    const { backend, rows, calls, load } = hooked()
    rows.set('a', Uint8Array.of(1))
    load.mockRejectedValueOnce('down')
    await expect(backend.replace('a', () => room('a', 'x'))).rejects.toBe('down')
    await backend.replace('a', () => room('a', 'x'))
    expect(calls).toEqual(['remove a', 'save a 1'])
  })
})

describe('the disk of an open room', () => {
  async function newDisk() {
    fakeClock()
    const storage = memoryStorage()
    const owner = { identity: 'a', write: vi.fn(), reopened: vi.fn(async () => {}), evict: vi.fn() }
    const disk = new RoomDisk(storage, await openSession(storage), owner)
    return { storage, owner, disk, session: await disk.open() }
  }

  test.each(['is ready', 'closes'])('holds its writes until it %s, and then writes at once again', async end => {
    const [{ disk, storage }, ready] = [await newDisk(), signal()]
    const write = vi.spyOn(disk.session, 'write')
    disk.hold(ready.promise)
    const writing = disk.write(record('x'))
    await pass()
    expect(write).not.toHaveBeenCalled()
    await (end === 'closes' ? disk.close() : ready.resolve())
    await writing
    await pass()
    if (end === 'closes') await disk.open()
    const again = vi.spyOn(disk.session, 'write').mockClear()
    void disk.write(record('y'))
    expect([storage.records().has('x'), again.mock.calls.length]).toEqual([true, 1])
    disk.hold(signal().promise)
    void disk.write(record('z'))
    await pass()
    expect(again).toHaveBeenCalledOnce()
  })

  test('is read with all earlier writes, and stays open for later ones', async () => {
    const { disk, storage, owner } = await newDisk()
    const [, { records }] = await Promise.all([disk.write(record('x')), disk.read(), disk.write(record('y'))])
    expect([[...records.keys()], storage.records().size, owner.reopened.mock.calls]).toEqual([['x'], 2, []])
  })

  test('is not read after a failed write, whose error later writes repeat once it is closed', async () => {
    const [{ disk, storage }, error] = [await newDisk(), new Error('full')]
    storage.failWith(error)
    await expect(disk.write(record('x'))).rejects.toBe(error)
    await expect(disk.read()).rejects.toBe(error)
    await disk.close()
    await expect(disk.write(record('x'))).rejects.toBe(error)
  })

  test.each(['a', 'a~~1'])('that holds %s when it reopens is used only if it is the same room', async identity => {
    const { disk, storage, owner, session } = await newDisk()
    await disk.write([roomRecord(identity)])
    await session.close()
    const isSame = identity === 'a'
    const reopened = await disk.open().then(
      ({ records }) => identityIn(records),
      error => error.code,
    )
    expect([reopened, owner.reopened.mock.calls.length, owner.evict.mock.calls.length]).toEqual(
      isSame ? ['a', 1, 0] : ['failed', 0, 1],
    )
    if (!isSame) await openSession(storage)
  })
})

describe("a server's list of names", () => {
  function newList(isShared: boolean) {
    const value = new Set<string>()
    const reached = vi.fn(async () => ({ kind: 'ok', reason: '' }))
    const names = { value, change: (recipe: (edit: Set<string>) => unknown) => ({ result: recipe(value), reached }) }
    const lent = {
      opened: { context: { isClosed: false }, store: { names } },
      save: vi.fn(async () => true),
      release: vi.fn(),
    }
    const lend = vi.fn(async () => lent as never)
    return { ...lent, reached, lend, list: nameSet('~due', lend, isShared) }
  }

  test.each([true, false])('makes a round trip for a fresh read only if it is shared: %s', async isShared => {
    const { list, reached, lend, save, release } = newList(isShared)
    for (const name of ['a', 'b']) await list.add(name)
    await list.remove('a', true)
    expect([await list.all(true), await list.all(false)]).toEqual([['b'], ['b']])
    expect([reached.mock.calls.length, save.mock.calls.length]).toEqual(isShared ? [5, 0] : [3, 3])
    await list.close()
    expect([lend.mock.calls.length, release.mock.calls.length]).toEqual([1, 1])
  })

  test('reports a failure, and opens its room again if that has failed or closed', async () => {
    const { list, lend, opened, release, reached } = newList(false)
    lend.mockRejectedValueOnce('down')
    await expect(list.all(false)).rejects.toBe('down')
    opened.context.isClosed = true
    await Promise.all([1, 2].map(() => expect(list.add('a')).rejects.toThrow(errorNaming('closed', '~due'))))
    opened.context.isClosed = false
    reached.mockResolvedValueOnce({ kind: 'unknown', reason: 'late' })
    await expect(list.add('a')).rejects.toThrow(errorNaming('failed', '~due', 'late'))
    expect([lend.mock.calls.length, release.mock.calls.length]).toEqual([3, 1])
  })
})
