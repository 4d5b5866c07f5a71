// How the PostgreSQL engines use a pool when connections and statements fail, in virtual time.

import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { expect, test } from 'vitest'
import { gapsOf, inVirtualTime } from '../../support/virtual-time'
import { FakePool } from './fake-pool'

const deadline = { deadlineMs: 1000 }
const listener = { message() {}, gap() {}, connected() {} }
const writes = [{ key: 'x', revision: '0', value: Uint8Array.of(1) }]

test.each(['up', 'down', 'silent'] as const)(
  'closing leaves no timer, connection or listener when the server is %s',
  inVirtualTime(async ({ pass, pending }, state) => {
    const pool = new FakePool()
    const [strong, relay] = [postgresStrong(pool), postgresRelay(pool)]
    await strong.watch(['x'], () => {})
    await relay.follow('x', undefined, listener)
    await strong.update?.(['x'], () => writes, deadline)
    pool.state = state
    for (const client of [...pool.listening]) client.emit('end')
    await pass(900)
    await Promise.all([strong.close(), relay.close()])
    await pass(0)
    expect([pending(), pool.taken.size, pool.listenerCount('error')]).toEqual([[], 0, 0])
  }),
)

test(
  'ending a subscription twice does not end a later one',
  inVirtualTime(async ({ pass, pending }) => {
    const pool = new FakePool()
    const relay = postgresRelay(pool)
    const first = await relay.follow('x', undefined, listener)
    first()
    const second = await relay.follow('x', undefined, listener)
    first()
    await pass(0)
    expect([pool.listening.size, pending()]).toEqual([1, [1000]])
    second()
    expect([pool.taken.size, pending()]).toEqual([0, []])
  }),
)

test(
  'a lost listening connection is retried less and less often, and promptly again after it was back',
  inVirtualTime(async ({ pass, now }) => {
    const pool = new FakePool()
    await postgresStrong(pool, { lookMs: 1e6 }).watch(['x'], () => {})
    for (let round = 0; round < 2; round++) {
      pool.state = 'up'
      await pass(5000)
      pool.state = 'down'
      pool.connectsMs.length = 0
      const from = now()
      for (const client of pool.listening) client.emit('end')
      await pass(17_000)
      expect(gapsOf([from, ...pool.connectsMs])).toEqual([50, 100, 200, 400, 800, 1600, 3200, 5000, 5000])
    }
  }),
)

test(
  'a listening connection stays while it answers, and is replaced when it falls silent',
  inVirtualTime(async ({ pass }) => {
    const pool = new FakePool()
    await postgresRelay(pool).follow('x', undefined, listener)
    await pass(40_000)
    expect([pool.listening.size, pool.brokenCount]).toEqual([1, 0])
    pool.state = 'silent'
    await pass(20_000)
    expect(pool.listening.size).toBe(0)
    pool.state = 'up'
    await pass(50)
    expect(pool.listening.size).toBe(1)
  }),
)

test.each([
  ['a serialization failure', 'ok', '40001', 0],
  ['a deadlock', 'ok', '40P01', 0],
  ['a missing privilege', 'failed', '42501', 0],
  ['a broken connection', 'unknown', '08006', 1],
  ['a shutdown', 'unknown', '57P01', 1],
])('a write that meets %s is %s, and the next one works', async (_, kind, code, broken) => {
  const pool = new FakePool()
  const engine = postgresStrong(pool)
  for (const write of [
    () => engine.compareAndSet(writes, deadline),
    () => engine.update!(['x'], () => writes, deadline),
  ]) {
    Object.assign(pool, { failure: { at: /INSERT/, code }, brokenCount: 0 })
    expect([(await write()).kind, (await write()).kind, pool.brokenCount, pool.taken.size]).toEqual([
      kind,
      'ok',
      broken,
      0,
    ])
  }
  expect(pool.statements).toContain('ROLLBACK')
})

