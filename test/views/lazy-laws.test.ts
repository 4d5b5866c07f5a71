// Laws of chained views over two maps, when each version is read only in part.
// @module-tag long

import fc from 'fast-check'
import {
  change,
  groupBy,
  join,
  lwwMap,
  mapValues,
  merge,
  orMap,
  pnCounter,
  query,
  replica,
  struct,
  sum,
  type Value,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'

// An order is a number, which also names its customer. Both maps keep hidden entries for removed keys.
const Shop = struct({ orders: orMap(pnCounter()), customers: lwwMap<string>() })
type Shop = Value<typeof Shop>
type Rows = ReadonlyMap<unknown, unknown>

const customerOf = (order: number) => (order % 7 === 0 ? undefined : `c${order % 7}`)
const label = (order: number, name: string | undefined) => `${name?.[0]} ${order >> 2}`

const at = fc.constantFrom(0, 1)
const keys = fc.array(fc.nat(60), { minLength: 1, maxLength: 25, size: 'max' })
const edit = fc.oneof(
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('order' as const), keys, by: fc.nat(9) }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('order' as const), keys: fc.tuple(fc.nat(60)), by: fc.nat(7) }),
  },
  fc.record({ kind: fc.constant('remove' as const), keys }),
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('name' as const),
      id: fc.nat(8),
      name: fc.constantFrom('Ann', 'Amy', 'Ben', undefined),
    }),
  },
)
const step = fc.record({ at, edits: fc.array(edit, { maxLength: 3 }), merges: fc.boolean() })
const histories = fc.record({
  steps: fc.array(step, { minLength: 1, maxLength: 12 }),
  reads: fc.array(fc.array(fc.nat(60), { maxLength: 4 }), { minLength: 1 }),
  revisits: fc.array(fc.nat(), { maxLength: 5 }),
})
type History = typeof histories extends fc.Arbitrary<infer T> ? T : never

function versionsOf(steps: History['steps']): Shop[] {
  const tips = [replica(Shop, 'a'), replica(Shop, 'b')]
  return steps.map(({ at, edits, merges }) => {
    const base = merges ? merge(Shop, tips[at]!, tips[1 - at]!) : tips[at]!
    tips[at] = change(Shop, base, ({ orders, customers }) => {
      for (const edit of edits) {
        if (edit.kind === 'order') for (const key of edit.keys) orders.at(`o${key}`).increment(edit.by + (key % 3) + 1)
        else if (edit.kind === 'remove') for (const key of edit.keys) orders.remove(`o${key}`)
        else if (edit.name === undefined) customers.delete(`c${edit.id}`)
        else customers.set(`c${edit.id}`, edit.name)
      }
    })[0]
    return view(Shop, tips[at])
  })
}

/** Reports that a callback ran for an order, and returns its result. */
type Called = <T>(key: string, result: T) => T

interface Subject {
  readonly make: (called: Called) => (shop: Shop) => Rows
  /** The result, computed from scratch with plain maps. */
  readonly naive: (shop: Shop) => Rows
  /** The key of the result that an order belongs to. Default: the order's key. */
  readonly keyFor?: (shop: Shop, order: string) => unknown
}

const orders = query(Shop, shop => shop.orders)
const nameOf = (shop: Shop, order: number | undefined) => shop.customers.get(customerOf(order ?? 0) ?? '')
const mapped = <T>({ orders }: Shop, compute: (order: number) => T) =>
  new Map([...orders].map(([key, order]) => [key, compute(order)]))
const joined = (shop: Shop) => mapped(shop, order => label(order, nameOf(shop, order)))

function grouped<T>(shop: Shop, keyOf: (order: number) => unknown, reduce: (rows: [string, number][]) => T) {
  const keys = new Set([...shop.orders.values()].map(keyOf))
  return new Map([...keys].map(key => [key, reduce([...shop.orders].filter(([, order]) => keyOf(order) === key))]))
}

const total = (rows: [string, number][]) => rows.reduce((sum, [, order]) => sum + order, 0)
const totals: Omit<Subject, 'make'> = {
  naive: shop => grouped(shop, order => order % 5, total),
  keyFor: (shop, key) => (shop.orders.get(key) ?? 0) % 5,
}

const subjects: Record<string, Subject> = {
  mapValues: {
    make: called => orders.mapValues((order, key) => called(key, order >> 2)),
    naive: shop => mapped(shop, order => order >> 2),
  },
  'mapValues of mapValues': {
    make: called =>
      orders.mapValues((order, key) => called(key, order >> 1)).mapValues((half, key) => called(key, half >> 1)),
    naive: shop => mapped(shop, order => order >> 2),
  },
  join: {
    make: called =>
      orders.join(
        shop => shop.customers,
        customerOf,
        (order, name, key) => called(key, label(order, name)),
      ),
    naive: joined,
  },
  'join of a filter, to a lazy map': {
    make: called =>
      orders
        .filter(order => order > 3)
        .join(
          query(Shop, shop => shop.customers).mapValues(name => name[0]),
          customerOf,
          (order, name, key) => called(key, label(order, name)),
        ),
    naive: shop => new Map([...joined(shop)].filter(([key]) => shop.orders.get(key)! > 3)),
  },
  'sum in each group': {
    ...totals,
    make: called =>
      orders.groupBy(
        order => order % 5,
        group => group.sum((order, key) => called(key, order)),
      ),
  },
  'filter and sortBy in each group of a join': {
    make(called) {
      const lastOf = (sorted: { at(index: number): readonly [string, unknown] | undefined }) => sorted.at(-1)?.[0]
      return orders
        .join(
          shop => shop.customers,
          customerOf,
          (order, name) => ({ order, name }),
        )
        .groupBy(
          row => row.name ?? null,
          group => group.filter((row, key) => called(key, row.order > 3)).sortBy((row, key) => called(key, row.order)),
        )
        .mapValues(lastOf)
    },
    naive: shop =>
      grouped(
        shop,
        order => nameOf(shop, order) ?? null,
        rows =>
          rows
            .filter(([, order]) => order > 3)
            .sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1))
            .at(-1)?.[0],
      ),
    keyFor: (shop, key) => nameOf(shop, shop.orders.get(key)) ?? null,
  },
}

