/**
 * Runs work on PostgreSQL connections with a deadline, and classifies the outcome as `ok`, `failed` or `unknown`.
 *
 * `postgres.ts` adapts the drivers to the interfaces here.
 */
import { messageOf } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../runtime/engine-adapter'
import { isOpenEnded, type Row, stateOf } from '../postgres/driver'
import { asRead, closedReason, lateReason, pendingRequests, uncertain } from './requests'

/** A prepared statement. Changed text needs a new name, because connections cache statements by name. */
export interface Statement {
  readonly name: string
  readonly text: string
  /** A write ends with a `FROM` clause, so that the session can append its commit settings as a `WHERE` clause. */
  readonly isWrite?: true
  /** The limit of a write's wait for a lock, if it is shorter than usual. The write then fails, and is not retried. */
  readonly lockMs?: number
}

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
  /** Returns the connection to the pool. If its state is unknown, it ends its statement and closes it. */
  readonly end: (isBroken: boolean) => void
}

export interface SessionOptions {
  /** Resolves if the caller stops waiting. The session may then never arrive. */
  readonly abandoned?: Promise<unknown>
  /** How long a transaction may be idle before PostgreSQL rolls it back. */
  readonly idleMs?: number
}

/** A pool or a PGlite database. */
export interface Database {
  readonly connect: (options?: SessionOptions) => Promise<Session>
  /** Removes the engine's listeners. The database stays open. */
  readonly close: () => void
}

/** The first limit of an idle transaction. It bounds the time for which a vanished process keeps its locks. */
export const firstIdleMs = 5000
/** The limit of one wait for a lock. The statements of a vanished process then leave the queue, and live ones retry. */
export const lockMs = 5000

/** Thrown when a transaction was rolled back with its connection, and may have exceeded its idle limit. */
export class ExpiredTransaction extends Error {}

/** A prepared statement is missing or exists already: a pooler has switched the server connection. */
const pooled = ['26000', '42P05']
/** PostgreSQL has rolled the work back, and a retry can succeed. */
const retried = ['40001', '40P01', ...pooled]
const lockTimeout = '55P03'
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
    let leave = (): void => {}
    const abandoned = new Promise<void>(resolve => {
      leave = resolve
    })

    async function attempts(on: Session): Promise<EngineOutcome<T>> {
      while (!isAbandoned) {
        const startMs = performance.now()
        try {
          await ready(on)
          if (isAbandoned) break
          isSent = true
          return ok(await work(on))
        } catch (error) {
          // A shorter `lock_timeout` is the application's own choice.
          const hasWaited = stateOf(error) === lockTimeout && performance.now() - startMs >= 0.9 * lockMs
          if (!hasWaited && !retried.includes(stateOf(error))) throw error
          isSent = false
        }
      }
      return failed(lateReason)
    }

    async function run(idleMs: number): Promise<EngineOutcome<T>> {
      let isBroken = false
      try {
        session = await database.connect({ abandoned, idleMs })
        if (isAbandoned) session.end(false)
        return await attempts(session)
      } catch (error) {
        caught?.(error)
        const reason = reasonOf(error)
        if (!session) return failed(`No connection to PostgreSQL: ${reason}`)
        if (stateOf(error) === noTable) prepared = undefined
        isBroken = isOpenEnded(error)
        if (isAbandoned || !(error instanceof ExpiredTransaction))
          return isSent && isBroken ? uncertain(reason) : failed(reason)
      } finally {
        if (!isAbandoned) session?.end(isBroken)
      }
      // This process is alive but slow: an update function took long, or a large value crossed a slow network.
      session = undefined
      isSent = false
      return run(4 * idleMs)
    }

    return within(
      deadlineMs,
      () => run(firstIdleMs),
      reason => {
        isAbandoned = true
        leave()
        session?.end(true)
        return isSent ? uncertain(reason) : failed(reason)
      },
    )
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

/** The `AggregateError` of a failed connection has an empty message. */
const reasonOf = (error: unknown): string => messageOf(error) || String(error)
