// The locked row of docs/verbs.md. Tested in test/replica/resume.test.ts.

// #region row
import { change, decode, type Edit, encode, orMap, pnCounter, replica, resume } from 'meldkit'

export const Cart = orMap(pnCounter())
export const table = 'create table carts (id text primary key, writer text, state bytea)'

/** One connection, such as a `pg` client. A pool would spread the transaction over several. */
export interface Connection {
  query(sql: string, values?: unknown[]): Promise<{ rows: unknown[] }>
}

/** Edits a cart, and resolves to the delta to send once it is committed. */
export async function editCart(sql: Connection, id: string, recipe: (cart: Edit<typeof Cart>) => void) {
  await sql.query('begin')
  try {
    // Each new row gets a random writer, so a row that is deleted and created again reuses no id.
    const blank = replica(Cart, crypto.randomUUID())
    // This creates or locks the row, until the transaction ends.
    const { rows } = await sql.query(
      'insert into carts values ($1, $2, $3) on conflict (id) do update set id = $1 returning writer, state',
      [id, blank.id, encode(Cart, blank)],
    )
    const { writer, state } = rows[0] as { writer: string; state: Uint8Array }
    const [cart, delta] = change(Cart, resume(Cart, writer, decode(Cart, state)), recipe)
    await sql.query('update carts set state = $2 where id = $1', [id, encode(Cart, cart)])
    await sql.query('commit')
    return delta
  } catch (error) {
    await sql.query('rollback')
    throw error
  }
}
// #endregion
