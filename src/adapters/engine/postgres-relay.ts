/**
 * The relay engine on PostgreSQL.
 *
 * An append locks its stream's row until the commit, so positions become visible in order and without gaps. A sequence
 * would not do, since it advances before the commit.
 */

import { decodeUtf8 } from '../../codec/utf8'
import { failed, ok } from '../../core/base/outcome'
import type { RelayEngine, RelayInspector, RelayListener } from '../../runtime/engine-adapter'
import { type Row, roleColumns } from '../postgres/driver'
import { type Unconfirmed, unconfirmedWrites } from '../postgres/unconfirmed'
import { sharedAppends } from './postgres-appends'
import { endWatcher } from './postgres-ends'
import { bytesOfName, channel, hexOfName, plainBytes } from './postgres-schema'
import type { Executor, Session, Statement } from './postgres-session'
import type { Wake } from './postgres-wake'
import { connectionReporter, countdown, lateReason, oversizedMessage, poller } from './requests'

const messageBytesMax = 8 * 1024 * 1024
/** The timeout of one poll. */
const pollTimeoutMs = 10_000

const insert = `WITH next AS (INSERT INTO meldkit_stream (name, last) VALUES ($1, 1)
      ON CONFLICT (name) DO UPDATE SET last = meldkit_stream.last + 1 RETURNING last),
    done AS (INSERT INTO meldkit_message (stream, position, message) SELECT $1, last, $2 FROM next RETURNING position)`
const append: Statement = {
  name: 'meldkit_append',
  isWrite: true,
  text: `${insert}
    SELECT position::text, pg_notify('${channel}', $3)::text FROM done`,
}
/** A notification wakes every listening process, and makes commits wait for each other. */
const appendQuietly: Statement = {
  name: 'meldkit_append_quietly',
  isWrite: true,
  text: `${insert} SELECT position::text FROM done`,
}
/**
 * Selects the next messages: about 4 MiB, and at least one. To detect gaps, it adds the stream's bounds and the digest
 * of the message read last.
 */
const next: Statement = {
  name: 'meldkit_next_2',
  text: `SELECT ${roleColumns},
      coalesce((SELECT dropped FROM meldkit_snapshot WHERE stream = $1), 0)::text AS dropped,
      coalesce((SELECT last FROM meldkit_stream WHERE name = $1), 0)::text AS last,
      (SELECT encode(sha256(message), 'hex') FROM meldkit_message WHERE stream = $1 AND position = $2) AS known,
      position::text, message, encode(sha256(message), 'hex') AS digest
    FROM (VALUES (1)) AS one LEFT JOIN (
      SELECT position, message, sum(length(message)) OVER (ORDER BY position) - length(message) AS before
      FROM (SELECT position, message FROM meldkit_message WHERE stream = $1 AND position > $2 \
ORDER BY position LIMIT 500) AS later
    ) AS few ON before < 4194304 ORDER BY few.position`,
}
/** Returns no row if the stream ends before the snapshot does, which means that the stream was lost. */
const save: Statement = {
  name: 'meldkit_save',
  isWrite: true,
  text: `WITH whole AS (SELECT name FROM meldkit_stream WHERE name = $1 AND last >= $2::bigint),
    done AS (INSERT INTO meldkit_snapshot (stream, up_to, dropped, snapshot) \
SELECT name, $2::bigint, 0, $3::bytea FROM whole
      ON CONFLICT (stream) DO UPDATE SET dropped = meldkit_snapshot.up_to, \
up_to = excluded.up_to, snapshot = excluded.snapshot
      WHERE meldkit_snapshot.up_to < excluded.up_to RETURNING dropped),
    trimmed AS (DELETE FROM meldkit_message USING done WHERE stream = $1 AND position <= done.dropped)
    SELECT 1 AS whole FROM whole`,
}
/** Its commit waits for the standbys, because a row lock is written to the WAL. It blocks no append. */
const confirm: Statement = {
  name: 'meldkit_confirm',
  isWrite: true,
  text: 'WITH held AS (SELECT 1 FROM meldkit_stream WHERE name = $1 FOR KEY SHARE) SELECT 1 FROM held',
}

/** Starts a read that always returns a row, so that a standby is detected even if nothing matches. */
const fromOne = 'FROM (VALUES (1)) AS one LEFT JOIN'
const load: Statement = {
  name: 'meldkit_load_2',
  text: `SELECT ${roleColumns}, up_to::text, snapshot ${fromOne} meldkit_snapshot ON stream = $1`,
}
const names: Statement = {
  name: 'meldkit_names_2',
  text: `SELECT ${roleColumns}, name ${fromOne} meldkit_stream ON substring(name FOR length($1::bytea)) = $1::bytea`,
}
const end: Statement = {
  name: 'meldkit_last_2',
  text: `SELECT ${roleColumns}, last::text ${fromOne} meldkit_stream ON name = $1`,
}
const settings: Statement = {
  name: 'meldkit_settings_2',
  text: `SELECT ${roleColumns}, current_setting('fsync') AS fsync, current_setting('synchronous_commit') AS commit`,
}

