/**
 * What the engine needs of a PostgreSQL client, and what came of asking it: done, certainly not done, or nobody can
 * say.
 *
 * Left out: where sessions come from (`postgres.ts`), and what is asked.
 */
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'

/** A prepared statement. Its name is that of its text, for ever. */
export interface Statement {
  readonly name: string
  readonly text: string
  /** A write ends with a `FROM` clause, so that the session can append its commit settings as a `WHERE` clause. */
  readonly isWrite?: true
}

/** A row, by the names of its columns. */
export type Row = Readonly<Record<string, unknown>>

/** Asks one statement. */
export type Ask = (statement: Statement, values: readonly unknown[]) => Promise<readonly Row[]>

/** What a transaction sees. In one that locks rows each statement must see what was committed before it. */
export type Isolation = 'SERIALIZABLE' | 'READ COMMITTED'

/** One connection, for one who asks. */
export interface Session {
  readonly ask: Ask
  /**
   * Everything that `work` asks, as one transaction, SERIALIZABLE if nothing is said; nothing of it when `work` throws.
   */
  readonly together: <T>(work: (ask: Ask) => Promise<T>, isolation?: Isolation) => Promise<T>
  /** Calls `heard` with what is notified, and `lost` when that is over. Resolves when it listens. */
  readonly listen: (channel: string, heard: (text: string) => void, lost: () => void) => Promise<void>
  /** Gives it back, or ends it when nobody knows what it is doing. */
  readonly end: (isBroken: boolean) => void
}

/** Where sessions come from. */
export interface Database {
  readonly connect: () => Promise<Session>
  /** Leaves it as it was. */
  readonly close: () => void
}

/** A prepared statement is missing or exists already: a pooler has switched the server connection. */
const pooled = ['26000', '42P05']
/** PostgreSQL has rolled the work back, and a retry can succeed. */
const retried = ['40001', '40P01', ...pooled]
/**
 * Errors that come with a state and yet leave open what was done: connections that end, statements of unknown
 * completion.
 */
const openStates = /^(08|57P|40003|58|XX)/
/** A wrong user, password, database or schema, a missing privilege, or a standby. */
const refusedStates = /^(28|3D|3F|42501|25006)/
/** There is no such table, though there was one: the database came back without it. */
const noTable = '42P01'

/** Asks a database, with deadlines. */
export interface Asking {
  /** Does something that has an effect; again only when it was certainly rolled back. */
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

  /** Once for all, and again when it went wrong. */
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
    /** Whether something was asked that may have an effect, and what ends the session when time is over. */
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
      // Who cannot connect has sent nothing.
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

/** Whether an error says nothing of what has become of the statement. */
function isOpenEnded(error: unknown): boolean {
  const state = stateOf(error)
  return state === '' || openStates.test(state)
}

function messageOf(error: unknown): string {
  return error instanceof Error && error.message !== '' ? error.message : String(error)
}
