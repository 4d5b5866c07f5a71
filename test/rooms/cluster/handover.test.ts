// The processes of a cluster claim rooms, hand them over and replace dead owners. These tests need no sockets.

import { failed } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { RoomServerOptions } from 'meldkit/rooms'
import { rulesOf, type Storage } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { lostWrites } from '../../../src/core/base/protocol'
import { votePrefix } from '../../../src/guarantees/strong/consensus/vote-records'
import { cluster } from '../../../src/rooms/cluster/cluster'
import * as forward from '../../../src/rooms/cluster/forward'
import { outranks, profileOf } from '../../../src/rooms/cluster/notices'
import { revisionIn } from '../../../src/rooms/records'
import type { RoomSession } from '../../../src/rooms/saved-storage'
import { planOf } from '../../../src/store/make-plan'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import { fakeClock, finish, pass, stopwatch } from '../fake-time'
import { schema } from '../schema'

const plan = planOf(schema)
const record = (key: string) => [{ key, value: Uint8Array.of(1) }]
const keysOf = ({ records }: Pick<RoomSession, 'records'>) => [...records.keys()].filter(key => key !== 'revision')

/** Starts a process that owns the room `a` with the record `x`, and a second one with these options. */
async function twoProcesses(later: RoomServerOptions = {}) {
  const [clock, engine] = [fakeClock(), memoryEngine()]
  async function start(port: number, options: RoomServerOptions = {}) {
    const relay = engine.relay()
    const faults = { dropsNotices: false }
    const errors: (Error & { code?: string })[] = []
    let session: RoomSession | undefined
    const evict = vi.fn()
    const hooks = { retire: vi.fn(async () => session?.close()), reauthorizeHere: vi.fn(), tookOver: vi.fn() }
    const listenApart = vi.fn(async () => 'ws://127.0.0.1:9')
    const process = cluster({
      ...{ options, plan, clock, ...hooks },
      reportStop: error => errors.push(error),
      engine: {
        ...relay,
        publish: (stream, ...rest) =>
          relay.publish(faults.dropsNotices && stream.includes('~') ? 'lost' : stream, ...rest),
      },
      entrance: { url: () => `ws://127.0.0.1:${port}`, listenApart },
      onError: error => void errors.push(error as Error),
    })
    await finish(process.joined)
    await pass(300)
    const find = (isForced = false) => finish(process.open('a', evict, { isForced }))
    async function own(isForced?: boolean) {
      const storage = (await find(isForced)) as Storage
      session = (await storage.open()) as RoomSession
      await expect(storage.open()).rejects.toMatchObject({ code: 'locked' })
      await pass(10)
      return session
    }
    return { ...process, ...hooks, relay, faults, errors, evict, find, own, listenApart }
  }
  const first = await start(1)
  const session = await first.own()
  await finish(session.write(record('x')))
  return { engine, start, first, session, second: await start(2, later) }
}

test('a second process forwards to the announced owner, and reads its room without claiming it', async () => {
  const { first, second } = await twoProcesses()
  const publish = vi.spyOn(second.relay, 'publish')
  expect(await second.find()).toHaveProperty('connect')
  expect(keysOf(await finish(second.read('a')))).toEqual(['x'])
  expect(await second.names!()).toEqual(['~notices', 'a'])
  expect(publish).not.toHaveBeenCalledWith('rooms/a', expect.anything(), expect.anything())
  expect([await first.joined, await second.joined]).toEqual([false, true])
  for (const hook of [first.retire, first.tookOver, second.tookOver]) expect(hook).not.toHaveBeenCalled()
})

test.each([
  ['has a newer version', { version: '2' }, 1],
  ['forces it', {}, 0],
  ['finds the owner shutting down', {}, 1],
])('the owner hands its room over at once to a process that %s', async (why, options, takeovers) => {
  const { first, second, session } = await twoProcesses(options)
  if (why.includes('shutting down')) await finish(first.beginClosing())
  await pass(10)
  const elapsed = stopwatch()
  expect(keysOf(await second.own(why === 'forces it'))).toEqual(['x'])
  expect(elapsed()).toBeLessThan(500)
  expect(first.retire.mock.calls).toEqual([['a']])
  expect(second.tookOver).toHaveBeenCalledTimes(takeovers)
  await expect(session.write(record('late'))).rejects.toMatchObject({ code: 'closed' })
  expect(await first.find()).toHaveProperty('connect')
  expect([first.errors, second.errors, first.evict.mock.calls]).toEqual([[], [], []])
})

