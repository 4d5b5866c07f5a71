/** The engine's tables, which the first client creates, and the encoding of their columns. */

import { encodeUtf8 } from '../../codec/utf8'
import { roleColumns } from '../postgres/driver'
import type { Session, Statement } from './postgres-session'

/** Names are stored as `bytea`, since `text` cannot hold every character. */
export function bytesOfName(name: string): Uint8Array {
  return encodeUtf8(name)
}

/** Encodes a name for a NOTIFY payload, which must be text without NUL. */
export function hexOfName(name: string): string {
  return hexOf(bytesOfName(name))
}

const digits: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Uses a lookup table, because every call of the engine runs this. */
export function hexOf(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += digits[byte]
  return text
}

/** Converts a driver's byte array, such as a Buffer, to a plain Uint8Array without copying. */
export function plainBytes(value: unknown): Uint8Array {
  const { buffer, byteOffset, length } = value as Uint8Array
  return new Uint8Array(buffer, byteOffset, length)
}

/** The NOTIFY channel for changes. */
export const channel = 'meldkit'

const tables = [
  // A deleted key keeps its row, so that its revisions are never reused.
  'CREATE TABLE IF NOT EXISTS meldkit_key (key bytea PRIMARY KEY, revision bigint NOT NULL, value bytea)',
  // An append locks the stream's row until the commit, so positions are committed in order and without gaps.
  'CREATE TABLE IF NOT EXISTS meldkit_stream (name bytea PRIMARY KEY, last bigint NOT NULL)',
  'CREATE TABLE IF NOT EXISTS meldkit_message ' +
    '(stream bytea, position bigint, message bytea NOT NULL, PRIMARY KEY (stream, position))',
  'CREATE TABLE IF NOT EXISTS meldkit_snapshot ' +
    '(stream bytea PRIMARY KEY, up_to bigint NOT NULL, dropped bigint NOT NULL, snapshot bytea NOT NULL)',
]

const hasTables: Statement = {
  name: 'meldkit_is_there_2',
  text: `SELECT to_regclass('meldkit_snapshot') IS NOT NULL AS there, ${roleColumns}`,
}
/** Concurrent CREATE TABLE statements would conflict. The number of the lock is arbitrary. */
const lock: Statement = { name: 'meldkit_lock', text: 'SELECT pg_advisory_xact_lock(5567443215)' }

/** Creates the tables if they are missing. */
export async function migrate(session: Session): Promise<void> {
  const [row] = await session.query(hasTables, [])
  if (row?.there === true) return
  await session.transact(async query => {
    await query(lock, [])
    for (const [at, text] of tables.entries()) await query({ name: `meldkit_table_${at}`, text }, [])
  })
}
