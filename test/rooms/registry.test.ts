// A server opens each room once, closes it when it is idle and saved, and wakes it for unfinished work.

import { describe, expect, test, vi } from 'vitest'
import { type DueHost, dueRooms } from '../../src/rooms/due'
import { registry } from '../../src/rooms/registry'
import { lanes, signal } from '../../src/rooms/scheduling'
import { fakeClock, pass } from './fake-time'

/** Returns a registry with an idle time of 100 ms, whose rooms log their calls. */
function logged() {
  const [clock, log] = [fakeClock(), [] as string[]]
  const step = (name: string) => vi.fn(async (): Promise<void> => void log.push(name))
  const room = {
    ...{
      save: vi.fn(async () => log.push('save') > 0),
      settle: step('settle'),
      drain: step('drain'),
      close: step('close'),
    },
    ...{ opened: {} as object | undefined, identity: 'a' as string | undefined, isGone: () => false },
    ...{ feeds: { isBehind: vi.fn(() => false) }, followUps: { registered: async () => true } },
  }
  const open = vi.fn(async (_: string) => room)
  return { clock, log, room, open, rooms: registry({ clock, idleMs: 100, open }) }
}

describe('a room', () => {
  test('is opened once, and closes one idle time after its last user', async () => {
    const { rooms, log, open } = logged()
    const both = Promise.all([rooms.hold('a'), rooms.hold('a')])
    expect(rooms.all()).toEqual([])
    for (const held of await both) {
      held.release()
      await pass(99)
    }
    expect([log, rooms.all().length, open.mock.calls.length]).toEqual([[], 1, 1])
    await pass(1)
    expect([log, rooms.all()]).toEqual([['save', 'settle', 'close'], []])
  })

  test('that cannot be saved stays open, and retries after a second even if memory is short', async () => {
    const { rooms, log, room } = logged()
    room.save.mockResolvedValueOnce(false)
    ;(await rooms.hold('a')).release()
    for (const ms of [0, 999]) {
      rooms.closeUnused()
      await pass(ms)
    }
    expect(log).toEqual([])
    await pass(1)
    expect(log).toEqual(['save', 'settle', 'close'])
  })

  test('stays open for a user who arrives during its last save', async () => {
    const { rooms, room } = logged()
    const saved = signal<boolean>()
    room.save.mockReturnValueOnce(saved.promise)
    ;(await rooms.hold('a')).release(true)
    await pass()
    const held = await rooms.hold('a')
    saved.resolve(true)
    rooms.closeUnused()
    await pass(1000)
    expect([room.save.mock.calls.length, room.close.mock.calls.length]).toEqual([1, 0])
    await held.evict()
    held.release()
    expect(vi.getTimerCount()).toBe(0)
  })

  test.each(['closing', 'exclusive work'])('opens again only after its %s has ended', async what => {
    const { rooms, room, open } = logged()
    const done = signal()
    await rooms.hold('a')
    if (what === 'closing') room.close.mockReturnValueOnce(done.promise)
    void (what === 'closing' ? rooms.retire('a') : rooms.alone('a', () => done.promise))
    await pass()
    const [next, read] = [rooms.hold('a'), vi.fn(async () => {})]
    void rooms.reading('a', read)
    await pass()
    expect([open.mock.calls.length, read.mock.calls.length]).toEqual([1, 0])
    done.resolve()
    await next
    expect(open).toHaveBeenCalledTimes(2)
  })

  test('that failed to open is opened by the next user, and drained when the server closes', async () => {
    const { rooms, log, open, room } = logged()
    open.mockRejectedValueOnce(new Error('down'))
    await expect(rooms.hold('a')).rejects.toThrow('down')
    expect(await rooms.reading('a', async found => found)).toBeUndefined()
    ;(await rooms.hold('a')).release()
    expect(await rooms.reading('a', async found => found)).toBe(room)
    await rooms.close()
    expect([log, vi.getTimerCount()]).toEqual([['drain', 'close'], 0])
    await expect(rooms.hold('a')).rejects.toMatchObject({ code: 'closed' })
    await expect(rooms.alone('a', async () => {})).rejects.toMatchObject({ code: 'closed' })
  })
})

