// The contract of all storages, followed by tests specific to each.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import fc from 'fast-check'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { memoryStorage } from 'meldkit/storage/memory'
import { sqliteStorage } from 'meldkit/storage/sqlite'
import { type Storage, StorageError, type StorageSession } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { fakeLocks } from '../../support/locks'
import { drivers, loadSqlJs } from '../../support/sqlite'
import { heldTimers } from '../../support/timers'

const folder = mkdtempSync(join(tmpdir(), 'meldkit-storage-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const bytes = (...numbers: number[]) => new Uint8Array(numbers)
const sessionOf = async (storage: Storage): Promise<StorageSession> => {
  const opened = await storage.open()
  if (!('write' in opened)) throw new Error('The storage is held.')
  return opened
}

const newSqlJs = await loadSqlJs()
const sqliteKinds = Object.entries(drivers).map(([name, driver]) => {
  const make = (db = driver(newSqlJs())) => ({ storage: sqliteStorage(db), again: () => sqliteStorage(db) })
  return [`sqlite, as ${name}`, make] as const
})

let made = 0
const kinds: Record<string, () => { storage: Storage; again?: () => Storage }> = {
  memory: () => ({ storage: memoryStorage() }),
  'abstract-level': () => ({ storage: levelStorage(memoryLevel()) }),
  'classic-level': () => {
    const path = join(folder, String(made++))
    return { storage: classicLevelStorage(path), again: () => classicLevelStorage(path) }
  },
  ...Object.fromEntries(sqliteKinds),
  'indexed-db, on a database in memory': () => {
    const level = memoryLevel()
    const options = { locks: fakeLocks(), openLevel: () => level }
    return { storage: indexedDbStorage('a', options), again: () => indexedDbStorage('a', options) }
  },
}

function memoryLevel() {
  return new MemoryLevel<string, Uint8Array>({ keyEncoding: 'utf8', valueEncoding: 'view' })
}

/** A database that does not open. */
const broken = (message: string) => Object.assign(memoryLevel(), { open: () => Promise.reject(new Error(message)) })

describe.each(Object.entries(kinds))('%s', (_, make) => {
  test('records survive reopening', slow, async () => {
    const { storage, again = () => storage } = make()
    const first = await sessionOf(storage)
    expect([first.records.size, first.damaged]).toEqual([0, []])
    await first.write([
      { key: 'a', value: bytes(1, 2) },
      { key: 'empty', value: bytes() },
      { key: 'ü/😀', value: bytes(3) },
    ])
    await first.write([
      { key: 'a', value: undefined },
      { key: 'b', value: bytes(4) },
      { key: 'none', value: undefined },
    ])
    await first.close()
    const second = await sessionOf(again())
    const entries = [...second.records].sort(([a], [b]) => (a < b ? -1 : 1))
    expect(entries).toEqual([
      ['b', bytes(4)],
      ['empty', bytes()],
      ['ü/😀', bytes(3)],
    ])
    expect(entries.every(([, value]) => value.constructor === Uint8Array)).toBe(true)
    await second.close()
  })

  test('concurrent writes apply in the order of their calls', slow, async () => {
    const keys = fc.constantFrom('a', 'b', 'c')
    const change = fc.record({ key: keys, value: fc.option(fc.uint8Array({ maxLength: 3 }), { nil: undefined }) })
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.uniqueArray(change, { selector: ({ key }) => key }), { maxLength: 6 }),
        async all => {
          const { storage, again = () => storage } = make()
          const session = await sessionOf(storage)
          const done: number[] = []
          const writes = all.map((changes, i) => session.write(changes).then(() => done.push(i)))
          // Closing waits for them.
          await session.close()
          await Promise.all(writes)
          expect(done).toEqual(all.map((_, i) => i))
          const model = new Map<string, Uint8Array>()
          for (const { key, value } of all.flat()) {
            if (value === undefined) model.delete(key)
            else model.set(key, value)
          }
          const { records, close } = await sessionOf(again())
          expect(new Map(records)).toEqual(model)
          await close()
        },
      ),
      { numRuns: 8 },
    )
  })

  test('a closed session takes no writes, and closing twice is allowed', async () => {
    const { storage } = make()
    const session = await sessionOf(storage)
    await session.close()
    await session.close()
    await expect(session.write([{ key: 'a', value: bytes(1) }])).rejects.toMatchObject({ code: 'closed' })
  })
})

