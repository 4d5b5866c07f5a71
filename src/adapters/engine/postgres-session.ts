/**
 * Runs work on PostgreSQL connections with a deadline, and classifies the outcome as `ok`, `failed` or `unknown`.
 *
 * `postgres.ts` adapts the drivers to the interfaces here.
 */
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'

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
export type Ask = (statement: Statement, values: readonly unknown[]) => Promise<readonly Row[]>

/** A transaction that locks rows needs READ COMMITTED, so that each statement sees all earlier commits. */
export type Isolation = 'SERIALIZABLE' | 'READ COMMITTED'

/** A connection that one caller has checked out. */
export interface Session {
  readonly ask: Ask
  /** Runs `work` in a transaction, SERIALIZABLE by default. Rolls back if `work` throws. */
  readonly together: <T>(work: (ask: Ask) => Promise<T>, isolation?: Isolation) => Promise<T>
  /** Runs LISTEN. Calls the listener with each payload, and `lost` when the connection ends. */
  readonly listen: (channel: string, heard: (text: string) => void, lost: () => void) => Promise<void>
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
export interface Asking {
  /** Runs work with side effects. Retries only after a certain rollback. */
  readonly write: <T>(work: (session: Session) => Promise<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  readonly read: <T>(work: (session: Session) => Promise<T>, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /**
   * Like `read`, but `failed` means that PostgreSQL refuses this user or database. Other problems may pass, and are
   * `unknown`.
   */
  readonly check: Asking['write']
  readonly isOpen: () => boolean
  readonly close: () => void
}

/** @param prepare is done once on the first session, before anything else, and again when what it has made is gone. */
export function asking(database: Database, prepare: (session: Session) => Promise<void>): Asking {
  let isClosed = false
  let prepared: Promise<void> | undefined
  const closing = new Set<() => void>()

  /** Shares one `prepare` among all callers, and repeats it after a failure. */
  async function ready(session: Session): Promise<void> {
    prepared ??= prepare(session)
    try {
      await prepared
    } catch (error) {
      prepared = undefined
      throw error
    }
  }

  async function write<T>(
    work: (session: Session) => Promise<T>,
    { deadlineMs }: EngineDeadline,
    caught?: (error: unknown) => void,
  ): Promise<EngineOutcome<T>> {
    if (isClosed) return failed('The engine is closed.')
    /** `isSent`: a statement may have taken effect. `end` closes the session at the deadline. */
    const call = { isSent: false, isOver: false, end: () => {} }
    const answered = async (): Promise<EngineOutcome<T>> => {
      const session = await database.connect()
      let isBroken = false
      call.end = () => session.end(true)
      if (call.isOver) {
        session.end(false)
        return failed('The deadline passed before the request was sent.')
      }
      try {
        for (;;) {
          try {
            await ready(session)
            if (call.isOver) return failed('The deadline passed before the request was sent.')
            call.isSent = true
            return ok(await work(session))
          } catch (error) {
            if (!retried.includes(stateOf(error)) || call.isOver) throw error
            call.isSent = false
          }
        }
      } catch (error) {
        caught?.(error)
        if (stateOf(error) === noTable) prepared = undefined
        isBroken = isOpenEnded(error)
        return call.isSent && isBroken ? { kind: 'unknown', reason: messageOf(error) } : failed(messageOf(error))
      } finally {
        if (!call.isOver) session.end(isBroken)
      }
    }
    return new Promise(resolve => {
      const finish = (outcome: EngineOutcome<T>) => {
        clearTimeout(timer)
        closing.delete(closed)
        resolve(outcome)
      }
      const giveUp = (reason: string) => {
        call.isOver = true
        call.end()
        finish(call.isSent ? { kind: 'unknown', reason } : failed(reason))
      }
      const closed = () => giveUp('The engine was closed.')
      const timer = setTimeout(() => giveUp(`PostgreSQL did not answer within ${deadlineMs} ms.`), deadlineMs)
      closing.add(closed)
      // Without a connection, nothing was sent.
      answered().then(finish, error => {
        caught?.(error)
        finish(failed(`No connection to PostgreSQL: ${messageOf(error)}`))
      })
    })
  }

  return {
    write,
    async read(work, deadline) {
      const outcome = await write(work, deadline)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    async check(work, deadline) {
      let isRefused = false
      const outcome = await write(work, deadline, error => {
        isRefused = refusedStates.test(stateOf(error)) || messageOf(error).startsWith('SASL:')
      })
      return outcome.kind === 'ok' || isRefused ? outcome : { kind: 'unknown', reason: outcome.reason }
    },
    isOpen: () => !isClosed,
    close() {
      if (isClosed) return
      isClosed = true
      database.close()
      for (const end of [...closing]) end()
    },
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

/** Returns true if the statement may have been applied despite the error. */
function isOpenEnded(error: unknown): boolean {
  const state = stateOf(error)
  return state === '' || openStates.test(state)
}

function messageOf(error: unknown): string {
  return error instanceof Error && error.message !== '' ? error.message : String(error)
}
