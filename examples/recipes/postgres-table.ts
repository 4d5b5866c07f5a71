// The code of docs/recipes/postgres-table.md. test/system/servers/recipe-postgres-table.test.ts runs it against
// PostgreSQL.

// #region hooks
import { eventual, lwwMap } from 'meldkit'
import { editing } from 'meldkit/edit'
import type { RoomEvent } from 'meldkit/rooms'
import pg from 'pg'

export const schema = { products: eventual(lwwMap<{ id: string; name: string }>()) }
type Room = RoomEvent<typeof schema>

export const connect = (connectionString: string) =>
  new pg.Pool({ connectionString, connectionTimeoutMillis: 5000, query_timeout: 5000 }).on('error', console.error)

export function productHooks(pool: pg.Pool, pauseMs = 1000) {
  const closed = new WeakSet<Room['store']>()

  async function load({ room, store }: Room) {
    const { rows } = await pool.query('SELECT id::text, name FROM products WHERE shop = $1', [room])
    if (!closed.has(store)) editing(store.products).reconcile(rows, { key: 'id' })
  }

  function poll(event: Room) {
    setTimeout(async () => {
      if (closed.has(event.store)) return
      await load(event).catch(console.error)
      poll(event)
    }, pauseMs)
  }

  return {
    async onOpen(event: Room) {
      await load(event)
      poll(event)
    },
    onClose: ({ store }: Room) => closed.add(store),
  }
}
// #endregion

// #region write
export const rename = (pool: pg.Pool, shop: string, id: string, name: string) =>
  pool.query('UPDATE products SET name = $3 WHERE shop = $1 AND id = $2', [shop, id, name])
// #endregion
