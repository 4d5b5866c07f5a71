// All tabs of a storage and user share the last values of strong and quorum fields.

import { eventual, lwwMap, pnCounter, quorum, register, strong } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { browserIn } from '../../protocol/outbox/tabs/browser'
import { slow } from '../../support/depth'
import { inWorld, type World } from '../../support/world/world'

const schema = {
  likes: eventual(pnCounter()),
  stock: strong(register(0)),
  prices: quorum(lwwMap<number>()),
  seats: strong(lwwMap<string>()),
}
const rules = rulesOf(schema, {
  seats: { read: ({ row, user }) => row === (user as { id: string }).id },
})
const nothing = (): void => {}

async function shopIn(world: World) {
  const browser = await browserIn(world, schema, { rules })
  const { room } = browser
  await world.wait(room.stock.update(() => 7))
  await world.wait(room.prices.change(prices => prices.set('tea', 3)))
  for (const seat of ['A-window', 'B-aisle']) await world.wait(room.seats.change(seats => seats.set(seat, 'ann')))
  return browser
}

test.each([0, 1])('values that only tab %i has read are in every tab after an offline reload', { tags: ['slow'] }, at =>
  inWorld({}, async world => {
    const { tab, line } = await shopIn(world)
    const options = { onDemand: ['seats'] }
    const before = [await tab(options), await tab(options)]
    const reader = before[at]!
    for (const live of [
      reader.stock,
      reader.prices,
      reader.seats.rows({ prefix: 'A' }),
      reader.seats.rows({ limit: 1 }),
    ])
      live.subscribe(nothing)
    // The other tab has no subscribers, and would drop the rows after 30 s.
    await world.pass(65_000)
    line.cut()
    for (const store of before) world.crash(store)
    const stores = [await tab(options), await tab(options), await tab(options)]
    while (stores.length > 0) {
      for (const { stock, prices, seats } of stores) {
        expect(stock.value).toMatchObject({ kind: 'stale', value: 7 })
        expect(prices.value.value?.get('tea')).toBe(3)
        expect([...seats.rows({ prefix: 'A' }).value.value.keys()]).toEqual(['A-window'])
        expect(seats.rows({ limit: 1 }).value).toMatchObject({ keys: ['A-window'], total: 2 })
      }
      await world.close(stores.shift()!)
      await world.pass(500)
    }
    expect(world.errors).toEqual([])
  }),
)

test.each([0, 1])('a takeover without a channel keeps the later value, which tab %i has read', slow, at =>
  inWorld({}, async world => {
    const { tab, line, room } = await shopIn(world)
    const stores = [await tab({ peers: [line] }), await tab({ peers: [line] })] as const
    const stops = stores.map(store => store.stock.subscribe(nothing))
    await world.pass(500)
    stops[1 - at]?.()
    await world.wait(room.stock.update(() => 6))
    await world.pass(500)
    line.cut()
    await world.close(stores[0])
    await world.pass(500)
    expect(stores[1].stock.value.value).toBe(6)
    world.crash(stores[1])
    expect((await tab()).stock.value.value).toBe(6)
  }),
)

test('a value that a tab reads just before it closes is saved', slow, () =>
  inWorld({}, async world => {
    const { tab } = await shopIn(world)
    const first = await tab()
    const second = await tab()
    await world.wait(new Promise(resolve => second.stock.subscribe(({ value }) => value && resolve(second.close()))))
    await world.pass(500)
    expect(first.stock.value.value).toBe(7)
  }),
)

test('a row that becomes hidden leaves the disk of a holder that is offline', () =>
  inWorld({}, async world => {
    const { tab, tabs, room, diskText } = await shopIn(world)
    await tab({ peers: [tabs] })
    const second = await tab()
    const stop = second.seats.subscribe(nothing)
    await world.pass(500)
    expect(diskText()).toContain('window')
    await world.wait(room.seats.change(seats => seats.set('A-window', 'bob')))
    await world.pass(500)
    expect(diskText()).not.toContain('window')
    expect(diskText()).toContain('aisle')
    stop()
    await world.pass(31_000)
    expect(diskText()).not.toContain('aisle')
  }))

test.each([0, 1])('a changed row costs only its own bytes, also with %i more subscribers', { tags: ['slow'] }, more =>
  inWorld({}, async world => {
    const { tab, room, disk } = await shopIn(world)
    const random = world.randomFor('seats')
    const keys = Array.from({ length: 1000 }, () => String(random()))
    await world.wait(room.seats.change(seats => void keys.map(key => seats.set(key, 'ann'))))
    const first = await tab()
    const second = await tab()
    for (const store of more ? [first, second] : [second]) store.seats.subscribe(nothing)
    await world.pass(1000)
    disk.writtenBytes = 0
    for (const key of 'vwxyz') {
      await world.wait(room.seats.change(seats => seats.set(key, 'ann')))
      await world.pass(300)
    }
    expect(first.seats.value.value?.size).toBe(1007)
    expect(disk.writtenBytes).toBeLessThan(2000)
  }),
)

test.each([
  ['the option user', (user: string) => ({ user })],
  ['replica names', (user: string) => ({ replica: `${user}:pc` })],
  ['the server alone', () => ({})],
])('values never pass to another user, as known from %s', slow, (_, naming) =>
  inWorld({}, async world => {
    const { tab, line, diskText } = await shopIn(world)
    const ann = await tab(naming('ann'))
    for (const live of [ann.seats, ann.stock]) live.subscribe(nothing)
    await world.pass(500)
    const bob = await tab({ ...naming('bob'), credentials: 'bob' })
    expect([bob.seats.value.kind, bob.stock.value.kind]).toEqual(['pending', 'pending'])
    line.cut()
    await world.close(ann)
    await world.pass(500)
    expect([bob.status().storage.kind, bob.seats.value.kind]).toEqual(['open', 'pending'])
    expect(diskText()).not.toContain('window')
  }),
)

test.each([{ user: 'ann' }, { replica: 'ann:pc' }])(
  'a signed-out tab gets no values from a tab with %o',
  slow,
  naming =>
    inWorld({}, async world => {
      const { tab, line } = await shopIn(world)
      const ann = await tab(naming)
      ann.seats.subscribe(nothing)
      await world.pass(500)
      line.cut()
      expect((await tab({ credentials: '' })).seats.value.kind).toBe('pending')
      expect((await tab(naming)).seats.value.value?.size).toBe(2)
    }),
)
