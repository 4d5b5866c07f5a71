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

test('a message notifies other processes unless it is quiet, and an oversized one is not sent', async () => {
  const append = vi.fn<Reply>(() => [{ position: 4 }])
  const relay = postgresRelay(poolWith({ append }))
  for (const isQuiet of [false, true]) expect(await relay.publish('x', byte, { ...deadline, isQuiet })).toEqual(ok('4'))
  const oversized = { length: relay.messageBytesMax + 1 } as Uint8Array
  expect(await relay.publish('x', oversized, deadline)).toEqual(outcome('failed', 'at most'))
  expect(append.mock.calls.map(([values]) => values.slice(1))).toEqual([[byte, '78'], [byte]])
})

test('the inspector reads the names and ends of streams, and a failed save keeps its outcome', async () => {
  const save = () => Promise.reject(new Error('reset'))
  const relay = postgresRelay(
    poolWith({ names: () => [{ name: Buffer.from('é') }], last: () => [{ last: '3' }], save }),
  )
  const { streams, end } = relay.inspector!
  expect([await streams('', deadline), await end('é', deadline)]).toEqual([ok(['é']), ok('3')])
  expect(await relay.loadSnapshot('s', deadline)).toEqual(ok(undefined))
  expect(await relay.saveSnapshot('s', { bytes: byte, upTo: '1' }, deadline)).toEqual(outcome('unknown', 'reset'))
})

test.each([
  ['reads on to the end of its stream', 0, ['up', 1, 2, 3, 4], 2],
  ['can stop within a batch', 1, ['up', 1], 1],
  ['can stop after a batch', 2, ['up', 1, 2], 1],
])(
  'a follower %s',
  inVirtualTime(async ({ pass, pending }, _: string, stopAt: number, events: unknown[], reads: number) => {
    const next = vi.fn<Reply>(([, after]) =>
      [1, 2]
        .map(step => Number(after) + step)
        .map(position => ({ dropped: '0', last: '4', position, message: Uint8Array.of(position) })),
    )
    const follower = recorder()
    const end = await postgresRelay(poolWith({ next }), { listen: false }).follow('s', undefined, {
      ...follower,
      message([first]) {
        follower.events.push(first)
        if (first === stopAt) end()
      },
    })
    await pass(1)
    expect([follower.events, next.mock.calls.length, pending().length]).toEqual([events, reads, stopAt ? 0 : 1])
  }),
)

test(
  'a follower reports a failed poll and waits for the next, and reports nothing once it is closed',
  inVirtualTime(async ({ pass }) => {
    const next = vi.fn<Reply>(() => new Promise(() => {})).mockRejectedValueOnce(new Error('reset'))
    next.mockReturnValueOnce([{ dropped: '0', last: '0', position: null }])
    const [relay, follower] = [postgresRelay(poolWith({ next }), { listen: false }), recorder()]
    await relay.follow('s', undefined, follower)
    await pass(1)
    expect(follower.events).toEqual(['down'])
    await pass(2000)
    await relay.close()
    await pass(1)
    expect(follower.events).toEqual(['down', 'up'])
  }),
)

test(
  'an update that times out is unknown only if it has writes, and one that expired in the queue is not run',
  inVirtualTime(async ({ wait }) => {
    const { update, close } = postgresStrong(poolWith({ COMMIT: () => new Promise(() => {}) }))
    const [expired, refuse] = [vi.fn(increment), () => expect.unreachable()]
    const first = update!(['x'], () => undefined, { deadlineMs: 50 })
    const late = update!(['x'], expired, { deadlineMs: 20 })
    const results = await wait(Promise.all([first, late, update!(['y'], refuse, { deadlineMs: 50 })]))
    expect([results.map(({ kind }) => kind), expired.mock.calls]).toEqual([['failed', 'failed', 'failed'], []])
    await close()
    expect(await update!(['x'], increment, deadline)).toEqual(outcome('failed', 'closed'))
  }),
)

test(
  'an update that expires while its row is locked is not applied with the rest of its batch',
  inVirtualTime(async ({ wait }) => {
    const lock: Reply = () => new Promise(resolve => setTimeout(resolve, 10, [row(1, 5)]))
    const { update } = postgresStrong(poolWith({ lock, replace: oneRow }))
    const results = await wait(Promise.all([100, 15, 100].map(deadlineMs => update!(['x'], increment, { deadlineMs }))))
    expect(results).toMatchObject([ok([entry(2, 6)]), { kind: 'failed' }, ok([entry(2, 6)])])
  }),
)

test(
  'reads of copies take turns among the standbys, and end when the engine closes',
  inVirtualTime(async ({ wait }) => {
    const standby = (at: string) => poolWith({ replayed: () => [{ at, has: true }] })
    const engine = postgresStrong(poolWith({}), { copies: ['0/1', '0/2'].map(standby) })
    const read = () => wait(engine.copies!.read(['x'], [], { deadlineMs: 1e9 }))
    for (const position of ['0/1', '0/2', '0/1']) expect(await read()).toMatchObject({ value: { position } })
    await engine.close()
    expect(await read()).toEqual(outcome('failed', 'closed'))
  }),
)

