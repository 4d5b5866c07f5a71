// `rows` of strong maps: local filters, and rows on demand.

import { count } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { type LiveRows, rulesOf } from 'meldkit/store'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { slow } from '../../../support/depth'
import { inHall, members, type World } from '../../quorum/maps'
import { diskText, grantOf, keysOf, type Order, openServers, ownOrders, Shop, type User } from './row-rules'

const onDemand = ['orders']

async function openShop(world: World, names: readonly string[], rules = rulesOf<typeof Shop, User>(Shop, {})) {
  const shop = await openServers(world, Shop, names, rules)
  const put = async (key: string, owner: string) => {
    await world.ok(shop.server.orders.change(edit => edit.set(key, { owner, note: `note ${key}` })))
    await world.pass(200)
  }
  for (const [key, owner] of Object.entries({ 'A-1': 'ann', 'A-2': 'bob', 'B-1': 'ann' })) await put(key, owner)
  return { ...shop, put }
}

const shown = ({ value: { kind, isComplete, value } }: { value: LiveRows<ReadonlyMap<string, Order>> }) => [
  kind,
  isComplete,
  keysOf(value),
]

describe.each([[['a']], [members]])('with the members %j', slow, names => {
  test(
    'a subscriber loads only its rows, and they stay current',
    inHall(async world => {
      const { openClient, put } = await openShop(world, names)
      const ann = await openClient('ann', { onDemand, at: names.at(-1)! })
      const [mine, one] = [ann.orders.rows({ where: { owner: 'ann' } }), ann.orders.rows({ keys: ['B-1', 'B-2'] })]
      expectTypeOf(mine.value).toEqualTypeOf<LiveRows<ReadonlyMap<string, Order>>>()
      expect([shown(mine), ann.orders.rows({ where: { owner: 'ann' } }) === mine]).toEqual([
        ['pending', false, []],
        true,
      ])
      let calls = 0
      const first = await world.trafficOf(async () => {
        mine.subscribe(() => {})
        one.subscribe(() => calls++)
      })
      expect([shown(mine), shown(one)]).toEqual([
        ['current', true, ['A-1', 'B-1']],
        ['current', true, ['B-1']],
      ])
      expect(first('ann').text).not.toContain('A-2')
      let rows = 0
      const total = count(() => ++rows > 0)
      total(mine.value.value)
      ;[rows, calls] = [0, 0]
      await put('A-2', 'ann')
      expect([total(mine.value.value), rows, calls]).toEqual([3, 1, 0])
      await put('A-1', 'bob')
      expect(shown(mine)).toEqual(['current', true, ['A-2', 'B-1']])
      expect((await world.trafficOf(() => put('C-1', 'bob')))('ann').received).toBe(0)
      expect(await world.ok(ann.orders.change((edit, now) => [now.has('C-1'), edit.delete('C-1') ?? 0]))).toEqual([
        true,
        0,
      ])
      expect(keysOf(await world.ok(ann.orders.read()))).toEqual(['A-1', 'A-2', 'B-1'])
    }),
  )

  test(
    'rows are stale after an offline reload, and catch up',
    inHall(async world => {
      const { openClient, put } = await openShop(world, names, ownOrders)
      const before = await openClient('ann', { onDemand })
      before.orders.rows({ prefix: 'A-' }).subscribe(() => {})
      await world.pass(200)
      await put('A-3', 'ann')
      await world.wait(before.close())
      await world.part('cut', 'ann', names)
      await put('A-1', 'bob')
      const ann = await openClient('ann', { onDemand })
      await world.pass(60_000)
      const block = ann.orders.rows({ prefix: 'A-' })
      expect(shown(block)).toEqual(['stale', true, ['A-1', 'A-3']])
      block.subscribe(() => {})
      expect(block.value.reason).toMatch(/No server/)
      await world.part('heal', 'ann', names)
      await world.pass(6000)
      expect(shown(block)).toEqual(['current', true, ['A-3']])
      expect(diskText(world, 'ann')).not.toContain('A-1')
    }),
  )
})

