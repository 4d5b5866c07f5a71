// Tests specific to `sqliteStorage`. storage.test.ts has the contract of all storages.

import { register, strong } from 'meldkit'
import { type SqliteDatabase, sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'
import { open, type StorageSession } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { asDurable, asExpo, drivers, loadSqlJs } from '../../support/sqlite'

const newSqlJs = await loadSqlJs()
const sessionOf = async (db: SqliteDatabase, name?: string) => (await sqliteStorage(db, name).open()) as StorageSession
const put = (key: string, ...bytes: number[]) => ({ key, value: Uint8Array.from(bytes) })
const failed = { name: 'StorageError', code: 'failed' }

describe.each(Object.entries(drivers))('as %s', (_, driver) => {
  /** Reads through another connection. */
  const stored = async (run: ReturnType<typeof newSqlJs>, name?: string) =>
    Object.fromEntries([...(await sessionOf(driver(run), name)).records].map(([key, value]) => [key, [...value]]))

  test('storages share one database, and sqliteNames lists each that has data', slow, async () => {
    const run = newSqlJs()
    const db = driver(run)
    expect(await sqliteNames(db)).toEqual([])
    const [a, b, c] = await Promise.all([sessionOf(db, 'a'), sessionOf(db, 'b'), sessionOf(db, 'c')])
    await Promise.all([b.write([put('k', 2)]), a.write([put('k', 1), put('\0%00', 3)]), c.write([put('k')])])
    await c.write([{ key: 'k', value: undefined }])
    expect([await stored(run, 'a'), await stored(run, 'b')]).toEqual([{ k: [1], '\0%00': [3] }, { k: [2] }])
    expect(await sqliteNames(db)).toEqual(['a', 'b'])
  })

  test('a failed batch leaves nothing, and fails the later writes of its session only', async () => {
    const run = newSqlJs()
    const db = driver(run)
    const [a, b] = [await sessionOf(db, 'a'), await sessionOf(db, 'b')]
    run("CREATE TRIGGER t BEFORE INSERT ON meldkit_records WHEN new.key = 'bad' BEGIN SELECT RAISE(FAIL, 'full'); END")
    const writes = [a.write([put('k', 1), put('bad')]), b.write([put('k', 2)]), a.write([put('k', 3)])]
    expect(await Promise.allSettled(writes)).toMatchObject([
      { reason: failed },
      { status: 'fulfilled' },
      { reason: failed },
    ])
    expect([await stored(run, 'a'), await stored(run, 'b')]).toEqual([{}, { k: [2] }])
  })

  test('of two connections, only the first to write succeeds', async () => {
    const run = newSqlJs()
    const [one, two] = [await sessionOf(driver(run)), await sessionOf(driver(run))]
    await one.write([put('k', 1)])
    await expect(two.write([put('k', 2)])).rejects.toThrow('another connection has written to it')
    await one.write([put('l', 3)])
    expect(await stored(run)).toEqual({ k: [1], l: [3] })
  })

  test('it neither joins nor ends a transaction of the application', async () => {
    const run = newSqlJs()
    const db = driver(run)
    const session = await sessionOf(db)
    run('BEGIN')
    await expect(session.write([put('k', 1)])).rejects.toMatchObject(failed)
    await expect(sessionOf(db, 'b')).rejects.toMatchObject(failed)
    run('COMMIT')
    expect(await stored(run)).toEqual({})
    // The failed attempt does not hold the name.
    await sessionOf(db, 'b')
  })

  test('a long value takes several rows, and is damaged without one of them', slow, async () => {
    const run = newSqlJs()
    const session = await sessionOf(driver(run))
    const value = new Uint8Array(2_100_000).fill(7, 999_999)
    await session.write(['whole', 'torn', 'shrunk', 'number'].map(key => ({ key, value })))
    await session.write([put('shrunk', 1), put('number', 1)])
    expect(run('SELECT max(length(value)) AS most FROM meldkit_records')).toEqual([{ most: 1_000_000 }])
    run("DELETE FROM meldkit_records WHERE key = 'torn' AND part = 1")
    run("UPDATE meldkit_records SET value = -1 WHERE key = 'number'")
    const { records, damaged } = await sessionOf(driver(run))
    expect([damaged, records.get('shrunk')]).toEqual([['number', 'torn'], Uint8Array.of(1)])
    expect(Buffer.compare(records.get('whole')!, value)).toBe(0)
  })
})

describe.each(['databasePath', 'databaseName'])('objects of expo-sqlite with the same %s', property => {
  function opener(file: string) {
    const run = newSqlJs()
    return (options = {}) => ({ ...asExpo(run), [property]: `${property}/${file}`, options })
  }

  test('share the lock, unless one has its own connection', async () => {
    const openDatabase = opener('lock.db')
    const first = openDatabase()
    const session = await sessionOf(first)
    await expect(sessionOf(openDatabase())).rejects.toMatchObject({ code: 'locked' })
    await sessionOf(openDatabase({ useNewConnection: true }))
    await sessionOf(opener('other.db')())
    await session.close()
    first.execAsync = () => Promise.reject(new Error('closed'))
    await sessionOf(openDatabase())
  })

  test('take turns with their transactions', async () => {
    const openDatabase = opener('turns.db')
    const sessions = await Promise.all(['a', 'b'].map(name => sessionOf(openDatabase(), name)))
    await Promise.all(sessions.map(session => session.write([put('k', 1)])))
    expect(await sqliteNames(openDatabase())).toEqual(['a', 'b'])
  })
})

test('an outdated driver is refused with the version that is needed', () => {
  class DatabaseSync {
    exec() {}
    prepare() {}
  }
  expect(() => sqliteStorage(new DatabaseSync() as never)).toThrow(naming('node:sqlite', 'outdated', '22.16'))
  expect(() => sqliteStorage({ transactionAsync() {} } as never)).toThrow('expo-sqlite 14 or later')
})

test('a write to a Durable Object waits until it is durable', async () => {
  const db = asDurable(newSqlJs())
  const session = await sessionOf(db)
  db.sync = () => Promise.reject(new Error('not confirmed'))
  await expect(session.write([put('k', 1)])).rejects.toThrow('not confirmed')
})

test('two stores on two connections sell the last item once', slow, async () => {
  const run = newSqlJs()
  const schema = { stock: strong(register(1)) }
  const start = () =>
    open(schema, {
      replica: 's',
      members: ['s'],
      storage: sqliteStorage(drivers['better-sqlite3']!(run)),
      onError() {},
    })
  const stores = [await start(), await start()]
  function takeOne(left: number) {
    if (left === 0) throw new Error('sold out')
    return left - 1
  }
  const sales = await Promise.allSettled(stores.map(store => store.stock.update(takeOne, { deadline: '20s' })))
  expect(sales.filter(sale => sale.status === 'fulfilled' && sale.value.kind === 'ok')).toHaveLength(1)
  await Promise.all(stores.map(store => store.close()))
})

test.each([
  [undefined, 'undefined'],
  ['shop.db', 'a string'],
  [Promise.resolve(), 'a Promise'],
  [
    new (class D1Database {
      exec() {}
      prepare() {}
    })(),
    'a D1Database',
  ],
])('another argument is refused: %s', async (database, kind) => {
  const refusal = { code: 'argument', message: expect.stringContaining(`cannot use ${kind}. Pass a database of`) }
  expect(() => sqliteStorage(database as never)).toThrow(expect.objectContaining(refusal))
  await expect(sqliteNames(database as never)).rejects.toMatchObject(refusal)
})

test(
  'a value takes a second row beyond a million bytes, and a shorter one or a deletion frees its rows',
  slow,
  async () => {
    const run = newSqlJs()
    const connect = () => drivers['better-sqlite3']!(run)
    const session = await sessionOf(connect(), 'a')
    const key = '\0%00'
    const sizesAfter = async (value: Uint8Array | undefined) => {
      await session.write([{ key, value }])
      return run('SELECT length(value) AS size FROM meldkit_records ORDER BY part').map(({ size }) => size)
    }
    // The checksum takes four bytes.
    expect(await sizesAfter(new Uint8Array(999_997))).toEqual([1_000_000, 1])
    expect((await sessionOf(connect(), 'a')).records.get(key)?.length).toBe(999_997)
    expect([await sizesAfter(new Uint8Array(999_996)), await sqliteNames(connect())]).toEqual([[1_000_000], ['a']])
    expect([await sizesAfter(undefined), await sqliteNames(connect())]).toEqual([[], []])
  },
)

test('node:sqlite prepares each statement once, and a name must be a string', async () => {
  const run = newSqlJs()
  const prepared: string[] = []
  function prepare(sql: string) {
    prepared.push(sql)
    return { all: (...values: unknown[]) => run(sql, values), run: (...values: unknown[]) => void run(sql, values) }
  }
  const db = { isTransaction: false, exec: run, prepare }
  const session = await sessionOf(db)
  for (const byte of [1, 2]) await session.write([put('k', byte)])
  expect(prepared).toEqual([...new Set(prepared)])
  expect(() => sqliteStorage(db, 1 as never)).toThrow(naming('name', 'string', '1'))
})

test.each([null, { sql: {} }, { transactionSync() {} }, { inTransaction: false }])('%j is no database', database => {
  expect(() => sqliteStorage(database as never)).toThrow(expect.objectContaining({ code: 'argument' }))
})
