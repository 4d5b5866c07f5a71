// The supervisor with a real node, and a scripted storage, transport, page and clock.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { eventual, lwwRegister } from '../../src/index'
import type { RecordChange } from '../../src/runtime/adapter'
import { storeContexts } from '../../src/runtime/context'
import { afterTurn, type PageEvent } from '../../src/runtime/platform'
import { open } from '../../src/store/index'
import type { OpenStore } from '../../src/store/open-store'
import { fakeClock } from '../runtime/fake-clock'

async function turns() {
  for (let i = 0; i < 3; i++) await new Promise<void>(afterTurn)
}

const session = (texts: Record<string, string> = {}) => ({
  records: new Map(Object.entries(texts).map(([key, text]) => [key, new TextEncoder().encode(text)])),
  damaged: [],
  write: vi.fn(async (_: readonly RecordChange[]) => {}),
  close: vi.fn(async () => {}),
})
const lock = () => ({ cancel: vi.fn() })

/** Opens a store whose storage answers with `first`, and with empty sessions after that. */
async function started(first: object = session(), role = 'client', more: object = {}) {
  const [clock, onError, unsubscribe, disconnect] = [fakeClock(), vi.fn(), vi.fn(), vi.fn()]
  const reopen = vi.fn(async (_?: (freed: object) => void): Promise<object> => session()).mockResolvedValueOnce(first)
  const connect = vi.fn(async () => disconnect)
  const subscribe = vi.fn((_: (event: PageEvent) => void) => unsubscribe)
  const adapters = { storage: { label: 'disk', open: reopen }, peers: [{ label: 'net', role, start: connect }] }
  const options = {
    replica: 'ann',
    store: 'board',
    clock,
    onError,
    page: { subscribe },
    ...(adapters as object),
    ...more,
  }
  const store = await open({ title: eventual(lwwRegister('')) }, options)
  onTestFinished(() => store.close())
  const context = storeContexts.get(store.status) as OpenStore
  const { supervisor } = context
  const notified: string[] = []
  context.watchers.watch(() => supervisor.storage().kind).subscribe(kind => notified.push(kind))
  const onFree = reopen.mock.calls[0]?.[0]
  await turns()
  reopen.mockClear()
  connect.mockClear()
  function free(freed: object) {
    onFree?.(freed)
    return turns()
  }
  function forward(ms: number) {
    clock.forward(ms)
    return turns()
  }
  async function page(...events: PageEvent[]) {
    for (const event of events) {
      subscribe.mock.calls[0]?.[0](event)
      await turns()
    }
  }
  /** Expects one more call after exactly each delay. */
  async function expectRetries({ mock }: { mock: { calls: unknown[] } }, delays: number[]) {
    for (const ms of delays) {
      const { length } = mock.calls
      await forward(ms - 1)
      expect([mock.calls.length, clock.counts().holding]).toEqual([length, 0])
      await forward(1)
      expect(mock.calls.length).toBe(length + 1)
    }
  }
  const spies = { onError, subscribe, unsubscribe, reopen, connect, disconnect }
  return { store, supervisor, clock, notified, free, forward, page, expectRetries, ...spies }
}

const backoff = [100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 30_000]

describe('a storage that becomes free', () => {
  test('gives the store its own name and new connections', async () => {
    const { store, free, notified, connect, disconnect } = await started(lock())
    expect(store.status().replica).toMatch(/^ann~/)
    await free(session())
    expect([store.status().replica, notified]).toEqual(['ann', ['open']])
    expect(disconnect).toHaveBeenCalledOnce()
    expect(connect).toHaveBeenCalledOnce()
  })

  test('is released untouched if it is unusable, and subscribers are notified', async () => {
    const { free, notified, onError } = await started(lock())
    const other = session({ room: 'other' })
    await free(other)
    expect([notified, other.write.mock.calls]).toEqual([['failing'], []])
    expect(onError.mock.calls).toMatchObject([[{ code: 'failed' }]])
    expect(other.close).toHaveBeenCalledOnce()
  })

  test.each(['closing', 'leaving the page'])('is released untouched after %s', async how => {
    const [waiting, late] = [lock(), session()]
    const { store, free, page } = await started(waiting)
    await (how === 'closing' ? store.close() : page('hide'))
    expect(waiting.cancel).toHaveBeenCalledOnce()
    await free(late)
    expect([late.write.mock.calls, late.close.mock.calls]).toEqual([[], [[]]])
  })
})

