/** Sessions on a `pg` pool: their prepared statements, their transactions, and the settings of those. */

import { messageOf } from '../../core/base/error'
import { isError } from '../../core/base/realms'
import { ignore, isOpenEnded, type Pool, stateOf, warningsOn } from '../postgres/driver'
import { keepPool, type Lease, leaseFrom } from '../postgres/lease'
import {
  type Database,
  ExpiredTransaction,
  firstIdleMs,
  isFromPooler,
  lockMs,
  type Query,
  type Session,
} from './postgres-session'

const idleTimeout = '25P03'

/** Pools behind a pooler that does not support prepared statements. They get unnamed ones. */
const unprepared = new WeakSet<Pool>()

/**
 * @param commit The `synchronous_commit` setting of writes.
 * @param isCopy True if the pool is meant to lead to a standby.
 */
export function poolDatabase(pool: Pool, commit: string | undefined, isCopy: boolean): Database {
  return {
    close: keepPool(pool),
    async connect({ abandoned, idleMs = firstIdleMs } = {}) {
      const lease = await leaseFrom(pool, { abandoned, isCopy })
      if ('native' in lease.client && (commit ?? 'local') !== 'local') {
        lease.end(false)
        throw new Error('pg.native cannot report that standbys missed a write. Use pg.Pool with synchronousCommit.')
      }
      return sessionOf(pool, lease, commit, idleMs)
    },
  }
}

// Every setting ends with its transaction, since the application or a pooler reuses the connection after it.
const local = (name: string, value: string | number): string => `set_config('${name}', '${value}', true)`

/** Sets a timeout, unless the application has a shorter one. */
const atMost = (name: string, ms: number): string =>
  `CASE WHEN current_setting('${name}')::interval BETWEEN '1 ms' AND '${ms} ms' THEN '' ELSE ${local(name, ms)} END`

function writeSettings(commit: string | undefined, limitMs = lockMs): string {
  const settings = `SELECT ${warningsOn} || ${atMost('lock_timeout', limitMs)}`
  return commit ? `${settings} || ${local('synchronous_commit', commit)}` : settings
}

/**
 * Limits how long a transaction keeps its locks for a client that has vanished. A session is not idle while it receives
 * a statement or sends rows, so TCP must notice that case. Windows lacks `tcp_user_timeout`, and would log that.
 */
const transactionLimits = (idleMs: number): string =>
  [
    atMost('idle_in_transaction_session_timeout', idleMs),
    local('tcp_keepalives_idle', Math.min(idleMs / 1000, 3600)),
    local('tcp_keepalives_interval', 1),
    `CASE WHEN version() LIKE '%Visual C++%' THEN '' ELSE ${local('tcp_user_timeout', 2 * idleMs)} END`,
  ].join(', ')

function sessionOf(pool: Pool, lease: Lease, commit: string | undefined, idleMs: number): Session {
  const query: Query = async ({ name, text, isWrite, lockMs: limitMs }, values) => {
    try {
      return await lease.query({
        ...(!unprepared.has(pool) && { name: isWrite ? `${name}_limited_${commit ?? 'default'}` : name }),
        // PostgreSQL runs this subquery once and first, even if the statement returns no row.
        text: isWrite ? `${text} WHERE (${writeSettings(commit, limitMs)}) <> ''` : text,
        values: [...values],
      })
    } catch (error) {
      if (isFromPooler(error)) unprepared.add(pool)
      throw error
    }
  }
  const plain = (text: string): Promise<unknown> => lease.query({ text })
  return {
    query,
    async transact(work, isolation = 'SERIALIZABLE') {
      const startMs = performance.now()
      let isCommitting = false
      try {
        await plain(`BEGIN ISOLATION LEVEL ${isolation}; ${writeSettings(commit)}, ${transactionLimits(idleMs)}`)
        const result = await work(query)
        isCommitting = true
        await plain('COMMIT')
        return result
      } catch (error) {
        const isLost = isError(error) && isOpenEnded(error)
        const isRolledBack = !isCommitting || stateOf(error) === idleTimeout
        if (isLost && isRolledBack && performance.now() - startMs >= idleMs)
          throw new ExpiredTransaction(messageOf(error))
        await plain('ROLLBACK').catch(ignore)
        throw error
      }
    },
    async listen(channel, listener, lost) {
      lease.client.on('notification', ({ payload = '' }: { readonly payload?: string }) => listener(payload))
      lease.client.on('end', lost)
      await plain(`LISTEN ${channel}`)
    },
    end: lease.end,
  }
}
