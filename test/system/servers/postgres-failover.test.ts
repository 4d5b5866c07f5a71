// A real PostgreSQL server fails over, becomes read-only and ends its connections, while clients keep writing.

import { addWinsSet, eventual, register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { postgresBackend, quorumKv } from 'meldkit/quorum'
import { open } from 'meldkit/store'
import type pg from 'pg'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startPgBouncer } from '../../../scripts/servers/pgbouncer'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { ignore, peakOf, poolFor, requireStandby, routeTo, sessions } from './support/postgres-trouble'
import { sleep } from './support/strong-race'

const patient = { deadlineMs: 30_000 }
const max = 4

async function started() {
  const server = await startPostgres()
  onTestFinished(server.stop)
  const primary = server.nodes[0]!
  return { server, primary, admin: poolFor({ port: primary.port }) }
}

/** Writes numbers through a strong field, a stream, `quorumKv` and `buckets`, all on one pool. */
async function loadOn(pool: pg.Pool) {
  const engine = { strong: postgresStrong(pool, { synchronousCommit: 'on' }) }
  const store = await open({ list: strong(register<readonly number[]>([])) }, { engine, onError: ignore })
  store.list.subscribe(ignore)
  const relay = postgresRelay(pool, { synchronousCommit: 'on' })
  const kv = quorumKv<readonly number[]>({ main: postgresBackend(pool) })
  const backends = { main: postgresBackend(pool, { table: 'sets' }) }
  const { sets } = buckets({ sets: eventual(addWinsSet<number>()) }, backends)
  const deadline = 500
  const writers = {
    strong: (n: number) => store.list.update(list => [...list, n], { deadline }),
    relay: (n: number) => relay.publish('numbers', Buffer.from(String(n)), { deadlineMs: deadline }),
    kv: (n: number) => kv.update('list', (list = []) => [...list, n], { deadline }),
    buckets: (n: number) => sets.change('set', set => set.add(n), { deadline }),
  }
  const acknowledged: Record<string, number[]> = {}
  const setbacks: Record<string, number> = {}
  let isOver = false
  const running = Object.entries(writers).map(async ([name, write]) => {
    const own: number[] = []
    acknowledged[name] = own
    for (let n = 0; !isOver; n++, await sleep(5)) {
      if ((await write(n)).kind === 'ok') own.push(n)
      else setbacks[name] = (setbacks[name] ?? 0) + 1
    }
  })
  async function stop(): Promise<void> {
    isOver = true
    await Promise.all(running)
  }
  onTestFinished(async () => {
    await stop()
    await Promise.all([store.close(), relay.close()])
  })

  /** Waits until the count of each writer has grown. */
  function more(countOf: (name: string) => number, by: number) {
    const goals = Object.keys(writers).map(name => [name, countOf(name) + by] as const)
    return expect.poll(() => goals.filter(([name, goal]) => countOf(name) < goal)).toEqual([])
  }
  return {
    succeeds: () => more(name => acknowledged[name]!.length, 10),
    suffers: () => more(name => setbacks[name] ?? 0, 2),
    /** Checks that every acknowledged number is there, and that no number is there twice. */
    async lostNothing(admin: pg.Pool) {
      await stop()
      const messages = await admin.query('SELECT message FROM meldkit_message')
      const long = { deadline: 30_000 }
      const numbers = (outcome: object) => [...(outcome as { value: Iterable<number> }).value]
      const found: Record<string, number[]> = {
        strong: numbers(await store.list.read(long)),
        relay: messages.rows.map(({ message }) => Number(String(message))),
        kv: numbers(await kv.get('list', long)),
        buckets: numbers(await sets.read('set', long)),
      }
      for (const [name, all] of Object.entries(found)) {
        const lost = acknowledged[name]!.filter(n => !all.includes(n))
        expect({ name, lost, doubled: all.length - new Set(all).size }).toEqual({ name, lost: [], doubled: 0 })
      }
    },
  }
}

