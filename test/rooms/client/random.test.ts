// Random writes, room switches, reloads, crashes, cuts and sign-outs in several tabs lose and double nothing.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { pause } from '../support'
import { newBrowser, type Tab } from './browser'
import { add, eventually, queue, type Room, serve } from './server'

const weights = {
  write: 8,
  call: 3,
  switch: 4,
  idle: 2,
  reload: 2,
  crash: 2,
  doom: 1,
  network: 2,
  signOut: 2,
  discard: 1,
}
const kinds = Object.entries(weights).flatMap(([kind, weight]) => Array<string>(weight).fill(kind))
const step = fc.record(
  { kind: fc.constantFrom(...kinds), tab: fc.nat(2), number: fc.nat(11) },
  { noNullPrototype: true },
)
const schedules = fc.sample(fc.noBias(fc.array(step, { minLength: 40, maxLength: 40 })), byDepth(6, 40, 2000))

test.each(schedules.map((steps, i) => [i, steps] as const))('schedule %i', async (_, steps) => {
  const { url, onServer } = await serve()
  const browser = newBrowser(url)
  const rooms = ['a', 'b', 'c', 'd']
  const tabs: { tab: Tab; name?: string; room?: Room }[] = [0, 1, 2].map(() => ({ tab: browser.tab() }))
  /** The changes that have been on a disk, and so must arrive unless they are discarded. */
  let durable: { room: string; tag: string }[] = []
  const written = new Set<string>()

  /** Resolves to undefined if the tab dies first. */
  async function unlessDead<T>(tab: Tab, work: Promise<T>): Promise<T | undefined> {
    let isDone = false
    const done = work.finally(() => (isDone = true))
    done.catch(() => {})
    while (!isDone && !tab.isDead()) await pause()
    return isDone ? done : undefined
  }

  const isStored = (room: string, tag: string): boolean =>
    [...browser.disk(`rooms:ann:events:${room}`).records().values()].some(bytes => Buffer.from(bytes).includes(tag))

  async function checkServer(): Promise<void> {
    for (const room of rooms) {
      const { count, tags } = await onServer(room)
      expect(count).toBe(tags.length)
      expect(tags.filter(tag => !written.has(`${room} ${tag}`))).toEqual([])
      expect(durable.filter(each => each.room === room && !tags.includes(each.tag))).toEqual([])
    }
  }

  async function signOut(tab: Tab, discard: boolean): Promise<void> {
    // A crash may hide the outcome.
    if (discard) durable = []
    const outcome = await unlessDead(tab, tab.client.signOut({ discard }))
    if (outcome?.kind === 'failed')
      expect([discard, outcome.reason]).toEqual([
        false,
        expect.stringMatching(/not reached|may have unsent changes. Try/),
      ])
    if (outcome?.kind === 'ok') {
      await checkServer()
      await eventually(browser.leftovers).toEqual([])
      for (const each of tabs) expect(each.tab.isDead() || each.tab.client.status().isSignedOut).toBe(true)
    }
    if (outcome === undefined) for (const each of tabs) each.tab.leave()
  }

  for (const [at, { kind, tab: index, number }] of steps.entries()) {
    const before = tabs[index]!.tab
    if (before.isDead() || before.client.status().isSignedOut) tabs[index] = { tab: browser.tab() }
    const own = tabs[index]!
    const { tab } = own
    const isWrite = kind === 'write' || kind === 'call'
    if (kind === 'switch' || (isWrite && own.room === undefined)) {
      await own.room?.close()
      own.name = rooms[number % rooms.length]!
      own.room = (await unlessDead(tab, tab.client.events.open(own.name))) as Room
    }
    if (isWrite && !tab.isDead()) {
      const [room, tag] = [own.name!, `tag-${at}-end`]
      try {
        if (kind === 'write') add(own.room!, tag)
        else queue(own.room!, tag).catch(() => {})
        written.add(`${room} ${tag}`)
        if (kind === 'write') expect(tab.unsent()[room]).toBeGreaterThan(0)
      } catch (error) {
        expect(String(error)).toMatch(/signing out/)
      }
      await pause(number % 4)
      if (isStored(room, tag)) durable.push({ room, tag })
    } else if (kind === 'idle') browser.pass(number < 6 ? 1000 : 30_000)
    else if (kind === 'reload') tab.leave()
    else if (kind === 'crash') tab.crash()
    else if (kind === 'doom') tab.crashAfter(number)
    else if (kind === 'network') browser.setOnline(number % 2 === 0)
    else if (kind === 'signOut' || kind === 'discard') await signOut(tab, kind === 'discard')
  }

  // Offline and after a reload, the counts cover all that the server lacks.
  browser.setOnline(false)
  for (const { tab } of tabs) tab.leave()
  const last = browser.tab()
  await eventually(() => last.client.status().isReady).toBe(true)
  for (const room of rooms) {
    const { tags } = await onServer(room)
    const lacking = durable.filter(each => each.room === room && !tags.includes(each.tag))
    expect(last.unsent()[room] ?? 0).toBeGreaterThanOrEqual(lacking.length)
    expect(last.unsent()[room] ?? 0).toBeLessThanOrEqual([...written].filter(each => each.startsWith(room)).length)
  }
  browser.setOnline(true)
  await eventually(last.unsent).toEqual({})
  await checkServer()
  expect(await last.client.signOut()).toMatchObject({ kind: 'ok' })
  await eventually(browser.leftovers).toEqual([])
})