describe('one holder at a time', slow, () => {
  const held = (storage: Storage) =>
    expect(storage.open()).rejects.toMatchObject({ name: 'StorageError', code: 'locked' })

  test.each(Object.keys(kinds).filter(kind => kind !== 'abstract-level'))('%s', async kind => {
    const { storage, again = () => storage } = kinds[kind]!()
    const first = await sessionOf(storage)
    await held(again())
    await first.close()
    await (await sessionOf(again())).close()
  })

  const waits: Record<string, () => [Storage, Storage]> = {
    memory: () => {
      const storage = memoryStorage()
      return [storage, storage]
    },
    'classic-level': () => {
      const path = join(folder, String(made++))
      const make = () => classicLevelStorage(path, { whenLocked: 'wait', retryMs: 5 })
      return [make(), make()]
    },
    'indexed-db': () => {
      const options = { locks: fakeLocks(), openLevel: memoryLevel }
      return [indexedDbStorage('a', options), indexedDbStorage('a', options)]
    },
  }

  test.each(Object.entries(waits))('%s: a waiting store takes over with all writes', async (name, make) => {
    const [one, two] = make()
    const first = await sessionOf(one)
    let hand: (session: StorageSession) => void = () => {}
    const handed = new Promise<StorageSession>(resolve => (hand = resolve))
    const cancelled = await two.open(() => expect.unreachable('it was cancelled'))
    expect(cancelled).toMatchObject({ kind: 'waiting' })
    if ('cancel' in cancelled) cancelled.cancel()
    expect(await two.open(hand)).toMatchObject({ kind: 'waiting' })
    await first.write([{ key: 'a', value: bytes(7) }])
    await first.close()
    const second = await handed
    // Each in-memory database is separate.
    if (name !== 'indexed-db') expect(second.records.get('a')).toEqual(bytes(7))
    await held(
      kinds.memory === undefined ? one : name === 'classic-level' ? classicLevelStorage(one.label.slice(14)) : one,
    )
    await second.close()
  })
})

test('classic-level: waiting for a folder keeps no process alive', async () => {
  const path = join(folder, String(made++))
  const holder = await sessionOf(classicLevelStorage(path))
  const timers = vi.spyOn(globalThis, 'setTimeout')
  const waiting = await classicLevelStorage(path, { whenLocked: 'wait' }).open(() => {})
  // Vitest sets timers, too, of other lengths.
  const retries = timers.mock.results.filter((_, i) => timers.mock.calls[i]?.[1] === 500)
  expect(retries.map(({ value }) => value.hasRef())).toEqual([false])
  timers.mockRestore()
  if ('cancel' in waiting) waiting.cancel()
  await holder.close()
})

test('indexed-db: a waiting store retries a database that fails to open, until it is cancelled', slow, async () => {
  const locks = fakeLocks()
  let attempts = 0
  const failing = broken('not now')
  const storage = indexedDbStorage('a', { locks, openLevel: () => (++attempts < 3 ? failing : memoryLevel()) })
  const holder = await sessionOf(indexedDbStorage('a', { locks, openLevel: memoryLevel }))
  const handed = new Promise<StorageSession>(resolve => void storage.open(resolve))
  const never = indexedDbStorage('a', { locks, openLevel: () => failing })
  const cancelled = await never.open(() => expect.unreachable('it was cancelled'))
  await holder.close()
  await (await handed).close()
  expect(attempts).toBe(3)
  if ('cancel' in cancelled) cancelled.cancel()
})

test('indexed-db: cancelling a wait while the database opens releases the lock', async () => {
  const locks = fakeLocks()
  const holder = await sessionOf(indexedDbStorage('a', { locks, openLevel: memoryLevel }))
  const storage = indexedDbStorage('a', {
    locks,
    openLevel() {
      if ('cancel' in waiting) waiting.cancel()
      return memoryLevel()
    },
  })
  const waiting = await storage.open(() => expect.unreachable('it was cancelled'))
  await holder.close()
  // The next store gets the lock.
  const next = indexedDbStorage('a', { locks, openLevel: memoryLevel })
  const session = await new Promise<StorageSession>(resolve => {
    void next.open(resolve).then(opened => 'write' in opened && resolve(opened))
  })
  await session.close()
})

describe('memory', () => {
  test('a crash loses pending writes, but no acknowledged ones', async () => {
    const storage = memoryStorage()
    const session = await sessionOf(storage)
    await session.write([{ key: 'a', value: bytes(1) }])
    storage.hold()
    void session.write([{ key: 'b', value: bytes(2) }])
    storage.crash()
    storage.release()
    expect([...storage.records().keys()]).toEqual(['a'])
    await expect(session.write([])).rejects.toMatchObject({ code: 'closed' })
  })

  test('a torn write damages what it writes, and deletes nothing', async () => {
    const storage = memoryStorage()
    const session = await sessionOf(storage)
    await session.write(['a', 'old'].map(key => ({ key, value: bytes(1) })))
    storage.hold()
    void session.write([
      { key: 'a', value: bytes(2) },
      { key: 'old', value: undefined },
    ])
    storage.crash(true)
    storage.release()
    const again = await sessionOf(storage)
    // The record that the torn write was to replace still exists.
    expect([again.damaged, [...again.records.keys()]]).toEqual([['a'], ['old']])
    await again.write([{ key: 'a', value: bytes(3) }])
    await again.close()
    expect((await sessionOf(storage)).damaged).toEqual([])
  })

  test('failWith makes writes fail', async () => {
    const storage = memoryStorage()
    const session = await sessionOf(storage)
    storage.failWith(new Error('disk full'))
    await expect(session.write([{ key: 'a', value: bytes(1) }])).rejects.toThrow('disk full')
    storage.failWith(undefined)
    // It may build on the one that failed.
    await expect(session.write([{ key: 'a', value: bytes(2) }])).rejects.toThrow('disk full')
    await session.close()
    await (await sessionOf(storage)).write([{ key: 'a', value: bytes(3) }])
    expect(storage.records().get('a')).toEqual(bytes(3))
  })
})

