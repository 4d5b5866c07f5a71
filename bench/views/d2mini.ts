// d2mini emits differences. They are applied to a `Map`, which is the cheapest readable result.

import {
  consolidate,
  D2,
  filter,
  type IStreamBuilder,
  leftJoin,
  MultiSet,
  map,
  output,
  reduce,
} from '@electric-sql/d2mini'
import { type Customer, isLarge, type Job, label, type Order, type Peer } from './peer'

type Stream<Row> = IStreamBuilder<[string, Row]>

/** Loads d2mini's fastest sort, which the package ships but does not export. */
async function loadSort(): Promise<typeof import('@electric-sql/d2mini').orderByWithFractionalIndex> {
  const load = (name: string) =>
    import(new URL(`operators/${name}.js`, import.meta.resolve('@electric-sql/d2mini')).href)
  await (await load('topKWithFractionalIndexBTree')).loadBTree()
  return (await load('orderByBTree')).orderByWithFractionalIndexBTree
}

async function pipeline(job: Job, orders: Stream<Order>, customers: Stream<Customer>): Promise<Stream<unknown>> {
  if (job === 'filter') return orders.pipe(filter(([, order]) => isLarge(order))) as never
  if (job === 'sort') return orders.pipe((await loadSort())((order: Order) => order.cents)) as never
  if (job === 'group')
    return orders.pipe(
      map(([, order]): [string, number] => [order.customer, order.cents]),
      reduce((amounts: [number, number][]) => {
        let total = 0
        for (const [cents, times] of amounts) total += cents * times
        return amounts.length === 0 ? [] : [[total, 1]]
      }),
    ) as never
  return orders.pipe(
    map(([key, order]): [string, [string, Order]] => [order.customer, [key, order]]),
    leftJoin(customers),
    map(([, [[key, order], customer]]) => [key, label(order, customer)]),
    // A left join also emits rows that cancel each other.
    consolidate(),
  ) as never
}

/**
 * d2mini keeps every message in queues that nothing reads, and gets slower with each change. Returns a function that
 * empties them, so that it is measured at its best.
 */
function trackQueues(): () => void {
  const readers: { drain(): unknown }[] = []
  const writers = Object.getPrototypeOf(new D2().newInput().writer)
  const { newReader } = writers
  writers.newReader = function (this: unknown) {
    readers.push(newReader.call(this))
    return readers.at(-1)
  }
  return () => {
    for (const reader of readers) reader.drain()
  }
}

export const d2mini: Peer = async (job, tables) => {
  const emptyQueues = trackQueues()
  const graph = new D2()
  const orders = graph.newInput<[string, Order]>()
  const customers = graph.newInput<[string, Customer]>()
  const rows = new Map<string, unknown>()
  const stream = await pipeline(job, orders, customers)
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
      emptyQueues()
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
      emptyQueues()
    },
    setOrder: replace(orders),
    setCustomer: replace(customers),
    result() {
      if (job !== 'sort') return rows
      const ranked = [...rows] as [string, [Order, string]][]
      return ranked.sort(([, a], [, b]) => (a[1] < b[1] ? -1 : 1)).map(([key, [order]]) => [key, order] as const)
    },
  }
}
