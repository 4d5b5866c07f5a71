/**
 * Appends to many streams with one statement, each message only if its stream still ends with the expected one.
 *
 * An append that this leaves unwritten, for any reason, is the caller's to repeat alone. So a stream that is locked,
 * has changed or makes the statement fail causes no failure of another.
 */

import { concatBytes } from '../../codec/byte-values'
import { failed, ok } from '../../core/base/outcome'
import type { EngineOutcome, RelayEnd } from '../../runtime/engine-adapter'
import { type Row, roleColumns } from '../postgres/driver'
import { bytesOfName } from './postgres-schema'
import { type Executor, type Query, type Statement, timeoutReason } from './postgres-session'
import { countdown, uncertain } from './requests'

/** A message, and the end of the stream that it should follow. */
export interface Append extends RelayEnd {
  readonly message: Uint8Array
}

/** Resolves to `ok` with true if the message was written, and with false if it certainly was not. */
type Appender = (append: Append, deadlineMs: number, isAlone: boolean) => Promise<EngineOutcome<boolean>>

interface Call {
  readonly append: Append
  readonly leftMs: () => number
  /** It is `sent` while a statement may have written it. Once it is `over`, no statement includes it. */
  state: 'waiting' | 'sent' | 'over'
  readonly finish: (outcome: EngineOutcome<boolean>) => void
}

/** A larger message has its own statement, so that it delays no other. */
const sharedBytesMax = 16 * 1024
/** So many waiting appends are sent at once. */
const waitingMax = 256
/** The longest wait for the previous statement, whose connection may be slow or dead. */
const patienceMs = 20
/** The rows of locked streams are skipped. This limits the wait for any other row. */
const lockMs = 100
/** Timers that are due closer together than this may fire in either order. */
const marginMs = 10

/**
 * The rows of `valuesOf`. $1 holds each stream's name, start and message, and $2 to $5 their bounds. The subqueries
 * hide the sizes of the arrays, so that PostgreSQL keeps one plan.
 */
const given = `(SELECT i::int, after, substring($1::bytea FROM a + 1 FOR b - a) AS wanted,
        substring($1::bytea FROM b + 1 FOR c - b) AS start, substring($1::bytea FROM c + 1 FOR d - c) AS added
      FROM unnest((SELECT $2::int[]), (SELECT $3::int[]), (SELECT $4::int[]), (SELECT $5::int[]), (SELECT $6::bigint[]))
        WITH ORDINALITY AS bounds (a, b, c, d, after, i)) AS given`
/** A server that lost data reuses positions, so the position alone does not identify a message. */
const isSameMessage = `start = (SELECT substring(message FOR length(start)) FROM meldkit_message
      WHERE stream = wanted AND position = after)`

/** Unlike an UPDATE with a join, the upsert always uses the index. */
const appendMany: Statement = {
  name: 'meldkit_append_many',
  isWrite: true,
  lockMs,
  text: `WITH allowed AS (SELECT i, name, last + 1 AS last, added FROM ${given}, LATERAL (SELECT name, last
        FROM meldkit_stream WHERE name = wanted AND last = after FOR NO KEY UPDATE SKIP LOCKED) AS locked
      WHERE ${isSameMessage}),
    moved AS (INSERT INTO meldkit_stream (name, last) SELECT name, last FROM allowed
      ON CONFLICT (name) DO UPDATE SET last = excluded.last),
    done AS (INSERT INTO meldkit_message (stream, position, message) SELECT name, last, added FROM allowed)
    SELECT i FROM allowed`,
}
/** Does the same for one stream. It is cheaper to plan, which a pooler may need for each call. */
const appendOne: Statement = {
  name: 'meldkit_append_one',
  isWrite: true,
  lockMs,
  text: `WITH moved AS (UPDATE meldkit_stream SET last = last + 1
      WHERE name = (SELECT name FROM meldkit_stream WHERE name = $1 AND last = $2 FOR NO KEY UPDATE SKIP LOCKED)
        AND $3::bytea = (SELECT substring(message FOR length($3::bytea)) FROM meldkit_message
          WHERE stream = $1 AND position = $2) RETURNING last),
    done AS (INSERT INTO meldkit_message (stream, position, message) SELECT $1, last, $4 FROM moved)
    SELECT 1 AS i FROM moved`,
}
/** Always returns a row, so that a standby is detected. */
const sameEnds: Statement = {
  name: 'meldkit_same_ends',
  text: `SELECT ${roleColumns}, i FROM (VALUES (1)) AS one LEFT JOIN ${given}
    ON after = (SELECT last FROM meldkit_stream WHERE name = wanted) AND ${isSameMessage}`,
}