const textOf = (rows: Rows) => JSON.stringify([...rows].map(String).sort())

function brokenLaws({ make, naive, keyFor = (_, key) => key }: Subject, { steps, reads, revisits }: History): string[] {
  const broken = new Set<string>()
  const law = (name: string, holds: boolean) => holds || broken.add(name)
  const versions = versionsOf(steps)
  let calls: string[] = []
  const instance = () =>
    make((key, result) => {
      calls.push(key)
      return result
    })
  const look = instance()
  const readsAll = instance()

  // A repeated input is answered from the cache, so views inside groups may continue from any earlier version.
  const isRepeat = (i: number) => versions.slice(0, i).some(other => other.orders === versions[i]!.orders)
  let recent: Shop[] = [view(Shop, replica(Shop, 'a'))]

  const results = versions.map((shop, i) => {
    const inputsOf = (shop: Shop, key: string) => `${shop.orders.get(key)} ${nameOf(shop, shop.orders.get(key))}`
    const isChanged = (key: string) => recent.some(before => inputsOf(before, key) !== inputsOf(shop, key))
    const read = reads[i % reads.length]!.map(key => keyFor(shop, `o${key}`))

    calls = []
    const result = look(shop)
    const expected = naive(shop)
    for (const key of read) law('equal to recomputing', result.get(key) === expected.get(key))
    // A group that changed is read, to find out if its result did.
    const all = [...recent, shop]
    const resultKeysOf = (key: string) => all.map(version => keyFor(version, key))
    const changed = i === 0 ? [] : all.flatMap(version => [...version.orders.keys()]).filter(isChanged)
    const allowed = new Set([...read, ...changed.flatMap(resultKeysOf)])
    law(
      'only changed or read rows',
      calls.every(key => resultKeysOf(key).some(each => allowed.has(each))),
    )

    calls = []
    textOf(readsAll(shop))
    law('only changed rows, once all were read', calls.every(isChanged))
    const hasReturned = isRepeat(i) && shop.orders !== versions[i - 1]?.orders
    recent = hasReturned || recent.length > 1 ? [...recent, ...versions.slice(0, i + 1)] : [shop]
    return result
  })

  versions.forEach((shop, i) => {
    law('equal to recomputing', textOf(results[i]!) === textOf(naive(shop)) && results[i]!.size === naive(shop).size)
    law('same order as a new view', `${[...results[i]!.keys()]}` === `${[...instance()(shop).keys()]}`)
    const isNew = !versions
      .slice(0, i - 1)
      .some(other => other.orders === shop.orders && other.customers === shop.customers)
    if (i > 0 && isNew && textOf(naive(shop)) === textOf(naive(versions[i - 1]!)))
      law('same map if no result changed', results[i] === results[i - 1])
  })
  for (const i of revisits)
    law('same input, same result', look(versions[i % steps.length]!) === results[i % steps.length])
  return [...broken]
}

describe('on every history, with partial reads, a view keeps its laws', () => {
  test.each(Object.entries(subjects))('%s', slow, (_, subject) => {
    fc.assert(fc.property(histories, history => void expect(brokenLaws(subject, history)).toEqual([])))
  })
})

const mutants: [story: string, law: string, Subject][] = [
  [
    'a mapValues that computes all rows',
    'only changed or read rows',
    {
      ...subjects.mapValues!,
      make: called => orders.mapValues((n, key) => called(key, n >> 2)).filter(() => true),
    },
  ],
  [
    'a join that ignores changes of the second map',
    'equal to recomputing',
    {
      naive: joined,
      make() {
        const named = join(customerOf, label)
        let customers: Shop['customers'] | undefined
        return shop => {
          customers ??= shop.customers
          return named(shop.orders, customers)
        }
      },
    },
  ],
  [
    'a view that returns a new map for every changed row',
    'same map if no result changed',
    { ...subjects.mapValues!, make: () => shop => mapValues((order: number) => order >> 2)(shop.orders) },
  ],
  [
    'a sum that starts again for each version of a group',
    'only changed rows, once all were read',
    {
      ...totals,
      make(called) {
        const groups = groupBy((order: number) => order % 5)
        const sums = mapValues((rows: Shop['orders']) => sum((order: number, key) => called(key, order))(rows))
        return shop => sums(groups(shop.orders) as never)
      },
    },
  ],
]

test.each(mutants)('the laws catch %s', (_, law, mutant) => {
  expect(fc.sample(histories, 200).some(history => brokenLaws(mutant, history).includes(law))).toBe(true)
})
