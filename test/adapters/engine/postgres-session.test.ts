// How the PostgreSQL engine classifies errors, releases connections and wakes watchers.

import { expect, test, vi } from 'vitest'
import { executorOn, type Session } from '../../../src/adapters/engine/postgres-session'
import { notificationsOf, wake } from '../../../src/adapters/engine/postgres-wake'
import { sleep } from '../../../src/adapters/engine/requests'
import { inVirtualTime } from '../../support/virtual-time'
import { deadline } from './support'

function setUp() {
  const session = { query: vi.fn(), transact: vi.fn(), listen: vi.fn(), end: vi.fn() }
  const database = { connect: vi.fn(async (): Promise<Session> => session), close() {} }
  const [prepare, work] = [vi.fn(async () => {}), vi.fn(async () => {})]
  return {
    ...session,
    ...database,
    session,
    prepare,
    work,
    executor: executorOn(database, prepare),
    source: notificationsOf({}, database),
  }
}
const sqlError = (code: string) => ({ code, severity: 'ERROR' })

test.each([
  [sqlError('23505'), 'failed', 'unknown', false, 1],
  [sqlError('42501'), 'failed', 'failed', false, 1],
  [sqlError('42P01'), 'failed', 'unknown', false, 2],
  [sqlError('40001'), 'ok', 'ok', false, 1],
  [sqlError('08006'), 'unknown', 'unknown', true, 1],
  [{ code: '42501' }, 'unknown', 'unknown', true, 1],
])('after %j, a write is %s and a check is %s', async (error, written, checked, isBroken, preparations) => {
  const { executor, work, end, prepare } = setUp()
  const kinds = []
  for (const run of [executor.write, executor.check])
    kinds.push((await run(work.mockRejectedValueOnce(Object.assign(new Error('no'), error)), deadline)).kind)
  expect([kinds, end.mock.calls.flat(), prepare.mock.calls.length]).toEqual([
    [written, checked],
    [isBroken, isBroken],
    preparations,
  ])
})

test.each([
  ['connect', 'failed', false, 0],
  ['prepare', 'failed', true, 0],
  ['work', 'unknown', true, 1],
] as const)(
  'a write that times out during %s is %s, and releases its connection once',
  inVirtualTime(
    async ({ pass }, ...[stage, kind, isBroken, runs]: ['connect' | 'prepare' | 'work', string, boolean, number]) => {
      const fake = setUp()
      fake[stage].mockReturnValue(sleep(2000).then(() => fake.session) as never)
      const outcome = fake.executor.write(fake.work, deadline)
      await pass(3000)
      expect([(await outcome).kind, fake.end.mock.calls, fake.work.mock.calls.length]).toEqual([
        kind,
        [[isBroken]],
        runs,
      ])
    },
  ),
)

test('a failed preparation has written nothing, and is repeated', async () => {
  const { executor, prepare, work } = setUp()
  prepare.mockRejectedValueOnce(new Error('lost'))
  for (const kind of ['failed', 'ok']) expect(await executor.write(work, deadline)).toMatchObject({ kind })
})

test(
  'without notifications, own writes and one timer wake the watchers until the engine closes',
  inVirtualTime(async ({ pass, pending }) => {
    const [{ on, wrote, close }, woken] = [wake(undefined, 100), [] as string[]]
    const [endA] = [...'ab'].map(name => on(name, () => woken.push(name)))
    wrote('b')
    await pass(100)
    endA?.()
    await pass(100)
    close()
    on('c', () => {})
    expect([woken.join(''), pending()]).toEqual(['babb', []])
  }),
)

test(
  'a heartbeat is sent every ten seconds, and a missing reply ends the connection',
  inVirtualTime(async ({ pass, pending }) => {
    const { source, query, end } = setUp()
    await pass(5)
    const off = source.on('a', () => {})
    query.mockResolvedValueOnce([]).mockReturnValue(new Promise(() => {}))
    for (const [ms, ...counts] of [
      [9999, 0, 0],
      [1, 1, 0],
      [9999, 1, 0],
      [1, 2, 0],
      [10_000, 2, 1],
    ]) {
      await pass(ms!)
      source.check()
      expect([query.mock.calls.length, end.mock.calls.length]).toEqual(counts)
    }
    off()
    expect([end.mock.calls, pending()]).toEqual([[[true]], []])
  }),
)

test(
  'each new connection wakes the watchers and resets the backoff, and an old one cannot end it',
  inVirtualTime(async ({ pass, pending }) => {
    const [{ source, connect, session, listen }, poll] = [setUp(), vi.fn()]
    connect.mockImplementation(async () => ({ ...session }))
    source.on('a', poll)
    for (const [lost, ...timers] of [[0, 50], [0], [1, 50]]) {
      await pass(50)
      listen.mock.calls[lost!]?.[2]()
      expect(pending()).toEqual(timers)
    }
    expect(poll).toHaveBeenCalledTimes(2)
  }),
)
