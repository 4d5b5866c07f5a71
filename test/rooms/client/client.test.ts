// A room client shares stores, counts unsent changes, and sends them in the background.

import { roomClient } from 'meldkit/rooms/client'
import { memoryStorage } from 'meldkit/storage/memory'
import { checkToken, issueToken, open, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { socketTo } from '../support'
import { type Browser, newBrowser, type Tab } from './browser'
import { add, eventually, queue, type Schema, schema, serve } from './server'

async function offline(options?: Parameters<typeof serve>[0]) {
  const served = await serve(options)
  const browser = newBrowser(served.url)
  browser.setOnline(false)
  return { ...served, browser }
}

/** Writes one change to each room, and reloads the tab. */
async function leaveUnsent(browser: Browser, rooms: readonly string[]): Promise<void> {
  const tab = browser.tab()
  for (const room of rooms) add(await tab.client.events.open(room), room)
  tab.leave()
}

const ready = ({ client }: Tab) => eventually(() => client.status().isReady).toBe(true)

describe('stores', () => {
  test('are shared, and close 30 s after their last user', async () => {
    const browser = newBrowser((await serve()).url)
    const { events } = browser.tab().client
    const [one, two] = await Promise.all([events.open('jazz'), events.open('jazz')])
    expectTypeOf(one).toEqualTypeOf<Store<Schema>>()
    expect([one.count === two.count, browser.connections.size]).toEqual([true, 1])
    await Promise.all([one.close(), one.close()])
    browser.pass(60_000)
    await two.close()
    browser.pass(29_000)
    await (await events.open('jazz')).close()
    browser.pass(29_000)
    add(two, 'still open')
    browser.pass(1000)
    expect(() => add(two, 'late')).toThrow(/closed/)
    const again = await events.open('jazz')
    expect([again.count.value, again.status().storage.kind]).toEqual([1, 'open'])
  })

  test('of a second tab start with the data of the first', async () => {
    const { browser } = await offline()
    add(await browser.tab().client.events.open('jazz'), 'a')
    const second = await browser.tab().client.events.open('jazz')
    expect([second.status().storage.kind, second.count.value]).toEqual(['waiting', 1])
  })

  test('stay open while their changes are only in memory', async () => {
    const { browser } = await offline()
    const tab = browser.tab()
    const room = await tab.client.events.open('jazz')
    browser.disk('rooms:ann:events:jazz').failWith(new Error('full'))
    add(room, 'a')
    await eventually(() => room.status().storage.kind).toBe('failing')
    await room.close()
    browser.pass(30_000)
    add(room, 'b')
    expect(tab.unsent()).toEqual({ jazz: 2 })
  })

  test('of different users and paths never share data', async () => {
    const { browser } = await offline()
    const counts = []
    for (const [user, path] of [
      [undefined, 'a'],
      ['undefined', 'a'],
      ['a:b', 'c'],
      ['a', 'b:c'],
      ['a%3Ab', 'c'],
      ['é@#~/', 'a'],
    ]) {
      const { client } = browser.tab({ user, paths: { [path!]: { schema } } as never })
      const room = await client[path as 'events'].open('jazz')
      add(room, 'a')
      counts.push([room.count.value, room.status().storage.kind, room.status().replica.split(':')[0]])
    }
    expect(counts).toEqual(
      ['', 'undefined', 'a%3Ab', 'a', 'a%253Ab', '%C3%A9%40%23~%2F'].map(name => [1, 'open', name]),
    )
  })

  test('of all rooms and tabs connect with one token', slow, async () => {
    const secret = 'kZ3v9Qw1Lm8Xc5Tb2Ny7Hd4Rf6Gj0PsAeUi'
    const { url } = await serve({ authorize: request => checkToken(secret, request) })
    const browser = newBrowser(url)
    const credentials = vi.fn(({ replica }) => issueToken(secret, { name: replica, expiresIn: '1h' }))
    const [one, two] = [browser.tab({ credentials }), browser.tab({ credentials })]
    for (const [tab, name] of [
      [one, 'jazz'],
      [two, 'jazz'],
      [two, 'rock'],
    ] as const) {
      const room = await tab.client.events.open(name)
      await eventually(() => Object.keys(room.status().peers).some(peer => !peer.startsWith('ann:'))).toBe(true)
    }
    expect(new Set(credentials.mock.calls.map(([{ replica }]) => replica)).size).toBe(1)
    expect(credentials).toHaveBeenCalledWith({ path: 'events', room: 'rock', replica: expect.any(String) })
  })

  test('get the options of their path', async () => {
    const { browser } = await offline()
    const rules = rulesOf(schema, { count: ({ after }) => after < 1 || 'Too many' })
    const room = await browser.tab({}, { rules }).client.events.open('jazz')
    expect(() => add(room, 'a')).toThrow('Too many')
  })

  test('that fail to open are opened again by the next call', async () => {
    const { browser } = await offline()
    const opening = vi.spyOn(browser.disk('rooms:ann'), 'open').mockRejectedValue(new Error('denied'))
    const { events } = browser.tab().client
    await expect(events.open('jazz')).rejects.toThrow('denied')
    opening.mockRestore()
    expect((await events.open('jazz')).count.value).toBe(0)
  })
})

describe('unsent changes', () => {
  test('include queued calls, closed rooms and other tabs, and are sent when the network returns', slow, async () => {
    const { browser, onServer } = await offline()
    const [one, two] = [browser.tab(), browser.tab()]
    const [jazz, rock] = [await one.client.events.open('jazz'), await one.client.events.open('rock')]
    const listener = vi.fn()
    one.client.subscribeStatus(listener)
    add(jazz, 'a')
    void queue(jazz, 'b')
    void queue(rock, 'c')
    await eventually(() => listener.mock.lastCall?.[0].unsent).toEqual([
      { path: 'events', room: 'jazz', count: 2 },
      { path: 'events', room: 'rock', count: 1 },
    ])
    expect(one.client.status()).toBe(one.client.status())
    browser.pass(500)
    await eventually(two.unsent).toEqual({ jazz: 2, rock: 1 })
    await Promise.all([jazz.close(), rock.close()])
    browser.pass(30_000)
    expect(one.unsent()).toEqual({ jazz: 2, rock: 1 })

    browser.setOnline(true)
    await eventually(() => [one.unsent(), two.unsent(), browser.connections.size]).toEqual([{}, {}, 0])
    expect([await onServer('jazz'), await onServer('rock')]).toEqual([
      { count: 2, tags: ['a', 'b'] },
      { count: 1, tags: ['c'] },
    ])
  })

  test('are counted after a reload, and sent three rooms at a time', slow, async () => {
    const { browser, onServer } = await offline()
    const rooms = ['a', 'b', 'c', 'd', 'e', 'f', 'g']
    await leaveUnsent(browser, rooms)
    const add = browser.connections.add.bind(browser.connections)
    let most = 0
    browser.connections.add = each => {
      most = Math.max(most, add(each).size)
      return browser.connections
    }
    const tab = browser.tab()
    await ready(tab)
    expect(tab.unsent()).toEqual(Object.fromEntries(rooms.map(room => [room, 1])))
    await eventually(() => browser.connections.size).toBe(3)
    browser.setOnline(true)
    await eventually(tab.unsent).toEqual({})
    for (const room of rooms) expect(await onServer(room)).toEqual({ count: 1, tags: [room] })
    expect(most).toBe(3)
  })

  test('of a crashed tab are sent by another one', async () => {
    const { browser, onServer } = await offline()
    const [one, two] = [browser.tab(), browser.tab()]
    await add(await one.client.events.open('jazz'), 'a').reached('saved')
    await ready(two)
    one.crash()
    browser.setOnline(true)
    browser.pass(30_000)
    await eventually(() => onServer('jazz')).toEqual({ count: 1, tags: ['a'] })
  })

  test('are found after a crash of a tab that took the storage over', slow, async () => {
    const { browser } = await offline()
    const [one, two] = [browser.tab(), browser.tab()]
    await add(await one.client.events.open('jazz'), 'a').reached('saved')
    const room = await two.client.events.open('jazz')
    await one.client.close()
    await eventually(() => room.status().storage.kind).toBe('open')
    await add(room, 'b').reached('saved')
    two.crash()
    await eventually(browser.tab().unsent).toEqual({ jazz: 2 })
  })

  test('are found although the list of rooms is damaged', async () => {
    const { browser } = await offline()
    await leaveUnsent(browser, ['jazz'])
    for (const key of ['head', 'events:jazz']) browser.disk('rooms:ann').damage(key)
    await eventually(browser.tab().unsent).toEqual({ jazz: 1 })
  })

  test('of rooms that refuse the client stay, and do not block other rooms', slow, async () => {
    const { browser, onServer } = await offline({
      authorize: ({ room }) => room === 'z' || { refuse: 'Not yours', retry: room !== 'a' },
    })
    await leaveUnsent(browser, ['a', 'b', 'c', 'd', 'z'])
    browser.setOnline(true)
    const tab = browser.tab()
    await eventually(() => tab.client.status().unsent.map(({ refusal }) => refusal)).toEqual([
      ...Array(4).fill('Not yours'),
      undefined,
    ])
    browser.pass(5000)
    await eventually(tab.unsent).toEqual({ a: 1, b: 1, c: 1, d: 1 })
    expect((await onServer('z')).count).toBe(1)
  })

  test('of a deleted room stay until the room is discarded', slow, async () => {
    const { url, server } = await serve()
    const browser = newBrowser(url)
    const before = browser.tab()
    const room = await before.client.events.open('jazz')
    await add(room, 'a').reached('majority')
    browser.setOnline(false)
    add(room, 'b')
    expect(await before.client.events.discard('jazz')).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('in use'),
    })
    expect(await browser.tab().client.events.discard('jazz')).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('in use'),
    })
    before.leave()
    await server.delete('jazz')
    browser.setOnline(true)
    const { client } = browser.tab()
    await eventually(() => [client.status().unsent, browser.connections.size]).toEqual([
      [{ path: 'events', room: 'jazz', count: 1, refusal: 'the room was deleted' }],
      0,
    ])
    await eventually(async () => (await client.events.discard('jazz')).kind).toBe('ok')
    expect(client.status().unsent).toEqual([])
    const fresh = await client.events.open('jazz')
    expect([(await add(fresh, 'c').reached('accepted')).kind, fresh.count.value]).toEqual(['ok', 1])
  })

  test('that are rejected in the background are reported with their room', async () => {
    const { browser } = await offline({ authorize: () => ({ write: ['tags'] }) })
    await leaveUnsent(browser, ['jazz'])
    browser.setOnline(true)
    const onRejected = vi.fn()
    const tab = browser.tab({ onRejected })
    await eventually(() => onRejected.mock.calls.map(([, address]) => address)).toEqual([
      { path: 'events', room: 'jazz' },
    ])
    await eventually(tab.unsent).toEqual({})
  })
})

