// The order and timing in which closed rooms send their unsent changes. The rooms are fakes.

import { StorageError } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { newSender } from '../../../src/rooms/client/sender'
import { fakeClock, pass } from '../fake-time'

/** Lists rooms with unsent changes. All of them share `state`. */
function sending(names: string, isOpen = false) {
  const state = {
    count: 9,
    refusal: undefined as unknown,
    error: undefined as unknown,
    isRefusedForGood: false,
    hasLoaded: true,
  }
  const [roomListeners, pageListeners] = [new Set<() => void>(), new Set<(event: string) => void>()]
  const subscribeTo =
    <Listener>(all: Set<Listener>) =>
    (listener: Listener) => {
      all.add(listener)
      return () => all.delete(listener)
    }
  const room = {
    unsent: () => state,
    hasLoaded: () => state.hasLoaded,
    store: { status: () => state },
    subscribe: subscribeTo(roomListeners),
  }
  const [rooms, opened, onError] = [new Map<string, unknown>(), [] as string[], vi.fn()]
  const pool = {
    rooms,
    has: (key: string) => rooms.has(key),
    read: () => (state.error ? { kind: 'failed', error: state.error } : { kind: 'open' }),
    recount: vi.fn(async () => {}),
    hold({ room: name }: { room: string }) {
      opened.push(name)
      rooms.set(`events:${name}`, room)
      return () => rooms.delete(`events:${name}`)
    },
  }
  const keys = ['unknown:z', ...Array.from(names, name => `events:${name}`)]
  const tab = { isAway: false, snapshot: { rooms: new Map(keys.map(key => [key, { count: 9, isOpen }])) } }
  const host = {
    clock: fakeClock(),
    onError,
    options: { paths: { events: {} } },
    page: { subscribe: subscribeTo(pageListeners) },
  }
  const sender = newSender(host as never, tab as never, pool as never)
  return { sender, state, tab, pool, onError, roomListeners, pageListeners, opened: () => opened.join('') }
}

test.each([
  ['stalled', {}, 30_000],
  ['refused', { refusal: 'No' }, 5000],
  ['stalled after some progress', { count: 8 }, 35_000],
])('one of three rooms that are %s yields to a fourth', async (_, change, ms) => {
  const { sender, state, opened, pool } = sending('abcd')
  sender.send()
  Object.assign(state, change)
  await pass(ms - 1)
  expect(opened()).toBe('abc')
  await pass(1)
  expect([opened(), pool.rooms.size]).toEqual(['abcd', 3])
})

test('rooms that were never tried come before those that have yielded', async () => {
  const { sender, opened } = sending('abcdefg')
  sender.send()
  await pass(90_000)
  expect(opened()).toBe('abcdefgabcde')
})

test.each([
  ['has sent everything', { count: 0 }, 5000, 0],
  ['has lost its storage', { hasLoaded: false }, 5000, 0],
  ['is held by another tab', { error: new StorageError('locked', 'held') }, 5000, 0],
  ['is refused for good', { isRefusedForGood: true }, 300_000, 0],
  ['does not open', { error: new Error('broken') }, 300_000, 1],
])('a listed room that %s is retried later, or when the network returns', async (_, change, ms, errors) => {
  const { sender, state, opened, onError, roomListeners, pageListeners } = sending('a')
  Object.assign(state, change)
  sender.send()
  await pass(ms - 1)
  expect(opened()).toBe('a')
  await pass(1)
  for (const listener of pageListeners) for (const event of ['offline', 'focus', 'online']) listener(event)
  expect([opened(), onError.mock.calls.length]).toEqual(['aaa', errors])
  sender.stop()
  expect([roomListeners.size, pageListeners.size, vi.getTimerCount()]).toEqual([0, 0, 0])
})

test('rooms that are marked as open are recounted every 30 s, unless the page is hidden', async () => {
  const { sender, pool, tab } = sending('a', true)
  sender.recountSoon()
  sender.recountSoon()
  await pass(31_000)
  tab.isAway = true
  await pass(30_000)
  expect(pool.recount.mock.calls).toEqual(Array(2).fill([{ path: 'events', room: 'a' }]))
  sender.stop()
  expect(vi.getTimerCount()).toBe(0)
})