test('a live owner that does not close its room is asked every 2 s, and keeps it', slow, async () => {
  const { first, second } = await twoProcesses()
  first.retire.mockImplementation(async () => {})
  await expect(second.find(true)).rejects.toThrow(/has not handed over "a"/)
  expect(first.retire).toHaveBeenCalledTimes(30)
})

test('a silent owner is replaced after 5 s, is notified, and can write no more', async () => {
  const { first, second, session } = await twoProcesses({ version: '2' })
  first.faults.dropsNotices = true
  first.retire.mockImplementation(async () => {})
  const elapsed = stopwatch()
  await second.own()
  expect(Math.floor(elapsed() / 500)).toBe(10)
  expect(first.evict).toHaveBeenCalledOnce()
  await expect(finish(session.write(record('late')))).rejects.toMatchObject({ code: 'locked' })
  expect(first.errors).toMatchObject([{ message: expect.stringContaining('silent for too long') }])
  expect(keysOf(await finish(second.read('a')))).toEqual(['x'])
})

test.each([
  [1, 1],
  [3, 5],
])('a new process on port %i replaces a crashed owner on port 1 after %i s', async (port, seconds) => {
  const { first, start } = await twoProcesses()
  await first.relay.close()
  const next = await start(port)
  const elapsed = stopwatch()
  expect(keysOf(await next.own())).toEqual(['x'])
  expect(Math.floor(elapsed() / 500)).toBe(2 * seconds)
  expect(next.tookOver).toHaveBeenCalledOnce()
})

test('a process that has left is dead at once, and opening its closed room is no takeover', async () => {
  const { first, second, session } = await twoProcesses()
  expect(await finish(second.isAlive(first.self))).toBe(true)
  await finish(session.close().then(first.close))
  await pass(10)
  expect(await second.isAlive(first.self)).toBe(false)
  await expect(first.reauthorize({})).rejects.toThrow(/closed/)
  await second.own()
  expect(second.tookOver).not.toHaveBeenCalled()
})

test('reauthorize reaches only the other processes, in order, also across several messages', async () => {
  const { first, second } = await twoProcesses()
  const publish = vi.spyOn(first.relay, 'publish')
  const filters = [1, 2, 3, 40_000, 4].map(length => ({ user: 'u'.repeat(length) }))
  await finish(Promise.all(filters.map(first.reauthorize)))
  await pass(10)
  expect(second.reauthorizeHere.mock.calls.flat()).toEqual(filters)
  expect(first.reauthorizeHere).not.toHaveBeenCalled()
  expect(publish).toHaveBeenCalledTimes(4)
})

test('a forwarded request is refused if it names another process, an unknown sender or a wrong signature', async () => {
  const { first, second } = await twoProcesses()
  const status = (from: string, to: string) =>
    first.screen('a', { from, to, signed: '', signature: 'x', ticket: vi.fn() })
  expect(status(second.self, 'other')).toBe(421)
  expect(status('unknown', first.self)).toBe(503)
  expect(status(second.self, first.self)).toBe(403)
})

test('while the engine is down, no process is declared dead, and a write is retried with one error', async () => {
  const { engine, first, second, session } = await twoProcesses()
  engine.cut()
  const writing = session.write(record('y'))
  await pass(1000)
  expect(second.problem()).toMatch(/cannot be reached/)
  for (const call of [() => second.isAlive(first.self), () => second.read('a'), second.names!])
    await expect(finish<unknown>(call())).rejects.toMatchObject({ code: 'failed' })
  engine.heal()
  await finish(writing)
  await pass(1000)
  expect([second.problem(), await finish(second.isAlive(first.self))]).toEqual([undefined, true])
  expect([keysOf(session), revisionIn(session.records)]).toEqual([['x', 'y'], 2])
  expect(first.errors).toMatchObject([{ code: 'failed', message: expect.stringContaining('cannot be reached') }])
})

