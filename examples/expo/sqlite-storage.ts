// A storage over expo-sqlite. test/storage/storage.test.ts runs it on real SQLite.

// #region storage
// sqlite-storage.ts
import { openDatabaseAsync, type SQLiteDatabase } from 'expo-sqlite'
import { levelStorage } from 'meldkit/storage/abstract-level'

export function sqliteStorage(name: string) {
  let db: SQLiteDatabase
  return levelStorage({
    async open() {
      db = await openDatabaseAsync(name)
      await db.execAsync('CREATE TABLE IF NOT EXISTS records (key TEXT PRIMARY KEY, value BLOB)')
    },
    close: () => db.closeAsync(),
    batch: operations =>
      db.withTransactionAsync(async () => {
        for (const op of operations) {
          if (op.type === 'put') await db.runAsync('REPLACE INTO records VALUES (?, ?)', op.key, op.value)
          else await db.runAsync('DELETE FROM records WHERE key = ?', op.key)
        }
      }),
    iterator: () => ({
      async all() {
        const rows = await db.getAllAsync<{ key: string; value: Uint8Array }>('SELECT * FROM records')
        return rows.map(row => [row.key, row.value])
      },
    }),
  })
}
// #endregion
