// An idle room whose store a hidden component keeps releases its connection and its storage, and loses nothing.

import { expect, test } from 'vitest'
import type { KeptRoom } from '../../../src/rooms/client/pool'
import { slow } from '../../support/depth'
import { newBrowser, type Tab } from './browser'
import { add, eventually, queue, type Schema, serve } from './server'

async function start() {
  const served = await serve()
  const browser = newBrowser(served.url)
  const tab = browser.tab()
  const room = await tab.client.events.open('jazz')
  const release = (tab.client.events.watch('jazz') as KeptRoom<Schema>).keep!(() => {})
  add(room, 'first')
  await room.close()
  const sleeps = () =>
    eventually(() => {
      browser.pass(30_000)
      return browser.connections.size
    }).toBe(0)
  await sleeps()
  const saved = (...tags: string[]) => eventually(() => served.onServer('jazz')).toEqual({ count: tags.length, tags })
  return { browser, tab, room, release, sleeps, saved }
}

/** Opens the room in a tab, and waits until that has its storage. */
async function hold({ client }: Tab) {
  const room = await client.events.open('jazz')
  await eventually(() => room.status().storage.kind).toBe('open')
  return room
}

test('a change or a call wakes the room, and it sleeps again', async () => {
  const { room, sleeps, saved, tab } = await start()
  add(room, 'late')
  await saved('first', 'late')
  await sleeps()
  expect(await queue(room, 'queued')).toMatchObject({ kind: 'ok' })
  await saved('first', 'late', 'queued')
  await sleeps()
  await eventually(tab.unsent).toEqual({})
})

test('a room with unsent changes stays awake until they are saved', slow, async () => {
  const { browser, room, sleeps, saved, tab } = await start()
  browser.setOnline(false)
  add(room, 'offline')
  await eventually(() => browser.connections.size).toBe(1)
  browser.pass(60_000)
  expect([tab.unsent(), browser.connections.size]).toEqual([{ jazz: 1 }, 1])
  browser.setOnline(true)
  await sleeps()
  await saved('first', 'offline')
})

test('another tab takes the storage, and what it leaves unsent is counted and sent', async () => {
  const { browser, tab, room, saved } = await start()
  browser.setOnline(false)
  const other = browser.tab()
  add(await hold(other), 'other')
  await other.client.close()
  await eventually(tab.unsent).toEqual({ jazz: 1 })
  browser.setOnline(true)
  await saved('first', 'other')
  expect(room.count.value).toBe(2)
})

test('closing a sleeping room does not hide the unsent changes of another tab', async () => {
  const { browser, tab, room, release } = await start()
  browser.setOnline(false)
  const other = browser.tab()
  add(await hold(other), 'other')
  await eventually(() => {
    browser.pass(500)
    return tab.unsent()
  }).toEqual({ jazz: 1 })
  release()
  browser.pass(30_000)
  expect(() => add(room, 'closed')).toThrow('closed')
  // It waits until the room has closed, and then fails.
  expect(await tab.client.events.discard('jazz')).toMatchObject({ kind: 'failed' })
  expect(tab.unsent()).toEqual({ jazz: 1 })
})

test('it sleeps on when its page returns, and wakes only with its page', slow, async () => {
  const { browser, tab, room, saved } = await start()
  for (const event of ['hide', 'show'] as const) tab.emit(event)
  await tab.client.events.open('rock')
  expect([...browser.connections]).toEqual([{ url: expect.stringContaining('rock') }])
  tab.emit('hide')
  add(room, 'late')
  await eventually(() => browser.connections.size).toBe(0)
  tab.emit('show')
  await saved('first', 'late')
})

test.each(['this', 'another'])('a sign-out in %s tab closes it, and leaves nothing', async which => {
  const { browser, tab, room } = await start()
  const { client } = which === 'this' ? tab : browser.tab()
  expect(await client.signOut()).toMatchObject({ kind: 'ok' })
  await eventually(() => tab.client.status().isSignedOut).toBe(true)
  expect(() => add(room, 'late')).toThrow(expect.objectContaining({ code: 'closed' }))
  await eventually(browser.leftovers).toEqual([])
})
