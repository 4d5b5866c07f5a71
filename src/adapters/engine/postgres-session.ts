/**
 * Runs work on PostgreSQL connections with a deadline, and classifies the outcome as `ok`, `failed` or `unknown`.
 *
 * `postgres.ts` adapts the drivers to the interfaces here.
 */
import { messageOf } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../runtime/engine-adapter'
import { asRead, closedReason, lateReason, pendingRequests, uncertain } from './requests'

/** A prepared statement. Changed text needs a new name, because connections cache statements by name. */
export interface Statement {
  readonly name: string
  readonly text: string
  /** A write ends with a `FROM` clause, so that the session can append its commit settings as a `WHERE` clause. */
  readonly isWrite?: true
}

/** A row, by the names of its columns. */
export type Row = Readonly<Record<string, unknown>>

/** Runs one statement. */
export type Query = (statement: Statement, values: readonly unknown[]) => Promise<readonly Row[]>

/** A transaction that locks rows needs READ COMMITTED, so that each statement sees all earlier commits. */
export type Isolation = 'SERIALIZABLE' | 'READ COMMITTED'

/** A connection that one caller has checked out. */
export interface Session {
  readonly query: Query
  /** Runs `work` in a transaction, SERIALIZABLE by default. Rolls back if `work` throws. */
  readonly transact: <T>(work: (query: Query) => Promise<T>, isolation?: Isolation) => Promise<T>
  /** Runs LISTEN. Calls the listener with each payload, and `lost` when the connection ends. */
  readonly listen: (channel: string, listener: (text: string) => void, lost: () => void) => Promise<void>
  /** Returns the connection to the pool, or closes it if its state is unknown. */
  readonly end: (isBroken: boolean) => void
}

/** A pool or a PGlite database. */
export interface Database {
  readonly connect: () => Promise<Session>
  /** Removes the engine's listeners. The database stays open. */
  readonly close: () => void
}

/** A prepared statement is missing or exists already: a pooler has switched the server connection. */
const pooled = ['26000', '42P05']
/** PostgreSQL has rolled the work back, and a retry can succeed. */
const retried = ['40001', '40P01', ...pooled]
/** These SQLSTATEs leave the outcome open: lost connections, unknown completion and internal errors. */
const openStates = /^(08|57P|40003|58|XX)/
/** A wrong user, password, database or schema, a missing privilege, or a standby. */
const refusedStates = /^(28|3D|3F|42501|25006)/
/** A table is missing, as after the database was restored without it. */
const noTable = '42P01'

/** Runs work on a database, with deadlines. */
export interface Executor {
  /** Runs work with side effects. Retries only after a certain rollback. */
  readonly write: <T>(work: (session: Session) => Promise<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  readonly read: <T>(work: (session: Session) => Promise<T>, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /**
   * Like `read`, but `failed` means that PostgreSQL refuses this user or database. Other problems may pass, and are
   * `unknown`.
   */
  readonly check: Executor['write']
  readonly isClosed: () => boolean
  readonly close: () => Promise<void>
}

export const timeoutReason = (ms: number): string => `PostgreSQL did not answer within ${ms} ms.`

/** @param prepare runs before the first work, and again if a table turns out to be missing. */
export function executorOn(database: Database, prepare: (session: Session) => Promise<void>): Executor {
  const { within, isClosed, close } = pendingRequests(database.close, timeoutReason)
  let prepared: Promise<void> | undefined

  /** Shares one `prepare` among all callers, and repeats it after a failure. */
  function ready(session: Session): Promise<void> {
    prepared ??= prepare(session).catch(error => {
      prepared = undefined
      throw error
    })
    return prepared
  }

  async function write<T>(
    work: (session: Session) => Promise<T>,
    { deadlineMs }: EngineDeadline,
    caught?: (error: unknown) => void,
  ): Promise<EngineOutcome<T>> {
    if (isClosed()) return failed(closedReason)
    let session: Session | undefined
    /** True while a statement may have taken effect. */
    let isSent = false
    let isAbandoned = false

    async function run(): Promise<EngineOutcome<T>> {
      let isBroken = false
      try {
        session = await database.connect()
        if (isAbandoned) session.end(false)
        while (!isAbandoned) {
          try {
            await ready(session)
            if (isAbandoned) break
            isSent = true
            return ok(await work(session))
          } catch (error) {
            if (!retried.includes(stateOf(error))) throw error
            isSent = false
          }
        }
        return failed(lateReason)
      } catch (error) {
        caught?.(error)
        const state = stateOf(error)
        const reason = reasonOf(error)
        if (!session) return failed(`No connection to PostgreSQL: ${reason}`)
        if (state === noTable) prepared = undefined
        isBroken = state === '' || openStates.test(state)
        return isSent && isBroken ? uncertain(reason) : failed(reason)
      } finally {
        if (!isAbandoned) session?.end(isBroken)
      }
    }

    return within(deadlineMs, run, reason => {
      isAbandoned = true
      session?.end(true)
      return isSent ? uncertain(reason) : failed(reason)
    })
  }

  return {
    write,
    read: (work, deadline) => write(work, deadline).then(asRead),
    async check(work, deadline) {
      let isRefused = false
      const outcome = await write(work, deadline, error => {
        isRefused = refusedStates.test(stateOf(error)) || messageOf(error).startsWith('SASL:')
      })
      return outcome.kind === 'ok' || isRefused ? outcome : uncertain(outcome.reason)
    },
    isClosed,
    close,
  }
}

/** Returns true for the errors of a pooler that does not support prepared statements. */
export function isFromPooler(error: unknown): boolean {
  return pooled.includes(stateOf(error))
}

/** The SQLSTATE of an error; empty for those that PostgreSQL has not sent. */
function stateOf(error: unknown): string {
  const { code, severity } = (error ?? {}) as { readonly code?: unknown; readonly severity?: unknown }
  return typeof code === 'string' && severity !== undefined ? code : ''
}

/** The `AggregateError` of a failed connection has an empty message. */
const reasonOf = (error: unknown): string => messageOf(error) || String(error)
