import { addWinsSet, eventual, groupBy, join, lwwMap, query, type SortedRows, struct } from 'meldkit'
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
