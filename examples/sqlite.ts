// The code of the section on SQLite in docs/storage.md. `node scripts/check/runtimes.mjs` runs such a server on each
// driver.

import { addWinsSet, eventual } from 'meldkit'

const schema = { cart: eventual(addWinsSet<string>()) }

// #region rooms
import { rooms } from 'meldkit/rooms'
import { type SqliteDatabase, sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'

export const serve = (db: SqliteDatabase) =>
  rooms(schema, { port: 8080, storage: room => sqliteStorage(db, room), list: () => sqliteNames(db) })
// #endregion
