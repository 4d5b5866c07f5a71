// The code of docs/views.md.

import { strict as assert } from 'node:assert'

// #region first
import { change, lwwMap, query, replica, view } from 'meldkit'

const Todos = lwwMap<{ title: string; hours: number; done: boolean }>()
const openHours = query(Todos)
  .filter(todo => !todo.done)
  .sum(todo => todo.hours)

const [monday] = change(Todos, replica(Todos, 'alice'), todos => {
  todos.set('t1', { title: 'Plan', hours: 2, done: false })
  todos.set('t2', { title: 'Build', hours: 5, done: false })
})
const [tuesday] = change(Todos, monday, todos => todos.set('t1', { title: 'Plan', hours: 2, done: true }))

console.log(openHours(view(Todos, monday))) // 7
console.log(openHours(view(Todos, tuesday))) // 5, and only t1 was checked again
// #endregion
openHours(view(Todos, monday)) // => 7
openHours(view(Todos, tuesday)) // => 5

// #region store
import { eventual } from 'meldkit'
import { open } from 'meldkit/store'

type Order = { customer: string; cents: number }
const shop = await open({ orders: eventual(lwwMap<Order>()), customers: eventual(lwwMap<{ name: string }>()) })
shop.customers.change(customers => customers.set('c1', { name: 'Ann' }))
shop.orders.change(orders => {
  orders.set('o1', { customer: 'c1', cents: 700 })
  orders.set('o2', { customer: 'c1', cents: 300 })
  orders.set('o3', { customer: 'c2', cents: 500 })
})

const large = query(shop.orders).filter(order => order.cents >= 500)
large(shop.orders.value).size // => 2

// #endregion

import { filter, sum } from 'meldkit'

const small = filter((order: Order) => order.cents < 500)
const total = sum((order: Order) => order.cents)
total(small(shop.orders.value)) // => 300

// #region sort
const byPrice = query(shop.orders).sortBy(order => order.cents)
const sorted = byPrice(shop.orders.value)
sorted.slice(0, 2).map(([key]) => key) // => ['o2', 'o3']
sorted.indexOf('o1') // => 2
// #endregion

// #region group
const spent = query(shop.orders).groupBy(
  order => order.customer,
  orders => orders.sum(order => order.cents),
)
spent(shop.orders.value) // => { c1: 1000, c2: 500 }
// #endregion

// #region join
const labels = query(shop, all => all.orders).join(
  all => all.customers,
  order => order.customer,
  (order, customer) => `${customer?.name ?? 'Unknown'}: ${order.cents}`,
)
labels(shop.value).get('o1') // => 'Ann: 700'
labels(shop.value).get('o3') // => 'Unknown: 500'

// #endregion

import { derive } from 'meldkit'

const summary = derive((orders: ReadonlyMap<string, Order>) => ({
  cents: total(orders),
  cheapest: byPrice(orders).at(0)?.[0],
}))
summary(shop.orders.value) // => { cents: 1500, cheapest: 'o2' }
const cached = summary(shop.orders.value)
summary(shop.orders.value) === cached // => true

// The rest checks the rules that the page states.

import { groupBy, mapValues } from 'meldkit'

const byCustomer = groupBy((order: Order) => order.customer)
mapValues(total)(byCustomer(shop.orders.value)) // => { c1: 1000, c2: 500 }
const before = large(shop.orders.value)
shop.orders.change(orders => orders.set('o2', { customer: 'c2', cents: 100 }))
large(shop.orders.value) === before // => true

const orders = query(shop.orders)
const byBoth = orders.sortBy(order => [order.customer, order.cents])
byBoth(shop.orders.value).at(0)?.[0] // => 'o1'
const inGerman = orders.sortBy(order => order.customer, { compare: new Intl.Collator('de').compare, descending: true })
inGerman(shop.orders.value).at(0)?.[0] // => 'o2'
orders.fold({ zero: 0, of: order => order.cents, plus: Math.max })(shop.orders.value) // => 700
assert.throws(() => total(new Map()), { code: 'argument' })

await shop.close()

// The same on replicas.