describe('the list of rooms with unfinished work', () => {
  /** An entry is a room, a process, a number, and for follow-ups a time. */
  function listing(stored: string[], does: DueHost['does'] = { feeds: true, 'follow-ups': true }) {
    const [all, names, onError] = [logged(), new Set(stored), vi.fn()]
    const entries = {
      all: async () => [...names],
      add: vi.fn(async (name: string) => void names.add(name)),
      remove: async (name: string) => void names.delete(name),
      async close() {},
    }
    const isAlive = async (id: string) => (id === 'unknown' ? Promise.reject(new Error('down')) : id !== 'dead')
    const processes = { self: 'self', isAlive }
    const due = dueRooms({
      entries,
      does,
      processes,
      onError,
      clock: all.clock,
      lanes: lanes(),
      registry: all.rooms as never,
    })
    return { ...all, due, names, entries, onError, woken: () => all.open.mock.calls.map(([name]) => name).sort() }
  }

  test('wakes abandoned rooms at once, and scheduled ones at their time', async () => {
    const { due, names, woken, rooms } = listing(['a dead 1', 'b live 1', 'c unknown 1', 'd self 9', 'e - 0 500'])
    await due.register('open', 'feeds').saved
    due.start()
    await pass(50)
    expect(rooms.all()).toEqual([])
    await pass(449)
    expect(woken()).toEqual(['a', 'd'])
    await pass(1)
    expect([...names]).toEqual(['b live 1', 'c unknown 1', 'open self 1'])
  })

  test.each([true, false])('skips the work that this process cannot do (feeds: %s)', async feeds => {
    const { due, woken } = listing(['feed dead 1', 'call dead 2 0'], { feeds, 'follow-ups': !feeds })
    due.start()
    await pass()
    expect(woken()).toEqual([feeds ? 'feed' : 'call'])
  })

  test('retries every 10 s while a room does not open or its feed is behind', async () => {
    const { due, names, room, open, onError } = listing(['a dead 1'])
    open.mockRejectedValueOnce('down')
    room.feeds.isBehind.mockReturnValueOnce(true)
    due.start()
    await pass(19_999)
    expect([names.size, due.waiting(), onError.mock.calls]).toEqual([1, 1, [['down', 'a']]])
    await pass(1)
    expect([names.size, due.waiting()]).toEqual([0, 0])
    due.stop()
    await pass(10_000)
    expect(vi.getTimerCount()).toBe(0)
  })

  test('counts a deleted room as done, but not one that lacks memory or is in another process', async () => {
    const { due, room } = listing([])
    Object.assign(room, { opened: undefined, isDeleted: true })
    expect(await due.wake('a')).toBe(true)
    Object.assign(room, { isDeleted: false, lacksMemory: true })
    expect(await due.wake('a')).toBe(false)
    room.identity = undefined
    expect(await due.wake('a')).toBe(false)
  })

  test('retries a failed registration, and wakes the room if it closed while it was behind', async () => {
    const { due, names, entries, onError, woken } = listing([])
    entries.add.mockRejectedValueOnce('down')
    due.register('a', 'feeds').end(true)
    await pass(999)
    expect([names.size, onError.mock.calls]).toEqual([0, [['down', 'a']]])
    await pass(1)
    due.start()
    await pass()
    expect(woken()).toEqual(['a'])
  })

  test('stops retrying a registration once the server has closed, and does not report that', async () => {
    const { due, entries, onError } = listing([])
    const saved = vi.fn()
    entries.add.mockRejectedValue(Object.assign(new Error('This room server is closed.'), { code: 'closed' }))
    due.stop()
    void due.register('a', 'feeds').saved.then(saved)
    await pass(1500)
    expect(saved).not.toHaveBeenCalled()
    due.close()
    await pass()
    expect([saved.mock.calls.length, onError.mock.calls]).toEqual([1, []])
  })

  test.each([true, false])('keeps the entry of a follow-up until its room has registered itself: %s', async isDone => {
    const { due, names, room, clock } = listing(['a dead 1 0'])
    Object.assign(room, { followUps: isDone ? { registered: async () => true } : undefined })
    due.start()
    await pass()
    expect([names.size, due.waiting(), clock.holding()]).toEqual([isDone ? 0 : 1, 0, 0])
  })

  test('opens no room and reports no error once it has stopped', async () => {
    const { due, woken, open, onError } = listing(Array.from({ length: 20 }, (_, i) => `room${i} dead 1`))
    open.mockImplementation(() => new Promise((_, reject) => setTimeout(reject, 10, 'closed')))
    due.start()
    await pass()
    const started = woken()
    due.stop()
    await pass(100)
    expect([started.length > 1, started.length < 20, woken(), onError.mock.calls]).toEqual([true, true, started, []])
  })

  test('reports a list that cannot be read, and scans it again later', async () => {
    const { due, entries, onError, woken } = listing(['a dead 1'])
    vi.spyOn(entries, 'all').mockRejectedValueOnce('down')
    due.start()
    await pass(9999)
    expect([onError.mock.calls, woken()]).toEqual([[['down']], []])
    await pass(1)
    expect(woken()).toEqual(['a'])
  })

  test('does not scan for a room that closes without work, or with work after the next scan', async () => {
    const { due, entries, names } = listing([])
    const all = vi.spyOn(entries, 'all')
    due.start()
    await pass()
    due.register('a', 'feeds').end(false)
    due.register('b', 'follow-ups').end(false, 10_000)
    await pass(100)
    expect([all.mock.calls.length, [...names]]).toEqual([1, ['b - 0 10000']])
  })

  test('wakes a room for a follow-up that is due before the next scan', async () => {
    const { due, names, woken } = listing([])
    due.start()
    await pass()
    due.register('a', 'follow-ups').end(false, 300)
    await pass(299)
    expect([...names]).toEqual(['a - 0 300'])
    await pass(1)
    expect([woken(), names.size]).toEqual([['a'], 0])
  })
})
