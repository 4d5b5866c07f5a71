// A tab shares one store per room, closes it when it is idle, and shows its unsent changes. The rooms are fakes.

import { roomClient } from 'meldkit/rooms/client'
import { StorageError } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as opening from '../../../src/rooms/client/open-room'
import { newPool } from '../../../src/rooms/client/pool'
import { errorNaming } from '../../support/naming'
import { pass, tracked } from '../fake-time'
import { schema } from '../schema'
import { newDevice } from './device'

const address = { path: 'p', room: 'a' }
const locked = new StorageError('locked', 'Locked')

function fakeRoom() {
  const yes = () => vi.fn(() => true)
  const room = {
    ...{
      store: {},
      unsent: vi.fn(() => ({ count: 0 })),
      subscribe: vi.fn((_: () => void) => () => {}),
      probe: vi.fn(),
    },
    ...{ hasLoaded: yes(), isHolder: yes(), canClose: yes(), isSaved: yes(), isSaving: yes() },
    loadedKey: (): string | undefined => (room.hasLoaded() ? 'p:a' : undefined),
    poll: () => new Promise(resolve => setTimeout(resolve, 1000)),
    close: vi.fn(async () => {}),
  }
  const open = vi.spyOn(opening, 'openRoom').mockResolvedValue(room as never)
  onTestFinished(() => open.mockRestore())
  return { room, open, purposes: () => open.mock.calls.map(([, , , purpose]) => purpose) }
}

async function start() {
  const device = newDevice()
  const { host, tab } = await device.join()
  const changed = vi.fn()
  const pool = newPool({ ...host, options: { ...host.options, paths: {} } }, tab, changed)
  const states: string[] = []
  async function hold(role: 'user' | 'sender' = 'user') {
    const release = pool.hold(address, role, ({ kind }) => void states.push(kind))
    await pass()
    return release
  }
  return { ...device, ...fakeRoom(), tab, pool, changed, states, hold }
}

test('a room closes 30 s after its last user, or later if that would lose changes', async () => {
  const { pool, hold, room, changed, clock, purposes } = await start()
  const [first, second] = [await hold(), await hold()]
  expect([room.subscribe.mock.calls, changed.mock.calls.length]).toEqual([[[changed]], 1])
  first()
  await pass(30_000)
  second()
  await pass(20_000)
  const third = await hold()
  await pass(30_000)
  third()
  room.canClose.mockReturnValueOnce(false)
  await pass(30_000)
  third()
  await pass(29_999)
  expect([pool.has('p:a'), room.close.mock.calls, clock.holding()]).toEqual([true, [], 0])
  await pass(1)
  expect([pool.has('p:a'), pool.rooms.size, changed.mock.calls.length, purposes()]).toEqual([false, 0, 2, ['use']])
})

test.each([
  [true, false, true],
  [false, true, true],
  [false, false, false],
])("a sender's room (loaded: %s, can close: %s) closes at once: %s", async (hasLoaded, canClose, isClosed) => {
  const { pool, hold, room, purposes } = await start()
  room.hasLoaded.mockReturnValue(hasLoaded)
  room.canClose.mockReturnValue(canClose)
  ;(await hold('sender'))()
  expect([pool.has('p:a'), room.close.mock.calls.length, purposes()]).toEqual([!isClosed, Number(isClosed), ['send']])
})

test.each([
  [locked, true, ['send', 'use']],
  [locked, false, ['send']],
  [new Error('broken'), true, ['send']],
])('a sender fails with %s (a user has come: %s), and the room is opened to %j', async (error, hasUser, expected) => {
  const { pool, hold, open, states, purposes } = await start()
  open.mockImplementationOnce(async () => {
    if (hasUser) pool.read(address, 'user')
    throw error
  })
  await hold('sender')
  expect([purposes(), states]).toEqual([expected, [expected.length > 1 ? 'open' : 'failed']])
})

