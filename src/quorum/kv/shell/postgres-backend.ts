/**
 * One PostgreSQL server as a backend of `quorumKv` and `buckets`, through the application's own client.
 *
 * Keys and texts are `bytea`, because `text` cannot hold NUL and depends on the database's encoding. The primary key
 * is a hash, because an index entry is limited to about 2,700 bytes.
 */

import { isOpenEnded, nowMs, type Row, refuseStandby, roleColumns, warningsOn } from '../../../adapters/postgres/driver'
import { unconfirmedWrites } from '../../../adapters/postgres/unconfirmed'
import { isWellFormed } from '../../../clocks/replica-id'
import { decodeUtf8, encodeUtf8 } from '../../../codec/utf8'
import { invariant, kindOf } from '../../../core/base/error'
import { checkThat } from '../../systems/checks'
import { type BucketBackend, type BuiltInBackend, type Inspection, longestDeadlineOf } from '../backend'
import { generationKey } from '../record'
import { type PostgresBackendClient, senderOf } from './postgres-driver'

const scanRows = 1000
/** A late answer still helps later calls, so even short deadlines leave a request this long. */
const timeoutMsMin = 1000
const unknownDeadlineMs = 60_000
const readTriesMax = 4
const undefinedTable = '42P01'
const serializationFailure = '40001'
/** A read-only server or user cannot lock a row, and has not written one either. */
const cannotWrite: readonly unknown[] = ['25006', '42501']
/** The errors of `CREATE TABLE IF NOT EXISTS` when another session has just created the table. */
const createdElsewhere: readonly unknown[] = ['23505', '42P07', '42710']

interface InspectedRow {
  readonly record: Uint8Array | null
  readonly other: Uint8Array | null
  readonly generation: string
  readonly seconds: number | string
  readonly read_only: string
}

const textOf = (bytes: Uint8Array | null): string | undefined => (bytes === null ? undefined : decodeUtf8(bytes))
const codeOf = (error: unknown): unknown => (Object(error) as { readonly code?: unknown }).code

function inspectionOf({ record, other, generation, seconds, read_only }: InspectedRow): Inspection {
  const now = Math.floor(Number(seconds) * 1000)
  return {
    text: textOf(record),
    other: textOf(other),
    generation,
    now,
    ...(read_only === 'on' && { isReadOnly: true }),
  }
}

/**
 * Creates a backend for `quorumKv` or `buckets` from a pg `Pool` or `Client`, PGlite or postgres.js.
 *
 * It creates its table on first use. PostgreSQL must be version 11 or newer, and the connection must not be inside a
 * transaction.
 *
 * @param options.table The table's name, taken literally and found through `search_path`. Default: `'meldkit_kv'`.
 *
 * @example
 * ```ts
 * import { type PostgresBackendClient, postgresBackend, quorumKv } from 'meldkit/quorum'
 *
 * const connect = (a: PostgresBackendClient, b: PostgresBackendClient, c: PostgresBackendClient) =>
 *   quorumKv({ a: postgresBackend(a), b: postgresBackend(b), c: postgresBackend(c) }, { read: 2, write: 2 })
 * ```
 *
 * @see docs/quorums.md#backends
 */
