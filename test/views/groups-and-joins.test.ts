import {
  addWinsSet,
  change,
  changedRows,
  count,
  type Edit,
  filter,
  groupBy,
  groupByEach,
  join,
  lwwMap,
  mapValues,
  query,
  reconcile,
  replica,
  sortBy,
  struct,
  sum,
  view,
} from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { slow } from '../support/depth'

type Order = { readonly customer: string; readonly cents: number }
type Customer = { readonly name: string }
const Shop = struct({ orders: lwwMap<Order>(), customers: lwwMap<Customer>(), picked: addWinsSet<string>() })

const [filled] = change(Shop, replica(Shop, 'a'), ({ orders, customers, picked }) => {
  for (let i = 0; i < 100; i++) customers.set(`c${i}`, { name: `name ${i}` })
  for (let i = 0; i < 5000; i++) orders.set(`o${i}`, { customer: `c${i % 100}`, cents: i })
  for (const key of ['o1', 'o2', 'missing']) picked.add(key)
})
const before = view(Shop, filled)
const edited = (recipe: (shop: Edit<typeof Shop>) => void) => view(Shop, change(Shop, filled, recipe)[0])
const renamed = edited(shop => shop.customers.set('c7', { name: 'Ann' }))
const moved = edited(shop => shop.orders.set('o1', { customer: 'c2', cents: 1 }))
const customerOf = (order: Order) => order.customer
const label = (order: Order, customer: Customer | undefined) => `${customer?.name}: ${order.cents}`

describe('mapValues', () => {
  test('computes a row once, when it is read, and none for keys or the size', () => {
    const double = vi.fn((order: Order) => order.cents * 2)
    const rows = mapValues(double)(before.orders)
    expect([rows.size, rows.has('o1'), [...rows.keys()].length]).toEqual([5000, true, 5000])
    expect(double).toHaveBeenCalledTimes(0)
    expect([rows.get('o1'), rows.get('o1')]).toEqual([2, 2])
    expect(double).toHaveBeenCalledTimes(1)
  })

  test('does not compute the rows that arrive after an empty first version', () => {
    const cents = vi.fn((order: Order) => order.cents)
    const rows = mapValues(cents)
    rows(view(Shop, replica(Shop, 'a')).orders)
    expect(rows(before.orders).size).toBe(5000)
    expect(cents).toHaveBeenCalledTimes(0)
  })

  test('an old version that is read late shows its own rows', () => {
    const customers = mapValues(customerOf)
    const [old, current] = [customers(before.orders), customers(moved.orders)]
    expect([current.get('o1'), old.get('o1')]).toEqual(['c2', 'c1'])
  })

  test('a row whose callback throws affects neither other rows nor the version that corrects it', () => {
    const checked = mapValues((order: Order, key) => {
      if (key === 'o1' && order.customer === 'c1') throw new Error('bad order')
      return order.cents
    })
    const doubled = mapValues((cents: number) => 2 * cents)
    const rows = doubled(checked(before.orders))
    expect(() => rows.get('o1')).toThrow('bad order')
    expect([rows.get('o2'), doubled(checked(moved.orders)).get('o1')]).toEqual([4, 2])
  })
})