test.each(['at once', 'a second later'])('a failed room is opened once more by a retry or a read %s', async when => {
  const { pool, open } = await start()
  open.mockRejectedValueOnce('broken')
  pool.read(address, 'user')
  await pass(999)
  const state = pool.read(address, 'user')
  expect([state, pool.has('p:a')]).toMatchObject([{ kind: 'failed', error: 'broken' }, false])
  if (when !== 'at once') await pass(1)
  if (state.kind === 'failed') for (const _ of [1, 2]) state.retry()
  expect(pool.read(address, 'user').kind).toBe('opening')
  await pass(1)
  expect([pool.read(address, 'user').kind, open.mock.calls.length]).toEqual(['open', 2])
})

test('a listener that throws does not stop the rest, and one that was removed is not called', async () => {
  const { pool, hold, states, errors } = await start()
  const removed = vi.fn()
  pool.hold(address, 'user', () => {
    release()
    throw new Error('listener')
  })
  const release = pool.hold(address, 'user', removed)
  await hold()
  expect([states, removed.mock.calls, errors.splice(0)]).toEqual([['open'], [], [new Error('listener')]])
})

test.each([true, false])('closing all rooms ends one that is opening (it succeeds: %s), and opens none', async isOk => {
  const { pool, hold, open, room, states } = await start()
  open.mockImplementation(
    () => new Promise((resolve, reject) => setTimeout(isOk ? resolve : reject, 10, room as never)),
  )
  const release = await hold()
  const closing = tracked(pool.closeAll())
  await pass(9)
  expect(closing.state).toBe('pending')
  await pass(1)
  release()
  await hold()
  expect([closing.state, states, room.close.mock.calls.length]).toEqual(['done', ['failed'], Number(isOk)])
  expect(pool.read(address, 'user')).toMatchObject({ kind: 'failed', error: { code: 'closed' } })
  expect([open.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0])
})

test('a room is opened for counting only if it is closed', async () => {
  const { pool, hold, room, purposes } = await start()
  await pool.recount(address)
  await hold()
  await pool.recount(address)
  expect([purposes(), room.close.mock.calls.length]).toEqual([['count', 'use'], 1])
})

test('a room is discarded unless a user or another tab has it, and its sender lets go', async () => {
  const { pool, hold, states, disk, broken } = await start()
  const inUse = { kind: 'failed', reason: expect.stringContaining('p/a is in use') }
  const [release] = [await hold(), await hold('sender')]
  expect(await pool.discard(address)).toEqual(inUse)
  release()
  expect(await pool.discard(address)).toMatchObject({ kind: 'ok' })
  expect([states, pool.rooms.size, vi.getTimerCount()]).toEqual([['open', 'failed'], 0, 0])
  await disk('rooms:ann:p:a').open()
  expect(await pool.discard(address)).toEqual(inUse)
  broken.set('rooms:ann:p:a', new Error('broken'))
  expect(await pool.discard(address)).toEqual({ kind: 'failed', reason: 'broken' })
  await expect(pool.discard({ path: 'p', room: 'a/b' })).rejects.toMatchObject({ code: 'argument' })
})

test.each([
  ['is saved', 2000],
  ['is offline', 2000],
  ['is cancelled', 2000],
  ['takes too long', 5000],
])('the wait for a saving room ends when it %s', async (why, ms) => {
  const { pool, hold, room, clock } = await start()
  await hold()
  const isNow = (what: string) => why === what && Date.now() >= 2000
  room.isSaved.mockImplementation(() => isNow('is saved'))
  room.isSaving.mockImplementation(() => !isNow('is offline'))
  const waiting = tracked(pool.drained(() => isNow('is cancelled')))
  await pass(ms - 1)
  expect([waiting.state, clock.holding()]).toEqual(['pending', 0])
  await pass(1)
  expect([waiting.state, vi.getTimerCount()]).toEqual(['done', 0])
})

