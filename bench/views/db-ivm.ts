// db-ivm emits differences. They are applied to a `Map`, which is the cheapest readable result.

import {
  consolidate,
  D2,
  filter,
  type IStreamBuilder,
  join,
  MultiSet,
  map,
  orderByWithFractionalIndex,
  output,
  reduce,
} from '@tanstack/db-ivm'
import { type Customer, isLarge, type Job, label, type Order, type Peer, pageSize } from './peer'

type Stream<Row> = IStreamBuilder<[string, Row]>
type Amounts = [cents: number, times: number][]

function total(amounts: Amounts): number {
  let sum = 0
  for (const [cents, times] of amounts) sum += cents * times
  return sum
}

function largest(amounts: Amounts): number {
  let most = 0
  for (const [cents] of amounts) most = Math.max(most, cents)
  return most
}

function pipeline(job: Job, orders: Stream<Order>, customers: Stream<Customer>): Stream<unknown> {
  if (job === 'filter') return orders.pipe(filter(([, order]) => isLarge(order))) as never
  if (job === 'sort' || job === 'page')
    return orders.pipe(
      orderByWithFractionalIndex((order: Order) => order.cents, job === 'page' ? { limit: pageSize } : {}),
    ) as never
  if (job === 'join' || job === 'rename')
    return orders.pipe(
      map(([key, order]): [string, [string, Order]] => [order.customer, [key, order]]),
      join(customers, 'left'),
      map(([, [left, customer]]) => [left![0], label(left![1], customer)]),
      // A left join also emits rows that cancel each other.
      consolidate(),
    ) as never
  // db-ivm's `groupBy` calls `reduce`, and adds work of its own.
  const aggregate = job === 'max' ? largest : total
  return orders.pipe(
    map(([, order]): [string, number] => [order.customer, order.cents]),
    reduce((amounts: Amounts) => (amounts.length === 0 ? [] : [[aggregate(amounts), 1]])),
  ) as never
}

export const dbIvm: Peer = async (job, tables) => {
  const graph = new D2()
  const orders = graph.newInput<[string, Order]>()
  const customers = graph.newInput<[string, Customer]>()
  const rows = new Map<string, unknown>()
  const stream = pipeline(job, orders, customers)
  stream.pipe(
    output(changes => {
      for (const [[key], times] of changes.getInner()) if (times < 0) rows.delete(key)
      for (const [[key, row], times] of changes.getInner()) if (times > 0) rows.set(key, row)
    }),
  )
  graph.finalize()
  const all = <Row>(table: ReadonlyMap<string, Row>) => new MultiSet<[string, Row]>([...table].map(entry => [entry, 1]))
  const replace =
    <Row>(input: { sendData(changes: MultiSet<[string, Row]>): void }) =>
    (key: string, before: Row, after: Row) => {
      return () => {
        const removed: [[string, Row], number] = [[key, before], -1]
        input.sendData(new MultiSet([removed, [[key, after], 1]]))
        graph.run()
      }
    }
  return {
    start() {
      if (job === 'join' || job === 'rename') customers.sendData(all(tables.customers))
      orders.sendData(all(tables.orders))
      graph.run()
    },
    setOrder: replace(orders),
    setCustomer: replace(customers),
    result() {
      if (job !== 'sort' && job !== 'page') return rows
      const ranked = [...rows] as [string, [Order, string]][]
      return ranked.sort(([, a], [, b]) => (a[1] < b[1] ? -1 : 1)).map(([key, [order]]) => [key, order] as const)
    },
  }
}