test.each([
  [{}, {}, true],
  [{ max: 1 }, {}, false],
  [{ max: 2 }, { listen: false }, false],
])(
  'a watch on a pool with %j and the options %j listens: %s',
  inVirtualTime(async ({ pass, pending }, poolOptions: object, options: object, isListening: boolean) => {
    let revision = 0
    const pool = Object.assign(poolWith({ find: () => [row(Math.min(++revision, 2), 7)] }), { options: poolOptions })
    const changed = vi.fn()
    const end = await postgresStrong(pool, options).watch(['x'], changed)
    await pass(1)
    end()
    expect([pool.log.includes('LISTEN'), changed.mock.calls, pending()]).toEqual([isListening, [[entry(2, 7)]], []])
  }),
)

test('writes set their commit level, and statements lose their names after a pooler has mixed them up', async () => {
  const query = vi.fn(async (_: { name?: string; text: string }) => ({ rows: [{ there: true, key: null }] }))
  const client = Object.assign(new EventEmitter(), { query, release() {} })
  const pool = Object.assign(new EventEmitter(), { connect: async () => client })
  const engine = postgresStrong(pool, { synchronousCommit: 'remote_apply' })
  const level = expect.stringContaining("'synchronous_commit', 'remote_apply'")
  await engine.compareAndSet([entry(0, 1)], deadline)
  expect(query.mock.lastCall).toMatchObject([{ name: expect.stringContaining('remote_apply'), text: level }])
  await engine.compareAndSet([entry(1, 1)], deadline)
  expect(query.mock.lastCall).toMatchObject([{ text: level }])
  for (const code of ['42501', '26000']) {
    query.mockRejectedValueOnce(Object.assign(new Error(code), { code, severity: 'ERROR' }))
    for (const _ of [1, 2]) await engine.read(['x'], deadline)
    expect(query.mock.lastCall![0].text).not.toContain('synchronous_commit')
    expect('name' in query.mock.lastCall![0]).toBe(code === '42501')
  }
  expect([client.listenerCount('error'), client.listenerCount('notice'), pool.listenerCount('error')]).toEqual([
    1, 1, 1,
  ])
})

test('another notice does not make a write unknown', async () => {
  const create: Reply = (_, client) => [{ isNoticed: client.emit('notice', { routine: 'exec_stmt_raise' }) }]
  expect(await postgresStrong(poolWith({ create })).compareAndSet([entry(0, 1)], deadline)).toMatchObject({
    kind: 'ok',
  })
})

test.each([
  [undefined, 'postgres'],
  ['shop', 'postgres shop'],
  ['Postgres eu', 'Postgres eu'],
])('the label %j is shown as %j', (label, shown) => {
  expect(postgresRelay(poolWith({}), label === undefined ? {} : { label }).label).toBe(shown)
})

test('an update writes only the keys that it changes, and a deletion as null', async () => {
  const [create, replace] = [vi.fn<Reply>(oneRow), vi.fn<Reply>(oneRow)]
  const { update } = postgresStrong(poolWith({ lock: () => [row(1, 5)], create, replace }))
  expect(await update!(['y', 'x'], () => [entry(1)], deadline)).toEqual(ok([entry(2)]))
  expect([create.mock.calls, replace.mock.calls.map(([values]) => values[1])]).toEqual([[], [null]])
})

test.each(['end', 'close'])(
  'a watch reports no further key after %s',
  inVirtualTime(async ({ pass }, how: string) => {
    let revision = 1
    const find = () => ['x', 'y'].map(key => ({ ...row(revision, 7), key: Buffer.from(key) }))
    const engine = postgresStrong(poolWith({ find }), { listen: false })
    const changed = vi.fn(() => void (how === 'end' ? end() : engine.close()))
    const end: () => void = await engine.watch(['x', 'y'], changed)
    await pass(1)
    revision++
    await pass(3000)
    expect(changed).toHaveBeenCalledOnce()
  }),
)

test('PGlite causes no warning about fsync', async () => {
  const query = async () => ({ rows: [{ there: true, fsync: 'off', commit: 'on' }] })
  const relay = postgresRelay({ query, transaction: work => work({ query }), listen: async () => async () => {} })
  expect(await relay.inspector!.check(deadline)).toEqual(ok([]))
})

test(
  'a read of copies passes on the failure of its last attempt',
  inVirtualTime(async ({ wait }) => {
    const standby = poolWith({ replayed: () => Promise.reject(new Error('reset')) })
    const { read } = postgresStrong(poolWith({}), { copies: [standby] }).copies!
    expect(await wait(read(['x'], [], { deadlineMs: 10 }))).toEqual(outcome('failed', 'reset'))
  }),
)
