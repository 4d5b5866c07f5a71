// The hooks of docs/deployment.md. test/system/servers/rooms-operations.test.ts runs them against PostgreSQL.

// #region hooks
import type { Pool } from 'pg'

export const table =
  'CREATE TABLE IF NOT EXISTS rooms (name text PRIMARY KEY, bytes bytea NOT NULL, revision bigint NOT NULL)'

export const hooks = (pool: Pool) => ({
  load: async (room: string) => (await pool.query('SELECT bytes FROM rooms WHERE name = $1', [room])).rows[0]?.bytes,
  async save(room: string, bytes: Uint8Array, revision: number) {
    const { rowCount } = await pool.query(
      `INSERT INTO rooms VALUES ($1, $2, $3)
       ON CONFLICT (name) DO UPDATE SET bytes = $2, revision = $3 WHERE rooms.revision < $3`,
      [room, bytes, revision],
    )
    if (rowCount === 0) throw new Error('Another process has saved this room')
  },
  remove: (room: string) => pool.query('DELETE FROM rooms WHERE name = $1', [room]),
  list: async () => (await pool.query('SELECT name FROM rooms')).rows.map(row => row.name),
})
// #endregion
