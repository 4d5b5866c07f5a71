/**
 * The strong engine and the relay engine on PostgreSQL, through the package `pg` or the in-process PGlite.
 *
 * They need a single primary. Users, backups and failover are up to the operator.
 */
import { invariant, kindOf } from '../../core/base/error'
import { publicAddress } from '../../core/base/log-text'
import type { RelayEngine, StrongEngine } from '../../runtime/engine-adapter'
import { ignore, type Pool } from '../postgres/driver'
import { poolDatabase } from './postgres-pool'
import { relayOver } from './postgres-relay'
import { migrate } from './postgres-schema'
import { type Database, executorOn, type Query } from './postgres-session'
import { strongOver, updateAll, updatesOn } from './postgres-strong'
import { notificationsOf, type Wake, wake } from './postgres-wake'

/** The part of `pg.Pool` that the engine uses. */
export interface PostgresPool {
  readonly options?: { readonly max?: number | undefined }
  connect(): Promise<PostgresClient>
  on(event: 'error', listener: (error: Error) => void): unknown
  removeListener(event: 'error', listener: (error: Error) => void): unknown
}

/** The part of a `pg` pool client that the engine uses. */
export interface PostgresClient {
  query(statement: { name?: string; text: string; values?: unknown[] }): Promise<{ readonly rows: unknown[] }>
  release(isBroken?: boolean): void
  on(event: 'notification', listener: (message: { readonly payload?: string | undefined }) => void): unknown
  on(event: 'notice', listener: (notice: { readonly routine?: string | undefined }) => void): unknown
  on(event: 'error', listener: (error: Error) => void): unknown
  on(event: 'end', listener: () => void): unknown
}

/** The part of a PGlite database that the engine uses. */
export interface PostgresInProcess {
  query(text: string, values?: unknown[]): Promise<{ readonly rows: unknown[] }>
  transaction<T>(
    work: (inside: { query(text: string, values?: unknown[]): Promise<{ readonly rows: unknown[] }> }) => Promise<T>,
  ): Promise<T>
  listen(channel: string, listener: (text: string) => void): Promise<() => Promise<void>>
}

/** Options of `postgresRelay` and `postgresStrong`. */
export interface PostgresOptions {
  /**
   * The `synchronous_commit` setting of Meldkit's own transactions. Default: the server's setting, even if that is
   * `off`.
   *
   * `local` waits for the primary's disk. `remote_write`, `on` and `remote_apply` also wait until the synchronous
   * standbys have received, flushed or applied the write. `off` is not offered, because it can lose acknowledged
   * writes.
   *
   * @remarks
   * If the wait for standbys is cancelled, the outcome is `unknown`, although PostgreSQL reports success with a
   * warning. `pg.native` does not report that, so its calls fail with any setting but `local`. Use `pg.Pool`.
   */
  readonly synchronousCommit?: 'local' | 'remote_write' | 'on' | 'remote_apply'
  /**
   * The interval in milliseconds at which the engine polls for changes when no notification arrives. Default: 1,000.
   */
  readonly lookMs?: number
  /**
   * Set to `false` behind a pooler in transaction mode. The engine then only polls and holds no connection. Default:
   * `true`.
   */
  readonly listen?: boolean
  /** A suffix for the engine's name in the status and in messages, such as the server's name. Default: none. */
  readonly label?: string
}

/** Options of `postgresStrong`. */
export interface PostgresStrongOptions extends PostgresOptions {
  /** Pools on standbys of the same cluster, from which `readCopy` reads. They stay open when the store closes. */
  readonly copies?: readonly PostgresPool[]
}

// An uncontended update costs one round trip, and each conflict one more. All engines on a pool share one listening
// connection.
/**
 * Creates an engine that keeps `strong` data in PostgreSQL, with transactions across fields.
 *
 * @param database A `pg` pool or a PGlite database. It stays open when the store closes.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { type PostgresPool, postgresStrong } from 'meldkit/engine/postgres'
 * import { open } from 'meldkit/store'
 *
 * const schema = { stock: strong(register(10)) }
 * const openShop = (pool: PostgresPool) => open(schema, { engine: { strong: postgresStrong(pool) } })
 * ```
 *
 * @see docs/engines/postgres.md
 */
