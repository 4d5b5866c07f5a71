/** Reads from standbys that have replayed the primary's WAL up to a given position. */
import type { EngineCopies, EngineDeadline } from '../../store/engine-adapter'
import type { Asking, Statement } from './postgres-session'
import { findAll } from './postgres-strong'

/** Every acknowledged commit precedes the WAL insert position. */
const written: Statement = { name: 'meldkit_written', text: 'SELECT pg_current_wal_insert_lsn()::text AS at' }
/** Runs before the read, so the data is at least as new as this position. */
const replayed: Statement = {
  name: 'meldkit_replayed',
  text: `SELECT at::text, at IS NOT NULL AND at >= ALL (string_to_array($1, ' ')::pg_lsn[]) AS has
    FROM (SELECT pg_last_wal_replay_lsn() AS at) AS now`,
}
/** The first and the longest delay between attempts. */
const pauseMs = { least: 2, most: 50 }

/** @param standbys where to read; the first that has enough is taken, beginning with another each time. */
export function copiesOver(primary: Asking, standbys: readonly Asking[]): EngineCopies {
  let turn = 0
  return {
    position: deadline => primary.read(async ({ ask }) => String((await ask(written, []))[0]?.at), deadline),
    async read(keys, since, { deadlineMs }) {
      const endMs = performance.now() + deadlineMs
      const left = (): EngineDeadline => ({ deadlineMs: Math.max(1, Math.ceil(endMs - performance.now())) })
      const first = turn++
      for (let tries = 0; ; tries++) {
        const standby = standbys[(first + tries) % standbys.length] as Asking
        const outcome = await standby.read(async ({ ask }) => {
          const [now] = await ask(replayed, [since.join(' ')])
          if (now?.has !== true) return undefined
          return { entries: await findAll(ask, keys, 'copy'), position: String(now.at) }
        }, left())
        if (outcome.kind === 'ok' && outcome.value !== undefined) return { kind: 'ok', value: outcome.value }
        if (performance.now() >= endMs || !standby.isOpen()) {
          const reason =
            outcome.kind === 'failed' ? outcome.reason : 'No standby caught up with this session before the deadline.'
          return { kind: 'failed', reason }
        }
        const waitMs = Math.min(pauseMs.least << Math.min(tries, 10), pauseMs.most, left().deadlineMs)
        await new Promise<void>(resolve => void setTimeout(resolve, waitMs))
      }
    },
  }
}
