// The option `keepRows` keeps loaded rows after their last subscriber.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import { open, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'
import { browserIn } from '../outbox/tabs/browser'

const schema = {
  eventual: eventual(lwwMap<string>()),
  causal: causal(lwwMap<string>()),
  strong: strong(lwwMap<string>()),
}
const owned = { read: ({ row, user }: { row: string; user: unknown }) => row === (user as { id: string }).id }
const rules = rulesOf(schema, { eventual: owned, causal: owned, strong: owned })
const nothing = (): void => {}
const dayMs = 86_400_000

describe.each(['eventual', 'causal', 'strong'] as const)('a map that is %s', name => {
  async function appIn(world: World, usual: OpenOptions = { keepRows: '40d' }) {
    const browser = await browserIn(world, schema, { rules })
    const set = (key: string, owner: string) =>
      world.wait(Promise.resolve(browser.room[name as 'eventual'].change(rows => rows.set(key, owner))))
    for (const key of ['A-window', 'A-middle', 'B-aisle']) await set(key, 'ann')
    const tab = (options?: OpenOptions) => browser.tab({ onDemand: [name], ...usual, ...options })
    type Tab = Awaited<ReturnType<typeof tab>>
    return {
      ...browser,
      set,
      tab,
      count: (store: Tab) => store[name].rows({ prefix: 'A' }).value.value.size,
      records: () => [...browser.disk.records.keys()].filter(key => key.startsWith('filters/')),
      async show(store: Tab, prefix = 'A') {
        const unsubscribe = store[name].rows({ prefix }).subscribe(nothing)
        await world.pass(500)
        return unsubscribe
      },
      async reload(store: Tab, options?: OpenOptions) {
        await world.close(store)
        const next = await tab(options)
        await world.pass(35_000)
        return next
      },
    }
  }

  test.each([
    [{}, 30_000],
    [{ keepRows: '2s' }, 2000],
    [{ keepRows: '61m' }, 3_660_000],
  ] as const)('with %j keeps rows for %i ms', slow, (options, ms) =>
    inWorld({}, async world => {
      const { tab, show, count, records } = await appIn(world, options)
      const store = await tab()
      const leave = await show(store)
      leave()
      await world.pass(ms - 500)
      expect(count(store)).toBe(2)
      await world.pass(1000)
      expect([count(store), records()]).toEqual([0, []])
    }),
  )

  test('ends an expired filter although every visit is brief', slow, () =>
    inWorld({}, async world => {
      const { tab, show, count, records } = await appIn(world)
      const seen: number[] = []
      for (const [visit, prefix] of ['A', 'B', 'B', 'B', 'B'].entries()) {
        const store = await tab({ aheadMs: (visit - 4) * 50 * dayMs })
        const leave = await show(store, prefix)
        seen.push(count(store))
        leave()
        await world.pass(100)
        await world.close(store)
      }
      expect([seen[0], seen[4], records().length]).toEqual([2, 0, 1])
    }),
  )

  test('counts the time across reloads, and drops no rows offline', slow, () =>
    inWorld({}, async world => {
      const { tab, show, count, reload, line, diskText } = await appIn(world)
      let store = await tab({ aheadMs: -41 * dayMs })
      const leave = await show(store)
      leave()
      await world.pass(100)
      store = await reload(store, { aheadMs: -2 * dayMs })
      expect(count(store)).toBe(2)
      line.cut()
      store = await reload(store)
      expect(count(store)).toBe(2)
      line.heal()
      await world.pass(35_000)
      expect(count(store)).toBe(0)
      expect(diskText()).not.toContain('window')
    }),
  )

  test('drops a kept row that the user may no longer read', slow, () =>
    inWorld({}, async world => {
      const { tab, show, count, set, diskText } = await appIn(world)
      const first = await tab()
      await show(first)
      world.crash(first)
      await set('A-window', 'bob')
      const store = await tab()
      await world.pass(35_000)
      expect(diskText()).not.toContain('window')
      expect(count(store)).toBe(1)
      await set('A-middle', 'bob')
      await world.pass(500)
      expect(count(store)).toBe(0)
    }),
  )

  test.each([
    [0, [0]],
    [1, [1]],
    [1, [0, 1]],
  ])('keeps the rows of tab %i after the tabs %j have crashed', slow, (reader, crashed) =>
    inWorld({}, async world => {
      const { tab, show, count, reload } = await appIn(world)
      const tabs = [await tab(), await tab()]
      await show(tabs[reader]!)
      for (const at of crashed) world.crash(tabs[at]!)
      const left = tabs.find((_, at) => !crashed.includes(at)) ?? (await tab())
      await world.pass(65_000)
      expect(count(left)).toBe(2)
      expect(count(await reload(left))).toBe(2)
    }),
  )

  test('keeps only the latest 100 filters, and forgets them with the option', slow, () =>
    inWorld({}, async world => {
      const { tab, show, count, records, reload } = await appIn(world)
      const store = await tab()
      const leave = await show(store)
      leave()
      for (let i = 0; i < 100; i++) store[name].rows({ prefix: `C${i}` }).subscribe(nothing)()
      await world.pass(1000)
      expect([count(store), records().length]).toEqual([0, 100])
      await reload(store, { keepRows: '30s' })
      expect(records()).toEqual([])
    }),
  )

  test('keeps windows of at most 20,000 rows in all', () =>
    inWorld({}, async world => {
      const { tab, records } = await appIn(world)
      const store = await tab()
      for (const prefix of 'ABCDEF') store[name as 'causal'].rows({ prefix, limit: 5000 }).subscribe(nothing)()
      await world.pass(500)
      expect(records()).toHaveLength(4)
    }))

  test('opens with a damaged record of a filter', slow, () =>
    inWorld({}, async world => {
      const { tab, show, count, records, disk } = await appIn(world)
      const first = await tab()
      await show(first)
      await world.close(first)
      disk.records.get(records()[0]!)!.fill(7, 3)
      const store = await tab()
      await show(store)
      expect([count(store), records().length]).toEqual([2, 1])
    }),
  )
})

test.each([0, 50])('loading more of one window every %i ms displaces no other rows', slow, pauseMs =>
  inWorld({}, async world => {
    const { tab, room } = await browserIn(world, schema)
    room.causal.change(rows => rows.set('A', 'ann'))
    const store = await tab({ onDemand: ['causal'], keepRows: '7d' })
    store.causal.rows({ prefix: 'A', limit: 50 }).subscribe(nothing)()
    for (let page = 1; page <= 120; page++) {
      store.causal.rows({ prefix: 'B', limit: 50 * page }).subscribe(nothing)()
      if (pauseMs > 0) await world.pass(pauseMs)
    }
    await world.pass(35_000)
    expect(store.causal.value.size).toBe(1)
  }),
)

test.each(['1w', -1, Infinity, null, true])('keepRows: %s is refused', async keepRows => {
  await expect(open(schema, { keepRows } as never)).rejects.toThrow(
    errorNaming('duration', 'keepRows', String(keepRows)),
  )
})

test('the clients of testRooms take the option', async () => {
  const app = await testRooms(schema)
  const store = await app.client('shop', { onDemand: ['causal'], keepRows: '7d' })
  store.causal.rows({}).subscribe(nothing)()
  store.causal.change(rows => rows.set('a', 'ann'))
  await app.advance('2m')
  expect(store.causal.value.size).toBe(1)
  await app.close()
})
