// On a full or evicted storage, a room client continues from memory, and saves again when it can.
// @module-tag slow

import { textOf } from 'meldkit/storage/abstract-level'
import { describe, expect, test } from 'vitest'
import { newBrowser } from './browser'
import { add, eventually, type Room, schema, serve } from './server'

async function offline() {
  const served = await serve()
  const browser = newBrowser(served.url)
  browser.setOnline(false)
  const storageOf = (room: Room) =>
    eventually(() => {
      browser.pass(100)
      return room.status().storage.kind
    })
  const takeErrors = () => browser.errors.splice(0).join()
  return { ...served, browser, storageOf, takeErrors }
}

test('an error without a message is described by its name', () => {
  const cause = new DOMException('', 'QuotaExceededError')
  expect([cause, new Error('Aborted', { cause })].map(textOf)).toEqual([cause.name, `Aborted: ${cause.name}`])
})

describe.each(['writes', 'new storages'] as const)('on a disk that is too full for %s', full => {
  test('the first room syncs from memory, names the cause, and is saved when there is space', async () => {
    const { browser, storageOf } = await offline()
    browser.setFull(full)
    browser.setOnline(true)
    const tab = browser.tab()
    const room = await tab.client.events.open('jazz')
    expect(room.status().storage).toMatchObject({ kind: 'failing', reason: 'QuotaExceededError' })
    expect(await add(room, 'a').reached('majority')).toMatchObject({ kind: 'ok' })
    browser.setOnline(false)
    const receipt = add(room, 'b')
    browser.setFull(undefined)
    await storageOf(room).toBe('open')
    await receipt.reached('saved')
    tab.crash()
    await eventually(browser.tab().unsent).toEqual({ jazz: 1 })
  })

  test('tabs share their rooms, and no sign-out erases what one has in memory', async () => {
    const { browser } = await offline()
    browser.setFull(full)
    const [one, two] = [browser.tab().client, browser.tab().client]
    const room = await one.events.open('jazz')
    add(room, 'a')
    const second = await two.events.open('jazz')
    await eventually(() => second.count.value).toBe(1)
    expect(await two.signOut()).toMatchObject({ kind: 'failed', reason: 'QuotaExceededError' })
    browser.setFull(undefined)
    const three = browser.tab().client
    expect(await three.signOut()).toMatchObject({ kind: 'failed' })
    const late = await three.events.open('jazz')
    await eventually(() => late.count.value).toBe(1)
    browser.setOnline(true)
    await eventually(async () => (await three.signOut()).kind).toBe('ok')
    await eventually(browser.leftovers).toEqual([])
  })

  test('a forced sign-out reaches all tabs', async () => {
    const { browser } = await offline()
    browser.setFull(full)
    const [one, two] = [browser.tab().client, browser.tab().client]
    add(await one.events.open('jazz'), 'a')
    expect(await two.signOut({ discard: true })).toMatchObject({ kind: 'ok' })
    await eventually(() => [one.status().isSignedOut, browser.leftovers()]).toEqual([true, []])
  })
})

test.each(['closed', 'left'])('the changes of a tab that was %s are sent from a full disk', async how => {
  const { browser, onServer } = await offline()
  const before = browser.tab()
  await add(await before.client.events.open('jazz'), 'a').reached('saved')
  await (how === 'closed' ? before.client.close() : before.leave())
  browser.setFull('writes')
  const tab = browser.tab()
  await eventually(tab.unsent).toEqual({ jazz: 1 })
  browser.setOnline(true)
  await eventually(() => [tab.unsent(), browser.connections.size]).toEqual([{}, 0])
  expect((await onServer('jazz')).count).toBe(1)
  browser.setFull(undefined)
  await eventually(async () => (await tab.client.signOut()).kind).toBe('ok')
})

describe('after an eviction', () => {
  test.each(['a write', 'a new tab', 'closing'])('%s makes all tabs save their unsent changes again', async by => {
    const { browser } = await offline()
    const [one, two] = [browser.tab(), browser.tab()]
    const jazz = await one.client.events.open('jazz')
    for (const room of [jazz, await two.client.events.open('rock')]) await add(room, 'kept').reached('saved')
    browser.evict()
    if (by === 'a write') add(jazz, 'b')
    else if (by === 'closing') await one.client.close()
    else browser.tab()
    for (const name of ['jazz', 'rock']) {
      const stored = () => Buffer.concat([...browser.disk(`rooms:ann:events:${name}`).records().values()])
      await eventually(() => [name, stored().includes('kept')]).toEqual([name, true])
    }
    for (const tab of [one, two]) tab.leave()
    const next = browser.tab()
    await eventually(next.unsent).toEqual({ jazz: by === 'a write' ? 2 : 1, rock: 1 })
    browser.setOnline(true)
    await eventually(() => browser.pass(500) ?? next.unsent()).toEqual({})
  })

  test('the loss of a closed room is reported', async () => {
    const { browser, takeErrors } = await offline()
    const before = browser.tab({ paths: { other: { schema } } as never }).client
    add(await before['other' as 'events'].open('jazz'), 'a')
    await before.close()
    const { client } = browser.tab()
    await eventually(() => client.status().isReady).toBe(true)
    browser.evict()
    await client.events.open('rock')
    expect(takeErrors()).toContain('evicted or cleared. Unsent changes in other/jazz may be lost')
  })

  test('a room that is sending in the background continues from memory, also on a full disk', async () => {
    const { browser, onServer } = await offline()
    const before = browser.tab().client
    add(await before.events.open('jazz'), 'a')
    await before.close()
    const { client } = browser.tab()
    await eventually(() => browser.connections.size).toBe(1)
    const [first] = browser.connections
    browser.evict()
    browser.setFull('writes')
    await client.events.open('rock')
    await eventually(() => browser.connections.has(first!)).toBe(false)
    browser.setOnline(true)
    await eventually(() => onServer('jazz')).toEqual({ count: 1, tags: ['a'] })
    await eventually(() => client.status().unsent).toEqual([])
  })

  test('closing reports the changes that a full disk does not take back', async () => {
    const { browser, takeErrors } = await offline()
    const { client } = browser.tab()
    await add(await client.events.open('jazz'), 'a').reached('saved')
    browser.evict()
    browser.setFull('writes')
    await client.close()
    expect(takeErrors()).toContain('Unsent changes in events/jazz may be lost')
  })

  test('a frozen tab cannot rule out a sign-out, and reports its unsent changes', async () => {
    const { browser, takeErrors } = await offline()
    const tab = browser.tab()
    add(await tab.client.events.open('jazz'), 'a')
    tab.emit('freeze')
    browser.evict()
    tab.emit('visible')
    await eventually(() => [tab.client.status().isSignedOut, browser.leftovers()]).toEqual([true, []])
    expect(takeErrors()).toContain('Unsent changes in events/jazz may be lost')
  })
})
