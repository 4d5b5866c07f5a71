/**
 * Storages in a SQLite database that the application has opened. `abstract-level.ts` adds the checksums and the order
 * of writes.
 *
 * `meldkit_records` has the records of all storages. `meldkit_storages` counts the writes to each. A session writes
 * only if that count is the one it last saw, which fences off other connections without a lock that a crash could leave
 * behind.
 */

import { concatBytes } from '../../codec/byte-values'
import { InvariantError, invariant, kindOf, show } from '../../core/base/error'
import { type Storage, StorageError, type StorageSession } from '../../runtime/adapter'
import { type LevelLike, type LevelOperation, openLevel, textOf } from './abstract-level'

/**
 * A database of `better-sqlite3`, `bun:sqlite`, `node:sqlite` or `expo-sqlite`, or the `ctx.storage` of a Durable
 * Object.
 *
 * `node:sqlite` needs Node 22.16 or 24; Node 23 is refused. `expo-sqlite` needs version 14, going by its source. Prefer
 * 15.2.10 or later, which has fixes for closing a shared connection and for parallel statements.
 *
 * @see docs/runtimes.md
 */
export type SqliteDatabase = SyncDatabase | ExpoDatabase | DurableStorage

type Value = string | number | Uint8Array
type Row = Readonly<Record<string, unknown>>

interface SyncStatement {
  all(...values: Value[]): unknown[]
  run(...values: Value[]): unknown
}

/** Drivers with other conventions also have `exec` and `prepare`. They lack this flag. */
type SyncDatabase = ({ readonly inTransaction: boolean } | { readonly isTransaction: boolean }) & {
  exec(sql: string): unknown
  prepare(sql: string): SyncStatement
  query?(sql: string): SyncStatement
}

/** The key of a connection in `expo-sqlite`. Before version 15, the path is called `databaseName`. */
interface ExpoIdentity {
  readonly databasePath?: string
  readonly databaseName?: string
  readonly options?: { readonly useNewConnection?: boolean }
}

interface ExpoDatabase {
  execAsync(sql: string): Promise<unknown>
  getAllAsync(sql: string, values: Value[]): Promise<unknown[]>
  runAsync(sql: string, values: Value[]): Promise<unknown>
}

interface DurableStorage {
  readonly sql: { exec(sql: string, ...values: unknown[]): { toArray(): unknown[] } }
  transactionSync<T>(task: () => T): T
  sync(): Promise<void>
}

/**
 * Creates a storage in your SQLite database. Storages with different names share the database, and closing one leaves
 * it open.
 *
 * The storage uses the tables `meldkit_records` and `meldkit_storages`. A second store with the same name and database
 * object rejects with the code `locked`. In `expo-sqlite`, all objects of one path share a connection and this lock,
 * except those opened with `useNewConnection`.
 *
 * @param name Default: the empty string.
 * @throws InvariantError `argument` if the driver is not supported.
 *
 * @example
 * ```ts
 * import { eventual, gCounter } from 'meldkit'
 * import { type SqliteDatabase, sqliteStorage } from 'meldkit/storage/sqlite'
 * import { open } from 'meldkit/store'
 *
 * const openShop = (db: SqliteDatabase) =>
 *   open({ visits: eventual(gCounter()) }, { storage: sqliteStorage(db, 'shop') })
 * ```
 *
 * @see docs/storage.md#sqlite
 */
export function sqliteStorage(database: SqliteDatabase, name = ''): Storage {
  const connection = connectionOf(database, 'sqliteStorage')
  invariant(typeof name === 'string', 'argument', () => `sqliteStorage: the name must be a string, got ${show(name)}.`)
  const label = `sqlite ${name}`.trim()
  return {
    label,
    async open(): Promise<StorageSession> {
      if (connection.held.has(name))
        throw new StorageError('locked', `The storage ${label} is held by another store. Close that store first.`)
      connection.held.add(name)
      try {
        const { records, damaged, write, close } = await openLevel(levelOf(connection, name), label)
        return { records, damaged, write, close }
      } catch (cause) {
        throw new StorageError('failed', `The storage ${label} failed to open: ${textOf(cause)}.`, cause)
      }
    },
  }
}

