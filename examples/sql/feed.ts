// The feed of docs/feeds.md. test/system/servers/rooms-feed.test.ts runs it against PostgreSQL.

// #region tables
import { eventual, lwwMap } from 'meldkit'

export const schema = { cards: eventual(lwwMap<{ owner: string; points: number }>()) }

export const tables = `
  CREATE TABLE IF NOT EXISTS feed_positions (room text PRIMARY KEY, position text NOT NULL);
  CREATE TABLE IF NOT EXISTS cards (room text, id text, owner text, points numeric, PRIMARY KEY (room, id))`

export const report = 'SELECT owner, sum(points) AS points FROM cards GROUP BY owner ORDER BY owner'

// #endregion

// #region feed
import type { Feed, FeedBatch } from 'meldkit/rooms'
import type { Pool, PoolClient } from 'pg'

async function write(db: PoolClient, { room, from, to, isWhole, rows }: FeedBatch<typeof schema>) {
  const moved = await (from === undefined
    ? db.query('INSERT INTO feed_positions VALUES ($1, $2) ON CONFLICT DO NOTHING', [room, to])
    : db.query('UPDATE feed_positions SET position = $2 WHERE room = $1 AND position = $3', [room, to, from]))
  if (moved.rowCount !== 1) throw new Error('The position has moved')

  // PostgreSQL cannot store U+0000, and rejects it even in the key of a deleted row.
  const ids = rows.map(row => String(row.key)).filter(id => !id.includes('\0'))
  if (isWhole) await db.query('DELETE FROM cards WHERE room = $1', [room])
  else await db.query('DELETE FROM cards WHERE room = $1 AND id = ANY($2)', [room, ids])
  const kept = rows.flatMap(({ key, value }) => (value === undefined ? [] : [{ ...value, room, id: key }]))
  await db.query('INSERT INTO cards SELECT * FROM json_populate_recordset(NULL::cards, $1)', [JSON.stringify(kept)])
}

const ignore = () => {}

export function sqlFeed(pool: Pool): Feed<typeof schema> {
  // A connection can end before `connect` resolves. Its query fails too, so this listener only prevents a crash.
  pool.on('acquire', db => db.off('error', ignore).on('error', ignore))
  return {
    fields: ['cards'],
    async position(room) {
      const { rows } = await pool.query('SELECT position FROM feed_positions WHERE room = $1', [room])
      return rows[0]?.position
    },
    async apply(batch) {
      const db = await pool.connect()
      try {
        // The timeout frees the locks if this process vanishes.
        await db.query("BEGIN; SET LOCAL idle_in_transaction_session_timeout = '30s'")
        await write(db, batch)
        await db.query('COMMIT')
      } catch (error) {
        db.release(true) // closes the connection, which rolls back
        throw error
      }
      db.release()
    },
  }
}
// #endregion
