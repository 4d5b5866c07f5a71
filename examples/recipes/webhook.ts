// The code of docs/recipes/webhook.md. test/system/servers/recipe-webhook.test.ts runs it against PostgreSQL.

// #region feed
import { eventual, lwwMap } from 'meldkit'
import type { Feed } from 'meldkit/rooms'
import type { Pool } from 'pg'

export const schema = { orders: eventual(lwwMap<{ item: string }>()) }
export const table = 'CREATE TABLE webhooks (room text PRIMARY KEY, position text, body text)'

export function webhook(pool: Pool, url: string, secret: string): Feed<typeof schema> {
  async function sendPending(room: string) {
    const { rows } = await pool.query('SELECT * FROM webhooks WHERE room = $1', [room])
    const { position, body } = rows[0] ?? {}
    if (!body) return position
    const response = await fetch(url, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${secret}`,
        'content-type': 'application/json',
        'idempotency-key': `${room}/${position}`,
      },
      body,
      redirect: 'error',
      signal: AbortSignal.timeout(10_000),
    })
    await response.body?.cancel()
    if (!response.ok) throw new Error(`The webhook returned ${response.status}`)
    await pool.query('UPDATE webhooks SET body = NULL WHERE room = $1 AND position = $2', [room, position])
    return position
  }

  return {
    fields: ['orders'],
    position: sendPending, // runs after each failure or restart
    async apply({ room, from, to, isWhole, rows }) {
      const { rowCount } = await pool.query(
        `INSERT INTO webhooks VALUES ($1, $2, $3)
         ON CONFLICT (room) DO UPDATE SET position = $2, body = $3 WHERE webhooks.position = $4`,
        [room, to, JSON.stringify({ room, isWhole, rows }), from],
      )
      if (rowCount === 0) throw new Error('The position has moved')
      await sendPending(room)
    },
  }
}
// #endregion