test(
  'rows are dropped 30 s after the last subscriber',
  inHall(async world => {
    const { openClient, put } = await openShop(world, ['a'])
    const ann = await openClient('ann', { onDemand })
    const block = ann.orders.rows({ prefix: 'A-' })
    block.subscribe(() => {})()
    await world.pass(20_000)
    block.subscribe(() => {})()
    await world.pass(29_000)
    await put('A-3', 'ann')
    expect(shown(block)).toEqual(['current', true, ['A-1', 'A-2', 'A-3']])
    await world.pass(1000)
    expect([shown(block), diskText(world, 'ann').includes('A-1')]).toEqual([['pending', false, []], false])
    expect((await world.trafficOf(() => put('A-4', 'ann')))('ann').text).not.toContain('strong')
    block.subscribe(() => {})
    await world.pass(200)
    expect(block.value.value.size).toBe(4)
  }),
)

test(
  'saved rows that nobody subscribes to again are dropped once the store is online',
  inHall(async world => {
    const { openClient } = await openShop(world, ['a'])
    const before = await openClient('ann', { onDemand })
    before.orders.rows({ prefix: 'A-' }).subscribe(() => {})
    await world.pass(200)
    await world.wait(before.close())
    const ann = await openClient('ann', { onDemand })
    ann.orders.rows({ prefix: 'B-' }).subscribe(() => {})
    await world.pass(31_000)
    expect(diskText(world, 'ann').match(/note .-\d/g)).toEqual(['note B-1'])
  }),
)

test(
  'a subscriber goes on at another member, and is stale without a majority',
  slow,
  inHall(async world => {
    const { openClient, servers } = await openShop(world, members)
    const block = (await openClient('ann', { onDemand })).orders.rows({ prefix: 'B-' })
    block.subscribe(() => {})
    await world.pass(200)
    await world.part('cut', 'a', ['b', 'c'])
    await world.ok(servers[2]!.orders.change(edit => edit.delete('B-1')))
    await world.pass(30_000)
    expect(shown(block)).toEqual(['current', true, []])
    await world.part('cut', 'b', ['c'])
    await world.pass(5000)
    expect(block.value.kind).toBe('stale')
  }),
)

test(
  'a read list decides whether a filter is served and saved',
  inHall(async world => {
    const { openClient, server } = await openShop(world, ['a'])
    const block = (await openClient('ann', { onDemand })).orders.rows({ prefix: 'B-' })
    server.permit('ann', { ...grantOf('ann'), read: ['orders'] })
    block.subscribe(() => {})
    await world.pass(1500)
    expect([block.value.kind, diskText(world, 'ann').includes('note B-1')]).toEqual(['current', true])
    server.permit('ann', { ...grantOf('ann'), read: ['revenue'] })
    await world.pass(1500)
    expect([block.value.kind, diskText(world, 'ann').includes('note B-1')]).toEqual(['stale', false])
    expect(block.value.reason).toContain('may not read orders.')
  }),
)

test(
  'without onDemand, on a member and with an engine, the live value is filtered locally',
  inHall(async world => {
    const { openClient, put } = await openShop(world, ['a'])
    const ann = await openClient('ann')
    const sole = await world.openWith(Shop, 'sole', { members: ['sole'], onDemand, peers: [] })
    const engine = { strong: memoryEngine().strong() }
    const direct = await world.openWith(Shop, 'direct', { members: ['direct'], onDemand, peers: [], engine })
    const blocks = [ann, sole, direct].map(({ orders }) => orders.rows({ prefix: 'C-' }))
    for (const block of blocks) block.subscribe(() => {})
    await put('C-1', 'ann')
    for (const { orders } of [sole, direct])
      await world.ok(orders.change(edit => void ['C-1', 'D-1'].map(key => edit.set(key, { owner: '', note: '' }))))
    await world.pass(1500)
    for (const block of blocks) expect(shown(block)).toEqual(['current', true, ['C-1']])
    expect(ann.orders.value.value?.size).toBe(4)
    expect(() => ann.orders.rows({ key: 'A' } as never)).toThrow(/orders.rows: a filter has only/)
  }),
)

test(
  'filters that select a large map many times are refused',
  slow,
  inHall(async world => {
    const { openClient, server } = await openShop(world, ['a'])
    const rows = Array.from({ length: 3000 }, (_, i) => `0123456789 ${i}`)
    await world.ok(server.orders.change(edit => void rows.map(key => edit.set(key, { owner: '', note: '' }))))
    const ann = await openClient('ann', { onDemand })
    const all = Array.from({ length: 9 }, (_, i) => ann.orders.rows({ prefix: '0123456789'.slice(0, i + 1) }))
    for (const each of all) each.subscribe(() => {})
    await world.pass(1000)
    expect(all.flatMap(({ value }) => value.reason ?? [])).toEqual([expect.stringContaining('too many filters')])
  }),
)
