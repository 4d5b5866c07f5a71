// An open room registers itself for its follow-ups, and delivers those for other rooms. Its store is a fake.

import { expect, onTestFinished, test, vi } from 'vitest'
import { champSet, emptyChamp } from '../../src/core/collections/champ'
import * as batch from '../../src/guarantees/actions/batch'
import { followUpPrefix } from '../../src/guarantees/actions/follow-ups'
import { type FollowUpsHost, roomFollowUps } from '../../src/rooms/follow-ups'
import { signal } from '../../src/rooms/scheduling'
import { fakeClock, pass, tracked } from './fake-time'

const followUp = (name: string, atMs = 0, order = 0, mode = 1) => ({ operation: `~${name}_x.0/${mode}`, atMs, order })
type FollowUp = ReturnType<typeof followUp>
const mapOf = (all: FollowUp[]) =>
  all.reduce((map, each) => champSet(map, each.operation, each), emptyChamp<string, FollowUp>())
const result = { kind: 'ok', value: undefined } as const
const one = followUp('one')

function newRoom(outgoing: FollowUp[] = [], keys: string[] = ['other']) {
  const pause = vi.spyOn(batch, 'pauseOf').mockReturnValue(undefined)
  onTestFinished(() => pause.mockRestore())
  const followUps = { outgoing: mapOf(outgoing), scheduled: undefined as object | undefined, restoredMs: 0 }
  const actions = { followUps, staged: undefined as object | undefined, waiting: new Set(), answered: new Set() }
  const newNode = () => ({ shell: { request: vi.fn() } })
  const store = { node: newNode(), storage: 'open' }
  const wait = vi.fn(async ({ check }: { check: () => unknown }) => check())
  const context = {
    ...{ clock: fakeClock(), isClosed: false, onError: vi.fn(), changed: vi.fn(), waiters: { wait } },
    supervisor: { storage: () => ({ kind: store.storage }) },
    state: () => ({ actions, voting: {} }),
    currentNode: () => store.node,
  }
  const [saved, end, done, hold] = [signal(), vi.fn(), vi.fn(), vi.fn()]
  const host = {
    deliver: vi.fn<FollowUpsHost['deliver']>(async () => ({ result, done })),
    register: vi.fn((_: string) => ({ saved: saved.promise, end })),
    isClosing: vi.fn(() => false),
  }
  const disk = { hold, session: { records: new Map(keys.map(key => [key, 0])) } }
  const room = roomFollowUps(host, 'a', disk as never, context as never)
  return {
    ...{ ...host, room, context, store, actions, followUps, pause, saved, end, done, hold, wait },
    restart: () => (store.node = newNode()),
    set(...all: FollowUp[]) {
      followUps.outgoing = mapOf(all)
      room.changed()
    },
    async isSettled() {
      await room.settle()
      return (await wait.mock.results.at(-1)!.value) !== undefined
    },
  }
}

test('follow-ups are delivered once, by time and order, and one that may have run is only looked up', () => {
  const all = [followUp('d', 1, 5), followUp('a', 2, 1), followUp('c', 2, 2, 3), followUp('b', 2, 3), followUp('e', 3)]
  const { deliver, room } = newRoom([...all].reverse())
  room.changed()
  expect(deliver.mock.calls).toEqual(all.map((each, i) => [each, i === 2 ? 'look' : 'run']))
})

test('an answer goes to the store, and is acknowledged once the follow-up has ended there', async () => {
  const { store, done, set, room, deliver } = newRoom([one])
  await pass(1000)
  expect(store.node.shell.request.mock.calls).toEqual([[{ kind: 'answered', operation: one.operation, result }]])
  expect(done).not.toHaveBeenCalled()
  set()
  room.stop()
  expect([done.mock.calls, deliver.mock.calls.length]).toEqual([[[true]], 1])
})

test('a delivery is retried with growing pauses, and the room is settled after the first attempt', async () => {
  const { deliver, done, set, context, store, isSettled } = newRoom()
  deliver.mockRejectedValueOnce('down').mockResolvedValueOnce({ result: undefined, done })
  set(one)
  await pass(749)
  expect([deliver.mock.calls.length, done.mock.calls, context.onError.mock.calls]).toEqual([2, [[false]], [['down']]])
  expect([await isSettled(), context.changed.mock.calls.length]).toEqual([true, 1])
  await pass(1)
  expect([store.node.shell.request.mock.calls.length, await isSettled(), vi.getTimerCount()]).toEqual([1, true, 0])
})