describe('a process that forwards to an owner', () => {
  async function forwarding() {
    const all = await twoProcesses()
    const spy = vi.spyOn(forward, 'remoteRoom')
    onTestFinished(() => spy.mockRestore())
    await all.second.find()
    const [{ processes }, , owner, onLost] = spy.mock.lastCall!
    return { ...all, processes, owner, onLost }
  }

  test('is accepted only for the rooms of that owner, until it shuts down', async () => {
    const { first, second, processes, owner } = await forwarding()
    const request = { from: second.self, to: first.self, signed: 'x', signature: processes.sign(owner, 'x') }
    const status = (room: string) => first.screen(room, { ...request, ticket: vi.fn() })
    expect([status('a'), status('b')]).toEqual([undefined, 409])
    await finish(first.beginClosing())
    expect(status('a')).toBe(409)
  })

  test('is refused for a room that the owner has closed, or has failed to claim', async () => {
    const { first, second, session, processes, owner } = await forwarding()
    const request = { from: second.self, to: first.self, signed: 'x', signature: processes.sign(owner, 'x') }
    await finish(session.close())
    expect(first.screen('a', { ...request, ticket: vi.fn() })).toBe(409)
    vi.spyOn(first.relay, 'publish').mockResolvedValue(failed('down'))
    await expect(first.find()).rejects.toThrow(errorNaming('failed', 'down'))
    expect(first.screen('a', { ...request, ticket: vi.fn() })).toBe(409)
  })

  test.each([
    [false, false, 0],
    [true, false, 1],
    [true, true, 0],
  ])(
    'takes the room after a failure (unreachable: %s, shutting down: %s)',
    async (isUnreachable, isClosing, errors) => {
      const { first, second, onLost } = await forwarding()
      first.retire.mockImplementationOnce(async () => {})
      if (isClosing) await finish(first.beginClosing())
      onLost(isUnreachable)
      expect(keysOf(await second.own())).toEqual(['x'])
      expect(first.errors).toMatchObject(Array(errors).fill({ message: expect.stringContaining('ws://127.0.0.1:1') }))
      expect(first.retire).toHaveBeenCalledTimes(2)
    },
  )

  test.each([
    [true, 1],
    [false, 5],
  ])('replaces a crashed owner sooner if its port is unreachable: %s', async (isUnreachable, seconds) => {
    const { first, second, onLost } = await forwarding()
    await first.relay.close()
    onLost(isUnreachable)
    const elapsed = stopwatch()
    await second.own()
    expect(Math.floor(elapsed() / 500)).toBe(2 * seconds)
  })

  test.each([
    ['ws://127.0.0.1:1', false, 'ws://127.0.0.1:9'],
    ['ws://127.0.0.1:1', true, 'ws://127.0.0.1:1'],
    ['ws://127.0.0.1:5', false, 'ws://127.0.0.1:1'],
  ])('finds another process at %s (a new port fails: %s), and then uses %s', async (shared, fails, address) => {
    const { first, second, processes, owner } = await forwarding()
    if (fails) first.listenApart.mockRejectedValue('no port')
    expect(await finish(processes.answers(owner, 2, shared))).toBe(true)
    expect([owner.address, first.errors, second.listenApart.mock.calls]).toEqual([
      address,
      fails ? ['no port'] : [],
      [],
    ])
  })
})

test('of two processes that claim a free room at once, one gets it and the other forwards', async () => {
  const { first, second } = await twoProcesses()
  const found = await finish(Promise.all([first, second].map(({ open }) => open('b', () => {}, {}))))
  expect(found.map(each => 'connect' in each).sort()).toEqual([false, true])
  for (const hook of [first.retire, second.retire, first.tookOver, second.tookOver]) expect(hook).not.toHaveBeenCalled()
})

test('a process that starts later learns the owner from notices, and makes no claim', async () => {
  const { start } = await twoProcesses()
  const third = await start(3)
  const publish = vi.spyOn(third.relay, 'publish')
  expect(await third.find()).toHaveProperty('connect')
  expect(publish.mock.calls.filter(([stream]) => stream === 'rooms/a')).toEqual([])
})

