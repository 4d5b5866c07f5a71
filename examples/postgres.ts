// The code of docs/engines.md and docs/engines/postgres.md. It runs on PGlite, which needs no server.

import { PGlite } from '@electric-sql/pglite'

// #region open
import { addWinsSet, eventual, register, strong } from 'meldkit'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { open } from 'meldkit/store'
import pg from 'pg'

const schema = { cart: eventual(addWinsSet<string>()), stock: strong(register(10)) }

export function openShop(connectionString: string) {
  const pool = new pg.Pool({ connectionString, connectionTimeoutMillis: 5000 }).on('error', console.error)
  return open(schema, { engine: { relay: postgresRelay(pool), strong: postgresStrong(pool) } })
}
// #endregion

const database = new PGlite()
const shop = await open(schema, { engine: { relay: postgresRelay(database), strong: postgresStrong(database) } })
const sold = await shop.stock.update(stock => stock - 1, { deadline: '1m' })
sold.kind === 'ok' && sold.value // => 9
await shop.close()
await database.close()

export function engineWithStandby() {
  const primary = new pg.Pool({ host: 'db-1', connectionTimeoutMillis: 5000 }).on('error', console.error)
  const standby = new pg.Pool({ host: 'db-2', connectionTimeoutMillis: 5000 }).on('error', console.error)
  const engine = {
    strong: postgresStrong(primary, { synchronousCommit: 'on', copies: [standby] }),
    relay: postgresRelay(primary, { synchronousCommit: 'on' }),
  }
  return engine
}
