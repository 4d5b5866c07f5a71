// Signing out never loses a change silently, and leaves nothing of the user.

import { roomClient } from 'meldkit/rooms/client'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { callsOf } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import type { Host } from '../../../src/rooms/client/host'
import { transact } from '../../../src/rooms/client/room-list'
import { slow } from '../../support/depth'
import { pause, socketTo } from '../support'
import { type Browser, newBrowser, type Tab } from './browser'
import { type actions, add, eventually, queue, schema, serve } from './server'

const ok = { kind: 'ok' }
const unsent = { kind: 'failed', reason: expect.stringMatching(/^Changes have not reached the server/) }

/** Two tabs with the room `jazz`, which the first one holds. */
async function twoTabs() {
  const served = await serve()
  const browser = newBrowser(served.url)
  const [one, two] = [browser.tab(), browser.tab()]
  const rooms = [await one.client.events.open('jazz'), await two.client.events.open('jazz')] as const
  return { ...served, browser, one, two, rooms }
}

const isEmpty = (browser: Browser) => eventually(browser.leftovers).toEqual([])
const isSignedOut = ({ client }: Tab) => eventually(() => client.status().isSignedOut).toBe(true)

test('it closes and deletes everything in all tabs, and keeps the data of other users', async () => {
  const { browser, one, two, rooms } = await twoTabs()
  await add(rooms[0], 'a').reached('accepted')
  await (await two.client.events.open('rock')).close()
  await eventually(two.unsent).toEqual({})
  browser.setOnline(false)
  for (const user of ['ann:events', undefined]) {
    const { client } = browser.tab({ user })
    add(await client.events.open('jazz'), 'b')
    await client.close()
  }
  expect(await two.client.signOut()).toMatchObject(ok)
  await isSignedOut(one)
  await eventually(() => browser.leftovers().sort()).toEqual([
    'rooms:',
    'rooms::events:jazz',
    'rooms:ann%3Aevents',
    'rooms:ann%3Aevents:events:jazz',
  ])
  expect([one.listeners.size, two.listeners.size, browser.timers.size]).toEqual([0, 0, 0])
  for (const room of rooms) expect(() => add(room, 'late')).toThrow(/closed/)
  await expect(one.client.events.open('jazz')).rejects.toThrow('The user has signed out')
  expect(await one.client.signOut()).toMatchObject(ok)

  const again = await browser.tab().client.events.open('jazz')
  expect(again.count.value).toBe(0)
  expect(again.status().replica).not.toBe(rooms[0].status().replica)
  await eventually(browser.tab({ user: undefined }).unsent).toEqual({ jazz: 1 })
})

test.each([
  ['a change', add],
  ['a queued call', queue],
])('it fails while any tab has %s, and the tabs go on', slow, async (_, write) => {
  const { browser, one, two, rooms, onServer } = await twoTabs()
  browser.setOnline(false)
  void write(await two.client.events.open('rock'), 'a')
  await eventually(two.unsent).toEqual({ rock: 1 })
  for (const { client } of [one, two]) expect(await client.signOut()).toMatchObject(unsent)
  add(rooms[0], 'b')
  browser.setOnline(true)
  await eventually(() => [one.unsent(), two.unsent()]).toEqual([{}, {}])
  expect(await one.client.signOut()).toMatchObject(ok)
  expect([(await onServer('rock')).count, (await onServer('jazz')).count]).toEqual([1, 1])
  await isEmpty(browser)
})

test('it waits until the server has saved the change of another tab', slow, async () => {
  const disk = memoryStorage()
  const browser = newBrowser((await serve({ storage: name => (name === 'jazz' ? disk : memoryStorage()) })).url)
  const [one, two] = [browser.tab(), browser.tab()]
  const room = await two.client.events.open('jazz')
  await room.synced()
  disk.hold()
  await add(room, 'a').reached('accepted')
  const signingOut = one.client.signOut()
  const early = await Promise.race([signingOut, pause(200)])
  disk.release()
  expect([early, await signingOut]).toMatchObject([undefined, ok])
})

test('a server without a storage does not block it', async () => {
  const { client } = newBrowser((await serve({ storage: undefined as never })).url).tab()
  add(await client.events.open('jazz'), 'a')
  expect(await client.signOut()).toMatchObject(ok)
})

test('it fails for the changes of a tab that has just crashed, unless they are discarded', async () => {
  const { browser, one, two } = await twoTabs()
  browser.setOnline(false)
  await add(await two.client.events.open('rock'), 'a').reached('saved')
  two.crash()
  expect(await one.client.signOut()).toMatchObject(unsent)
  expect(await one.client.signOut({ discard: true })).toMatchObject(ok)
  expect(one.client.status()).toMatchObject({ isSignedOut: true, unsent: [] })
  await isEmpty(browser)
})

test.each([
  [{ count: 1, isOpen: false }, unsent],
  [{ count: 1, isOpen: true }, unsent],
  [
    { count: 0, isOpen: true, clearedFor: 'an earlier attempt' },
    { reason: expect.stringContaining('events/rock may') },
  ],
  [{ count: 0, isOpen: false }, ok],
])('it checks a room that is stored as %j, although no tab has announced it', async (listed, outcome) => {
  const browser = newBrowser((await serve()).url)
  const { client } = browser.tab()
  await eventually(() => client.status().isReady).toBe(true)
  const host = { storage: browser.disk } as unknown as Host
  await transact(host, 'rooms:ann', records => records.set('events:rock', listed))
  expect(await client.signOut()).toMatchObject(outcome)
  expect(client.status().isSignedOut).toBe(outcome === ok)
})

