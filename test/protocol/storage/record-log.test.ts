import { change, decode, encode, replica, text, view } from 'meldkit'
import { expect, test } from 'vitest'
import type { DiskRecord } from '../../../src/protocol/state/class-state'
import {
  emptyDisk,
  gather,
  nextRecord,
  recordOf,
  replaced,
  rewritten as rewrite,
  writingOf,
  written,
} from '../../../src/protocol/storage/record-log'
import { slow } from '../../support/depth'

test.each([
  [3, 7],
  [100_000, 0],
])('a sentence after seven records of %i equal characters rewrites %i of them', slow, (length, rewritten) => {
  const [long, first] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'.repeat(length)))
  const [, second] = change(text(), long, note =>
    note.insert(1, 'The quick brown fox jumps over the lazy dog, and packs my box.'),
  )
  const { record } = nextRecord(text(), gather(emptyDisk(), first, undefined, false), false)!
  const disk = gather({ ...emptyDisk(), records: Array(7).fill(record) }, second, undefined, false)
  expect(nextRecord(text(), disk, false)?.replaced).toHaveLength(rewritten)
})

test.each([
  [[100, 100, 100, 100, 100, 100], 100, 0],
  [[100, 100, 100, 100, 100, 100, 100], 100, 7],
  [[1400, 100, 100, 100, 100, 100, 100], 100, 7],
  [[1401, 100, 100, 100, 100, 100, 100], 100, 0],
  [[4096], 4096, 0],
  [[4097], 4096, 1],
  [[16_001], 8000, 0],
  [[48_001, 16_000], 8000, 1],
  [[32_768], 32_768, 1],
  [[32_768], 32_769, 0],
  [[32_769], 20_000, 0],
])('after records of %j bytes, a write of %i bytes merges %i of them', (sizes, size, merged) => {
  const [, delta] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'))
  const records = sizes.map((each, i) => recordOf(i + 1, each, delta, false))
  const disk = gather({ ...emptyDisk(), records }, delta, new Uint8Array(size), false)
  expect(nextRecord(text(), disk, false)?.replaced).toHaveLength(merged)
})

test.each([
  ['equal sizes', () => 100],
  ['falling sizes', (i: number) => Math.max(20, 8000 >> (i % 12))],
  ['mixed sizes', (i: number) => 20 + (((i * i * 7919) % 3000) >> (i % 7))],
])('few small records remain after each of 300 writes with %s', (_, sizeAt) => {
  const [, delta] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'))
  let records: DiskRecord<ReturnType<typeof text>>[] = []
  for (let i = 0; i < 300; i++) {
    const disk = gather({ ...emptyDisk(), records }, delta, new Uint8Array(sizeAt(i)), false)
    const { replaced } = nextRecord(text(), disk, false)!
    const size = replaced.reduce((sum, each) => sum + each.size, sizeAt(i))
    records = [...records.slice(0, records.length - replaced.length), recordOf(i, size, delta, false)]
    expect(records.filter(each => each.size < 8192).length).toBeLessThan(24)
  }
})

const [typed, a] = change(text(), replica(text(), 'a'), note => note.insert(0, 'a'))
const [, b] = change(text(), typed, note => note.insert(1, 'b'))
const contentOf = (disk: unknown) => view(text(), decode(text(), nextRecord(text(), disk as never, false)!.bytes))

test('a write has all queued deltas, and without a disk only the last one is kept', () => {
  const queued = (isVolatile: boolean) =>
    gather(gather(emptyDisk(), a, undefined, isVolatile), b, encode(text(), b), isVolatile)
  expect([contentOf(queued(false)), queued(true).gathered?.older]).toEqual(['ab', undefined])
  expect(nextRecord(text(), queued(true), true)).toMatchObject({ record: { size: 0 }, bytes: { length: 0 } })
})

test('a snapshot supersedes records of any size, and a replacement also the running write', () => {
  const disk = { ...emptyDisk(), records: [recordOf(1, 100_000, a, false)], next: 2 }
  expect(nextRecord(text(), rewrite(disk, typed), false)).toMatchObject({
    record: { isWhole: false },
    replaced: [{ number: 1 }],
  })
  const running = writingOf(disk, { record: recordOf(2, 9, b, false), replaced: [], seen: b.seen } as never)
  const waiting = replaced(running, typed)
  expect([running.isReplaced, nextRecord(text(), waiting, false)]).toEqual([false, undefined])
  const done = written(waiting, waiting.writing!)
  expect([contentOf(done), done.saved.ids]).toEqual(['a', []])
  expect(nextRecord(text(), done, false)).toMatchObject({
    record: { number: 3, isWhole: true },
    replaced: { length: 2 },
  })
})