test('a closing server reports no failed delivery, and a closed store stops retrying', async () => {
  const { deliver, isClosing, set, context, room, wait } = newRoom()
  deliver.mockRejectedValue('closed')
  isClosing.mockReturnValue(true)
  set(one)
  context.isClosed = true
  await pass(1000)
  await room.settle()
  expect([deliver.mock.calls.length, context.onError.mock.calls, wait.mock.calls]).toEqual([1, [], []])
})

test.each(['before', 'after'])('a store that restarts %s the answer delivers again', async when => {
  const { restart, room, done, deliver } = newRoom([one])
  if (when === 'after') await pass()
  const node = restart()
  room.changed()
  await pass(1000)
  room.changed()
  expect([done.mock.calls, deliver.mock.calls.length, node.shell.request.mock.calls.length]).toEqual([[[false]], 2, 1])
  for (const _ of [1, 2]) room.stop()
  expect(done.mock.calls).toEqual([[false], [false]])
})

test('a room is not settled during a batch, a first delivery, or while calls wait that can run', async () => {
  const { actions, followUps, deliver, pause, isSettled, wait } = newRoom()
  expect(await isSettled()).toBe(true)
  actions.staged = {}
  expect(await isSettled()).toBe(false)
  actions.staged = undefined
  actions.waiting.add('call')
  expect(await isSettled()).toBe(false)
  pause.mockReturnValue('paused')
  expect(await isSettled()).toBe(true)
  followUps.outgoing = mapOf([one])
  expect(wait.mock.lastCall![0].check()).toBeUndefined()
  deliver.mockReturnValue(new Promise(() => {}))
  expect([await isSettled(), deliver.mock.calls.length]).toEqual([false, 1])
})

test.each([true, false])('the first write of a follow-up waits for one registration (stored: %s)', isStored => {
  const { room, register, hold, saved } = newRoom([], isStored ? ['other', `${followUpPrefix}1`] : ['other'])
  const [key, value] = [`${followUpPrefix}2`, new Uint8Array()]
  room.beforeWrite([
    { key, value: undefined },
    { key: 'other', value },
  ])
  expect([register.mock.calls.length, hold.mock.calls]).toEqual([isStored ? 1 : 0, []])
  for (const _ of [1, 2])
    room.beforeWrite([
      { key: 'other', value },
      { key, value },
    ])
  expect([register.mock.calls, hold.mock.calls]).toEqual([[['a']], [[saved.promise]]])
})

test('only an open room with follow-ups has to be registered, and none counts while the server closes', async () => {
  const { room, register, followUps, context, saved, isClosing } = newRoom()
  expect(await room.registered()).toBe(true)
  followUps.scheduled = { atMs: 500 }
  context.isClosed = true
  await room.registered()
  expect(register).not.toHaveBeenCalled()
  context.isClosed = false
  const registering = tracked(room.registered())
  await pass()
  expect(registering.state).toBe('pending')
  saved.resolve()
  isClosing.mockReturnValue(true)
  expect([await room.registered(), register.mock.calls.length]).toEqual([false, 1])
})

test.each<[string, (room: ReturnType<typeof newRoom>) => unknown, unknown[]]>([
  ['no follow-ups', () => {}, []],
  ['ended follow-ups', ({ room }) => room.beforeWrite([{ key: followUpPrefix, value: new Uint8Array() }]), [false]],
  ['a later follow-up', ({ followUps }) => (followUps.scheduled = { atMs: 1 }), [false, 1]],
  ['a due follow-up', ({ followUps }) => (followUps.scheduled = { atMs: 0 }), [true]],
  ['an undelivered follow-up', ({ set }) => set(one), [true]],
  ['an unsaved batch', ({ followUps, actions }) => (followUps.scheduled = actions.staged = { atMs: 1 }), [true]],
  [
    'a failing storage',
    ({ followUps, store }) => {
      followUps.scheduled = { atMs: 1 }
      store.storage = 'failing'
    },
    [true],
  ],
])('a room that closes with %s reports to the list if it is behind, or when to open it', (_, arrange, ended) => {
  const all = newRoom()
  arrange(all)
  all.room.stop()
  expect(all.end.mock.calls.flat().filter(each => each !== undefined)).toEqual(ended)
})
