/**
 * The strong engine on PostgreSQL, with batched updates and reads from standbys.
 *
 * One statement changes one key: it waits for the row lock, and then compares the revision. A SERIALIZABLE transaction
 * of such statements changes several keys. Both are linearizable on a single primary.
 */

import { messageOf } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { failed, ok } from '../../core/base/outcome'
import type {
  EngineCopies,
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EngineSwap,
  EngineWrite,
  StrongEngine,
} from '../../runtime/engine-adapter'
import { type Row, roleColumns } from '../postgres/driver'
import { bytesOfName, channel, hexOf, hexOfName, plainBytes } from './postgres-schema'
import { type Executor, type Query, type Session, type Statement, timeoutReason } from './postgres-session'
import type { Wake } from './postgres-wake'
import {
  absent,
  callAll,
  changeReporter,
  closedReason,
  conflict,
  countdown,
  oversizedValue,
  pendingRequests,
  poller,
  sleep,
  swapped,
  uncertain,
  valueIfOk,
} from './requests'

// Batches the updates of the same keys into one transaction, across all engines on a pool.
//
// Otherwise each update would hold a connection while it waits for the same row lock, and then hold the lock for its
// own round trips.

/** Computes an update's writes from the current entries. Returns undefined to write nothing. */
type Make = (found: readonly EngineEntry[]) => readonly EngineWrite[] | undefined
type Answer = EngineOutcome<readonly EngineEntry[]>

/** One update in a transaction. */
interface SharedUpdate {
  readonly make: Make
  /** The outcome to report once the transaction commits. */
  answer: Answer
  /** True if it has writes that may be committed. */
  isSent?: boolean
  /** True once the caller has its outcome. A retry of the transaction must then skip it. */
  isOver?: boolean
}

interface Waiting extends SharedUpdate {
  readonly leftMs: () => number
  readonly finish: (answer: Answer) => void
}

/** Applies updates of these keys in order, in one transaction. */
type Work = (session: Session, keys: readonly string[], updates: readonly SharedUpdate[]) => Promise<void>

/** One engine's access to the update queues that all engines on its pool share. */
interface Updates {
  readonly update: (keys: readonly string[], make: Make, deadline: EngineDeadline) => Promise<Answer>
  readonly close: () => void
}

/** The largest batch. It stays below the 128 operations that a strong field remembers for deduplication. */
const batchMax = 64

interface Shared {
  readonly executor: Executor
  readonly queues: Map<string, Waiting[]>
  users: number
}

const pools = new WeakMap<object, Map<unknown, Shared>>()

/** @param kind separates engines with different commit settings, which cannot share a transaction. */
export function updatesOn(pool: object, kind: unknown, make: () => Executor, work: Work): Updates {
  const kinds = getOrAdd(pools, pool, () => new Map())
  const shared = getOrAdd(kinds, kind, () => ({ executor: make(), queues: new Map(), users: 0 }))
  shared.users++
  const { executor, queues } = shared
  const { within, isClosed, close } = pendingRequests(() => {
    if (--shared.users > 0) return
    kinds.delete(kind)
    executor.close()
  }, timeoutReason)

  /** Queues an update. The first update of a set of keys processes their queue until it is empty. */
  async function enqueue(keys: readonly string[], update: Waiting): Promise<void> {
    const name = JSON.stringify(keys)
    const isRunning = queues.has(name)
    const queue = getOrAdd(queues, name, () => [])
    queue.push(update)
    if (isRunning) return
    while (queue.length > 0) {
      const all = queue.splice(0, batchMax).filter(({ isOver }) => !isOver)
      if (all.length === 0) continue
      const deadlineMs = Math.max(1, ...all.map(each => each.leftMs()))
      const outcome = await executor.write(session => work(session, keys, all), { deadlineMs })
      for (const each of all) {
        each.isOver = true
        each.finish(outcome.kind === 'ok' ? each.answer : outcome)
      }
    }
    queues.delete(name)
  }

  return {
    async update(keys, make, { deadlineMs }) {
      if (isClosed()) return failed(closedReason)
      let update: Waiting
      const start = () =>
        new Promise<Answer>(finish => {
          update = { make, answer: failed('The update was not attempted.'), leftMs: countdown(deadlineMs), finish }
          void enqueue(keys, update)
        })
      return within(deadlineMs, start, reason => {
        update.isOver = true
        return update.isSent ? uncertain(reason) : failed(reason)
      })
    },
    close,
  }
}