describe('a client', () => {
  async function newClient() {
    const device = newDevice()
    const [other, page, fake] = [await device.join(), device.page(), fakeRoom()]
    const paths = { p: { schema: { cart: schema.cart } } }
    const client = roomClient<{ p: typeof paths.p.schema }>({ ...page.options, paths } as never)
    const before = client.status()
    await pass()
    const counts = () => client.status().unsent.map(({ room, count }) => `${room}: ${count}`)
    return { ...device, ...fake, ...page, other, client, before, counts }
  }

  test('keeps its status object until that changes, and notifies once for several changes', async () => {
    const { client, before, room } = await newClient()
    const [ready, listener] = [client.status(), vi.fn()]
    expect([before, ready]).toEqual([false, true].map(isReady => ({ isReady, isSignedOut: false, unsent: [] })))
    client.subscribeStatus(listener)
    await client.p.open('a')
    await pass()
    expect(client.status()).toBe(ready)
    for (const count of [1, 2]) {
      room.unsent.mockReturnValue({ count })
      room.subscribe.mock.calls[0]![0]()
    }
    await pass()
    expect(listener.mock.calls.flat()).toMatchObject([{ unsent: [{ path: 'p', room: 'a', count: 2 }] }])
  })

  test('trusts its own count of a room that it has loaded, and otherwise the higher one', async () => {
    const { client, other, room, counts } = await newClient()
    await other.list('p:b', { count: 5, isOpen: true })
    await other.list('p:a', { count: 3, isOpen: true })
    await client.p.open('a')
    room.unsent.mockReturnValue({ count: 1 })
    expect(counts()).toEqual(['a: 1', 'b: 5'])
    room.hasLoaded.mockReturnValue(false)
    expect(counts()).toEqual(['a: 3', 'b: 5'])
  })

  test('counts the open rooms of a tab soon after that has left', async () => {
    const { other, purposes } = await newClient()
    await other.list('p:a', { count: 1, isOpen: true })
    await other.emit('hide')
    expect(purposes()).toEqual([])
    await pass(1000)
    expect(purposes()).toEqual(['count'])
  })

  test('after an eviction probes its rooms, reports the closed ones as lost, and counts them again', async () => {
    const { client, other, room, disks, errors, purposes } = await newClient()
    await client.p.open('a')
    for (const key of ['p:a', 'q:closed', 'p:open']) await other.list(key, { count: 1, isOpen: key === 'p:open' })
    disks.clear()
    await client.p.discard('b')
    await pass(1000)
    expect(errors.splice(0)).toEqual([errorNaming('failed', 'changes in q/closed may')])
    expect([room.probe.mock.calls, purposes()]).toEqual([[[true]], ['use', 'count']])
    disks.clear()
    await other.list('q:new', { count: 1, isOpen: false })
    expect(room.probe.mock.lastCall).toEqual([false])
  })

  test('that has missed a sign-out reports its unsaved rooms, and shows nothing as unsent', async () => {
    const { client, room, disks, emit, errors } = await newClient()
    await client.p.open('a')
    room.isSaved.mockReturnValue(false)
    room.unsent.mockReturnValue({ count: 1 })
    room.close.mockReturnValue(new Promise(() => {}))
    const listener = vi.fn()
    client.subscribeStatus(listener)
    await emit('hide')
    disks.clear()
    await emit('show')
    expect(errors.splice(0)).toEqual([errorNaming('failed', 'away', 'p/a')])
    expect(listener.mock.lastCall).toEqual([{ isReady: true, isSignedOut: true, unsent: [] }])
  })

  test('keeps no room whose opening has failed, and takes only strings as names', async () => {
    const { client, open } = await newClient()
    await expect(client.p.open(7 as never)).rejects.toThrow(errorNaming('argument', 'number 7'))
    open.mockRejectedValueOnce('broken')
    await expect(client.p.open('a')).rejects.toBe('broken')
    await pass(1000)
    expect(client.p.watch('a').value.kind).toBe('opening')
    await client.close()
  })

  test.each([true, false])('refuses the sign-out of another tab only while it has unsaved work: %s', async has => {
    const { client, other, room, posted, stored } = await newClient()
    await client.p.open('a')
    await other.list('p:a', { count: 0, isOpen: true })
    room.isSaved.mockReturnValue(!has)
    room.isSaving.mockReturnValue(false)
    other.tab.post({ kind: 'ask', attempt: 'x' })
    await pass()
    expect([posted.includes('refuse'), (await stored())['p:a']?.clearedFor]).toEqual([has, has ? undefined : 'x'])
  })
})