export function postgresBackend<Backend extends BuiltInBackend = BuiltInBackend>(
  client: PostgresBackendClient,
  options: { readonly table?: string } = {},
): Backend {
  const { table = 'meldkit_kv' } = options
  invariant('query' in Object(client) || 'unsafe' in Object(client), 'argument', () => {
    return `postgresBackend: expected a pg Pool or Client, PGlite or postgres.js, got ${kindOf(client)}.`
  })
  // PostgreSQL cuts longer names without an error, so two could mean one table.
  const isName = typeof table === 'string' && isWellFormed(table) && table !== '' && encodeUtf8(table).length <= 63
  checkThat(isName && !table.includes('\0'), 'postgresBackend: a table name has 1 to 63 bytes and no NUL', table)
  const name = `"${table.replaceAll('"', '""')}"`
  const send = senderOf(client, () => Math.max(timeoutMsMin, longestDeadline(nowMs()) ?? unknownDeadlineMs))
  const unconfirmed = unconfirmedWrites()

  /** Creates the table only when it is missing, so a role without CREATE can use an existing one. */
  async function query(sql: string, texts: readonly string[], isWrite: boolean): Promise<readonly unknown[]> {
    const values = texts.map(text => encodeUtf8(text))
    try {
      return await send(sql, values, isWrite)
    } catch (error) {
      if (codeOf(error) !== undefinedTable) throw error
    }
    try {
      const columns = 'hash bytea PRIMARY KEY, key bytea NOT NULL, record bytea NOT NULL'
      await send(`CREATE TABLE IF NOT EXISTS ${name} (${columns})`, [], false)
    } catch (error) {
      if (!createdElsewhere.includes(codeOf(error))) throw error
    }
    return send(sql, values, isWrite)
  }

  const select = `SELECT record FROM ${name} WHERE hash = sha256($1)`
  const get = `SELECT ${roleColumns}, (${select}) AS record`
  // Its commit waits for the standbys, because a row lock is written to the WAL. It blocks no update.
  const confirm = `SELECT ${warningsOn} FROM ${name} LIMIT 1 FOR KEY SHARE SKIP LOCKED`
  const insert = `INSERT INTO ${name} (hash, key, record) VALUES (sha256($1), $1, $2)
    ON CONFLICT DO NOTHING`
  const update = `UPDATE ${name} SET record = $2 WHERE hash = sha256($1) AND record = $3`
  // The limit comes before the filter, so a rare prefix cannot make one query read the whole table.
  // An empty page has one row without a cursor, so that it too shows a standby.
  const scan = `SELECT ${roleColumns}, encode(hash, 'hex') AS cursor,
      (CASE WHEN position($1::bytea IN key) = 1 THEN key END) AS key
    FROM (VALUES (1)) AS one LEFT JOIN (SELECT hash, key FROM ${name}
      WHERE hash > decode(encode($2::bytea, 'escape'), 'hex') ORDER BY hash LIMIT ${scanRows}) AS page ON true
    ORDER BY hash`

  // The start time changes with each restart and failover. A marker row gets a new transaction id when it is inserted
  // again: after the table was emptied, and by a restore from a dump.
  const generation = `encode(timestamptz_send(pg_postmaster_start_time()) || xidsend(xmin), 'hex')`
  const atMarker = `FROM ${name} WHERE hash = sha256('${generationKey}')`
  // Statements are not prepared, so each subquery and each implicit cast costs planning time in every request.
  const inspect = (
    other: string,
  ): string => `SELECT (${select}) AS record, ${other} AS other, ${generation} AS generation,
    date_part('epoch'::text, now()) AS seconds, current_setting('transaction_read_only') AS read_only ${atMarker}`
  const inspectOne = inspect('NULL')
  const inspectTwo = inspect(`(SELECT record FROM ${name} WHERE hash = sha256($2))`)
  const isCurrent = `(SELECT ${generation} ${atMarker}) = encode($2::bytea, 'escape')`
  const isUnchanged = `hash = sha256($1) AND record = $3 AND ${isCurrent}`
  const insertIfCurrent = `INSERT INTO ${name} (hash, key, record) SELECT sha256($1), $1, $3::bytea WHERE ${isCurrent}
    ON CONFLICT DO NOTHING`
  const updateIfCurrent = `UPDATE ${name} SET record = $4 WHERE ${isUnchanged}`
  const deleteIfCurrent = `DELETE FROM ${name} WHERE ${isUnchanged}`

  /** Under SERIALIZABLE, even a read can fail because of writes to other keys. */
  async function read(sql: string, ...texts: readonly string[]): Promise<readonly unknown[]> {
    for (let tries = 1; ; tries++) {
      try {
        return await query(sql, texts, false)
      } catch (error) {
        if (codeOf(error) !== serializationFailure || tries === readTriesMax) throw error
      }
    }
  }

  /** Reads keys. After a write of unknown outcome, it also waits until the standbys have what was read. */
  async function readKeys(sql: string, ...keys: readonly string[]): Promise<readonly unknown[]> {
    const rows = await read(sql, ...keys)
    if (!keys.some(unconfirmed.has)) return rows
    const onCommit = unconfirmed.beforeWrite()
    try {
      if ((await read(confirm)).length > 0) onCommit()
    } catch (error) {
      if (!cannotWrite.includes(codeOf(error))) throw error
    }
    return rows
  }

  /** Resolves to true if the statement has changed a row. */
  async function swap(sql: string, key: string, ...texts: readonly string[]): Promise<boolean> {
    const onCommit = unconfirmed.beforeWrite()
    try {
      const isSwapped = (await query(`${sql} RETURNING ${warningsOn}`, [key, ...texts], true)).length === 1
      if (isSwapped) onCommit()
      return isSwapped
    } catch (error) {
      // Above READ COMMITTED, a lost race is an error.
      if (codeOf(error) === serializationFailure) return false
      if (isOpenEnded(error)) unconfirmed.add(key)
      throw error
    }
  }

  const backend: BucketBackend = {
    async scanKeys(prefix, cursor = '') {
      const rows = (await read(scan, prefix, cursor)) as readonly { cursor: string; key: Uint8Array | null }[]
      refuseStandby(rows[0])
      const keys = rows.flatMap(({ key }) => (key === null ? [] : [decodeUtf8(key)]))
      return { keys, cursor: rows[scanRows - 1]?.cursor }
    },
    async get(key) {
      const [row] = (await readKeys(get, key)) as readonly Row[]
      refuseStandby(row)
      return textOf((row?.record ?? null) as Uint8Array | null)
    },
    compareAndSet: (key, expected, next) =>
      expected === undefined ? swap(insert, key, next) : swap(update, key, next, expected),
    async inspect(key, other) {
      for (let tries = 0; tries < 3; tries++) {
        const rows = await (other === undefined ? readKeys(inspectOne, key) : readKeys(inspectTwo, key, other))
        if (rows.length > 0) return inspectionOf(rows[0] as InspectedRow)
        await swap(insert, generationKey, 'meldkit-generation-1')
      }
      throw new Error(`The table ${name} keeps losing the key "${generationKey}".`)
    },
    replace(key, expected, next, generation) {
      const sql = expected === undefined ? insertIfCurrent : next === undefined ? deleteIfCurrent : updateIfCurrent
      return swap(sql, key, generation, ...[expected, next].filter(text => text !== undefined))
    },
  }
  const longestDeadline = longestDeadlineOf(backend)
  return backend as BuiltInBackend as Backend
}
