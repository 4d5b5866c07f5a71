// How the PostgreSQL engines act on the rows that they receive. postgres.test.ts runs the SQL itself.

import { EventEmitter } from 'node:events'
import { ok } from 'meldkit'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { expect, test, vi } from 'vitest'
import type { EngineEntry } from '../../../src/runtime/engine-adapter'
import { inVirtualTime } from '../../support/virtual-time'
import { deadline, entry, outcome, recorder } from './support'

type Reply = (values: unknown[], client: EventEmitter) => object[] | Promise<object[]>

/** A pool that answers each statement by the first word of its name or text, and logs those words. */
function poolWith(replies: Record<string, Reply>) {
  const log: string[] = []
  const all: typeof replies = { is: () => [{ there: true }], ...replies }
  async function connect() {
    const client = new EventEmitter()
    async function query({ name, text, values = [] }: { name?: string; text: string; values?: unknown[] }) {
      const word = name?.split('_')[1] ?? text.split(' ')[0]!
      if (word !== 'is') log.push(word)
      return { rows: (await all[word]?.(values, client)) ?? [] }
    }
    return Object.assign(client, { query, release() {} })
  }
  return Object.assign(new EventEmitter(), { connect, log })
}

const row = (revision: number, byte: number) => ({ ...entry(revision, byte), key: Buffer.from('x') })
const oneRow = () => [{}]
const byte = Uint8Array.of(7)
const increment = (found: readonly EngineEntry[]) => [
  { ...found[0]!, value: Uint8Array.of((found[0]?.value?.[0] ?? 0) + 1) },
]

test('missing tables are created once under a lock, and a standby is refused', async () => {
  const pool = poolWith({ is: () => [{ there: false }], find: () => [row(2, 7)] })
  expect(await postgresStrong(pool).read(['y', 'x'], deadline)).toEqual(ok([entry(0, undefined, 'y'), entry(2, 7)]))
  expect(pool.log.join(' ')).toBe('BEGIN lock table table table table COMMIT find')
  for (const word of ['is', 'find'])
    expect(await postgresStrong(poolWith({ [word]: () => [{ follows: true }] })).read(['x'], deadline)).toEqual(
      outcome('failed', 'standby'),
    )
})

test('several keys are written in order in one transaction, which a changed revision rolls back', async () => {
  const pool = poolWith({ create: oneRow, replace: values => (values[4] === '3' ? [{}] : []) })
  const { compareAndSet, isTransactional } = postgresStrong(pool)
  expect(await compareAndSet([entry(3, 7, 'y'), entry(0, 8)], deadline)).toEqual(
    ok({ kind: 'swapped', entries: [entry(4, 7, 'y'), entry(1, 8)] }),
  )
  for (const writes of [[entry(0, 8), entry(2, 7, 'y')], [entry(2, 7)]])
    expect(await compareAndSet(writes, deadline)).toEqual(ok({ kind: 'changed' }))
  expect([isTransactional, pool.log.join(' ')]).toEqual([
    true,
    'BEGIN create replace COMMIT BEGIN create replace ROLLBACK replace',
  ])
})

test(
  'queued updates share one write, and each has its own result',
  inVirtualTime(async ({ wait }) => {
    const replace = vi.fn<Reply>(oneRow)
    const { update } = postgresStrong(poolWith({ lock: () => [row(1, 5)], replace }))
    const refuse = () => {
      throw new Error('sold out')
    }
    const results = await wait(
      Promise.all([() => undefined, increment, refuse, increment].map(make => update!(['x'], make, deadline))),
    )
    expect(results).toEqual([ok([entry(1, 5)]), ok([entry(2, 6)]), outcome('failed', 'sold out'), ok([entry(3, 7)])])
    expect(replace.mock.calls.map(([values]) => values.slice(1))).toEqual([[byte, '78', '3', '1']])
    expect(await wait(update!(['x'], increment, deadline))).toMatchObject({ kind: 'ok' })
  }),
)

test('an update is repeated if another client has just created its key', async () => {
  const lock = vi.fn<Reply>(() => [row(1, 5)]).mockReturnValueOnce([])
  expect(await postgresStrong(poolWith({ lock, replace: oneRow })).update!(['x'], increment, deadline)).toEqual(
    ok([entry(2, 6)]),
  )
})

test(
  'at its deadline, a sent update is unknown, and a queued one fails and is never sent',
  inVirtualTime(async ({ wait, pass }) => {
    const pool = poolWith({ create: () => new Promise(() => {}) })
    const { update } = postgresStrong(pool)
    const results = await wait(Promise.all([100, 50].map(deadlineMs => update!(['x'], increment, { deadlineMs }))))
    await pass(100)
    expect([results.map(({ kind }) => kind), pool.log]).toEqual([
      ['unknown', 'failed'],
      ['BEGIN', 'lock', 'create'],
    ])
  }),
)

test.each([
  ['create', 'x'],
  ['COMMIT', 'xy'],
])('a write is unknown if standbys do not confirm its %s', async (word, keys) => {
  const warn: Reply = (_, client) => {
    client.emit('notice', { routine: 'SyncRepWaitForLSN' })
    return [{}]
  }
  const engine = postgresStrong(poolWith({ create: oneRow, [word]: warn }))
  expect(
    await engine.compareAndSet(
      [...keys].map(key => entry(0, 1, key)),
      deadline,
    ),
  ).toEqual(outcome('unknown', 'standbys'))
})