describe('groupBy', () => {
  test('moves one changed row, and keeps the other groups', () => {
    const keyOf = vi.fn(customerOf)
    const byCustomer = groupBy(keyOf)
    const groups = byCustomer(before.orders)
    keyOf.mockClear()
    const next = byCustomer(moved.orders)
    expect([groups.get('c2')?.size, next.get('c1')?.size, next.get('c2')?.size]).toEqual([50, 49, 51])
    expect(keyOf).toHaveBeenCalledTimes(1)
    expect(next.get('c3')).toBe(groups.get('c3'))
  })

  test('one chain of views serves all groups, with one callback for a changed row', slow, () => {
    const [keeps, rankOf] = [vi.fn((order: Order) => order.cents > 0), vi.fn((order: Order) => order.cents)]
    const [byCustomer, paid, byCents] = [groupBy(customerOf), filter(keeps), sortBy(rankOf)]
    const firsts = (orders: typeof before.orders) =>
      new Map([...byCustomer(orders)].map(([customer, rows]) => [customer, byCents(paid(rows)).at(0)?.[0]]))
    expect(firsts(before.orders).get('c2')).toBe('o2')
    for (const callback of [keeps, rankOf]) callback.mockClear()
    expect([firsts(moved.orders).get('c1'), firsts(moved.orders).get('c2')]).toEqual(['o101', 'o1'])
    for (const callback of [keeps, rankOf]) expect(callback).toHaveBeenCalledTimes(1)
  })

  test('the groups of a set are sets, and a group without rows disappears', () => {
    const byLength = groupBy((key: string) => key.length)
    expect(new Set(byLength(before.picked).get(2))).toEqual(new Set(['o1', 'o2']))
    expect([...byLength(edited(shop => shop.picked.remove('missing')).picked).keys()]).toEqual([2])
  })

  test('group keys keep their type, and -0 is 0', () => {
    const keys = [null, 'null', true, 1, '1', -0, '__proto__']
    const groups = groupBy((order: Order) => keys[order.cents % keys.length] as never)(before.orders)
    expect(new Set(groups.keys())).toEqual(new Set(keys))
    expect([...groups.keys()].some(key => Object.is(key, -0))).toBe(false)
  })

  test.each([undefined, Number.NaN, ['c1'], new Date(0)])('refuses the group key %s, and names the row', key => {
    const groups = groupBy((order: Order) => (order.cents === 7 ? key : 'rest') as never)
    expect(() => groups(before.orders)).toThrow(/^groupBy: keyOf returned .* for the row "o7"\. Return a string/)
  })
})

describe('join', () => {
  test('combines only the rows that are read', () => {
    const combine = vi.fn(label)
    expect(join(customerOf, combine)(before.orders, before.customers).get('o7')).toBe('name 7: 7')
    expect(combine).toHaveBeenCalledTimes(1)
  })

  test('a renamed customer costs one callback for each of their orders', slow, () => {
    const [keyOf, combine] = [vi.fn(customerOf), vi.fn(label)]
    const named = join(keyOf, combine)
    expect([...named(before.orders, before.customers).values()]).toHaveLength(5000)
    for (const callback of [keyOf, combine]) callback.mockClear()
    expect(new Map(named(renamed.orders, renamed.customers)).get('o7')).toBe('Ann: 7')
    expect([keyOf.mock.calls.length, combine.mock.calls.length]).toEqual([0, 50])
  })

  test('returns the same map if no row refers to the changed customer', () => {
    const named = join(customerOf, label)
    const added = edited(shop => shop.customers.set('new', { name: 'Ben' }))
    expect(named(before.orders, before.customers)).toBe(named(added.orders, added.customers))
  })

  test('accepts a set on either side, and a map joined to itself', slow, () => {
    const same = (key: string) => key
    const picked = join(same, (_, order: Order | undefined) => order?.cents)(before.picked, before.orders)
    expect(Object.fromEntries(picked)).toEqual({ o1: 1, o2: 2, missing: undefined })
    const isPicked = join(
      (_: Order, key) => key,
      (_, key: string | undefined) => key !== undefined,
    )
    expect(count((is: boolean) => is)(isPicked(before.orders, before.picked))).toBe(2)
    const previous = join(
      (order: Order) => `o${order.cents - 1}`,
      (_, other: Order | undefined) => other?.customer,
    )
    expect([before, moved].map(({ orders }) => previous(orders, orders).get('o2'))).toEqual(['c1', 'c2'])
  })

  test('accepts groups as its second input', () => {
    const byCustomer = groupBy(customerOf)
    const total = sum((order: Order) => order.cents)
    const spent = join(
      (_: Customer, key) => key,
      (_, orders: typeof before.orders | undefined) => (orders === undefined ? 0 : total(orders)),
    )
    const [old, current] = [before, moved].map(shop => spent(shop.customers, byCustomer(shop.orders)).get('c2'))
    expect(current! - old!).toBe(1)
  })

  test('refuses a plain Map, a missing input and a key that is an object', () => {
    const named = join(customerOf, label)
    expect(() => named(before.orders, new Map())).toThrow(/replicated map or set.*got Map/)
    expect(() => named(before.orders, undefined as never)).toThrow(/got Undefined/)
    expect(() => join((order: Order) => order as never, label)(before.orders, before.customers)).toThrow(/^join: keyOf/)
  })
})