describe('a storage that fails', () => {
  async function failing() {
    const first = session()
    const harness = await started(first)
    first.write.mockRejectedValue(new Error('full'))
    harness.supervisor.adopt('board', false)
    await turns()
    return { first, ...harness }
  }

  test('is reopened with a backoff that starts over after a success', async () => {
    const { first, supervisor, reopen, expectRetries, notified, onError } = await failing()
    expect(notified).toEqual(['failing'])
    for (const _ of backoff.slice(1)) reopen.mockRejectedValueOnce(new Error('gone'))
    await expectRetries(reopen, backoff)
    expect([notified, onError.mock.calls]).toEqual([['failing', 'open'], []])
    expect(first.close).toHaveBeenCalled()
    supervisor.failed()
    await expectRetries(reopen, [100])
  })

  test('is used again only after a trial write, which is deleted', async () => {
    const { reopen, forward, notified } = await failing()
    const [full, good] = [session(), session()]
    full.write.mockRejectedValue(new Error('full'))
    reopen.mockResolvedValueOnce(full).mockResolvedValueOnce(good)
    await forward(100)
    // The lock is kept until the next trial, so that no other tab takes the store's name.
    expect([notified, full.close.mock.calls]).toEqual([['failing'], []])
    await forward(200)
    expect(full.close).toHaveBeenCalledOnce()
    expect(good.write.mock.calls.slice(0, 2).flat(2)).toEqual([
      { key: 'trial', value: new Uint8Array(1) },
      { key: 'trial', value: undefined },
    ])
  })

  test.each([
    [5000, 1600],
    [5001, 100],
  ])('again %i ms after its recovery is reopened after %i ms the next time', async (ms, pauseMs) => {
    const { supervisor, reopen, expectRetries, forward } = await failing()
    await forward(100)
    await forward(ms)
    supervisor.instance.disk.abort(new Error('bug'))
    await expectRetries(reopen, [100])
    supervisor.failed()
    await expectRetries(reopen, [pauseMs])
  })

  test('and is then held by another tab needs a temporary name, and a trial write once it is free', async () => {
    const { store, reopen, forward, free, connect, onError, notified } = await failing()
    const full = session()
    full.write.mockRejectedValue(new Error('full'))
    reopen.mockResolvedValueOnce(lock()).mockResolvedValueOnce(lock())
    await forward(100)
    const { replica } = store.status()
    await free(full)
    expect([replica, full.close.mock.calls.length]).toEqual([expect.stringMatching(/^ann~/), 1])
    await forward(100)
    expect([store.status().replica, connect.mock.calls.length, onError.mock.calls]).toEqual([replica, 1, []])
    await free(session({ room: 'other' }))
    expect([notified.join(), onError.mock.calls.length]).toEqual(['failing,waiting,failing,waiting,failing', 1])
  })

  test('releases the session of a failed trial at once when the page is left', async () => {
    const { reopen, forward, page } = await failing()
    const full = { ...session(), closeNow: vi.fn() }
    full.write.mockRejectedValue(new Error('full'))
    reopen.mockResolvedValueOnce(full)
    await forward(100)
    await page('hide')
    expect(full.closeNow.mock.calls).toEqual([[[]]])
  })

  test('is released if the page is left during its trial', async () => {
    const { reopen, forward, page, connect, clock } = await failing()
    const late = session()
    reopen.mockReturnValueOnce(new Promise(resolve => clock.after(150, () => resolve(late), false)))
    await forward(100)
    await page('hide')
    await forward(50)
    expect([late.close.mock.calls.length, connect.mock.calls.length]).toEqual([1, 0])
  })

  test('after an exception reports that, and is released between trials on a server', async () => {
    const first = session()
    const { supervisor, reopen, forward, onError } = await started(first, 'server')
    const [error, full] = [new Error('bug'), session()]
    full.write.mockRejectedValue(new Error('full'))
    reopen.mockResolvedValueOnce(full)
    supervisor.instance.disk.abort(error)
    await forward(100)
    expect([onError.mock.calls, first.close.mock.calls.length, full.close.mock.calls.length]).toEqual([[[error]], 1, 1])
  })

  test('has only one retry pending', async () => {
    const { supervisor, reopen, expectRetries } = await failing()
    supervisor.failed()
    await expectRetries(reopen, [200])
  })

  test('is not reopened while the page is away', async () => {
    const { page, forward, reopen } = await failing()
    await page('hide')
    await forward(100)
    expect(reopen).not.toHaveBeenCalled()
  })

  test('is tried once more on closing, which leaves no timer or listener', async () => {
    const { store, supervisor, reopen, clock, subscribe, unsubscribe, first } = await failing()
    await store.close()
    supervisor.failed()
    expect([reopen.mock.calls, clock.counts().waiting]).toEqual([[[]], 0])
    expect(first.close).toHaveBeenCalledOnce()
    expect(unsubscribe).toHaveBeenCalledTimes(subscribe.mock.calls.length)
  })

  test('delays closing by ten seconds at most, and is released if it opens later', async () => {
    const { store, reopen, clock, forward } = await failing()
    const [late, closed] = [session(), vi.fn()]
    reopen.mockReturnValue(new Promise(resolve => clock.after(10_001, () => resolve(late), false)))
    void store.close().then(closed)
    await turns()
    await forward(9999)
    expect([closed.mock.calls, clock.counts().holding]).toEqual([[], 1])
    await forward(1)
    expect(closed).toHaveBeenCalled()
    await forward(1)
    expect([late.write.mock.calls, late.close.mock.calls]).toEqual([[], [[]]])
  })
})

