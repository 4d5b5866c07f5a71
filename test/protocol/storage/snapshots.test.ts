// Storages shrink with their content, and lose nothing while they do.

import { causal, change, encode, eventual, lwwMap, openStruct, pnCounter, replica, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type RecordChange, type Storage } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { seal } from '../../../src/codec/envelope'
import { systemClock } from '../../../src/runtime/platform'
import { fingerprintOf } from '../../../src/types/shape'
import { slow } from '../../support/depth'
import { inWorld } from '../../support/world/world'
import { bytesIn, deleting, filling, noise, storageWith } from './support/bloat'

const Rows = lwwMap<string>()
const schema = { eventual: eventual(Rows), causal: causal(Rows) }
const classes = ['eventual', 'causal'] as const
const authorize = () => true
const sole = { replica: 'main', members: ['main'] }

test.each(classes)('one deletion of %s data shrinks the storages of a server and a device that stay open', of =>
  inWorld({}, async w => {
    const [at, disks] = [w.address(), [w.disk(), w.disk()] as const]
    await w.open(schema, { replica: 'server', peers: [at], disk: disks[0], authorize })
    const device = await w.open(schema, { peers: [at.line()], disk: disks[1] })
    device[of].change(filling(0, 10))
    await w.pass(300)
    for (const { records } of disks) expect(bytesIn(records)).toBeGreaterThan(70_000)
    device[of].change(deleting(1, 10))
    await w.pass(2000)
    for (const disk of disks) {
      expect(bytesIn(disk.records)).toBeLessThan(15_000)
      const reopened = await w.open(schema, { name: 'copy', disk: disk.copy() })
      expect([...reopened[of].value]).toEqual([['row 0', noise(0, 10_000)]])
    }
  }),
)

test.each([
  ['a server', { authorize }],
  ['a sole member', sole],
])('%s that closes right after a deletion leaves a small storage', async (_, options) => {
  const storage = memoryStorage()
  const store = await open(schema, { storage, ...options })
  await store.eventual.change(filling(0, 10)).reached('saved')
  store.eventual.change(deleting(0, 10))
  await store.close()
  expect(bytesIn(storage.records())).toBeLessThan(1000)
})

describe.each([
  ['a server', { authorize }],
  ['a sole member', sole],
])('over a long time, in %s', slow, (_, options) => {
  /** Writes 40 KB a minute, and returns the peak of the storage and the bytes written, in units of those 40 KB. */
  const run = (kept: number) =>
    inWorld({}, async w => {
      const disk = w.disk()
      const store = await w.open(schema, { disk, ...options })
      let peak = 0
      for (let round = 0; round < 60; round++) {
        store.eventual.change(filling(4 * round, 4 * round + 4))
        if (round >= kept) store.eventual.change(deleting(4 * (round - kept), 4 * (round - kept) + 4))
        await w.pass(60_000)
        peak = Math.max(peak, bytesIn(disk.records))
      }
      return { peak: peak / 40_000, written: disk.writtenBytes / 40_000 }
    })

  test('replaced content stays in proportion, and is written a few times', async () => {
    const { peak, written } = await run(10)
    expect(peak).toBeLessThan(1.55 * 10)
    expect(written).toBeLessThan(4 * 60)
  })

  test('content that only grows is written once', async () => {
    expect((await run(Infinity)).written).toBeLessThan(1.05 * 60)
  })
})

test('live content that compresses well does not hide dead content that does not', slow, () =>
  inWorld({}, async w => {
    const disk = w.disk()
    const store = await w.open({ ...schema, note: eventual(text()) }, { disk, authorize })
    store.note.change(note => note.insert(0, 'x'.repeat(900_000)))
    for (let round = 0; round < 8; round++) {
      store.eventual.change(rows => rows.set('file', noise(round, 40_000)))
      await w.pass(2000)
      expect(bytesIn(disk.records)).toBeLessThan(130_000)
    }
  }),
)

test('the storage of a store without peers shrinks once it opens as a sole member', () =>
  inWorld({}, async w => {
    const disk = w.disk()
    const alone = await w.open(schema, { disk })
    for (const recipe of [filling(0, 10), deleting(1, 10), filling(20, 21)]) {
      alone.causal.change(recipe)
      await w.pass(100)
    }
    w.crash(alone)
    const member = await w.open(schema, { disk, ...sole })
    await w.pass(2000)
    expect([...member.causal.value.keys()].sort()).toEqual(['row 0', 'row 20'])
    expect(bytesIn(disk.records)).toBeLessThan(25_000)
  }))

const Class = openStruct({ eventual: Rows })

/** Returns the records that a release without snapshots leaves after 100 KB were written, and 90 KB deleted. */
function bloated(): Map<string, Uint8Array> {
  const [full, first] = change(Class, replica(Class, 'old'), edit => filling(0, 10)(edit.eventual))
  const [, second] = change(Class, full, edit => deleting(1, 10)(edit.eventual))
  return new Map([first, second].map((delta, at) => [`eventual/${at + 1}`, encode(Class, delta)]))
}

