// The PostgreSQL engines on connections that they share with an application: in a small pool, and behind PgBouncer.

import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startPgBouncer } from '../../../scripts/servers/pgbouncer'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'

const deadline = { deadlineMs: 30_000 }
const patience = { timeout: 30_000 }
const value = Uint8Array.of(1)
const create = (key: string) => ({ key, revision: '0', value })

describe.skipIf(!haveServers('postgres'))('PostgreSQL with shared connections', () => {
  let server: PostgresServer
  let port: number
  let admin: pg.Pool
  const poolOf = (config: pg.PoolConfig) =>
    new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', ...config }).on('error', () => {})

  beforeAll(async () => {
    server = await startPostgres()
    port = server.nodes[0]?.port ?? 0
    admin = poolOf({})
    const engine = postgresStrong(admin)
    await engine.read(['x'], deadline)
    await engine.close()
  }, 120_000)
  afterAll(async () => {
    await admin.end()
    await server.stop()
  })

  test.each([1, 2])('twelve relays on a pool of %i receive a message, and the application can query', async max => {
    const pool = poolOf({ max })
    // With two connections, only a notification can deliver it in time.
    const relays = Array.from({ length: 12 }, () => postgresRelay(pool, { lookMs: max === 1 ? 50 : 1e6 }))
    let received = 0
    const listener = { message: () => void received++, gap() {}, connected() {} }
    for (const relay of relays) await relay.follow(`pool-${max}`, undefined, listener)
    expect(await relays[0]?.publish(`pool-${max}`, value, deadline)).toMatchObject({ kind: 'ok' })
    await expect.poll(() => received, patience).toBe(12)
    expect((await pool.query('SELECT 1 AS one')).rows).toEqual([{ one: 1 }])
    await Promise.all(relays.map(relay => relay.close()))
    await pool.end()
  })

  test.skipIf(!haveServers('pgbouncer'))('behind PgBouncer, every write has its settings and leaves none', async () => {
    // A deferred trigger sees the settings at the commit.
    await admin.query(`CREATE TABLE seen (name text, setting text);
      CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO seen VALUES (TG_TABLE_NAME, current_setting('synchronous_commit')); RETURN NULL; END $$`)
    const tables = ['meldkit_key', 'meldkit_message', 'meldkit_snapshot']
    for (const table of tables)
      await admin.query(`CREATE CONSTRAINT TRIGGER note AFTER INSERT OR UPDATE ON ${table}
        INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()`)
    const bouncer = await startPgBouncer(port)
    onTestFinished(bouncer.stop)
    const pool = poolOf({ port: bouncer.nodes[0]?.port })
    async function onBothConnections(text: string) {
      const clients = [await pool.connect(), await pool.connect()]
      for (const client of clients) await client.query('BEGIN')
      const results = await Promise.all(clients.map(client => client.query(text)))
      for (const client of clients) await client.query('COMMIT').finally(() => client.release())
      return results.map(({ rows }) => rows[0])
    }
    const state = `SELECT current_setting('synchronous_commit') AS commit,
      current_setting('client_min_messages') AS messages,
      (SELECT count(*) FROM pg_listening_channels()) AS channels`
    const before = await onBothConnections(state)
    const options = { synchronousCommit: 'remote_write', listen: false } as const
    const [strong, relay] = [postgresStrong(pool, options), postgresRelay(pool, options)]
    await strong.watch(['a1'], () => {})
    for (const n of ['1', '2']) {
      const outcomes = [
        await strong.compareAndSet([create(`a${n}`)], deadline),
        await strong.compareAndSet([{ key: `a${n}`, revision: '1', value }], deadline),
        await strong.compareAndSet([create(`b${n}`), create(`c${n}`)], deadline),
        await strong.update?.([`d${n}`], () => [create(`d${n}`)], deadline),
        await relay.publish('bounced', value, deadline),
        await relay.saveSnapshot('bounced', { bytes: value, upTo: n }, deadline),
      ]
      expect(outcomes.filter(outcome => outcome?.kind !== 'ok')).toEqual([])
    }
    const { rows } = await admin.query('SELECT DISTINCT name, setting FROM seen ORDER BY name')
    expect(rows).toEqual(tables.map(name => ({ name, setting: 'remote_write' })))
    expect(await onBothConnections(state)).toEqual(before)
    await Promise.all([strong.close(), relay.close()])
    await pool.end()
  })

  test('a cancelled wait for standbys is unknown, even where warnings are turned off', async () => {
    await admin.query("ALTER SYSTEM SET synchronous_standby_names = 'gone'")
    await admin.query('SELECT pg_reload_conf()')
    const pool = poolOf({ options: '-c client_min_messages=error' })
    const [strong, relay] = [postgresStrong(pool), postgresRelay(pool, { synchronousCommit: 'on' })]
    const cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    const cancelling = setInterval(() => void admin.query(cancel), 20)
    onTestFinished(() => clearInterval(cancelling))
    const unknown = { kind: 'unknown', reason: expect.stringContaining('standbys') }
    // The reload takes effect a moment later.
    await expect.poll(() => relay.publish('waits', value, deadline), patience).toEqual(unknown)
    expect(await strong.compareAndSet([create('e')], deadline)).toEqual(unknown)
    expect(await strong.update?.(['f'], () => [create('f')], deadline)).toEqual(unknown)
    await Promise.all([strong.close(), relay.close()])
    await pool.end()
  })
})
