// Stands in for expo-sqlite, expo-crypto and react-native, which need a device. vitest.config.ts maps their names to this file.
// The database is real SQLite (sql.js). A closed database is kept as the bytes of its file.

import { randomFillSync } from 'node:crypto'
import { createRequire } from 'node:module'
import { createElement, type ReactElement } from 'react'

type Parameter = string | Uint8Array

interface SqlJsDatabase {
  run(sql: string, parameters?: Parameter[]): void
  each(sql: string, parameters: Parameter[], onRow: (row: never) => void, done: () => void): void
  export(): Uint8Array
  close(): void
}

export interface SQLiteDatabase {
  execAsync(sql: string): Promise<void>
  runAsync(sql: string, ...parameters: Parameter[]): Promise<void>
  getAllAsync<Row>(sql: string): Promise<Row[]>
  withTransactionAsync(task: () => Promise<void>): Promise<void>
  closeAsync(): Promise<void>
}

let sqlJs: Promise<{ Database: new (file?: Uint8Array) => SqlJsDatabase }> | undefined
const files = new Map<string, Uint8Array>()

export async function openDatabaseAsync(name: string): Promise<SQLiteDatabase> {
  sqlJs ??= createRequire(`${process.cwd()}/`)('sql.js')()
  const db = new (await sqlJs!).Database(files.get(name))
  return {
    execAsync: async sql => void db.run(sql),
    runAsync: async (sql, ...parameters) => void db.run(sql, parameters),
    getAllAsync: sql =>
      new Promise(resolve => {
        const rows: never[] = []
        db.each(
          sql,
          [],
          row => rows.push(row),
          () => resolve(rows),
        )
      }),
    async withTransactionAsync(task) {
      db.run('BEGIN')
      try {
        await task()
        db.run('COMMIT')
      } catch (error) {
        db.run('ROLLBACK')
        throw error
      }
    },
    async closeAsync() {
      files.set(name, db.export())
      db.close()
    },
  }
}

export const getRandomValues = <Numbers extends Uint8Array | Uint32Array>(into: Numbers): Numbers =>
  randomFillSync(into)

export const appStateListeners: ((state: string) => void)[] = []
export const AppState = {
  addEventListener: (_: 'change', listener: (state: string) => void) => appStateListeners.push(listener),
}

export const Button = ({ title, onPress }: { title: string; onPress: () => void }): ReactElement =>
  createElement('button', { type: 'button', onClick: onPress }, title)