describe.skipIf(!haveServers('postgres', 'pgbouncer'))('PostgreSQL under load', () => {
  test('a failover to a synchronous standby that had stalled loses no acknowledged write', async () => {
    const { server, primary, admin } = await started()
    const standby = await server.standby('second')
    await requireStandby(admin, 'second')
    const route = await routeTo(primary.port)
    const load = await loadOn(poolFor({ port: route.port, max, application_name: 'shop' }))
    const peakBefore = peakOf(admin, 'shop')
    await load.succeeds()
    await standby.kill()
    await load.suffers()
    expect(await peakBefore()).toBeLessThanOrEqual(max + 1)

    // The primary's machine vanishes, and its name leads to the standby before that is promoted.
    route.silence()
    await primary.kill()
    await expect.poll(() => standby.start().then(() => 'it serves', String)).toBe('it serves')
    route.target = standby.port
    const next = poolFor({ port: standby.port })
    const peakAfter = peakOf(next, 'shop')
    await load.suffers()
    await next.query('SELECT pg_promote()')
    await load.succeeds()
    await load.lostNothing(next)
    expect(await peakAfter()).toBeLessThanOrEqual(max + 1)
  })

  test('connections that the server ends at any moment lose no acknowledged write', async () => {
    const { primary, admin } = await started()
    const pool = poolFor({ port: primary.port, max, application_name: 'shop' }).removeAllListeners('error')
    const [load, peak] = [await loadOn(pool), peakOf(admin, 'shop')]
    await load.succeeds()
    for (let ended = 0; ended < 200; await sleep(ended % 20)) {
      const text = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'shop'"
      ended += (await admin.query(text)).rows.length
    }
    await load.succeeds()
    await load.lostNothing(admin)
    expect(await peak()).toBeLessThanOrEqual(max + 1)
  })

  test.each(['directly', 'behind PgBouncer'])('reads refuse a standby and leave it, %s', async how => {
    const { server, primary, admin } = await started()
    const first = postgresRelay(admin)
    await first.publish('s', Uint8Array.of(1), patient)
    await first.close()
    await postgresBackend(admin).get('x')
    const standby = await server.standby('second')
    const route = await routeTo(primary.port)
    const bouncer = how === 'directly' ? undefined : await startPgBouncer(route.port)
    if (bouncer) onTestFinished(bouncer.stop)
    const pool = poolFor({ port: bouncer?.nodes[0]?.port ?? route.port, max: 1, application_name: 'shop' })
    const [engine, relay] = [postgresStrong(pool, { copies: [admin] }), postgresRelay(pool)]
    const backend = postgresBackend(pool)
    const outcomeOf = (call: Promise<unknown>) =>
      call.then(
        () => ({ kind: 'ok' }),
        error => ({ reason: error.message }),
      )
    const reads = [
      () => engine.read(['x'], patient),
      () => engine.copies!.position(patient),
      () => relay.loadSnapshot('s', patient),
      () => relay.inspector!.end('s', patient),
      () => relay.inspector!.streams('none', patient),
      () => outcomeOf(backend.get('x')),
      () => outcomeOf(backend.scanKeys!('')),
    ]
    for (const read of reads) {
      await expect.poll(read).toMatchObject({ kind: 'ok' })
      route.target = standby.port
      for (const pid of await sessions(admin, "application_name = 'shop'"))
        await admin.query('SELECT pg_terminate_backend($1)', [pid])
      await expect.poll(read).toMatchObject({ reason: expect.stringContaining('This server is a standby') })
      route.target = primary.port
      await expect.poll(read).toMatchObject({ kind: 'ok' })
    }
    await Promise.all([engine.close(), relay.close()])
  })

  test('reads and the listening connection leave a former primary that was made read-only', async () => {
    const [old, next] = await Promise.all([started(), started()])
    const route = await routeTo(old.primary.port)
    const pool = poolFor({ port: route.port, application_name: 'shop', idleTimeoutMillis: 0 })
    const [engine, writer] = [postgresStrong(pool, { lookMs: 100 }), postgresStrong(next.admin)]
    const seen: string[] = []
    await engine.watch(['x'], ({ revision }) => seen.push(revision))
    const listening = "query LIKE 'LISTEN%'"
    await expect.poll(() => sessions(old.admin, listening)).toHaveLength(1)
    await old.admin.query('ALTER SYSTEM SET default_transaction_read_only = on')
    await old.admin.query('SELECT pg_reload_conf()')
    await writer.compareAndSet([{ key: 'x', revision: '0', value: Uint8Array.of(1) }], patient)
    route.target = next.primary.port
    await expect.poll(() => seen).toContain('1')
    await expect.poll(() => sessions(next.admin, listening)).toHaveLength(1)
    await Promise.all([engine.close(), writer.close()])
  })
})