describe('a page', () => {
  test.each<[PageEvent[], number, number]>([
    [['show'], 0, 0],
    [['freeze'], 0, 0],
    [['hide', 'online'], 1, 0],
    [['hide', 'show', 'show'], 1, 1],
    [['hide', 'freeze', 'show', 'hide'], 2, 1],
  ])('with the events %j disconnects %i times and reopens %i times', async (events, stops, starts) => {
    const first = { ...session(), closeNow: vi.fn() }
    const { page, connect, disconnect, reopen } = await started(first)
    await page(...events)
    expect([disconnect, connect, reopen].map(({ mock }) => mock.calls.length)).toEqual([stops, starts, starts])
    expect(first.closeNow).toHaveBeenCalledTimes(Math.min(stops, 1))
  })

  test('that is left releases a storage without a synchronous close, and waits for its lock on returning', async () => {
    const first = session()
    const { store, page, reopen, notified } = await started(first)
    await page('hide')
    expect(first.close).toHaveBeenCalledOnce()
    reopen.mockResolvedValueOnce(lock())
    await page('show')
    expect([store.status().replica, notified]).toEqual([expect.stringMatching(/^ann~/), ['waiting']])
  })

  test('that returns to a broken storage reconnects, reports one error, and shows the latest reason', async () => {
    const { page, reopen, forward, supervisor, onError, connect, notified } = await started()
    reopen.mockRejectedValueOnce(new Error('first')).mockRejectedValueOnce(new Error('second'))
    await page('hide', 'show')
    expect(connect).toHaveBeenCalledOnce()
    await forward(100)
    expect(supervisor.storage()).toEqual({ kind: 'failing', label: 'disk', reason: 'second' })
    await forward(200)
    expect([onError.mock.calls.join(), notified]).toEqual(['Error: first', ['failing', 'open']])
  })

  test('that returns to a broken transport reports one error, and retries until the store closes', async () => {
    const { store, page, connect, expectRetries, onError, clock } = await started()
    connect.mockRejectedValue(new Error('busy'))
    await page('hide', 'show')
    await expectRetries(connect, backoff)
    await store.close()
    expect([onError.mock.calls.join(), clock.counts().waiting]).toEqual(['Error: busy', 0])
  })
})

test.each([
  ['client', true, {}, 'board~~1'],
  ['client', false, { room: '~' }, 'board'],
  ['server', false, { room: '~' }, 'board~~1'],
  ['server', true, {}, undefined],
])('a %s that is offered a room (by a client: %s, records: %j) saves %s', async (role, isFromClient, texts, room) => {
  const disk = session(texts)
  const { supervisor } = await started(disk, role)
  supervisor.adopt('board~~1', isFromClient)
  const saved = disk.write.mock.calls.flat(2).findLast(({ key }) => key === 'room')
  expect([supervisor.room, saved && new TextDecoder().decode(saved.value)]).toEqual([room, room])
})

describe('a new instance', () => {
  const savedIn = (disk: ReturnType<typeof session>, key: string) =>
    disk.write.mock.calls.flat(2).flatMap(change => (change.key === key ? new TextDecoder().decode(change.value) : []))

  test.each([
    [{}, ['board']],
    [{ room: 'board' }, []],
  ])('saves the adopted room in a storage with %j as %j, and keeps the changes in memory', async (texts, saved) => {
    const { store, supervisor, free, forward } = await started(lock())
    const disk = session(texts)
    supervisor.adopt('board', false)
    store.title.change(title => title.set('Plan'))
    await free(disk)
    await forward(1000)
    expect([savedIn(disk, 'room'), store.title.value, store.status().data.title?.isSaved]).toEqual([
      saved,
      'Plan',
      true,
    ])
  })

  test('takes the stored room, and without the option replica the stored name', async () => {
    const first = session()
    const { store } = await started(first, 'client', { replica: undefined })
    const records = new Map(first.write.mock.calls.flat(2).map(({ key, value }) => [key, value]))
    const again = { ...session(), records: new Map([...records, ...session({ room: 'board~~1' }).records]) }
    const other = await started(lock(), 'client', { replica: undefined })
    await other.free(again)
    expect([other.store.status().replica, other.supervisor.room]).toEqual([store.status().replica, 'board~~1'])
  })

  test('whose transport cannot start releases its storage', async () => {
    const disk = session()
    const peers = [{ label: 'net', start: () => Promise.reject(new Error('busy')) }]
    await expect(started(disk, 'client', { peers })).rejects.toThrow('busy')
    expect(disk.close).toHaveBeenCalledOnce()
  })
})