test.each([
  ['the first check failed', /to_regclass/, '08006'],
  ['a table was missing', /meldkit_key/, '42P01'],
])('the tables are checked again after %s', async (_, at, code) => {
  const pool = Object.assign(new FakePool(), { failure: { at, code } })
  const engine = postgresStrong(pool)
  for (const kind of ['failed', 'ok', 'ok']) expect((await engine.read(['x'], deadline)).kind).toBe(kind)
  expect(pool.statements.filter(text => text.includes('to_regclass'))).toHaveLength(2)
})

test('engines that share a pool close independently', async () => {
  const pool = new FakePool()
  const [first, second] = [postgresStrong(pool), postgresStrong(pool)]
  await Promise.all([first.close(), first.close()])
  expect(await second.update?.(['x'], () => writes, deadline)).toMatchObject({ kind: 'ok' })
  await second.close()
  expect(await postgresStrong(pool).update?.(['x'], () => writes, deadline)).toMatchObject({ kind: 'ok' })
})

test(
  'a write that has failed while it waited for a connection is never sent',
  inVirtualTime(async ({ wait, pass }) => {
    const pool = new FakePool('full')
    const engine = postgresStrong(pool)
    const late = [engine.compareAndSet(writes, deadline), engine.update?.(['x'], () => writes, deadline)]
    expect(await wait(Promise.all(late))).toMatchObject([{ kind: 'failed' }, { kind: 'failed' }])
    pool.emit('room')
    await pass(0)
    expect([pool.statements.filter(text => text.includes('INSERT')), pool.taken.size]).toEqual([[], 0])
  }),
)

test(
  'engines on one pool share a listening connection until the last one closes',
  inVirtualTime(async ({ pass }) => {
    const pool = new FakePool()
    const [first, second, strong] = [postgresRelay(pool), postgresRelay(pool), postgresStrong(pool)]
    for (const relay of [first, second]) await relay.follow('x', undefined, listener)
    await strong.watch(['x'], () => {})
    await pass(0)
    expect(pool.taken.size).toBe(1)
    await Promise.all([first.close(), strong.close()])
    pool.statements.length = 0
    for (const client of pool.listening) client.emit('notification', { payload: '78' })
    await pass(0)
    expect(pool.statements).toEqual([expect.stringContaining('meldkit_message')])
    await second.close()
    expect(pool.taken.size).toBe(0)
  }),
)

test.each(['26000', '42P05'])('a call is retried when a pooler mixes up prepared statements: %s', async code => {
  for (const at of [/to_regclass/, /INSERT/]) {
    const engine = postgresStrong(Object.assign(new FakePool(), { failure: { at, code } }))
    expect(await engine.compareAndSet(writes, deadline)).toMatchObject({ kind: 'ok' })
  }
})

test('pg.native is refused when a write must reach standbys', async () => {
  const pool = new FakePool()
  const connect = pool.connect.bind(pool)
  pool.connect = async () => Object.assign(await connect(), { native: {} })
  const write = (synchronousCommit: 'on' | 'local') =>
    postgresStrong(pool, { synchronousCommit }).compareAndSet(writes, deadline)
  expect(await write('on')).toEqual({ kind: 'failed', reason: expect.stringContaining('pg.native') })
  expect([(await write('local')).kind, pool.taken.size]).toEqual(['ok', 0])
})

test('an invalid synchronousCommit is refused at once', () => {
  expect(() => postgresRelay(new FakePool(), { synchronousCommit: 'off' as never })).toThrow('must be local,')
})

test(
  'a relay that does not listen reads its own message without waiting for the next poll',
  inVirtualTime(async ({ pass }) => {
    const pool = new FakePool()
    const relay = postgresRelay(pool, { listen: false })
    await relay.follow('x', undefined, listener)
    await pass(0)
    pool.statements.length = 0
    await relay.publish('x', Uint8Array.of(1), deadline)
    await pass(0)
    expect([pool.statements.at(-1), pool.taken.size]).toEqual([expect.stringContaining('AS digest'), 0])
  }),
)
