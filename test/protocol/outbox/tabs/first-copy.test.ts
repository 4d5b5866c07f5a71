// A new tab takes its data from the tab that holds the storage, and little from the server.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import type { Peer } from '../../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../../support/world/world'
import { asBroadcastChannel, browserIn } from './browser'

type Issue = { owner: string; title: string }
const schema = { issues: eventual(lwwMap<Issue>()), notes: causal(lwwMap<Issue>()) }
type Tab = Store<typeof schema>
const names = ['issues', 'notes'] as const
const owned = { read: ({ row, user }: { row: Issue; user: unknown }) => row.owner === (user as { id: string }).id }
const rules = rulesOf(schema, { issues: owned, notes: owned })
const count = 100
const sizesOf = (store: Tab): number[] => names.map(name => store[name].value.size)

async function trackerIn(world: World, { hasRules = true, isOnDemand = false, channelMs = 40 } = {}) {
  const browser = await browserIn(world, schema, hasRules ? { rules } : {})
  const random = world.randomFor('titles')
  for (const name of names)
    browser.room[name].change(rows => {
      for (let i = 0; i < count; i++)
        rows.set(`A${i}`, { owner: 'ann', title: Array.from({ length: 20 }, random).join() })
    })
  const channel = asBroadcastChannel(world.channel(channelMs))
  const usual = { credentials: 'ann', disk: browser.disk, ...(isOnDemand && { onDemand: names }) }
  let tabs = 0

  function meteredLine() {
    const line = Object.assign(browser.at.line(), { bytes: 0, latencyMs: 5 })
    line.onFrame = frame => {
      line.bytes += frame.length
    }
    return line
  }
  async function show(store: Tab) {
    for (const name of names) store[name].rows({ prefix: 'A' }).subscribe(() => {})
    await world.pass(3000)
  }
  async function tab(options?: OpenOptions, peersOf = (line: Peer) => [channel, line]) {
    const line = meteredLine()
    const store = await world.open(schema, { ...usual, name: `tab ${++tabs}`, peers: peersOf(line), ...options })
    return { store, line }
  }
  return { room: browser.room, usual, channel, meteredLine, show, tab }
}

/** Sends only as many frames as `budget` has left. */
const freezing = (channel: Peer, budget: { frames: number }): Peer => ({
  transport: process => ({
    ...channel.transport(process),
    start: host =>
      channel.transport(process).start({
        ...host,
        connected: end => host.connected({ ...end, send: frame => void (budget.frames-- > 0 && end.send(frame)) }),
      }),
  }),
})

describe.each([
  { hasRules: false, isOnDemand: false },
  { hasRules: true, isOnDemand: false },
  { hasRules: false, isOnDemand: true },
  { hasRules: true, isOnDemand: true },
])('with %j', kind => {
  test.each([0, 3, 40])('a second and a third tab download little, over a channel of %i ms', slow, channelMs =>
    inWorld({}, async world => {
      const { tab, show, channel, room } = await trackerIn(world, { ...kind, channelMs })
      const first = await tab()
      await show(first.store)
      const others = [await tab(), await tab({}, line => [line, channel])]
      for (const { store, line } of others) {
        expect((await world.wait(store.synced({ deadline: 1000 }))).kind).toBe('ok')
        await show(store)
        expect(sizesOf(store)).toEqual([count, count])
        expect(line.bytes).toBeLessThan(first.line.bytes / 10)
      }
      first.line.cut()
      room.notes.change(rows => rows.delete('A1'))
      await world.pass(500)
      for (const { store } of others) expect(sizesOf(store)).toEqual([count, count - 1])
    }),
  )

  test('a tab takes the rows of one that is offline, and is synced only once it has the later changes', slow, () =>
    inWorld({}, async world => {
      const { tab, show, room } = await trackerIn(world, kind)
      const first = await tab()
      await show(first.store)
      first.line.cut()
      room.issues.change(rows => rows.delete('A1'))
      const { store, line } = await tab()
      await world.wait(store.synced({ deadline: 1000 }))
      expect(sizesOf(store)).toEqual([count - 1, count])
      expect(line.bytes).toBeLessThan(first.line.bytes / 5)
    }),
  )

  test('the second tab of a room client downloads little', slow, () =>
    inWorld({}, async world => {
      const { usual, meteredLine, show } = await trackerIn(world, kind)
      const browser = world.browser()
      const lines = [meteredLine(), meteredLine()] as const
      for (const [i, line] of lines.entries()) {
        line.latencyMs = 0
        const client = world.roomClient(schema, {
          ...usual,
          name: `tab ${i}`,
          user: 'ann',
          browser,
          line,
          keepRows: '7d',
        })
        const store = (await world.wait(client.docs.open('doc'))) as unknown as Tab
        await show(store)
        expect(sizesOf(store)).toEqual([count, count])
      }
      expect(lines[1].bytes).toBeLessThan(lines[0].bytes / 10)
    }),
  )
})