test('a process that has run for long replaces an owner that it has never seen after 1 s', async () => {
  const { first, start } = await twoProcesses()
  await first.relay.close()
  const next = await start(3)
  await pass(6000)
  const elapsed = stopwatch()
  await next.own()
  expect(Math.floor(elapsed() / 500)).toBe(2)
})

test('an idle owner is notified when it is replaced, and leaves the room to the new one', async () => {
  const { first, second } = await twoProcesses({ version: '2' })
  await pass(6000)
  first.faults.dropsNotices = true
  first.retire.mockImplementation(async () => {})
  await second.own()
  expect([first.evict.mock.calls.length, first.errors.length, second.evict.mock.calls]).toEqual([1, 1, []])
})

test('replacing the records of a room takes it from its owner, and is no takeover', async () => {
  const { first, second } = await twoProcesses()
  await finish(second.replace('a', () => new Map([['y', Uint8Array.of(1)]])))
  expect([keysOf(await finish(first.read('a'))), second.tookOver.mock.calls]).toEqual([['y'], []])
})

test('a process whose engine is down closes at once, and closes the engine', async () => {
  const { engine, second } = await twoProcesses()
  engine.cut()
  await pass(10)
  const elapsed = stopwatch()
  await finish(second.beginClosing().then(second.close))
  engine.heal()
  expect(elapsed()).toBe(0)
  expect(await finish(second.relay.loadSnapshot('a', { deadlineMs: 100 }))).toMatchObject({ kind: 'failed' })
})

describe('after the engine has lost its data', () => {
  test.each([0, 6000])('the owner writes back a room that was idle for %i ms', async idleMs => {
    const { engine, first, second, session } = await twoProcesses()
    await pass(idleMs)
    engine.lose()
    await pass(6000)
    expect(keysOf(await finish(second.read('a')))).toEqual(['x'])
    expect(first.errors.at(-1)).toMatchObject({ code: 'damaged' })
    expect(second.reauthorizeHere.mock.calls).toEqual([[{}]])
    await finish(session.write(record('y')))
    expect(keysOf(session)).toEqual(['x', 'y'])
    expect(await second.find()).toHaveProperty('connect')
  })

  test.each([true, false])('a closed room is marked as damaged only if it had strong data: %s', async isStrong => {
    const { engine, second, session } = await twoProcesses()
    if (isStrong) await finish(session.write(record(`${votePrefix}stock`)))
    await finish(session.close())
    await pass(10)
    engine.lose()
    await pass(100)
    expect(keysOf(await second.own())).toEqual(isStrong ? [lostWrites] : [])
    expect(second.errors).toMatchObject(isStrong ? [{ code: 'damaged' }] : [])
  })
})

describe('of two processes', () => {
  const rules = rulesOf(schema, { cart: () => true })
  const hook = () => true
  const feeds = { sql: { fields: [], position: () => undefined, apply() {} } }
  test.each<[string, RoomServerOptions, RoomServerOptions, string]>([
    ['the same code', { rules }, { rules }, 'neither'],
    ['other versions', { version: '2' }, { version: '1' }, 'later'],
    ['other rules', { rules }, { rules: rulesOf(schema, { cart: () => 'No' }) }, 'later'],
    ['rules, and only hooks', { rules }, { authorize: hook }, 'earlier'],
    ['authorize, and nothing', { authorize: hook }, {}, 'earlier'],
    ['onOpen, and nothing', { onOpen: hook }, {}, 'earlier'],
    ['onChange, and nothing', { onChange: hook }, {}, 'earlier'],
    ['a feed, and nothing', { feeds }, {}, 'earlier'],
  ])('with %s, at most one takes rooms over', (_, earlier, later, winner) => {
    const [a, b] = [profileOf(earlier, plan, 1, ''), profileOf(later, plan, 2, '')]
    expect([outranks(a, b), outranks(b, a)]).toEqual([winner === 'earlier', winner === 'later'])
  })

  test('that started at the same time, neither takes rooms over', () => {
    expect(outranks(profileOf({ version: '1' }, plan, 1, ''), profileOf({}, plan, 1, ''))).toBe(false)
  })
})
