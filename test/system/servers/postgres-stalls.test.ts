// A real PostgreSQL server that stalls. It never holds more sessions for a pool than its size plus one.

import { execFileSync } from 'node:child_process'
import { chownSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { type BucketBackend, postgresBackend, quorumKv } from 'meldkit/quorum'
import type { StrongEngine } from 'meldkit/store'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startPgBouncer } from '../../../scripts/servers/pgbouncer'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers, program } from '../../../scripts/servers/programs'
import { ignore, peakOf, poolFor, requireStandby, routeTo, sessions } from './support/postgres-trouble'

const patient = { deadlineMs: 30_000 }
const value = Uint8Array.of(1)
const max = 3
let keys = 0
const create = () => [{ key: `key ${++keys}`, revision: '0', value }]
const bump: Parameters<NonNullable<StrongEngine['update']>>[1] = found => [{ ...found[0]!, value }]

describe.skipIf(!haveServers('postgres', 'pgbouncer'))('a PostgreSQL server that stalls', () => {
  let server: PostgresServer
  let port: number
  let admin: pg.Pool
  let folder: string

  beforeAll(async () => {
    server = await startPostgres({ hasSocket: true })
    port = server.nodes[0]!.port
    admin = new pg.Pool({ connectionString: server.url }).on('error', ignore)
    folder = (await admin.query('SHOW data_directory')).rows[0].data_directory
    const [key, cert] = [join(folder, 'server.key'), join(folder, 'server.crt')]
    const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=localhost'
    execFileSync(program('openssl'), [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' })
    chownSync(key, statSync(folder).uid, statSync(folder).gid)
    await admin.query('ALTER SYSTEM SET ssl = on')
    await admin.query('SELECT pg_reload_conf()')
    const engine = postgresStrong(admin)
    await engine.read(['x'], patient)
    await engine.close()
    await postgresBackend(admin).get('x')
    await admin.query('GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC')
  })
  afterAll(async () => {
    await admin.end()
    await server.stop()
  })

  function engineOn(pool: pg.Pool, listen = true): StrongEngine {
    const engine = postgresStrong(pool, { listen })
    onTestFinished(() => engine.close())
    return engine
  }

  /** Returns a backend that gives up its requests after a second. */
  async function hastyBackend(pool: pg.Pool): Promise<BucketBackend> {
    const backend: BucketBackend = postgresBackend(pool)
    await quorumKv({ backend }).get('x', { deadline: '1s' })
    return backend
  }

  async function bouncerPort(): Promise<number> {
    const bouncer = await startPgBouncer(port)
    onTestFinished(bouncer.stop)
    return bouncer.nodes[0]!.port
  }

  /** Each starts a stall, and returns the function that ends it. */
  const stalls = {
    async 'a missing standby'() {
      await requireStandby(admin, 'gone')
      return () => requireStandby(admin, '')
    },
    async 'a lock'() {
      const holder = await admin.connect()
      await holder.query('BEGIN; LOCK TABLE meldkit_key, meldkit_kv IN EXCLUSIVE MODE')
      return async () => holder.release(true)
    },
  }
  async function stall(cause: keyof typeof stalls): Promise<() => Promise<void>> {
    const end = await stalls[cause]()
    let ended: Promise<void> | undefined
    const endOnce = () => (ended ??= end())
    onTestFinished(endOnce)
    return endOnce
  }
  const waiting = () => sessions(admin, "(wait_event = 'SyncRep' OR wait_event_type = 'Lock')")

  /** Makes more writes than the pool has connections, and returns their outcomes. */
  async function hurried(engine: StrongEngine, rounds = 4): Promise<string[]> {
    const [kinds, deadline] = [[] as string[], { deadlineMs: 150 }]
    for (let round = 0; round < rounds; round++) {
      const calls = [engine.compareAndSet(create(), deadline), engine.update!(['hot'], bump, deadline)]
      kinds.push(...(await Promise.all(calls)).map(({ kind }) => kind))
    }
    return kinds
  }

  const ways: Readonly<Record<string, () => pg.PoolConfig>> = {
    TCP: () => ({}),
    TLS: () => ({ host: 'localhost', ssl: { ca: readFileSync(join(folder, 'server.crt'), 'utf8') } }),
    'a Unix socket': () => ({ host: folder }),
    'a pool with query_timeout': () => ({ query_timeout: 60 }),
  }

  test.each([
    ['a missing standby', 'TCP'],
    ['a missing standby', 'TLS'],
    ['a missing standby', 'a Unix socket'],
    ['a lock', 'TCP'],
    ['a lock', 'a pool with query_timeout'],
  ] as const)('statements that wait for %s are cancelled through %s', async (cause, way) => {
    const user = `user${++keys}`
    await admin.query(`CREATE ROLE ${user} LOGIN`)
    const killed = async () => (await admin.query('SELECT sum(sessions_killed) FROM pg_stat_database')).rows
    const killedBefore = await killed()
    // Without this right, only a cancel request can end a statement.
    await admin.query('REVOKE EXECUTE ON FUNCTION pg_terminate_backend FROM PUBLIC')
    onTestFinished(async () => void (await admin.query('GRANT EXECUTE ON FUNCTION pg_terminate_backend TO PUBLIC')))
    const engine = engineOn(poolFor({ port, user, max, application_name: user, ...ways[way]!() }))
    await expect.poll(() => engine.update!(['hot'], bump, patient)).toMatchObject({ kind: 'ok' })
    await engine.watch(['hot'], ignore)
    const [peak, end] = [peakOf(admin, user), await stall(cause)]
    const kinds = await hurried(engine)
    expect(kinds).toContain('unknown')
    expect(kinds).not.toContain('ok')
    await expect.poll(waiting).toEqual([])
    await end()
    await expect.poll(() => engine.update!(['hot'], bump, patient)).toMatchObject({ kind: 'ok' })
    expect(await peak()).toBeLessThanOrEqual(max + 1)
    expect(await killed()).toEqual(killedBefore)
  })

  test('behind PgBouncer, statements are cancelled, and those of another program are not', async () => {
    const config = { port: await bouncerPort(), max, application_name: 'bounced' }
    const [engine, other] = [engineOn(poolFor(config), false), poolFor({ ...config, max: 1 })]
    await engine.update!(['hot'], bump, patient)
    const [peak, end] = [peakOf(admin, 'bounced'), await stall('a missing standby')]
    let isOver = false
    const others = (async () => {
      while (!isOver) await other.query('SELECT pg_sleep(0.02)')
    })()
    expect(await hurried(engine, 10)).not.toContain('ok')
    await expect.poll(waiting).toEqual([])
    isOver = true
    await others
    await end()
    expect(await engine.update!(['hot'], bump, patient)).toMatchObject({ kind: 'ok' })
    // PgBouncer has two connections, and replaces them without waiting for their end.
    expect(await peak()).toBeLessThanOrEqual(4)
  })

  test('sessions whose processes are stopped keep their slots in the pool', async () => {
    const pool = poolFor({ port, max, application_name: 'stopped' })
    const engine = engineOn(pool)
    await engine.watch(['hot'], ignore)
    await Promise.all([1, 2, 3, 4].map(() => engine.compareAndSet(create(), patient)))
    const [peak, pids] = [peakOf(admin, 'stopped'), await sessions(admin, "application_name = 'stopped'")]
    expect(pids).toHaveLength(max)
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    try {
      // That is long enough for several probes.
      expect(await hurried(engine, 25)).not.toContain('ok')
    } finally {
      for (const pid of pids) process.kill(pid, 'SIGCONT')
    }
    await expect.poll(() => engine.compareAndSet(create(), patient)).toMatchObject({ kind: 'ok' })
    expect(await peak()).toBeLessThanOrEqual(max + 1)
  })

  test.each(['directly', 'behind PgBouncer'])('connections that die silently are replaced %s', async how => {
    const route = await routeTo(how === 'directly' ? port : await bouncerPort())
    const config = { port: route.port, max, application_name: 'silent' }
    const engine = engineOn(poolFor(config), false)
    const backend = await hastyBackend(poolFor(config))
    const all = () =>
      [1, 2, 3].flatMap(() => [
        engine.compareAndSet(create(), { deadlineMs: 500 }).then(({ kind }) => kind === 'ok'),
        backend.compareAndSet(`key ${++keys}`, undefined, 'v').catch(() => false),
      ])
    const allWork = () => expect.poll(() => Promise.all(all())).not.toContain(false)
    await allWork()
    const [peak, before] = [peakOf(admin, 'silent'), await sessions(admin, "application_name = 'silent'")]
    route.silence()
    await allWork()
    if (how === 'directly') await expect.poll(() => sessions(admin, `pid IN (${before})`)).toEqual([])
    expect(await peak()).toBeLessThanOrEqual(2 * (max + 1))
  })

  test('a pool can end while the server does not answer at all', async () => {
    const route = await routeTo(port)
    const pool = poolFor({ port: route.port, max })
    const engine = engineOn(pool)
    await engine.watch(['hot'], ignore)
    await engine.read(['hot'], patient)
    route.silence()
    server.nodes[0]!.pause()
    onTestFinished(server.nodes[0]!.resume)
    expect(await engine.compareAndSet(create(), { deadlineMs: 100 })).toMatchObject({ kind: 'unknown' })
    await engine.close()
    await pool.end()
  })

  test('the locks of a process that vanishes before its COMMIT are freed, also behind PgBouncer', async () => {
    const healthy = engineOn(poolFor({ port }))
    const vanish = async (target: number) => {
      const [route, key] = [await routeTo(target), `vanished ${target}`]
      const pool = poolFor({ port: route.port, max: 1 })
      const doomed = engineOn(pool)
      await doomed.update!([key], bump, patient)
      const settings = "SELECT name, setting FROM pg_settings WHERE name ~ 'timeout|keepalives' ORDER BY name"
      expect((await pool.query(settings)).rows).toEqual((await admin.query(settings)).rows)
      route.silentAt = 'COMMIT\0'
      // Its deadline never passes, so only the server can end its transaction.
      void doomed.update!([key], bump, { deadlineMs: 3_600_000 })
      await expect.poll(() => route.silentAt).toBeUndefined()
      expect(await healthy.update!([key], bump, patient)).toMatchObject({ kind: 'ok', value: [{ revision: '2' }] })
    }
    await Promise.all([port, await bouncerPort()].map(vanish))
  })

  test('a cancelled write counts as done only once the standbys have it', async () => {
    const pool = poolFor({ port })
    const [engine, relay] = [engineOn(pool), postgresRelay(pool, { lookMs: 20 })]
    onTestFinished(() => relay.close())
    let received = 0
    await relay.follow('room', undefined, { message: () => void received++, gap: ignore, connected: ignore })
    await engine.update!(['once'], bump, patient)
    const end = await stall('a missing standby')
    const short = { deadlineMs: 500 }
    expect(await relay.publish('room', value, short)).toMatchObject({ kind: 'unknown' })
    await expect.poll(() => relay.inspector!.end('room', patient)).toMatchObject({ value: '1' })
    expect(await engine.update!(['once'], bump, short)).toMatchObject({ kind: 'unknown' })
    await expect.poll(() => engine.read(['once'], patient)).toMatchObject({ value: [{ revision: '2' }] })
    // A store that retries finds its operation, and writes nothing.
    expect((await engine.update!(['once'], () => undefined, short)).kind).not.toBe('ok')
    expect(received).toBe(0)
    await end()
    await expect.poll(() => received).toBe(1)
  })

  test.each(['directly', 'behind PgBouncer'])('a backend ends its waits for a lock %s', async how => {
    // A probe needs one of PgBouncer's two connections.
    const config = how === 'directly' ? { port, max } : { port: await bouncerPort(), max: 1 }
    const backend = await hastyBackend(poolFor({ ...config, application_name: 'kv' }))
    const [peak, end] = [peakOf(admin, 'kv'), await stall('a lock')]
    const write = () => backend.compareAndSet(`key ${++keys}`, undefined, 'v')
    for (let round = 0; round < 2; round++)
      await Promise.all([1, 2, 3, 4].map(() => expect(write()).rejects.toThrow('did not answer within 1000 ms')))
    await expect.poll(waiting).toEqual([])
    await end()
    await expect.poll(() => write().catch(ignore)).toBe(true)
    expect(await peak()).toBeLessThanOrEqual(max + 1)
  })

  test('a backend never shows a write that the standbys lack', async () => {
    const config = { port, max, application_name: 'kv', options: '-c client_min_messages=error' }
    const backend = await hastyBackend(poolFor(config))
    const other = postgresBackend(admin)
    await backend.inspect('x')
    const [peak, end] = [peakOf(admin, 'kv'), await stall('a missing standby')]
    const write = backend.compareAndSet('cancelled', undefined, 'v').catch(String)
    await expect.poll(waiting).toHaveLength(1)
    await admin.query('SELECT pg_cancel_backend($1)', await waiting())
    expect(await write).toContain('standbys have not confirmed')
    await Promise.all([backend.get, backend.inspect].map(read => expect(read('cancelled')).rejects.toThrow()))
    await Promise.allSettled([1, 2, 3, 4, 5].map(n => backend.compareAndSet(`slow ${n}`, undefined, 'v')))
    // Meanwhile, probes find that those writes wait for a standby.
    await backend.get('x').catch(ignore)
    expect((await other.scanKeys!('slow')).keys).toEqual([])
    await end()
    await expect.poll(() => backend.get('cancelled').catch(ignore)).toBe('v')
    expect(await peak()).toBeLessThanOrEqual(max + 1)
  })
})
