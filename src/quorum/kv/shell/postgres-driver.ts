/** Runs the statements of `postgresBackend` on each of the drivers that it accepts. */

import {
  type Client,
  confirmed,
  ignore,
  type Pool,
  type Row,
  reportsOf,
  within,
} from '../../../adapters/postgres/driver'
import { keepPool, type Lease, leaseFrom } from '../../../adapters/postgres/lease'
import { deferred } from '../backend'

/** The part of a pg `Pool` or `Client`, of PGlite or of postgres.js that `postgresBackend` uses. */
export type PostgresBackendClient =
  | { query(text: string, values: Uint8Array[]): Promise<{ readonly rows: readonly unknown[] }> }
  | { unsafe(text: string, values: Uint8Array[]): PromiseLike<readonly unknown[]> }

/** Runs one statement, in a transaction of its own. */
export type Send = (sql: string, values: Uint8Array[], isWrite: boolean) => Promise<readonly unknown[]>

/** Only a pg `Pool` lends out a connection, so only its statements can be timed out without harming other work. */
export function senderOf(client: PostgresBackendClient, timeoutMs: () => number): Send {
  if (!('query' in client)) return async (sql, values) => client.unsafe(sql, values)
  const send: Send = async (sql, values) => (await client.query(sql, values)).rows
  if ('totalCount' in client && 'connect' in client) {
    const leased = poolSender(client as unknown as Pool, timeoutMs)
    return (...request) => (hasDriverQuery(client) ? leased : send)(...request)
  }
  if (!('connectionParameters' in client)) return send
  const single = 'on' in client ? (client as unknown as Client) : undefined
  if (single) reportsOf(single)
  let last: Promise<unknown> = Promise.resolve()
  // A single pg `Client` warns about queries that overlap.
  return (...request) => {
    const result = last.then(() => (single ? confirmed(single, () => send(...request)) : send(...request)))
    last = result.catch(ignore)
    return result
  }
}

/** Returns false if the application has replaced the pool's `query`, which must then see every statement. */
function hasDriverQuery(pool: object): boolean {
  let owner: object | null = pool
  while (owner !== null && !Object.hasOwn(owner, 'query')) owner = Object.getPrototypeOf(owner)
  return owner !== null && Object.hasOwn(owner, 'totalCount')
}

/** The pools that have a backend. A backend is never closed, so its pool keeps the error listener. */
const used = new WeakSet<Pool>()

function poolSender(pool: Pool, timeoutMs: () => number): Send {
  if (!used.has(pool)) keepPool(pool)
  used.add(pool)
  return async (text, values, isWrite) => {
    const [abandoned, leave] = deferred()
    let lease: Lease | undefined
    let isOver = false
    async function run(): Promise<readonly Row[]> {
      // Other processes acknowledge what they read, so a write must stay invisible until the standbys have it.
      lease = await leaseFrom(pool, { abandoned, waitsForStandbys: isWrite })
      if (isOver) lease.end(false)
      return lease.query({ text, values })
    }
    try {
      const answer = run()
      let waitedMs = 0
      // A call with a longer deadline may start meanwhile, and depend on this request.
      for (let limitMs = timeoutMs(); waitedMs < limitMs; limitMs = timeoutMs()) {
        const rows = await within(limitMs - waitedMs, answer)
        if (rows !== undefined) return rows
        waitedMs = limitMs
      }
      throw new Error(`PostgreSQL did not answer within ${waitedMs} ms.`)
    } finally {
      isOver = true
      leave()
      lease?.end(false)
    }
  }
}
