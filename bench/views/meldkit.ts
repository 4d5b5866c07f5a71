import { change, groupBy, lwwMap, mapValues, query, replica, struct, sum, type Value, view } from 'meldkit'
import { type Customer, isLarge, label, type Order, type Peer, pageSize } from './peer'

const Shop = struct({ orders: lwwMap<Order>(), customers: lwwMap<Customer>() })
const orders = query(Shop, shop => shop.orders)
const joined = orders.join(
  shop => shop.customers,
  order => order.customer,
  label,
)
const byCustomer = groupBy((order: Order) => order.customer)
const total = sum((order: Order) => order.cents)
const totals = mapValues(total)

type Result = Iterable<readonly [string, unknown]> & { get?(key: string): unknown }
const views = {
  filter: orders.filter(isLarge),
  sort: orders.sortBy(order => order.cents),
  group: orders.groupBy(
    order => order.customer,
    group => group.sum(order => order.cents),
  ),
  functions: (shop: Value<typeof Shop>) => totals(byCustomer(shop.orders)),
  callback: orders.groupBy(order => order.customer).mapValues(group => total(group)),
  max: orders.groupBy(
    order => order.customer,
    group => group.max(order => order.cents),
  ),
  page: orders.sortBy(order => order.cents).limit(pageSize),
  join: joined,
  rename: joined,
}

export const meldkit: Peer = async (job, tables) => {
  const viewOf: (shop: Value<typeof Shop>) => Result = views[job]
  let [version] = change(Shop, replica(Shop, 'a'), shop => {
    for (const [key, order] of tables.orders) shop.orders.set(key, order)
    for (const [key, customer] of tables.customers) shop.customers.set(key, customer)
  })
  const result = () => viewOf(view(Shop, version))
  // Rows of groups and joins are lazy, so they are read. Filtered and sorted rows are complete without that.
  const update = (keys: readonly string[]) => () => {
    const rows = result()
    if (job !== 'filter') for (const key of keys) rows.get?.(key)
  }
  return {
    start() {
      const rows = result()
      if (rows.get !== undefined) (rows as ReadonlyMap<string, unknown>).forEach(() => {})
    },
    setOrder(key, before, after) {
      version = change(Shop, version, shop => shop.orders.set(key, after))[0]
      return update(job === 'join' ? [key] : [before.customer, after.customer])
    },
    setCustomer(key, _before, after, orderKeys) {
      version = change(Shop, version, shop => shop.customers.set(key, after))[0]
      return update(orderKeys)
    },
    result,
  }
}