const valueBytesMax = 32 * 1024 * 1024
/** The timeout of each read of a watch. */
const watchDeadline = { deadlineMs: 5_000 }

/** Ends both statements that write a key. */
const notifyChange = `SELECT revision::text, pg_notify('${channel}', $3)::text FROM done`

const placeholders = (count: number): string => Array.from({ length: count }, (_, at) => `$${at + 1}`).join(', ')

const create: Statement = {
  name: 'meldkit_create_at',
  isWrite: true,
  text: `WITH done AS (INSERT INTO meldkit_key (key, revision, value) VALUES ($1, $4, $2) ON CONFLICT DO NOTHING \
RETURNING revision)
    ${notifyChange}`,
}
const replace: Statement = {
  name: 'meldkit_replace_at',
  isWrite: true,
  text: `WITH done AS (UPDATE meldkit_key SET value = $2, revision = $4 WHERE key = $1 AND revision = $5 \
RETURNING revision)
    ${notifyChange}`,
}

/** Locks rows in key order, to avoid deadlocks. A new key has no row to lock, so its insert can still conflict. */
function lock(count: number): Statement {
  return {
    name: `meldkit_lock_${count}`,
    text:
      'SELECT key, revision::text, value FROM meldkit_key ' +
      `WHERE key IN (${placeholders(count)}) ORDER BY key FOR UPDATE`,
  }
}

/** Always returns a row, so that a standby is detected even if no key exists. */
function find(count: number): Statement {
  return {
    name: `meldkit_find_${count}_keys`,
    text:
      `SELECT ${roleColumns}, key, revision::text, value ` +
      `FROM (VALUES (1)) AS one LEFT JOIN meldkit_key ON key IN (${placeholders(count)})`,
  }
}

/** Thrown when a key has another revision than expected. It rolls the transaction back. */
const mismatch = Symbol()

/** Resolves to false if writes end with `mismatch`. */
const isSwapped = (writing: Promise<void>): Promise<boolean> =>
  writing.then(
    () => true,
    error => {
      if (error !== mismatch) throw error
      return false
    },
  )

export function strongOver(
  label: string,
  primary: Executor,
  standbys: readonly Executor[],
  notifications: Wake,
  updates: Updates,
): StrongEngine {
  const read: StrongEngine['read'] = (keys, deadline) => primary.read(({ query }) => findAll(query, keys), deadline)
  return {
    capability: 'strong',
    label,
    isTransactional: true,
    valueBytesMax,
    ...(standbys.length > 0 && { copies: copiesOver(primary, standbys) }),
    read,
    compareAndSet: async (writes, deadline) =>
      oversizedValue(writes, valueBytesMax) ?? primary.write(session => swap(session, writes), deadline),
    update: updates.update,
    async watch(keys, changed) {
      const readNow = () => read(keys, watchDeadline).then(valueIfOk)
      const report = changeReporter(await readNow(), changed)
      const { wake, end, isOver } = poller(
        async () => {
          for (const entry of (await readNow()) ?? []) if (!isOver() && !primary.isClosed()) report(entry)
        },
        () => callAll(unsubscribes),
      )
      const unsubscribes = keys.map(key => notifications.on(hexOfName(key), wake))
      // A notification may have arrived between the first read and the subscription.
      wake()
      return end
    },
    async close() {
      for (const part of [...standbys, updates, primary, notifications]) part.close()
    },
  }
}

/** Applies a batch of updates in one transaction. Each sees the result of the previous one. */
export async function updateAll(
  { transact }: Session,
  keys: readonly string[],
  updates: readonly SharedUpdate[],
): Promise<void> {
  async function attempt(query: Query): Promise<void> {
    const before = entriesOf(await query(lock(keys.length), keys.map(bytesOfName)), keys)
    const after = updates.reduce(updated, before)
    const writes = after.flatMap((entry, at) => {
      const { key, revision } = before[at] as EngineEntry
      return entry.revision === revision ? [] : [{ key, revision, value: entry.value, next: entry.revision }]
    })
    await swapAll(query, writes)
  }
  // A mismatch means that another client created a key, which had no row to lock. The retry locks that row.
  while (!(await isSwapped(transact(attempt, 'READ COMMITTED'))));
}

