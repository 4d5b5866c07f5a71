// A real PostgreSQL server keeps the laws of engines, while its connections break and its answers are lost.
// `npm test -- --servers` runs it; `npm test` tries PGlite instead.

import { register, strong } from 'meldkit'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { engineLaws } from 'meldkit/laws'
import { open } from 'meldkit/store'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { type FaultyProxy, faultyProxy } from '../../adapters/engine/faults'

describe.skipIf(!haveServers('postgres'))('PostgreSQL', () => {
  let server: PostgresServer
  let port: number
  let way: FaultyProxy
  let pool: pg.Pool
  const poolOn = (port: number) =>
    // `pool.end` does not wait for its connections, and a stopping server sends them an error.
    new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: 20 }).on('error', () => {})

  beforeAll(async () => {
    server = await startPostgres()
    port = server.nodes[0]?.port ?? 0
    way = await faultyProxy(port)
    pool = poolOn(way.port)
  }, 120_000)
  afterAll(async () => {
    await pool.end()
    await way.close()
    await server.stop()
  })

  const faults = { cut: () => way.cut(), stall: () => way.stall(), heal: () => way.heal() }
  const subject = { strong: () => postgresStrong(pool), relay: () => postgresRelay(pool), faults, patienceMs: 30_000 }
  for (const { name, run } of engineLaws(subject)) test(name, run)

  describe('with a standby', () => {
    let follower: pg.Pool
    let direct: pg.Pool
    beforeAll(async () => {
      follower = poolOn((await server.standby('one')).port)
      direct = poolOn(port)
    }, 120_000)
    afterAll(() => Promise.all([follower.end(), direct.end()]))

    // The second database never gets the tables.
    test.each(['postgres', 'template1'])('the strong engine refuses a standby in %s, with a reason', async database => {
      const pool = new pg.Pool({ ...follower.options, database }).on('error', () => {})
      const engine = postgresStrong(pool)
      const read = await engine.read(['x'], { deadlineMs: 30_000 })
      expect(read).toMatchObject({ kind: 'failed' })
      expect(read.kind === 'failed' && read.reason).toContain('Connect to the primary.')
      await engine.close()
      await pool.end()
    })

    test('readCopy waits only if the session has seen more than the standby has', async () => {
      const schema = { stock: strong(register(10)) }
      const openOne = (replica: string) =>
        open(schema, { replica, store: 'copies', engine: { strong: postgresStrong(direct, { copies: [follower] }) } })
      const [writer, reader, friend] = await Promise.all(['writer', 'reader', 'friend'].map(openOne))
      if (writer === undefined || reader === undefined || friend === undefined) return
      await writer.stock.update(() => 1)
      expect(await writer.stock.readCopy()).toMatchObject({ kind: 'ok', value: { value: 1 } })
      await follower.query('SELECT pg_wal_replay_pause()')
      const state = async () => (await follower.query('SELECT pg_get_wal_replay_pause_state() AS state')).rows[0]
      await expect.poll(state).toEqual({ state: 'paused' })
      await writer.stock.update(() => 2)
      // A session that has not seen the write gets the old value. One that has seen it waits.
      expect(await reader.stock.readCopy()).toMatchObject({ kind: 'ok', value: { value: 1 } })
      expect(await writer.stock.readCopy({ deadline: 100 })).toMatchObject({ kind: 'failed' })
      const waiting = writer.stock.readCopy()
      await follower.query('SELECT pg_wal_replay_resume()')
      const mine = await waiting
      expect(mine).toMatchObject({ kind: 'ok', value: { value: 2 } })
      const token = mine.kind === 'ok' ? mine.value.token : ''
      expect(await friend.stock.readCopy({ token })).toMatchObject({ kind: 'ok', value: { value: 2 } })
      await Promise.all([writer, reader, friend].map(store => store.close()))
    })

    test('a write that waits for standbys is unknown while they are away, and one that does not is done', async () => {
      await direct.query("ALTER SYSTEM SET synchronous_standby_names = 'gone'")
      await direct.query('SELECT pg_reload_conf()')
      await expect
        .poll(async () => (await direct.query('SHOW synchronous_standby_names')).rows[0])
        .toMatchObject({ synchronous_standby_names: 'gone' })
      // The engines share one connection, so a setting must not leak from one to the next.
      const pool = poolOn(port)
      pool.options.max = 1
      const write = async (synchronousCommit: 'local' | undefined, key: string) => {
        const engine = postgresStrong(pool, synchronousCommit && { synchronousCommit })
        const value = new Uint8Array([1])
        // A write that waits for standbys uses its whole deadline.
        const deadlineMs = synchronousCommit === 'local' ? 30_000 : 5000
        const outcome = await engine.compareAndSet([{ key, revision: '0', value }], { deadlineMs })
        await engine.close()
        return outcome.kind
      }
      expect([await write('local', 'here'), await write(undefined, 'everywhere')]).toEqual(['ok', 'unknown'])
      await pool.end()
      await direct.query('ALTER SYSTEM RESET synchronous_standby_names')
      await direct.query('SELECT pg_reload_conf()')
    })
  })
})