describe('levels', () => {
  test('a record with a flipped bit or under another key is reported as damaged', async () => {
    const level = memoryLevel()
    await (await sessionOf(levelStorage(level))).write([
      { key: 'a', value: bytes(1, 2, 3) },
      { key: 'b', value: bytes(9) },
    ])
    const good = (await level.get('a')) as Uint8Array
    for (let bit = 0; bit < 8 * good.length; bit++) {
      const bad = good.slice()
      bad[bit >> 3]! ^= 1 << (bit & 7)
      await level.put('a', bad)
      const { records, damaged } = await sessionOf(levelStorage(level))
      expect([damaged, [...records.keys()]]).toEqual([['a'], ['b']])
    }
    await level.put('a', bytes(1))
    await level.put('moved', (await level.get('b')) as Uint8Array)
    expect((await sessionOf(levelStorage(level))).damaged).toEqual(['a', 'moved'])
  })

  test('a failed write names the storage and the cause, and all later writes fail', async () => {
    const level = memoryLevel()
    let fails = true
    const session = await sessionOf(
      levelStorage({
        open: () => level.open(),
        close: () => level.close(),
        iterator: options => level.iterator(options),
        batch: (operations, options) =>
          fails ? Promise.reject(new Error('disk full')) : level.batch(operations, options),
      }),
    )
    const failed = session.write([{ key: 'a', value: bytes(1) }])
    const later = session.write([{ key: 'b', value: bytes(2) }])
    later.catch(() => {})
    await expect(failed).rejects.toThrow('The storage level failed to write: disk full.')
    await expect(failed).rejects.toBeInstanceOf(StorageError)
    fails = false
    await expect(later).rejects.toThrow('disk full')
    await expect(session.write([{ key: 'c', value: bytes(3) }])).rejects.toThrow('disk full')
    expect(await level.keys().all()).toEqual([])
    await session.close()
  })

  test('a path that is not a folder throws an error with advice', slow, async () => {
    const opened = classicLevelStorage(join(folder, 'missing', '\0', 'x')).open()
    await expect(opened).rejects.toMatchObject({ code: 'failed' })
  })

  test('a wait for a folder that is cancelled during an attempt makes no further one', async () => {
    const path = join(folder, String(made++))
    const holder = await sessionOf(classicLevelStorage(path))
    const timers = heldTimers(ms => ms === 4321)
    const open = vi.spyOn(ClassicLevel.prototype, 'open')
    const waiting = await classicLevelStorage(path, { whenLocked: 'wait', retryMs: 4321 }).open(() => {})
    if (!('cancel' in waiting)) throw new Error('The folder is free.')
    open.mockClear()
    timers.fire()
    waiting.cancel()
    await vi.waitFor(() => expect(open).toHaveBeenCalled(), { timeout: 30_000 })
    await Promise.allSettled(open.mock.results.map(({ value }) => value))
    await new Promise(resolve => setImmediate(resolve))
    expect(timers.count()).toBe(0)
    open.mockRestore()
    timers.end()
    await holder.close()
  })

  test('without Web Locks, the browser storage throws an error with advice', async () => {
    if ((globalThis as { navigator?: { locks?: unknown } }).navigator?.locks !== undefined) return
    await expect(indexedDbStorage('a', { openLevel: memoryLevel }).open()).rejects.toThrow('needs Web Locks')
  })

  test('a database that can be opened and not read is closed again', async () => {
    const level = Object.assign(memoryLevel(), {
      iterator() {
        throw new Error('no such table')
      },
    })
    await expect(levelStorage(level).open()).rejects.toThrow('no such table')
    expect(level.status).toBe('closed')
  })

  test('a database that fails to open releases the lock', async () => {
    const locks = fakeLocks()
    const storage = indexedDbStorage('a', {
      locks,
      openLevel: () => broken('private window'),
    })
    await expect(storage.open()).rejects.toThrow('private window')
    await (await sessionOf(indexedDbStorage('a', { locks, openLevel: memoryLevel }))).close()
  })
})