test(
  'a copy is read from a standby that has caught up, or fails at the deadline',
  inVirtualTime(async ({ wait, now }) => {
    const standby = (at: string) =>
      poolWith({
        replayed: ([since]) => [{ at, has: at >= `${since}` }],
        find: () => [{ ...row(1, 7), follows: true }],
      })
    const primary = poolWith({ written: () => [{ at: '0/3' }] })
    const { position, read } = postgresStrong(primary, { copies: [standby('0/1'), standby('0/2')] }).copies!
    expect([await position(deadline), postgresStrong(primary).copies]).toEqual([ok('0/3'), undefined])
    expect(await wait(read(['x'], ['0/2'], deadline))).toEqual(ok({ entries: [entry(1, 7)], position: '0/2' }))
    expect([await wait(read(['x'], ['0/3'], { deadlineMs: 100 })), now()]).toEqual([
      outcome('failed', 'No standby'),
      102,
    ])
  }),
)

test(
  'a watch reads after a notification for its key, and otherwise every second',
  inVirtualTime(async ({ pass }) => {
    let revision = 1
    const [LISTEN, changed] = [vi.fn<Reply>(oneRow), vi.fn()]
    await postgresStrong(poolWith({ LISTEN, find: () => [row(revision, 7)] })).watch(['x'], changed)
    for (const key of 'yxy') {
      await pass(1)
      revision++
      LISTEN.mock.lastCall?.[1].emit('notification', { payload: Buffer.from(key).toString('hex') })
    }
    await pass(1000)
    expect(changed.mock.calls.flat()).toEqual([entry(3, 7), entry(4, 7)])
  }),
)

test.each([
  ['is unchanged', {}, []],
  ['was trimmed up to its position', { dropped: '1', known: null }, []],
  ['was trimmed beyond its position', { dropped: '2', last: '2', known: null }, ['gap']],
  ['has lost its tail', { last: '0', known: null }, ['gap']],
  ['has another message at its position', { known: 'other' }, ['gap']],
])(
  'a follower whose stream %s',
  inVirtualTime(async ({ pass }, _, change, events) => {
    const next: Reply = ([, after]) => [
      {
        dropped: '0',
        last: '1',
        ...(after === '0' ? { position: '1', message: byte, digest: 'a' } : { position: null, known: 'a', ...change }),
      },
    ]
    const follower = recorder()
    await postgresRelay(poolWith({ next }), { listen: false }).follow('s', undefined, follower)
    // The stream changes after the first read, so the next poll finds that.
    for (const ms of [1001, 2000]) {
      await pass(ms)
      expect(follower.events).toEqual(['up', 7, ...events])
    }
  }),
)

test('a snapshot is saved only if its stream reaches it', async () => {
  const relay = postgresRelay(
    poolWith({ save: ([, upTo]) => (upTo === '1' ? [{}] : []), load: () => [{ up_to: '1', snapshot: byte }] }),
  )
  expect(await relay.saveSnapshot('s', { bytes: byte, upTo: '1' }, deadline)).toEqual(ok(undefined))
  expect(await relay.saveSnapshot('s', { bytes: byte, upTo: '2' }, deadline)).toEqual(outcome('failed', 'has lost'))
  expect(await relay.loadSnapshot('s', deadline)).toEqual(ok({ bytes: byte, upTo: '1' }))
})

test('the check warns of unsafe settings, and fails only for lasting problems', async () => {
  const check = (settings: Reply, options = {}) =>
    postgresRelay(poolWith({ settings }), options).inspector!.check(deadline)
  expect(await check(() => [{ fsync: 'on', commit: 'off' }])).toEqual(
    ok([expect.stringContaining('synchronous_commit')]),
  )
  expect(await check(() => [{ fsync: 'off', commit: 'off' }], { synchronousCommit: 'on' })).toEqual(
    ok([expect.stringContaining('fsync')]),
  )
  expect(await check(() => [{ follows: true }])).toEqual(outcome('failed', 'standby'))
  expect(await check(() => Promise.reject(new Error('reset')))).toEqual(outcome('unknown', 'reset'))
})

test.each([
  [{ connect() {}, on() {}, connectionParameters: {} }, 'got a pg.Client'],
  [() => {}, 'postgres.js'],
  [{ connect() {} }, 'expected a pg.Pool'],
  [{ transaction() {} }, 'expected a pg.Pool'],
  [null, 'expected a pg.Pool'],
])('another driver is refused (%#)', (driver, cause) => {
  expect(() => postgresRelay(driver as never)).toThrow(cause)
})

test(
  'PGlite gets serializable transactions, and is listened to only during a watch',
  inVirtualTime(async ({ pass }) => {
    const [query, unlisten] = [
      vi.fn(async (_: string) => ({ rows: [{ there: true, key: null }] })),
      vi.fn(async () => {}),
    ]
    const engine = postgresStrong({ query, transaction: work => work({ query }), listen: async () => unlisten })
    await engine.compareAndSet([entry(0, 1), entry(0, 1, 'y')], deadline)
    expect(query).toHaveBeenCalledWith('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE')
    const end = await engine.watch(['x'], () => {})
    await pass(1)
    expect(unlisten).not.toHaveBeenCalled()
    end()
    expect(unlisten).toHaveBeenCalledOnce()
  }),
)