/**
 * Resolves to the names of the storages that have data in a SQLite database, for the hook `list` of `rooms`.
 *
 * @example
 * ```ts
 * import { eventual, gCounter } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 * import { type SqliteDatabase, sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'
 *
 * const serve = (db: SqliteDatabase) =>
 *   rooms(
 *     { visits: eventual(gCounter()) },
 *     { port: 8080, storage: room => sqliteStorage(db, room), list: () => sqliteNames(db) },
 *   )
 * ```
 *
 * @see docs/storage.md#sqlite
 */
export async function sqliteNames(database: SqliteDatabase): Promise<string[]> {
  return connectionOf(database, 'sqliteNames').transact(readNames())
}

/**
 * A transaction yields its statements and receives their rows, so synchronous and asynchronous drivers can both run it.
 */
type Transaction<T> = Generator<[sql: string, ...values: Value[]], T, Row[]>
/** Commits a transaction, or rolls it back and rejects. */
type Transact = <T>(transaction: Transaction<T>) => Promise<T>

interface Connection {
  readonly transact: Transact
  /** The names that have an open session. */
  readonly held: Set<string>
}

function levelOf({ transact, held }: Connection, name: string): LevelLike {
  let revision = 0
  return {
    open: async () => {},
    close: async () => void held.delete(name),
    batch: operations => transact(writeRecords(name, revision++, operations)),
    iterator: () => ({
      async all() {
        const stored = await transact(readRecords(name))
        revision = stored.revision
        return stored.records
      },
    }),
  }
}

/** A row of a Durable Object has at most 2 MB, so a longer value takes several rows. */
const partBytesMax = 1_000_000

/** Some drivers end a text at its first NUL. */
const escaped = (key: string): string => key.replaceAll('%', '%25').replaceAll('\0', '%00')
const unescaped = (key: string): string => key.replaceAll('%00', '\0').replaceAll('%25', '%')

function* createTables(): Transaction<void> {
  yield ['CREATE TABLE IF NOT EXISTS meldkit_storages (name TEXT PRIMARY KEY, revision INTEGER NOT NULL)']
  yield [
    'CREATE TABLE IF NOT EXISTS meldkit_records ' +
      '(name TEXT, key TEXT, part INTEGER, value BLOB NOT NULL, PRIMARY KEY (name, key, part))',
  ]
}

function* readNames(): Transaction<string[]> {
  yield* createTables()
  const rows = yield ['SELECT DISTINCT name FROM meldkit_records ORDER BY name']
  return rows.map(row => row.name as string)
}

function* readRevision(name: string): Transaction<number> {
  const [row] = yield ['SELECT revision FROM meldkit_storages WHERE name = ?', name]
  // A driver can be set to return bigints.
  return Number(row?.revision ?? 0)
}

function* readRecords(name: string): Transaction<{ revision: number; records: [string, Uint8Array][] }> {
  yield* createTables()
  const rows = yield [
    'SELECT key, CAST(value AS BLOB) AS value FROM meldkit_records WHERE name = ? ORDER BY key, part',
    name,
  ]
  const parts = new Map<string, Uint8Array[]>()
  for (const { key, value } of rows as { key: string; value: ArrayBuffer | Uint8Array }[])
    parts.set(key, [...(parts.get(key) ?? []), new Uint8Array(value)])
  return { revision: yield* readRevision(name), records: [...parts].map(([key, all]) => [unescaped(key), joined(all)]) }
}

const joined = (parts: Uint8Array[]): Uint8Array => (parts.length === 1 ? parts[0]! : concatBytes(parts))

function* writeRecords(name: string, revision: number, operations: LevelOperation[]): Transaction<void> {
  if ((yield* readRevision(name)) !== revision)
    throw new Error('another connection has written to it. Use each name in one process at a time')
  yield ['REPLACE INTO meldkit_storages VALUES (?, ?)', name, revision + 1]
  for (const operation of operations) {
    const key = escaped(operation.key)
    let part = 0
    for (; operation.type === 'put' && part * partBytesMax < operation.value.length; part++) {
      const bytes = operation.value.slice(part * partBytesMax, (part + 1) * partBytesMax)
      yield ['REPLACE INTO meldkit_records VALUES (?, ?, ?, ?)', name, key, part, bytes]
    }
    yield ['DELETE FROM meldkit_records WHERE name = ? AND key = ? AND part >= ?', name, key, part]
  }
}

/** The releases whose `node:sqlite` has `isTransaction`. */
const nodeVersions = '22.16 or a later 22, or 24 or later'

const connections = /* @__PURE__ */ new WeakMap<SqliteDatabase, Connection>()

