// The storages of rooms: when `save` is called, what a failure causes, and how long a lock is awaited.

import { memoryStorage } from 'meldkit/storage/memory'
import { expect, test, vi } from 'vitest'
import { applyChanges, decodeRoom, revisionRecord } from '../../src/rooms/records'
import { decodeLoaded, savedStorage, saveOnce } from '../../src/rooms/saved-storage'
import { backendOf, openSession, recordsIn } from '../../src/rooms/storages'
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
