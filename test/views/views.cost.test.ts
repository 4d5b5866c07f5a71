// One changed row takes about as many steps among ten times as many rows.
// @module-tag slow

import { change, changedRows, type Edit, lwwMap, query, replica, type Sorted, struct, type Value, view } from 'meldkit'
import { expect, test } from 'vitest'
import { stepsOf } from '../support/steps'

const Shop = struct({ orders: lwwMap<{ customer: string; cents: number }>(), customers: lwwMap<string>() })
const orders = query(Shop, shop => shop.orders)
const named = orders.join(
  shop => shop.customers,
  order => order.customer,
  (order, name) => `${name}: ${order.cents}`,
)

const shops = [2000, 20_000].map(
  size =>
    change(Shop, replica(Shop, 'a'), ({ orders, customers }) => {
      for (let i = 0; i < size / 50; i++) customers.set(`c${i}`, `name ${i}`)
      for (let i = 0; i < size; i++) orders.set(`o${i}`, { customer: `c${i % (size / 50)}`, cents: i })
    })[0],
)

type Look = (shop: Value<typeof Shop>) => ReadonlyMap<unknown, unknown>
type Change = (shop: Edit<typeof Shop>, i: number) => void
const moveOrder: Change = (shop, i) => shop.orders.set(`o${i}`, { customer: `c${i + 1}`, cents: i + 1 })
const rename: Change = (shop, i) => shop.customers.set(`c${i}`, 'Ann')

/** Returns the steps of some changes in the large shop, divided by those in the small one. */
function growthOf(look: Look, edit: Change, changes = 10): number {
  const [small, large] = shops.map(start => {
    let [version, steps] = [start, 0]
    look(view(Shop, version)).forEach(() => {})
    for (let i = 0; i < changes; i++) {
      version = change(Shop, version, shop => edit(shop, i))[0]
      steps += stepsOf(() => [0, 1, `c${i}`, `o${i}`].map(key => look(view(Shop, version)).get(key)))
    }
    return steps
  })
  return large! / small!
}

/** Wraps a view that returns no map. */
const single =
  (look: (shop: Value<typeof Shop>) => unknown): Look =>
  shop =>
    new Map([[0, look(shop)]])

/** Compares each result with the one before. */
function differences(look: (shop: Value<typeof Shop>) => Sorted<string, unknown> | ReadonlyMap<string, unknown>): Look {
  let before: ReturnType<typeof look> | undefined
  return single(shop => {
    const after = look(shop)
    changedRows(before ?? after, after)
    before = after
  })
}

const byCents = () => orders.sortBy(order => order.cents)

test.each<[string, Look, Change]>([
  ['groupBy', orders.groupBy(order => order.customer), moveOrder],
  [
    'a sum of a filter in two large groups',
    orders.groupBy(
      order => order.cents % 2,
      group => group.filter(order => order.cents > 0).sum(order => order.cents),
    ),
    moveOrder,
  ],
  ['a page', single(byCents().limit(20)), moveOrder],
  ['an unchanged range of most rows', single(byCents().range(100)), moveOrder],
  [
    'a maximum of a range of most rows',
    single(
      byCents()
        .range(3)
        .max(order => order.cents),
    ),
    moveOrder,
  ],
  ['the changed rows of a range of most rows', differences(byCents().range(3)), moveOrder],
  ['the changed rows of a join', differences(named), moveOrder],
  [
    'an average per tag',
    orders.groupByEach(
      order => [0, order.customer],
      group => group.average(order => order.cents),
    ),
    moveOrder,
  ],
  ['join, if an order changes', named, moveOrder],
  ['join, if a customer changes', named, rename],
])('%s', (_, look, edit) => {
  expect(growthOf(look, edit)).toBeLessThan(2)
})

test('a new range does not visit its rows', () => {
  const [small, large] = shops.map(shop => {
    const sorted = byCents()(view(Shop, shop))
    return stepsOf(() => sorted.range(7, sorted.length - 7).at(5))
  })
  expect(large! / small!).toBeLessThan(2)
})

test('the check fails for a view that starts again', () => {
  expect(growthOf(shop => orders.groupBy(order => order.customer)(shop), moveOrder, 1)).toBeGreaterThan(3)
})
