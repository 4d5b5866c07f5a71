// The batches that a store writes, and the name and room that its storage remembers.

import { expect, test, vi } from 'vitest'
import type { RecordChange } from '../../../src/runtime/adapter'
import { Disk, recordsOf } from '../../../src/runtime/persistence/disk'
import { isEarly, keepName, storedName, storedRoom } from '../../../src/runtime/persistence/identity'

const byte = Uint8Array.of(1)

function sessionOf(texts: Record<string, string> = {}, damaged: string[] = []) {
  const writes: string[] = []
  const log = (changes: readonly RecordChange[]) => void writes.push(changes.map(({ key }) => key).join())
  return {
    writes,
    damaged,
    records: new Map(Object.entries(texts).map(([key, text]) => [key, new TextEncoder().encode(text)])),
    write: vi.fn(async (changes: readonly RecordChange[]) => log(changes)),
    closeNow: log,
    hurry: vi.fn(),
    async close() {},
  }
}

function opened() {
  const [session, saved] = [sessionOf(), vi.fn()]
  return { session, saved, disk: new Disk(session, { saved }, { failed() {} }) }
}

test('the final write includes the write in flight and all gathered records, and nothing follows it', async () => {
  const { session, saved, disk } = opened()
  disk.put('a', byte, 1)
  disk.flush()
  disk.put('b', byte, 2)
  const more = [3, 4]
  disk.closeNow(() => {
    for (const token of more.splice(0, 1)) disk.put(`${token}`, byte, token)
  })
  expect(saved.mock.calls.flat()).toEqual([1, 2, 3, 4])
  disk.put('late', byte, 5)
  disk.closeNow(() => {})
  await disk.writing
  expect([session.writes, disk.isIdle()]).toEqual([['a', 'a,b,3,4'], true])
})

test('a storage without a synchronous close still gets the last records', () => {
  const { closeNow: _, ...session } = sessionOf()
  const disk = new Disk(session, { saved() {} }, { failed() {} })
  disk.closeNow(() => disk.keep({ key: 'a', value: byte }))
  expect(session.writes).toEqual(['a'])
})

test('undo records are written alone or with those of the node, until the storage is released', async () => {
  const { session, disk } = opened()
  disk.write()
  disk.collect = changes => changes.set('undo', byte)
  disk.write()
  await disk.writing
  disk.put('a', byte, 1)
  expect(disk.isIdle()).toBe(false)
  disk.flush()
  await disk.writing
  await disk.close()
  disk.write()
  expect(session.writes).toEqual(['undo', 'a,undo'])
})

test('a failed write discards the records behind it', async () => {
  const { session, disk } = opened()
  session.write.mockRejectedValueOnce('full')
  for (const key of 'ab') disk.keep({ key, value: byte })
  await disk.writing
  disk.keep({ key: 'c', value: byte })
  expect([disk.failure, disk.isIdle(), session.writes]).toEqual(['full', true, []])
})

test.each([
  ['strong/a', 1],
  ['causal/ledger', 1],
  ['actions/a', 1],
  ['causal/1', 0],
])('the record %s hurries the storage %i times', (key, times) => {
  const { session, disk } = opened()
  disk.put(key, byte, 1)
  expect(session.hurry).toHaveBeenCalledTimes(times)
})

test('a damaged vote is passed on as unreadable, and other damaged records as absent', () => {
  expect(recordsOf(sessionOf({}, ['strong/a', 'causal/1']))).toEqual({
    records: new Map([['strong/a', new Uint8Array()]]),
    damaged: ['causal/1'],
  })
})

test('a name is written only if it has changed, and a damaged one is not used', () => {
  const session = sessionOf({ replica: '\ufeffann' })
  for (const name of ['\ufeffann', 'bob']) keepName(session, name)
  expect(session.writes).toEqual(['replica'])
  expect(storedName(sessionOf({ replica: 'ann' }, ['replica']))).toBeUndefined()
})

test.each<[Record<string, string>, boolean]>([
  [{}, false],
  [{ room: '~' }, true],
  [{ 'causal/1': '' }, true],
  [{ 'causal/1': '', room: 'board' }, false],
  [{ 'causal/1': '', 'causal/ledger': '' }, false],
])('the records %j are from release 0.1: %s', (records, expected) => {
  expect(isEarly(sessionOf(records))).toBe(expected)
})

test('a stored room must match the name of a client, and also the generation of a server', () => {
  const roomFor = (own: string | undefined, store: string, room = 'a~~1') =>
    storedRoom(sessionOf({ room }), own, { store })
  expect([roomFor(undefined, 'meldkit'), roomFor(undefined, 'a'), roomFor('a~~1', 'b')]).toEqual(Array(3).fill('a~~1'))
  expect(roomFor('a', 'a', '~')).toBeUndefined()
  expect(() => roomFor(undefined, 'b')).toThrow(/belongs to the room/)
  expect(() => roomFor('a', 'a')).toThrow(/belongs to the room/)
})
