/**
 * The strong engine on PostgreSQL.
 *
 * One statement changes one key: it waits for the row lock, and then compares the revision. A SERIALIZABLE transaction
 * of such statements changes several keys. Both are linearizable on a single primary.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EngineCopies, EngineEntry, EngineSwap, EngineWrite, StrongEngine } from '../../store/engine-adapter'
import { bytesOfName, hexOf, hexOfName, plainBytes } from './postgres-bytes'
import { channel, followsOnly } from './postgres-schema'
import type { Ask, Asking, Row, Session, Statement } from './postgres-session'
import type { SharedUpdate, Updates } from './postgres-updates'
import { again, type Wake } from './postgres-wake'

const valueBytesMax = 32 * 1024 * 1024
/** The timeout of each read of a watch. */
const watchMs = 5_000

/** The revision of a key that has no row. */
const never = '0'

const create: Statement = {
  name: 'meldkit_create_at',
  isWrite: true,
  text: `WITH done AS (INSERT INTO meldkit_key (key, revision, value) VALUES ($1, $4, $2) ON CONFLICT DO NOTHING RETURNING revision)
    SELECT revision::text, pg_notify('${channel}', $3)::text FROM done`,
}
const replace: Statement = {
  name: 'meldkit_replace_at',
  isWrite: true,
  text: `WITH done AS (UPDATE meldkit_key SET value = $2, revision = $4 WHERE key = $1 AND revision = $5 RETURNING revision)
    SELECT revision::text, pg_notify('${channel}', $3)::text FROM done`,
}

/** Locks rows in key order, to avoid deadlocks. A new key has no row to lock, so its insert can still conflict. */
function lock(count: number): Statement {
  const places = Array.from({ length: count }, (_, at) => `$${at + 1}`).join(', ')
  return {
    name: `meldkit_lock_${count}`,
    text: `SELECT key, revision::text, value FROM meldkit_key WHERE key IN (${places}) ORDER BY key FOR UPDATE`,
  }
}

/** Always returns a row, so that a standby is detected even if no key exists. */
function find(count: number): Statement {
  const places = Array.from({ length: count }, (_, at) => `$${at + 1}`).join(', ')
  return {
    name: `meldkit_find_${count}`,
    text: `SELECT pg_is_in_recovery() AS follows, key, revision::text, value FROM (VALUES (1)) AS one LEFT JOIN meldkit_key ON key IN (${places})`,
  }
}

/** Thrown inside a transaction to roll it back. */
const changed: EngineSwap = { kind: 'changed' }

export function strongOver(
  label: string,
  { read, write, isOpen, close }: Asking,
  { on, close: rest }: Wake,
  { update, close: leave }: Updates,
  copies: EngineCopies | undefined,
): StrongEngine {
  const engine: StrongEngine = {
    capability: 'strong',
    label,
    isTransactional: true,
    valueBytesMax,
    ...(copies && { copies }),
    read: (keys, deadline) => read(({ ask }) => findAll(ask, keys), deadline),
    async compareAndSet(writes, deadline) {
      const large = writes.find(({ value }) => (value?.length ?? 0) > valueBytesMax)
      if (large !== undefined)
        return failed(`A value has at most ${valueBytesMax} bytes, got ${large.value?.length} for ${large.key}.`)
      return write(
        ({ ask, together }) => (writes.length === 1 ? swapAll(ask, writes) : undone(together, writes)),
        deadline,
      )
    },
    update,
    async watch(keys, told) {
      const known = new Map<string, string>()
      const start = await engine.read(keys, { deadlineMs: watchMs })
      if (start.kind === 'ok') for (const { key, revision } of start.value) known.set(key, revision)
      const look = again(async () => {
        const now = await engine.read(keys, { deadlineMs: watchMs })
        if (now.kind !== 'ok') return
        for (const entry of now.value) {
          if (isOver || !isOpen() || known.get(entry.key) === entry.revision) continue
          // If the first read failed, only keys that exist are reported.
          if (known.has(entry.key) || entry.revision !== never) told(entry)
          known.set(entry.key, entry.revision)
        }
      })
      let isOver = false
      const ends = keys.map(key => on(hexOfName(key), look))
      // A notification may have arrived between the first read and the subscription.
      look()
      return () => {
        isOver = true
        for (const end of ends) end()
      }
    },
    async close() {
      leave()
      close()
      rest()
    },
  }
  return engine
}