test('a query ends in a sum, a count, a fold or an order, and its prefix is shared', () => {
  const keeps = vi.fn((order: Order) => order.cents < 4)
  const small = query(Shop, shop => shop.orders).filter(keeps)
  const largest = small.fold({ zero: 0, of: order => order.cents, plus: Math.max })
  const first = small.sortBy(order => order.cents, { descending: true })
  const results = [small.sum(order => order.cents), small.count(), small.count(order => order.cents > 1), largest]
  expect([...results.map(result => result(before)), first(before).at(0)?.[0]]).toEqual([6, 4, 2, 3, 'o3'])
  expect(keeps).toHaveBeenCalledTimes(5000)
  expect(
    small
      .groupBy(order => order.cents % 2)(before)
      .get(1)?.size,
  ).toBe(2)
})

test('a joined query follows removals on both sides, and rows without a key', () => {
  const names = query(Shop, shop => shop.orders)
    .join(
      shop => shop.customers,
      order => order.customer || undefined,
      (_, customer) => customer?.name,
    )
    .filter(() => true)
  let shop = replica(Shop, 'a')
  const after = (recipe: (edit: Edit<typeof Shop>) => void) => {
    shop = change(Shop, shop, recipe)[0]
    return Object.fromEntries(names(view(Shop, shop)))
  }
  const order = (key: string, customer: string) => after(({ orders }) => orders.set(key, { customer, cents: 1 }))
  const rename = (name: string) => after(({ customers }) => customers.set('c', { name }))
  expect(order('a', 'c')).toStrictEqual({ a: undefined })
  expect(rename('Ann')).toStrictEqual({ a: 'Ann' })
  expect(after(({ customers }) => customers.delete('c'))).toStrictEqual({ a: undefined })
  expect(order('b', 'c')).toStrictEqual({ a: undefined, b: undefined })
  expect(rename('Amy')).toStrictEqual({ a: 'Amy', b: 'Amy' })
  expect(order('a', '')).toStrictEqual({ a: undefined, b: 'Amy' })
  expect(after(({ orders }) => orders.delete('b'))).toStrictEqual({ a: undefined })
  expect(rename('Ada')).toStrictEqual({ a: undefined })
})

/** Returns the views of a map that takes each value in turn. */
function versionsOf<Value extends string | number | readonly string[]>(...values: readonly Record<string, Value>[]) {
  const type = lwwMap<Value>()
  let version = replica(type, 'a')
  return values.map(value => {
    ;[version] = reconcile(type, version, value)
    return view(type, version)
  })
}

test('a join finds a changed row under the other spelling of a numeric id', () => {
  const ids: Record<string, number | bigint | string> = { number: 7, bigint: 7n, huge: 2n ** 60n + 1n, padded: '07' }
  const [left] = versionsOf(Object.fromEntries(Object.keys(ids).map(name => [name, name])))
  const joined = join(
    (name: string) => ids[name],
    (_, match: string | undefined) => match ?? null,
  )
  const rights = versionsOf<string>({}, { 7: 'Ann', [`${ids.huge}`]: 'Bob' }, { 7: 'Cy' })
  expect(rights.map(right => Object.fromEntries(joined(left!, right)))).toEqual([
    { number: null, bigint: null, huge: null, padded: null },
    { number: 'Ann', bigint: 'Ann', huge: 'Bob', padded: null },
    { number: 'Cy', bigint: 'Cy', huge: null, padded: null },
  ])
})

test('groups have the right size when several rows enter, stay and leave at once', () => {
  const byTag = groupByEach((tags: readonly string[]) => tags)
  const versions = versionsOf({ a: ['x'] }, { a: ['x', 'x', 'y'], b: ['x'], c: ['x'] }, { a: ['y'], b: ['y'] })
  const sizes = versions.map(each => Object.fromEntries([...byTag(each)].map(([tag, rows]) => [tag, rows.size])))
  expect(sizes).toEqual([{ x: 1 }, { x: 3, y: 1 }, { y: 2 }])
})

test('a group that a row has entered and left is unchanged, and -0 is in the group 0', () => {
  const byValue = groupBy((n: number) => -n)
  const [first, , last] = versionsOf({ a: 0, b: 1 }, { a: 0, b: 0 }, { a: 0, b: 2 }).map(each => byValue(each))
  expect(changedRows(first, last!).map(({ kind, key }) => [kind, key])).toEqual([
    ['added', -2],
    ['removed', -1],
  ])
  expect([...last!.keys()].sort()).toEqual([-2, 0])
})