test('a start shrinks the records once, and leaves one of a newer format as it is', async () => {
  const newer = seal(Uint8Array.of(1, 2, 3), fingerprintOf(Class), 99)
  const storage = await storageWith(bloated().set('eventual/3', newer))
  const reopen = async () => {
    const store = await open(schema, { storage })
    expect([[...store.eventual.value.keys()], store.status().kept]).toEqual([['row 0'], ['eventual/3']])
    await store.close()
  }
  await reopen()
  const shrunk = new Map(storage.records())
  expect([bytesIn(shrunk) < 15_000, shrunk.get('eventual/3')]).toEqual([true, newer])
  await reopen()
  expect(storage.records()).toEqual(shrunk)
})

test('a disk without room for a snapshot still saves changes, and shrinks once it has room', () =>
  inWorld({}, async w => {
    const disk = w.disk()
    const records = disk.records as Map<string, Uint8Array>
    for (const [key, bytes] of bloated()) records.set(key, bytes)
    const process = w.process('store')
    const inner = disk.storage(process)
    let [bytesMax, refused] = [5000, 0]
    const storage = watched(inner, changes => {
      if (changes.some(({ value }) => value && value.length > bytesMax)) throw new Error(`Full ${++refused}`)
    })
    const store = await w.wait(open(schema, { storage, clock: process.clock, onError() {} }))
    await w.pass(60_000)
    const saved = store.eventual.change(rows => rows.set('new', 'row')).reached('saved', { deadline: '5s' })
    expect([(await w.wait(saved)).kind, refused]).toEqual(['ok', 1])
    bytesMax = Infinity
    await w.pass(3_600_000)
    expect([bytesIn(records) < 15_000, [...store.eventual.value.keys()]]).toEqual([true, ['row 0', 'new']])
    await w.wait(store.close())
  }))

/** Calls `onWrite` before each write, which fails if that throws. */
function watched(storage: Storage, onWrite: (changes: readonly RecordChange[]) => void): Storage {
  return {
    label: storage.label,
    async open(whenFree) {
      const session = await storage.open(whenFree)
      if (!('records' in session)) return session
      const write = async (changes: readonly RecordChange[]) => {
        onWrite(changes)
        return session.write(changes)
      }
      return { records: session.records, damaged: session.damaged, close: () => session.close(), write }
    },
  }
}

describe('a long snapshot', slow, () => {
  const long = { rows: causal(Rows), count: causal(pnCounter()) }

  /** Deletes half of 3 MB, and saves one change after each slice. Returns the storage before each write. */
  async function shrinkWhileWriting() {
    const memory = memoryStorage()
    const writes: { before: Map<string, Uint8Array>; changes: readonly RecordChange[]; saved: number }[] = []
    let saved = 0
    let skippedMs = 0
    const turns: (() => void)[] = []
    const monotonicMs = () => systemClock.monotonicMs() + skippedMs
    const clock = { ...systemClock, monotonicMs, afterTurn: (run: () => void) => void turns.push(run) }
    const storage = watched(memory, changes => writes.push({ before: new Map(memory.records()), changes, saved }))
    const store = await open(long, { storage, clock, authorize })
    onTestFinished(() => store.close())
    await store.rows.change(filling(0, 30, 100_000)).reached('saved')
    skippedMs += 1000
    await store.rows.change(deleting(15, 30)).reached('saved')
    writes.length = 0
    while (bytesIn(memory.records()) > 2_000_000 && saved < 100) {
      await store.count.change(count => count.increment()).reached('saved')
      saved++
      turns.shift()?.()
      await new Promise(setImmediate)
    }
    return { writes, saved, after: memory.records() }
  }

  async function shownBy(records: ReadonlyMap<string, Uint8Array>, damaged: readonly string[] = []) {
    const storage = await storageWith(records)
    for (const key of damaged) storage.damage(key)
    const store = await open(long, { storage, onError() {} })
    await store.close()
    return { rows: store.rows.value.size, count: store.count.value }
  }

  test('lets writes go on, and a crash at any write loses nothing that was saved', async () => {
    const { writes, saved, after } = await shrinkWhileWriting()
    expect(saved).toBeGreaterThan(10)
    expect([bytesIn(after) < 2_000_000, await shownBy(after)]).toEqual([true, { rows: 15, count: saved }])
    for (const { before, changes, saved } of writes.slice(-6)) {
      const puts = changes.flatMap(({ key, value }) => (value ? [[key, value] as const] : []))
      // Each record of the write is torn in turn, or none is written.
      for (const torn of [undefined, ...puts.map(([key]) => key)]) {
        const { rows, count } = await (torn ? shownBy(new Map([...before, ...puts]), [torn]) : shownBy(before))
        expect([rows, count >= saved]).toEqual([15, true])
      }
    }
  })

  test('comes before the causal changes that were saved meanwhile, so damage to it hides them', async () => {
    const { after } = await shrinkWhileWriting()
    const [snapshot] = [...after].find(([, { length }]) => length > 1_000_000)!
    expect(await shownBy(after, [snapshot])).toEqual({ rows: 0, count: 0 })
  })
})
