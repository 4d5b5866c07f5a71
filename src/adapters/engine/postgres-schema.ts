/**
 * The tables of the engine, made once by whoever comes first.
 */
import type { Session, Statement } from './postgres-session'

/** Where other programs are told that something has changed. */
export const channel = 'meldkit'

const tables = [
  // A key that was deleted stays, without a value: so its revisions never come back.
  'CREATE TABLE IF NOT EXISTS meldkit_key (key bytea PRIMARY KEY, revision bigint NOT NULL, value bytea)',
  // Whoever appends to a stream holds its row until the commit: so positions are committed in their order, without
  // gaps.
  'CREATE TABLE IF NOT EXISTS meldkit_stream (name bytea PRIMARY KEY, last bigint NOT NULL)',
  'CREATE TABLE IF NOT EXISTS meldkit_message (stream bytea, position bigint, message bytea NOT NULL, PRIMARY KEY (stream, position))',
  'CREATE TABLE IF NOT EXISTS meldkit_snapshot (stream bytea PRIMARY KEY, up_to bigint NOT NULL, dropped bigint NOT NULL, snapshot bytea NOT NULL)',
]

const isThere: Statement = {
  name: 'meldkit_is_there',
  text: "SELECT to_regclass('meldkit_snapshot') IS NOT NULL AS there, pg_is_in_recovery() AS follows",
}
/** Two who make the same tables at once would get in each other's way. Any number will do that nobody else takes. */
const lock: Statement = { name: 'meldkit_lock', text: 'SELECT pg_advisory_xact_lock(5567443215)' }

/** What a standby is told that was taken for the primary server: nothing was done. */
export function followsOnly(): Error {
  const text = 'This server is a standby, so its data may be stale. Connect to the primary.'
  return Object.assign(new Error(text), { code: '25006', severity: 'ERROR' })
}

/** Makes the tables where they are missing. */
export async function migrate(session: Session): Promise<void> {
  const [row] = await session.ask(isThere, [])
  if (row?.there === true) return
  if (row?.follows === true) throw followsOnly()
  await session.together(async ask => {
    await ask(lock, [])
    for (const [at, text] of tables.entries()) await ask({ name: `meldkit_table_${at}`, text }, [])
  })
}
