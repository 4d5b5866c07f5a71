// The code of docs/quorums.md for PostgreSQL. PG_A, PG_B and PG_C are the URLs of three servers.

// #region five
import { postgresBackend, quorumKv } from 'meldkit/quorum'
import pg from 'pg'

const at = (name: string) => new pg.Pool({ connectionString: process.env[name] }).on('error', console.error)
const [a, b, c] = [at('PG_A'), at('PG_B'), at('PG_C')]
const kv = quorumKv({ a: postgresBackend(a), b: postgresBackend(b), c: postgresBackend(c) }, { read: 2, write: 2 })
await kv.put('door', 'open')
// #endregion

export const door = await kv.get('door')
await Promise.all([a, b, c].map(pool => pool.end()))