test('a closed client leaves no timer, listener, lock or connection', async () => {
  const { browser } = await offline()
  await leaveUnsent(browser, ['rock'])
  browser.timers.clear()
  const { client, listeners } = browser.tab()
  add(await client.events.open('jazz'), 'a')
  await client.close()
  await eventually(() => browser.leftovers().filter(name => !/^rooms:ann(:events:\w+)?$/.test(name))).toEqual([])
  expect([listeners.size, browser.timers.size]).toEqual([0, 0])
  await expect(client.events.open('jazz')).rejects.toThrow('This client is closed')
})

test.each(['throws', 'rejects'])(
  'a credentials function that %s is logged, and is no uncaught error',
  slow,
  async how => {
    const { url } = await serve()
    const [reportError, warn] = [vi.fn(), vi.spyOn(console, 'warn').mockImplementation(() => {})]
    vi.stubGlobal('reportError', reportError)
    onTestFinished(() => {
      vi.unstubAllGlobals()
      warn.mockRestore()
    })
    const error = new Error('No token')
    const failOnce = () =>
      vi
        .fn<() => string | Promise<string>>(() => 'token')
        .mockImplementationOnce(() => {
          if (how === 'throws') throw error
          return Promise.reject(error)
        })
    const plain = await open(schema, { peers: [socketTo(`${url}/events/jazz`)], credentials: failOnce() })
    onTestFinished(() => plain.close())
    const tab = newBrowser(url).tab({ credentials: failOnce(), onError: undefined as never })
    for (const store of [plain, await tab.client.events.open('jazz')])
      expect((await store.synced({ deadline: '30s' })).kind).toBe('ok')
    expect([reportError.mock.calls, warn.mock.calls.filter(([logged]) => logged === error).length]).toEqual([[], 2])
  },
)

