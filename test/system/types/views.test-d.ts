import {
  addWinsSet,
  average,
  type ChangedRow,
  causal,
  changedRows,
  eventual,
  filter,
  groupBy,
  groupByEach,
  join,
  limit,
  lwwMap,
  mapValues,
  max,
  query,
  type Rank,
  range,
  type Sorted,
  type SortedRows,
  type SortOptions,
  session,
  sortBy,
  strong,
  struct,
} from 'meldkit'
import { useView } from 'meldkit/react'
import { createView } from 'meldkit/solid'
import { open } from 'meldkit/store'
import { readableView, type SvelteReadable } from 'meldkit/svelte'
import { useView as useVueView } from 'meldkit/vue'
import { expectTypeOf, test } from 'vitest'

type Order = { readonly customer: string; readonly cents: number }
const fields = { orders: lwwMap<Order>(), names: lwwMap<string>(), sizes: addWinsSet<number>() }
const shop = await open({
  orders: eventual(fields.orders),
  names: eventual(fields.names),
  sizes: eventual(fields.sizes),
})

test('a query infers the rows of a type, a field and a store', () => {
  query(fields.orders).filter(order => expectTypeOf(order).toEqualTypeOf<Order>())
  query(shop.orders).filter(order => expectTypeOf(order).toEqualTypeOf<Order>())
  query(struct(fields), all => all.orders).filter(order => expectTypeOf(order).toEqualTypeOf<Order>())
  const sorted = query(shop, all => all.orders)
    .join(
      all => all.names,
      order => order.customer,
      (order, name) => ({ cents: order.cents, name }),
    )
    .groupBy(
      row => row.name ?? null,
      group => group.sum(row => row.cents),
    )
    .sortBy(cents => cents)
  expectTypeOf(useView(shop, sorted)).toEqualTypeOf<SortedRows<string | null, number>>()
  const label = (order: Order, name?: string) => `${name} ${order.cents}`
  const orders = query(shop, all => all.orders)
  orders.join(
    all => all.names,
    order => order.customer,
    label,
  )
  orders.join(
    all => all.sizes,
    order => order.cents,
    (_, size) => expectTypeOf(size).toEqualTypeOf<number | undefined>(),
  )
  orders.join(
    all => all.orders,
    order => order.customer,
    (_, other) => expectTypeOf(other).toEqualTypeOf<Order | undefined>(),
  )
  const groups = query(shop.sizes).groupBy(size => size > 1)
  expectTypeOf(groups(shop.sizes.value)).toEqualTypeOf<ReadonlyMap<boolean, ReadonlySet<number>>>()
  // @ts-expect-error An order has no title.
  query(shop.orders).sortBy(order => order.title)
})

test('groupBy and join take their types from annotated callbacks', () => {
  const groups = groupBy((order: Order) => order.cents)(shop.orders.value)
  expectTypeOf(groups).toEqualTypeOf<ReadonlyMap<number, ReadonlyMap<string, Order>>>()
  const named = join(
    (order: Order) => order.customer,
    (_, name: string | undefined) => name?.length,
  )
  type Named = ReadonlyMap<string, number | undefined>
  expectTypeOf(named(shop.orders.value, shop.names.value)).toEqualTypeOf<Named>()
  expectTypeOf(useView([shop.orders, shop.names], named)).toEqualTypeOf<Named>()
  // @ts-expect-error The second map has the wrong rows.
  named(shop.orders.value, shop.orders.value)
})

test('the bindings pass the value of each field to the selector', () => {
  expectTypeOf(useView([shop.orders, shop.names], (orders, names) => names.get(`${orders.size}`))).toEqualTypeOf<
    string | undefined
  >()
  expectTypeOf(useVueView([shop.orders, shop.names], (a, b) => a.size + b.size).value).toEqualTypeOf<number>()
  expectTypeOf(
    useVueView(
      () => [shop.orders, shop.names],
      (_, names) => names.get('')?.length ?? 0,
    ).value,
  ).toEqualTypeOf<number>()
  expectTypeOf(createView(shop, all => all.names.size)).toEqualTypeOf<() => number>()
  expectTypeOf(
    createView(
      () => [shop.orders, shop.names],
      (_, names) => names.get('')?.length ?? 0,
    ),
  ).toEqualTypeOf<() => number>()
  expectTypeOf(readableView(shop.names, names => names.size)).toEqualTypeOf<SvelteReadable<number>>()
})

