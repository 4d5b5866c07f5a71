// The filters in a snapshot.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import { type StoreSnapshot, snapshotOf } from 'meldkit/inspect'
import { open } from 'meldkit/store'
import { type TestClientOptions, testRooms } from 'meldkit/testing'
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'
import { keepMsDefault } from '../../src/protocol/partial-sync/subscriptions'
import { slow } from '../support/depth'

type Card = { column: string; rank: number }
const cards = lwwMap<Card>()
const schema = { loose: eventual(cards), ordered: causal(cards), agreed: strong(cards) }
const names = ['loose', 'ordered', 'agreed'] as const

async function board(name: (typeof names)[number], options: TestClientOptions<typeof schema> = {}) {
  const app = await testRooms(schema)
  onTestFinished(() => app.close())
  const writer = await app.client('board')
  await writer[name].change(edit => {
    for (const rank of [1, 2, 3]) edit.set(`c${rank}`, { column: 'todo', rank })
  })
  const store = await app.client('board', { onDemand: [name], onError() {}, ...options })
  return { app, store, map: store[name] as typeof store.loose, filters: () => snapshotOf(store).filters }
}

test.each(names)('a filter of the map %s is live, then kept, and expires although it is listed', async name => {
  const { app, map, filters } = await board(name)
  expect(filters()).toEqual([])
  const filter = { where: { column: 'todo' }, sortBy: 'rank', descending: true, limit: 2 } as const
  await app.offline()
  const stops = [1, 2].map(() => map.rows(filter).subscribe(() => {}))
  await app.settle()
  expect(filters()).toMatchObject([{ field: name, filter, subscribers: 2, state: 'loading', rowCount: 0 }])
  await app.online()
  await app.advance('5s')
  const complete = { field: name, filter, state: 'complete', rowCount: 2, total: 3 }
  expect(filters()).toEqual([{ ...complete, subscribers: 2 }])

  const fromMs = app.clock.wallMs()
  for (const stop of stops) stop()
  await app.settle()
  const [kept] = filters()
  expect(kept).toEqual({ ...complete, subscribers: 0, keptUntilMs: expect.any(Number) })
  expect(kept!.keptUntilMs! - keepMsDefault).toSatisfy(ms => ms >= fromMs && ms <= app.clock.wallMs())
  await app.advance('15s')
  expect(filters()).toEqual([kept])
  await app.advance('16s')
  expect(filters()).toEqual([])
})

test.each(names)('a refused filter of the map %s has its reason', slow, async name => {
  const { app, map, filters } = await board(name)
  map.rows({ limit: 60_000 }).subscribe(() => {})
  await app.settle()
  expect(filters()).toMatchObject([{ state: 'refused', reason: expect.stringMatching(/50.?000/), rowCount: 0 }])
})

test('live filters come first, and kept ones return after a reload with the time of keepRows', slow, async () => {
  const { app, store, map, filters } = await board('loose', { keepRows: '7d' })
  map.rows({ keys: ['c1'] }).subscribe(() => {})
  map.rows({ prefix: 'c' }).subscribe(() => {})()
  await app.settle()
  expect(filters().map(({ filter }) => filter)).toEqual([{ keys: ['c1'] }, { prefix: 'c' }])
  const kept = filters()[1]!
  expect(Math.round((kept.keptUntilMs! - app.clock.wallMs()) / 86_400_000)).toBe(7)
  const reloaded = await app.reload(store)
  expect(snapshotOf(reloaded).filters).toContainEqual(kept)
  await reloaded.close()
  expect(snapshotOf(reloaded).filters).toHaveLength(2)
})

test('a store that loads nothing on demand has no filters, and StoreSnapshot needs none', async () => {
  const store = await open(schema)
  onTestFinished(() => store.close())
  expect(snapshotOf(store).filters).toEqual([])
  expectTypeOf(snapshotOf(store)).toExtend<StoreSnapshot>()
  expectTypeOf<StoreSnapshot>().not.toHaveProperty('filters')
})