test('it can discard the data when the disk is too full to record that', slow, async () => {
  const { browser, one, two } = await twoTabs()
  browser.disk('rooms-leaving').failWith(new Error('full'))
  expect(await one.client.signOut()).toMatchObject({ kind: 'failed', reason: 'full' })
  expect(await one.client.signOut({ discard: true })).toMatchObject(ok)
  await isSignedOut(two)
  await isEmpty(browser)
})

test('a write at any moment either throws or makes it fail', slow, async () => {
  const { url } = await serve()
  const results = new Set<string>()
  for (let turns = 0; turns < 40; turns += 3) {
    const browser = newBrowser(url)
    const [one, two] = [browser.tab(), browser.tab()]
    await one.client.events.open('jazz')
    const room = await two.client.events.open(turns % 2 ? 'jazz' : 'rock')
    browser.setOnline(false)
    const signingOut = one.client.signOut()
    for (let i = 0; i < turns; i++) await new Promise(resolve => setImmediate(resolve))
    const written = await Promise.resolve()
      .then(() => add(room, 'a'))
      .then(
        () => 'written',
        error => error.message.slice(0, 23),
      )
    results.add(`${written}: ${(await signingOut).kind}`)
  }
  expect([...results]).toEqual(['written: failed', 'The user is signing out: ok', 'This store is closed. C: ok'])
})

test('two tabs can sign out at once, while a room is opening', slow, async () => {
  const { browser, one, two } = await twoTabs()
  const outcomes = Promise.all([one.client.signOut(), two.client.signOut()])
  for (let i = 0; !one.client.status().isSignedOut; i++) {
    if (i < 8) one.client.events.open(`room-${i}`).catch(() => {})
    await pause()
  }
  expect(await outcomes).toMatchObject([ok, ok])
  await isEmpty(browser)
})

test.each(['hide', 'freeze'] as const)('a tab learns of it when it returns after "%s"', slow, async event => {
  const { browser, one, two, rooms } = await twoTabs()
  one.emit(event)
  await eventually(() => rooms[1].status().storage.kind).toBe('open')
  expect(await two.client.signOut()).toMatchObject(ok)
  await isEmpty(browser)
  one.emit(event === 'hide' ? 'show' : 'visible')
  await isSignedOut(one)
  await isEmpty(browser)
})

test('a tab that returns after the next sign-in leaves the new data alone', async () => {
  const { browser, one, two } = await twoTabs()
  two.emit('hide')
  await one.client.signOut()
  browser.setOnline(false)
  const next = browser.tab()
  add(await next.client.events.open('jazz'), 'new')
  next.leave()
  two.emit('show')
  await isSignedOut(two)
  await eventually(browser.tab().unsent).toEqual({ jazz: 1 })
})

test('a tab that does not respond blocks it, and finishes a forced one later', async () => {
  const { browser, one, two } = await twoTabs()
  const resume = two.busy()
  for (const [discard, reason] of [
    [false, /^Another tab does not respond/],
    [true, /^The user is signed out, but not all data is deleted yet/],
  ] as const) {
    let outcome: unknown
    void one.client.signOut({ discard }).then(result => (outcome = result))
    // Both tabs get as far as they can before the timeout.
    for (let i = 0; i < 100; i++) await new Promise(resolve => setImmediate(resolve))
    await eventually(() => outcome ?? browser.pass(10_000)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(reason),
    })
    expect(one.client.status().isSignedOut).toBe(discard)
  }
  resume()
  await isSignedOut(two)
  await isEmpty(browser)
})

test('stores refuse changes and imports while it waits for another tab', async () => {
  const { one, two, rooms } = await twoTabs()
  const [resume, bytes] = [two.busy(), rooms[0].export()]
  const signingOut = one.client.signOut()
  const refusal = /^The user is signing out/
  await vi.waitFor(() => expect(() => rooms[0].count.change(() => {})).toThrow(refusal), {
    interval: 2,
    timeout: 30_000,
  })
  expect(() => rooms[0].import(bytes)).toThrow(refusal)
  await expect(callsOf<typeof actions>(rooms[0]).add('a')).rejects.toThrow(refusal)
  resume()
  expect(await signingOut).toMatchObject(ok)
})

test('after a crash at any step, the next client of any user finishes it, or all data is there', slow, async () => {
  const { url } = await serve()
  const results = new Set<string>()
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const browser = newBrowser(url)
    browser.setOnline(false)
    const tab = browser.tab()
    for (const room of ['jazz', 'rock']) await add(await tab.client.events.open(room), 'a').reached('saved')
    tab.crashAfter(steps)
    void tab.client.signOut({ discard: true }).then(() => (isDone = true))
    while (!isDone && !tab.isDead()) await new Promise(resolve => setImmediate(resolve))
    const isDecided = tab.client.status().isSignedOut
    if (isDecided && steps % 2 === 0) {
      await browser.tab({ user: 'bob' }).client.signOut()
      await isEmpty(browser)
    }
    const { events } = browser.tab().client
    const counts = [(await events.open('jazz')).count.value, (await events.open('rock')).count.value]
    if (isDecided) expect(counts).toEqual([0, 0])
    results.add(counts.join())
  }
  expect([...results]).toEqual(['1,1', '0,0'])
})

test('it empties storages that cannot be deleted, on a platform without Web Locks', async () => {
  const { url } = await serve()
  const disks: MemoryStorage[] = []
  const storage = () => disks[disks.push(memoryStorage()) - 1]!
  const client = roomClient({ url, storage, transport: socketTo, paths: { events: { schema } } })
  await add(await client.events.open('jazz'), 'a').reached('accepted')
  expect(await client.signOut()).toMatchObject(ok)
  expect(disks.map(disk => disk.records().size)).toEqual([0, 0, 0])
})