type Issue = { readonly title?: string; readonly due?: Date; readonly owner: number; readonly tags: readonly string[] }
const schema = { issues: eventual(lwwMap<Issue>()), users: causal(lwwMap<string>()), seen: session(lwwMap<number>()) }
const tracker = await open(schema)

test('a query infers the rows of a schema and of its fields', () => {
  const issues = query(schema.issues)
  const page = issues
    .sortBy(issue => [issue.due, issue.title], { descending: [true, false] })
    .range(new Date())
    .limit(9)
  expectTypeOf(useView(tracker.issues, page)).toEqualTypeOf<SortedRows<string, Issue>>()
  expectTypeOf(
    useView(
      tracker.issues,
      page.min(issue => issue.due),
    ),
  ).toEqualTypeOf<Date | undefined>()
  expectTypeOf(
    page.groupByEach(
      issue => issue.tags,
      group => group.limit(1),
    ),
  ).returns.toEqualTypeOf<ReadonlyMap<string, SortedRows<string, Issue>>>()
  const owners = query(schema, all => all.issues)
    .sortBy(issue => issue.due)
    .join(
      all => all.users,
      issue => issue.owner,
      (_, name) => name,
    )
  expectTypeOf(useView(tracker, owners)).toEqualTypeOf<SortedRows<string, string | undefined>>()
  query(schema, all => all.seen).filter(n => expectTypeOf(n).toEqualTypeOf<number>())
  query(strong(lwwMap<number>())).filter(n => expectTypeOf(n).toEqualTypeOf<number>())
  issues.sortBy(issue => issue.title, { missing: 'last', compare: new Intl.Collator().compare })
  // @ts-expect-error Without `missing`, the comparison must accept undefined.
  issues.sortBy(issue => issue.title, { compare: (a: string, b: string) => a.length - b.length })
  // @ts-expect-error Only sorted rows have a limit.
  issues.limit(1)
  // @ts-expect-error A string is not a list of keys.
  issues.groupByEach(issue => issue.title)
})

test('functions accept sorted rows, and keep their types', () => {
  const page = limit(9)(range(1)(sortBy((issue: Issue) => issue.owner)(tracker.issues.value)))
  type Page<Row> = SortedRows<string, Row>
  expectTypeOf(filter((issue: Issue) => !issue.due)(page)).toEqualTypeOf<Page<Issue>>()
  expectTypeOf(sortBy((issue: Issue) => issue.due)(page)).toEqualTypeOf<Page<Issue>>()
  const owners = mapValues((issue: Issue) => issue.owner)
  expectTypeOf(owners(page)).toEqualTypeOf<Page<number>>()
  expectTypeOf(useView(tracker.issues, owners)).toEqualTypeOf<ReadonlyMap<string, number>>()
  expectTypeOf(
    join(
      (issue: Issue) => issue.owner,
      (_, name?: string) => !name,
    )(page, tracker.users.value),
  ).toEqualTypeOf<Page<boolean>>()
  expectTypeOf(groupByEach((issue: Issue) => issue.tags)(page)).toEqualTypeOf<ReadonlyMap<string, Page<Issue>>>()
  expectTypeOf(max((issue: Issue) => issue.title)(page)).toEqualTypeOf<string | undefined>()
  expectTypeOf(average((issue: Issue) => issue.owner)(page)).toEqualTypeOf<number | undefined>()
  expectTypeOf(changedRows(page, page)).toEqualTypeOf<readonly ChangedRow<string, Issue>[]>()
  expectTypeOf(changedRows(undefined, tracker.issues.value)).toEqualTypeOf<readonly ChangedRow<string, Issue>[]>()
  expectTypeOf(changedRows(undefined, shop.sizes.value)).toEqualTypeOf<readonly ChangedRow<number, number>[]>()
})

test('generic code with Rank, SortOptions and Sorted compiles', () => {
  const sort = <Row, R extends Rank>(
    rows: ReadonlyMap<string, Row>,
    rankOf: (row: Row) => R,
    options: SortOptions<R>,
  ): Sorted<string, Row> => sortBy<Row, R>(rankOf, options)(rows)
  const pair = <Row>(rows: ReadonlyMap<string, Row>): ReadonlyMap<string, Row> =>
    join(
      (_: Row, key) => key,
      row => row,
    )(rows, rows)
  sort(pair(shop.names.value), name => name, {})
})
