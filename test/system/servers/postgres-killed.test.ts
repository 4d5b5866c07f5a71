// A real PostgreSQL server that dies in the middle of many writes, and is started again.

import { verdictText } from 'meldkit/check'
import { postgresStrong } from 'meldkit/engine/postgres'
import pg from 'pg'
import { describe, expect, test } from 'vitest'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { raceOf } from './support/strong-race'

describe.skipIf(!haveServers('postgres'))('a PostgreSQL server', () => {
  test('loses no acknowledged write when it is killed and restarted', async () => {
    const { nodes, url, stop } = await startPostgres()
    const pools = [0, 1, 2].map(() => new pg.Pool({ connectionString: url }).on('error', () => {}))
    const clients = pools.map(pool => postgresStrong(pool))
    try {
      const report = await raceOf(clients, {
        keys: ['a', 'b'],
        deadlineMs: 1000,
        async happen(outcomes) {
          const more = (what: string, count: number) => {
            const before = outcomes[what] ?? 0
            return expect.poll(() => (outcomes[what] ?? 0) - before).toBeGreaterThanOrEqual(count)
          }
          for (let times = 0; times < 2; times++) {
            await more('write ok', 10)
            await nodes[0]?.kill()
            await more('read failed', 1)
            // PostgreSQL does not start until its old processes have noticed the kill.
            await expect.poll(() => nodes[0]?.start().then(() => 'it serves', String)).toBe('it serves')
          }
          await more('write ok', 10)
        },
      })
      expect(verdictText(report.verdict)).toBe('linearizability: ok')
      expect(report.lost).toEqual([])
    } finally {
      await Promise.all(clients.map(client => client.close()))
      await Promise.all(pools.map(pool => pool.end()))
      await stop()
    }
  })
})