test('bad input gets an error that names the mistake', async () => {
  const valid = { url: 'ws://127.0.0.1', storage: memoryStorage, paths: { events: { schema } } }
  const mistakes: [object, RegExp][] = [
    [{ url: undefined }, /url must be an address/],
    [{ url: 'ws://127.0.0.1?token=1' }, /without a query/],
    ...['', null, 7, '\ud800', 'é'.repeat(15)].map((user): [object, RegExp] => [{ user }, /user must be an id/]),
    [{ storage: memoryStorage() }, /storage must be a function/],
    [{ credentials: 1 }, /credentials must be/],
    [{ paths: {} }, /expected paths/],
    [{ paths: { events: schema } }, /"events" has no schema/],
    [{ paths: { status: { schema } } }, /"status" is reserved/],
    [{ paths: { events: { schema, peers: [] } } }, /cannot have the option peers/],
    [{ paths: { events: { schema, rules: {} } } }, /rules must come from rulesOf/],
  ]
  for (const [mistake, message] of mistakes) expect(() => roomClient({ ...valid, ...mistake })).toThrow(message)
  const client = roomClient(valid)
  for (const room of ['a/b', '..', '', undefined as never, 7 as never])
    await expect(client.events.open(room)).rejects.toThrow(/room name/)
  await client.close()
})
