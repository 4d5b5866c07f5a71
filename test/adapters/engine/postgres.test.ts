// The engines on PGlite. test/system/servers has the tests on a real server, with faults.
// @module-tag slow
// @module-tag long

import { PGlite } from '@electric-sql/pglite'
import { eventual, pnCounter, register, strong } from 'meldkit'
import { type PostgresInProcess, postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { engineLaws } from 'meldkit/laws'
import { open } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { EngineEntry } from '../../../src/runtime/engine-adapter'

const database = new PGlite()
// It boots in three seconds, and on a busy machine in many more.
beforeAll(() => database.waitReady, 300_000)
afterAll(() => database.close())

describe('PGlite keeps the laws of engines', () => {
  const subject = {
    strong: () => postgresStrong(database),
    relay: () => postgresRelay(database),
    patienceMs: 20_000,
  }
  for (const { name, run } of engineLaws(subject)) test(name, run, 300_000)
})

test('a quiet message notifies no other engine, and its own follower reads it with one query', async () => {
  const relay = postgresRelay(database, { lookMs: 3_600_000 })
  const notified = vi.fn()
  const message = vi.fn()
  const unlisten = await database.listen('meldkit', notified)
  await relay.follow('quiet', undefined, { message, gap() {}, connected() {} })
  async function publish(isQuiet: boolean, count: number) {
    await relay.publish('quiet', Uint8Array.of(count), { deadlineMs: 20_000, isQuiet })
    await vi.waitFor(() => expect(message).toHaveBeenCalledTimes(count), 20_000)
  }
  await publish(false, 1)
  const query = vi.spyOn(database, 'query')
  await publish(true, 2)
  expect([notified.mock.calls.length, query.mock.calls.length]).toEqual([1, 2])
  query.mockRestore()
  await Promise.all([relay.close(), unlisten()])
}, 120_000)

test('strong data in PostgreSQL survives reopening the store', async () => {
  const schema = { stock: strong(register(10)), likes: eventual(pnCounter()) }
  const openOne = (replica: string) =>
    open(schema, { replica, engine: { strong: postgresStrong(database), relay: postgresRelay(database) } })
  const first = await openOne('till-1')
  expect(await first.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
  first.likes.change(likes => likes.increment(3))
  await first.close()
  const second = await openOne('till-2')
  expect(await second.stock.read()).toMatchObject({ kind: 'ok', value: 9 })
  await second.synced()
  expect(second.likes.value).toBe(3)
  await second.close()
}, 120_000)

test('updates of many engines on one key share transactions, and each has its own result', async () => {
  let transactions = 0
  const counted = {
    query: database.query.bind(database),
    listen: database.listen.bind(database),
    transaction(work: never) {
      transactions++
      return database.transaction(work)
    },
  } as unknown as PostgresInProcess
  const engines = Array.from({ length: 20 }, () => postgresStrong(counted))
  const next = (at: number) => (found: readonly EngineEntry[]) => {
    const [{ key, revision, value = Uint8Array.of(0) }] = found as [EngineEntry]
    if (at === 7) throw new Error('It is the seventh.')
    return [{ key, revision, value: Uint8Array.of((value[0] as number) + 1) }]
  }
  const outcomes = await Promise.all(
    engines.map((engine, at) => engine.update?.(['shared'], next(at), { deadlineMs: 30_000 })),
  )
  expect(outcomes[7]).toEqual({ kind: 'failed', reason: 'It is the seventh.' })
  const made = outcomes.flatMap(each => (each?.kind === 'ok' ? each.value : []))
  expect(new Set(made.map(({ value }) => value?.[0])).size).toBe(19)
  expect(new Set(made.map(({ revision }) => revision)).size).toBe(19)
  expect(transactions).toBeLessThan(10)
  const found = await engines[0]?.read(['shared'], { deadlineMs: 30_000 })
  expect(found).toMatchObject({ value: [{ value: Uint8Array.of(19), revision: '19' }] })
  await Promise.all(engines.map(engine => engine.close()))
})

// As after a failover to a lagging standby, when writers reuse positions before the follower's next poll.
test('a follower reports a gap when new messages reuse the positions of lost ones', async () => {
  const relay = postgresRelay(database, { lookMs: 100 })
  const deadline = { deadlineMs: 30_000 }
  const events: string[] = []
  const listener = {
    message: (bytes: Uint8Array) => void events.push(`${bytes}`),
    gap: () => void events.push('gap'),
    connected() {},
  }
  await relay.follow('again', undefined, listener)
  for (const byte of [1, 2, 3]) await relay.publish('again', Uint8Array.of(byte), deadline)
  await expect.poll(() => events).toEqual(['1', '2', '3'])
  await database.transaction(async inside => {
    await inside.query("DELETE FROM meldkit_message WHERE stream = 'again' AND position > 1")
    for (const position of [2, 3, 4])
      await inside.query("INSERT INTO meldkit_message VALUES ('again', $1, '\\x0a')", [position])
    await inside.query("UPDATE meldkit_stream SET last = 4 WHERE name = 'again'")
  })
  await expect.poll(() => events[3]).toBe('gap')
  await relay.close()
})

test('calls on a closed database fail without throwing', async () => {
  const engine = postgresStrong({
    query: () => Promise.reject(new Error('PGlite is closed')),
    transaction: () => Promise.reject(new Error('PGlite is closed')),
    listen: () => Promise.reject(new Error('PGlite is closed')),
  })
  expect(await engine.read(['x'], { deadlineMs: 1000 })).toMatchObject({ kind: 'failed' })
  await engine.close()
})

test('the label starts with "postgres", which telemetry relies on', () => {
  const labels = [undefined, 'main', 'postgres db-1'].map(label => {
    return postgresStrong(database, label === undefined ? {} : { label }).label
  })
  expect(labels).toEqual(['postgres', 'postgres main', 'postgres db-1'])
})