test.each([0, 2, 3, 4, 5, 6, 8])(
  'a first tab that freezes after %i frames delays the second only briefly',
  slow,
  frames =>
    inWorld({}, async world => {
      const { tab, show, channel, room } = await trackerIn(world)
      const budget = { frames }
      await show((await tab({}, line => [freezing(channel, budget), line])).store)
      const { store } = await tab()
      const receipt = store.issues.change(rows => rows.set('new', { owner: 'ann', title: '' }))
      expect((await world.wait(store.synced({ deadline: frames === 0 ? 700 : 2500 }))).kind).toBe('ok')
      expect((await world.wait(receipt.reached('accepted'))).kind).toBe('ok')
      expect([...sizesOf(store), room.issues.value.size]).toEqual([count + 1, count, count + 1])
    }),
)

test.each([30, 150, 230, 300])('a first tab that closes after %i ms leaves its rows in the storage', slow, ms =>
  inWorld({}, async world => {
    const { tab, show } = await trackerIn(world)
    const first = await tab()
    await show(first.store)
    const { store, line } = await tab()
    await world.pass(ms)
    world.leave(first.store)
    await world.pass(500)
    expect(sizesOf(store)).toEqual([count, count])
    expect(line.bytes).toBeLessThan(first.line.bytes / 10)
  }),
)

test('a second tab takes a window with its total, and downloads only the rows that it adds', slow, () =>
  inWorld({}, async world => {
    const { tab } = await trackerIn(world, { isOnDemand: true })
    const bytes: number[] = []
    for (const limit of [80, 80, 82]) {
      const { store, line } = await tab()
      const window = store.issues.rows({ sortBy: 'title', limit })
      window.subscribe(() => {})
      await world.pass(1000)
      expect([window.value.keys.length, window.value.total]).toEqual([limit, count])
      bytes.push(line.bytes)
    }
    expect(Math.max(...bytes.slice(1))).toBeLessThan(bytes[0]! / 5)
  }),
)

test('a tab with its own storage does not wait, and downloads all rows', () =>
  inWorld({}, async world => {
    const { tab, show } = await trackerIn(world)
    const first = await tab()
    await show(first.store)
    const { store, line } = await tab({ disk: world.disk() })
    expect((await world.wait(store.synced({ deadline: 200 }))).kind).toBe('ok')
    expect(line.bytes).toBeGreaterThan(first.line.bytes * 0.9)
  }))

test.each([{}, { onDemand: ['seats'] }])('a second tab with %j downloads few rows of a strong map', slow, options =>
  inWorld({}, async world => {
    const hall = { seats: strong(lwwMap<Issue>()) }
    const { disk, room, line } = await browserIn(world, hall, { rules: rulesOf(hall, { seats: owned }) })
    const titles = Array.from({ length: 4 * count }, world.randomFor('titles')).map(String)
    await world.wait(
      room.seats.change(seats => {
        for (const title of titles) seats.set(title, { owner: 'ann', title })
      }),
    )
    const channel = asBroadcastChannel(world.channel(40))
    const bytes: [number, number] = [0, 0]
    for (const at of [0, 1] as const) {
      line.onFrame = frame => {
        bytes[at] += frame.length
      }
      const store = await world.open(hall, {
        ...options,
        name: `tab ${at}`,
        credentials: 'ann',
        disk,
        peers: [channel, line],
      })
      const seats = store.seats.rows({})
      seats.subscribe(() => {})
      await world.pass(1000)
      expect([seats.value.kind, seats.value.value.size]).toEqual(['current', titles.length])
    }
    expect(bytes[1]).toBeLessThan(bytes[0] / 5)
  }),
)

test('a tab that closes while it waits still sends its changes', slow, () =>
  inWorld({}, async world => {
    const { tab, room } = await trackerIn(world)
    await tab({}, line => [line])
    const { store } = await tab()
    await world.pass(100)
    store.issues.change(rows => rows.set('new', { owner: 'ann', title: '' }))
    await world.close(store)
    expect(room.issues.value.has('new')).toBe(true)
  }),
)

test('a tab that its server knows as another user never shows the rows of the first', slow, () =>
  inWorld({}, async world => {
    const { tab, show } = await trackerIn(world)
    await show((await tab()).store)
    const { store } = await tab({ credentials: 'bob' })
    const sizes = [0]
    store.subscribe(() => sizes.push(...sizesOf(store)))
    expect((await world.wait(store.synced({ deadline: 700 }))).kind).toBe('ok')
    await show(store)
    expect(Math.max(...sizes)).toBe(0)
  }),
)