export function postgresStrong(
  database: PostgresPool | PostgresInProcess,
  options: PostgresStrongOptions = {},
): StrongEngine {
  const { copies = [] } = options
  const label = labelOf(options)
  const from = databaseOf(database, options)
  const primary = executorOn(from, migrate)
  // Standbys get the tables through replication.
  const standbys = copies.map(pool => executorOn(poolOf(pool, {}, 'copy'), async () => {}))
  const updates = updatesOn(
    database,
    options.synchronousCommit,
    () => executorOn(databaseOf(database, options), migrate),
    updateAll,
  )
  return strongOver(label, primary, standbys, wakeOf(database, from, options), updates)
}

/**
 * Creates an engine that stores and syncs `eventual` and `causal` data through PostgreSQL.
 *
 * @param database A `pg` pool or a PGlite database. It stays open when the store closes.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { type PostgresPool, postgresRelay } from 'meldkit/engine/postgres'
 * import { open } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = (pool: PostgresPool) => open(schema, { engine: { relay: postgresRelay(pool) } })
 * ```
 *
 * @see docs/engines/postgres.md
 */
export function postgresRelay(database: PostgresPool | PostgresInProcess, options: PostgresOptions = {}): RelayEngine {
  const from = databaseOf(database, options)
  // PGlite has no server whose settings an operator could change.
  const ignored = [
    ...('connect' in database ? [] : ['fsync']),
    ...(options.synchronousCommit ? ['synchronous_commit'] : []),
  ]
  return relayOver(labelOf(options), executorOn(from, migrate), wakeOf(database, from, options), ignored)
}

/** Every engine's label starts with the name of its system, which telemetry relies on. */
function labelOf({ label = '' }: PostgresOptions): string {
  const shown = label.includes('://') ? publicAddress(label) : label
  return /^postgres/i.test(shown) ? shown : `postgres ${shown}`.trim()
}

const hasProperty = (value: unknown, name: string): boolean =>
  typeof value === 'object' && value !== null && name in value

function databaseOf(database: PostgresPool | PostgresInProcess, options: PostgresOptions): Database {
  const has = (name: string): boolean => hasProperty(database, name)
  return !has('connect') && has('transaction') && has('listen')
    ? inProcess(database as PostgresInProcess)
    : poolOf(database as PostgresPool, options)
}

/** @throws InvariantError `argument`. It never shows the argument, which may hold a password. */
function checkPool(pool: PostgresPool): void {
  // A `pg.Client` has the same methods, but can connect only once.
  const isClient = hasProperty(pool, 'connectionParameters')
  invariant(typeof pool?.connect === 'function' && typeof pool.on === 'function' && !isClient, 'argument', () => {
    const got = isClient
      ? 'a pg.Client'
      : typeof pool === 'function'
        ? 'a function, such as a postgres.js client'
        : kindOf(pool)
    return `PostgreSQL: expected a pg.Pool or a PGlite database, got ${got}. Pass new pg.Pool({ connectionString }).`
  })
}

function wakeOf(database: PostgresPool | PostgresInProcess, from: Database, options: PostgresOptions): Wake {
  const { lookMs = 1000, listen = true } = options
  // Listening on the only connection of a pool would block every query.
  const isSingle = 'connect' in database && database.options?.max === 1
  return wake(listen && !isSingle ? notificationsOf(database, from) : undefined, lookMs)
}

function poolOf(pool: PostgresPool, { synchronousCommit }: PostgresOptions, what?: 'copy'): Database {
  checkPool(pool)
  invariant([undefined, 'local', 'remote_write', 'on', 'remote_apply'].includes(synchronousCommit), 'argument', () => {
    return `PostgreSQL: synchronousCommit must be local, remote_write, on or remote_apply, got ${synchronousCommit}.`
  })
  return poolDatabase(pool as unknown as Pool, synchronousCommit, what === 'copy')
}

const queryOn =
  (target: Pick<PostgresInProcess, 'query'>): Query =>
  async ({ text }, values) =>
    (await target.query(text, [...values])).rows as never

function inProcess(database: PostgresInProcess): Database {
  return {
    close() {},
    async connect() {
      let off = async () => {}
      return {
        query: queryOn(database),
        transact: (work, isolation = 'SERIALIZABLE') =>
          database.transaction(async inside => {
            await inside.query(`SET TRANSACTION ISOLATION LEVEL ${isolation}`)
            return work(queryOn(inside))
          }),
        async listen(channel, listener) {
          off = await database.listen(channel, listener)
        },
        end: () => void off().catch(ignore),
      }
    },
  }
}