/** @param ignored the settings of the server that do not matter to this client. */
function inspectorOf({ read, check }: Executor, ignored: readonly string[]): RelayInspector {
  return {
    check: deadline =>
      check(async ({ query }) => {
        const [{ fsync, commit } = {}] = await query(settings, [])
        return Object.entries({ fsync, synchronous_commit: commit })
          .filter(([name, value]) => value === 'off' && !ignored.includes(name))
          .map(([name]) => `${name} is off, so a crash can lose acknowledged writes. Turn it on.`)
      }, deadline),
    streams: (prefix, deadline) =>
      read(async ({ query }) => {
        const rows = await query(names, [bytesOfName(prefix)])
        return rows.flatMap(({ name }) => (name === null ? [] : [decodeUtf8(plainBytes(name))]))
      }, deadline),
    end: (stream, deadline) =>
      read(async ({ query }) => {
        const [row] = await query(end, [bytesOfName(stream)])
        return (row?.last ?? undefined) as string | undefined
      }, deadline),
  }
}

export function relayOver(label: string, executor: Executor, wake: Wake, ignored: readonly string[]): RelayEngine {
  const { read, write } = executor
  const unconfirmed = unconfirmedWrites()
  const appendNext = sharedAppends(executor)

  const appendAnywhere: RelayEngine['publish'] = (stream, message, deadline) =>
    write(async ({ query }) => {
      const { isQuiet } = deadline
      const name = hexOfName(stream)
      const values = [bytesOfName(stream), message]
      const [row] = await (isQuiet ? query(appendQuietly, values) : query(append, [...values, name]))
      wake.wrote(name, isQuiet)
      return String(row?.position)
    }, deadline)

  /** A stream whose last write had no answer may be the one that stalls statements, so it shares none. */
  const appendMessage: RelayEngine['publish'] = async (stream, message, deadline) => {
    const { after, isQuiet, deadlineMs } = deadline
    if (after === undefined || !isQuiet) return appendAnywhere(stream, message, deadline)
    const leftMs = countdown(deadlineMs)
    const next = await appendNext({ ...after, stream, message }, deadlineMs, unconfirmed.has(stream))
    if (next.kind !== 'ok') return next
    if (next.value) {
      wake.wrote(hexOfName(stream), isQuiet)
      return { ...ok(String(BigInt(after.position) + 1n)), isNext: true }
    }
    const rest = { isQuiet, deadlineMs: Math.round(leftMs()) }
    return rest.deadlineMs > 0 ? appendAnywhere(stream, message, rest) : failed(lateReason)
  }

  return {
    capability: 'relay',
    label,
    messageBytesMax,
    async publish(stream, message, deadline) {
      const oversized = oversizedMessage(message, messageBytesMax)
      if (oversized) return oversized
      const onCommit = unconfirmed.beforeWrite()
      const outcome = await appendMessage(stream, message, deadline)
      if (outcome.kind === 'ok') onCommit()
      if (outcome.kind === 'unknown') unconfirmed.add(stream)
      return outcome
    },
    follow: async (stream, after, listener) => follow(executor, wake, unconfirmed, stream, after ?? '0', listener),
    async saveSnapshot(stream, { bytes, upTo }, deadline) {
      const saved = await write(({ query }) => query(save, [bytesOfName(stream), upTo, bytes]), deadline)
      if (saved.kind !== 'ok') return saved
      return saved.value.length > 0 ? ok(undefined) : failed('PostgreSQL has lost the stream of this snapshot.')
    },
    loadSnapshot: (stream, deadline) =>
      read(async ({ query }) => {
        const [row] = await query(load, [bytesOfName(stream)])
        return row?.snapshot == null ? undefined : { bytes: plainBytes(row.snapshot), upTo: String(row.up_to) }
      }, deadline),
    inspector: { ...inspectorOf(executor, ignored), watchEnd: endWatcher(executor, wake) },
    async close() {
      executor.close()
      wake.close()
    },
  }
}

function follow(
  { read, isClosed }: Executor,
  { on }: Wake,
  unconfirmed: Unconfirmed,
  stream: string,
  after: string,
  listener: RelayListener,
): () => void {
  let last = after
  /** The digest of the message at `last`, once one was read. */
  let known: unknown
  const report = connectionReporter(listener)
  const isActive = () => !isOver() && !isClosed()

  /** A room acknowledges a write when it reads it back, so the standbys must have it by then. */
  async function readNext({ query }: Session): Promise<readonly Row[]> {
    const rows = await query(next, [bytesOfName(stream), last])
    if (rows[0]?.position === null || !unconfirmed.has(stream)) return rows
    const onCommit = unconfirmed.beforeWrite()
    if ((await query(confirm, [bytesOfName(stream)])).length > 0) onCommit()
    return rows
  }

  /** Delivers one batch. Resolves to true if there may be more. */
  async function deliver(): Promise<boolean> {
    const outcome = await read(readNext, { deadlineMs: pollTimeoutMs })
    if (!isActive()) return false
    report(outcome)
    if (outcome.kind !== 'ok') return false
    const rows = outcome.value
    const bounds = rows[0] as { readonly known: string | null; readonly dropped: string; readonly last: string }
    const at = BigInt(last)
    // A server that lost data reuses positions, perhaps between two polls.
    const isOther = known !== undefined && (bounds.known ?? known) !== known
    if (isOther || at < BigInt(bounds.dropped) || at > BigInt(bounds.last)) {
      end()
      listener.gap()
      return false
    }
    for (const { position, message, digest } of rows) {
      if (position === null || !isActive()) return false
      last = String(position)
      known = digest
      await listener.message(plainBytes(message), last)
    }
    return last !== bounds.last
  }

  const { wake, end, isOver } = poller(
    async () => {
      while (isActive() && (await deliver()));
    },
    () => unsubscribe(),
  )
  const unsubscribe = on(hexOfName(stream), wake)
  wake()
  return end
}