/** Returns the entries after one update, and records that update's outcome. */
function updated(found: readonly EngineEntry[], each: SharedUpdate): readonly EngineEntry[] {
  if (each.isOver) return found
  try {
    const writes = each.make(found)
    each.isSent = writes !== undefined
    const next = writes?.map(entryAfter)
    each.answer = ok(next ?? found)
    return found.map(entry => next?.find(({ key }) => key === entry.key) ?? entry)
  } catch (error) {
    each.isSent = false
    each.answer = failed(messageOf(error))
    return found
  }
}

const nextRevision = (revision: string) => String(BigInt(revision) + 1n)

const entryAfter = ({ key, value, revision }: EngineWrite): EngineEntry => ({
  key,
  value,
  revision: nextRevision(revision),
})

async function findAll(query: Query, keys: readonly string[]): Promise<readonly EngineEntry[]> {
  return entriesOf(await query(find(keys.length), keys.map(bytesOfName)), keys)
}

function entriesOf(rows: readonly Row[], keys: readonly string[]): readonly EngineEntry[] {
  const found = new Map<string, Row>()
  for (const row of rows) if (row.key !== null) found.set(hexOf(plainBytes(row.key)), row)
  return keys.map(key => {
    const row = found.get(hexOfName(key))
    const value = row?.value == null ? undefined : plainBytes(row.value)
    return { key, value, revision: String(row?.revision ?? absent) }
  })
}

/** Writes the keys in order. Throws `mismatch` at the first whose revision has changed. */
async function swapAll(query: Query, writes: readonly (EngineWrite & { readonly next?: string })[]): Promise<void> {
  for (const { key, revision, value, next = nextRevision(revision) } of writes) {
    const given = [bytesOfName(key), value ?? null, hexOfName(key), next]
    const [row] = await (revision === absent ? query(create, given) : query(replace, [...given, revision]))
    if (!row) throw mismatch
  }
}

/** Writes all keys or none. Sorting them avoids deadlocks between transactions. */
async function swap({ query, transact }: Session, writes: readonly EngineWrite[]): Promise<EngineSwap> {
  const sorted = [...writes].sort((a, b) => (a.key < b.key ? -1 : 1))
  const writing = writes.length === 1 ? swapAll(query, writes) : transact(inside => swapAll(inside, sorted))
  return (await isSwapped(writing)) ? swapped(writes.map(entryAfter)) : conflict()
}
// Reads from standbys that have replayed the primary's WAL up to a given position.

/** Every acknowledged commit precedes the WAL insert position. */
const written: Statement = {
  name: 'meldkit_written_2',
  text: `SELECT ${roleColumns}, (SELECT pg_current_wal_insert_lsn()::text WHERE NOT pg_is_in_recovery()) AS at`,
}
/** Runs before the read, so the data is at least as new as this position. */
const replayed: Statement = {
  name: 'meldkit_replayed',
  text: `SELECT at::text, at IS NOT NULL AND at >= ALL (string_to_array($1, ' ')::pg_lsn[]) AS has
    FROM (SELECT pg_last_wal_replay_lsn() AS at) AS now`,
}
/** The first and the longest delay between attempts. */
const firstPauseMs = 2
const pauseMsMax = 50

/** Each read takes the first standby that has caught up, starting round-robin. */
function copiesOver(primary: Executor, standbys: readonly Executor[]): EngineCopies {
  let turn = 0
  return {
    position: deadline => primary.read(async ({ query }) => String((await query(written, []))[0]?.at), deadline),
    async read(keys, since, { deadlineMs }) {
      const leftMs = countdown(deadlineMs)
      const allowedMs = () => Math.max(1, Math.ceil(leftMs()))
      const first = turn++
      for (let tries = 0; ; tries++) {
        const standby = standbys[(first + tries) % standbys.length] as Executor
        const outcome = await standby.read(
          async ({ query }) => {
            const [now] = await query(replayed, [since.join(' ')])
            if (now?.has !== true) return undefined
            return { entries: await findAll(query, keys), position: String(now.at) }
          },
          { deadlineMs: allowedMs() },
        )
        const found = valueIfOk(outcome)
        if (found) return ok(found)
        if (leftMs() <= 0 || standby.isClosed())
          return outcome.kind === 'ok' ? failed('No standby caught up with this session before the deadline.') : outcome
        await sleep(Math.min(firstPauseMs << Math.min(tries, 10), pauseMsMax, allowedMs()))
      }
    },
  }
}