/** Returns the parameters of `given`. One value holds all bytes, since drivers send arrays as text. */
function valuesOf(all: readonly (RelayEnd & Partial<Append>)[]): readonly unknown[] {
  const parts = all.flatMap(({ stream, start, message = new Uint8Array() }) => [bytesOfName(stream), start, message])
  const bounds = [0]
  for (const { length } of parts) bounds.push((bounds.at(-1) as number) + length)
  const columns = [0, 1, 2, 3].map(column => all.map((_, at) => bounds[3 * at + column]))
  return [concatBytes(parts), ...[...columns, all.map(({ position }) => position)].map(list => `{${list.join()}}`)]
}

/** Returns for each item whether a row has its number. */
function areIn(rows: readonly Row[], items: readonly unknown[]): readonly boolean[] {
  const numbers = new Set(rows.map(({ i }) => Number(i)))
  return items.map((_, at) => numbers.has(at + 1))
}

/** Resolves to true for each stream that still has this end. */
export async function compareEnds(query: Query, ends: readonly RelayEnd[]): Promise<readonly boolean[]> {
  return areIn(await query(sameEnds, valuesOf(ends)), ends)
}

/** Resolves to the calls whose messages were written. */
async function run(query: Query, calls: readonly Call[]): Promise<readonly Call[]> {
  const appends = calls.map(({ append }) => append)
  const [first] = appends
  if (first === undefined) return []
  for (const call of calls) call.state = 'sent'
  const rows = await (appends.length === 1
    ? query(appendOne, [bytesOfName(first.stream), first.position, first.start, first.message])
    : query(appendMany, valuesOf(appends)))
  const areWritten = areIn(rows, calls)
  return calls.filter((_, at) => areWritten[at])
}

/** Returns a function that appends a message. The calls that arrive during one statement share the next. */
export function sharedAppends({ write }: Executor): Appender {
  /** The calls of the next statement, by stream. */
  const waiting = new Map<string, Call>()
  /** Runs while the waiting calls wait for a statement. */
  let patience: ReturnType<typeof setTimeout> | undefined

  /** Each call ends by its own timer, and the statement just after the last of them. */
  async function send(calls: readonly Call[]): Promise<void> {
    const deadlineMs = Math.ceil(Math.max(...calls.map(({ leftMs }) => leftMs()))) + marginMs
    const isOpen = ({ state }: Call): boolean => state !== 'over'
    const outcome = await write(({ query }) => run(query, calls.filter(isOpen)), { deadlineMs })
    const written = new Set(outcome.kind === 'ok' ? outcome.value : [])
    for (const call of calls) call.finish(outcome.kind === 'unknown' ? outcome : ok(written.has(call)))
  }

  function sendWaiting(): void {
    clearTimeout(patience)
    patience = undefined
    if (waiting.size === 0) return
    const calls = [...waiting.values()]
    waiting.clear()
    const timer = setTimeout(sendWaiting, patienceMs)
    patience = timer
    void send(calls).then(() => patience === timer && sendWaiting())
  }

  return (append, deadlineMs, isAlone) =>
    new Promise(resolve => {
      const { stream, message } = append
      const call: Call = {
        append,
        leftMs: countdown(deadlineMs),
        state: 'waiting',
        finish(outcome) {
          clearTimeout(timer)
          call.state = 'over'
          if (waiting.get(stream) === call) waiting.delete(stream)
          resolve(outcome)
        },
      }
      const giveUp = (): void => call.finish((call.state === 'sent' ? uncertain : failed)(timeoutReason(deadlineMs)))
      const timer = setTimeout(giveUp, deadlineMs)
      if (isAlone || message.length > sharedBytesMax || waiting.has(stream)) return void send([call])
      waiting.set(stream, call)
      if (patience === undefined || waiting.size >= waitingMax) sendWaiting()
    })
}