function connectionOf(database: SqliteDatabase, caller: string): Connection {
  const connection = connections.get(database) ?? newConnection(database, caller)
  connections.set(database, connection)
  return connection
}

function newConnection(database: SqliteDatabase, caller: string): Connection {
  if (typeof database === 'object' && database !== null) {
    if ('getAllAsync' in database) return expoConnection(database)
    if ('transactionSync' in database && 'sql' in database)
      return { transact: durableDriver(database), held: new Set() }
    if ('prepare' in database && ('inTransaction' in database || 'isTransaction' in database))
      return { transact: syncDriver(database), held: new Set() }
    invariant(kindOf(database) !== 'a DatabaseSync', 'argument', () => {
      return `${caller}: this node:sqlite is outdated. Use Node ${nodeVersions}, or better-sqlite3.`
    })
  }
  throw new InvariantError(
    'argument',
    `${caller}: cannot use ${kindOf(database)}. ` +
      'Pass a database of better-sqlite3, bun:sqlite, node:sqlite or expo-sqlite 14 or later, ' +
      'or the ctx.storage of a Durable Object.',
  )
}

const isQuery = (sql: string): boolean => sql.startsWith('SELECT')

/** Runs a transaction without a pause, so no statement of the application gets into it. */
function runSync<T>(transaction: Transaction<T>, execute: (sql: string, ...values: Value[]) => unknown): T {
  let step = transaction.next()
  while (!step.done) step = transaction.next(execute(...step.value) as Row[])
  return step.value
}

function syncDriver(database: SyncDatabase): Transact {
  const statements = new Map<string, SyncStatement>()
  function execute(sql: string, ...values: Value[]): unknown {
    // Bun has a cache of its own, and finalizes those statements when the database closes.
    const statement = database.query?.(sql) ?? statements.get(sql) ?? database.prepare(sql)
    statements.set(sql, statement)
    return isQuery(sql) ? statement.all(...values) : statement.run(...values)
  }
  return async transaction => {
    // This throws inside a transaction of the application, which must not be rolled back then.
    database.exec('BEGIN IMMEDIATE')
    try {
      const result = runSync(transaction, execute)
      database.exec('COMMIT')
      return result
    } catch (error) {
      try {
        database.exec('ROLLBACK')
      } catch {
        // After some errors, SQLite has rolled back already.
      }
      throw error
    }
  }
}

function durableDriver(storage: DurableStorage): Transact {
  return async transaction => {
    const execute = (sql: string, ...values: Value[]): unknown => storage.sql.exec(sql, ...values).toArray()
    const result = storage.transactionSync(() => runSync(transaction, execute))
    await storage.sync()
    return result
  }
}

/** The open sessions and the latest transaction of one native connection. */
interface ExpoTurns {
  readonly held: Set<string>
  last: Promise<unknown>
}

const turnsByPath = /* @__PURE__ */ new Map<string, ExpoTurns>()

/** Each `openDatabaseAsync` returns a new object, but those of one path share a native connection. */
function turnsOf({ databaseName, databasePath = databaseName, options }: ExpoIdentity): ExpoTurns {
  const own: ExpoTurns = { held: new Set(), last: Promise.resolve() }
  if (databasePath === undefined || options?.useNewConnection) return own
  const turns = turnsByPath.get(databasePath) ?? own
  turnsByPath.set(databasePath, turns)
  return turns
}

function expoConnection(database: ExpoDatabase): Connection {
  // Not `withTransactionAsync`: if its BEGIN fails, it rolls back the transaction that was open.
  async function run<T>(transaction: Transaction<T>): Promise<T> {
    await database.execAsync('BEGIN IMMEDIATE')
    try {
      let step = transaction.next()
      while (!step.done) {
        const [sql, ...values] = step.value
        const rows = await (isQuery(sql) ? database.getAllAsync(sql, values) : database.runAsync(sql, values))
        step = transaction.next(rows as Row[])
      }
      await database.execAsync('COMMIT')
      return step.value
    } catch (error) {
      await database.execAsync('ROLLBACK').catch(() => {})
      throw error
    }
  }
  const turns = turnsOf(database as ExpoIdentity)
  const transact: Transact = transaction => {
    const result = turns.last.then(() => run(transaction))
    turns.last = result.catch(() => {})
    return result
  }
  return { transact, held: turns.held }
}