/** Applies a batch of updates in one transaction. Each sees the result of the previous one. */
export async function updateAll(
  { together }: Session,
  keys: readonly string[],
  updates: readonly SharedUpdate[],
): Promise<void> {
  for (;;) {
    const isDone = await together(async ask => {
      const before = entriesOf(await ask(lock(keys.length), keys.map(bytesOfName)), keys)
      const after = updates.reduce(updated, before)
      const writes = after.flatMap((entry, at) => {
        const { key, revision } = before[at] as EngineEntry
        return entry.revision === revision ? [] : [{ key, revision, value: entry.value, next: entry.revision }]
      })
      if ((await swapAll(ask, writes)).kind === 'changed') throw changed
      return true
    }, 'READ COMMITTED').catch(error => {
      if (error !== changed) throw error
      return false
    })
    if (isDone) return
  }
}

/** Returns the entries after one update, and records that update's outcome. */
function updated(found: readonly EngineEntry[], each: SharedUpdate): readonly EngineEntry[] {
  if (each.isOver) return found
  try {
    const writes = each.make(found)
    each.isSent = writes !== undefined
    if (writes === undefined) {
      each.answer = ok(found)
      return found
    }
    const next = writes.map(({ key, revision, value }) => ({ key, value, revision: nextRevision(revision) }))
    each.answer = ok(next)
    return found.map(entry => next.find(({ key }) => key === entry.key) ?? entry)
  } catch (error) {
    each.isSent = false
    each.answer = failed(error instanceof Error ? error.message : String(error))
    return found
  }
}

const nextRevision = (revision: string) => String(BigInt(revision) + 1n)

/** Reads keys. Throws on a standby, unless a `copy` is wanted. */
export async function findAll(
  ask: Ask,
  keys: readonly string[],
  what: 'original' | 'copy' = 'original',
): Promise<readonly EngineEntry[]> {
  const rows = await ask(find(keys.length), keys.map(bytesOfName))
  if (what === 'original' && rows[0]?.follows === true) throw followsOnly()
  return entriesOf(rows, keys)
}

function entriesOf(rows: readonly Row[], keys: readonly string[]): readonly EngineEntry[] {
  const found = new Map<string, Row>()
  for (const row of rows) if (row.key !== null) found.set(hexOf(plainBytes(row.key)), row)
  return keys.map(key => {
    const row = found.get(hexOfName(key))
    const value = row?.value == null ? undefined : plainBytes(row.value)
    return { key, value, revision: row === undefined ? never : String(row.revision) }
  })
}

/** Writes the keys in order, and stops at the first whose revision has changed. */
async function swapAll(ask: Ask, writes: readonly (EngineWrite & { readonly next?: string })[]): Promise<EngineSwap> {
  const entries: EngineEntry[] = []
  for (const { key, revision, value, next = nextRevision(revision) } of writes) {
    const given = [bytesOfName(key), value ?? null, hexOfName(key), next]
    const [row] = revision === never ? await ask(create, given) : await ask(replace, [...given, revision])
    if (row === undefined) return changed
    entries.push({ key, value, revision: String(row.revision) })
  }
  return { kind: 'swapped', entries }
}

/** Writes all keys or none. Sorting them avoids deadlocks between transactions. */
async function undone(
  together: <T>(work: (ask: Ask) => Promise<T>) => Promise<T>,
  writes: readonly EngineWrite[],
): Promise<EngineSwap> {
  const sorted = writes.toSorted((a, b) => (a.key < b.key ? -1 : 1))
  try {
    return await together(async ask => {
      const swap = await swapAll(ask, sorted)
      if (swap.kind === 'changed') throw changed
      return {
        kind: 'swapped',
        entries: writes.map(({ key }) => swap.entries.find(entry => entry.key === key) as EngineEntry),
      }
    })
  } catch (error) {
    if (error === changed) return changed
    throw error
  }
}
