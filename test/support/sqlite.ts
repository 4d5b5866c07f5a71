// Real SQLite (sql.js) behind the interface of each driver. `node scripts/check/runtimes.mjs` tests the drivers
// themselves.

import { createRequire } from 'node:module'
import type { SqliteDatabase } from 'meldkit/storage/sqlite'

/** Runs one statement on a database, and returns its rows. */
export type SqlJs = (sql: string, values?: unknown[]) => Record<string, unknown>[]

interface Database {
  each(sql: string, values: unknown[], onRow: (row: Record<string, unknown>) => void): void
}

let loading: Promise<{ Database: new () => Database }> | undefined

/** Resolves to a function that creates an empty database. */
export async function loadSqlJs(): Promise<() => SqlJs> {
  loading ??= createRequire(`${process.cwd()}/`)('sql.js')()
  const { Database } = await loading!
  return () => {
    const db = new Database()
    return (sql, values = []) => {
      const rows: Record<string, unknown>[] = []
      db.each(sql, values, row => rows.push(row))
      return rows
    }
  }
}

export function asExpo(run: SqlJs) {
  const later = (sql: string, values?: unknown[]) => Promise.resolve().then(() => run(sql, values))
  return { execAsync: later, runAsync: later, getAllAsync: later }
}

export const asDurable = (run: SqlJs) => ({
  sql: { exec: (sql: string, ...values: unknown[]) => ({ toArray: () => run(sql, values) }) },
  sync: async () => {},
  transactionSync<T>(task: () => T): T {
    run('BEGIN')
    try {
      const result = task()
      run('COMMIT')
      return result
    } catch (error) {
      run('ROLLBACK')
      throw error
    }
  },
})

export const drivers: Record<string, (run: SqlJs) => SqliteDatabase> = {
  'better-sqlite3': run => ({
    inTransaction: false,
    exec: run,
    prepare: sql => ({ all: (...values) => run(sql, values), run: (...values) => run(sql, values) }),
  }),
  'a Durable Object': asDurable,
  'expo-sqlite': asExpo,
}
