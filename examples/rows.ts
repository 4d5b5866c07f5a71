// The code of docs/rows.md: private orders, and cards that load on demand.

// #region rules
import { eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'

type Order = { owner: string; item: string; until: number }
type Card = { column: string; title: string; labels?: string[] }
type User = { id: string; isStaff: boolean }

const schema = {
  orders: eventual(lwwMap<Order>()),
  cards: eventual(lwwMap<Card>()),
  comments: eventual(lwwMap<{ card: string; text: string }>()),
}

const rules = rulesOf<typeof schema, User>(schema, {
  orders: {
    read: ({ user, row }) => row.owner === user.id || user.isStaff,
    write: ({ user, before, after, now }) => {
      if (before && before.until < now) return 'It is too late to change this order'
      return after === undefined || after.owner === user.id || 'Order in your own name'
    },
  },
})

// #endregion

import { testRooms } from 'meldkit/testing'

const staff = new Set<string>()
const app = await testRooms(schema, {
  rules,
  authorize: ({ credentials: id }) => ({ write: true, user: { id, isStaff: staff.has(id) } }),
})
const ann = await app.client('shop', { user: 'ann', credentials: 'ann' })
const bob = await app.client('shop', { user: 'bob', credentials: 'bob' })

ann.orders.change(orders => orders.set('o1', { owner: 'ann', item: 'tea', until: Date.now() + 60_000 }))
await app.settle()
bob.orders.value.size // => 0

staff.add('bob')
app.server.reauthorize({ user: { id: 'bob' } })
await app.advance('5s')
bob.orders.value.size // => 1

ann.cards.change(cards => {
  cards.set('c1', { column: 'todo', title: 'Buy tea', labels: ['shop'] })
  cards.set('c2', { column: 'done', title: 'Boil water' })
})
ann.comments.change(comments => {
  comments.set('m1', { card: 'c1', text: 'Green, please' })
  comments.set('m2', { card: 'c2', text: 'Done' })
})

// #region load
const phone = await app.client('shop', { user: 'ann', credentials: 'ann', onDemand: ['cards', 'comments'] })

const todo = phone.cards.rows({ where: { column: 'todo' } })
const unsubscribe = todo.subscribe(({ value, isComplete }) => console.log(isComplete ? value.size : 'loading'))
await app.settle()
todo.value.value.get('c1')?.title // => 'Buy tea'
phone.cards.value.has('c2') // => false
// #endregion

// #region operators
const found = phone.cards.rows({
  where: { labels: { $has: 'shop' }, column: { $not: 'done' }, title: { $search: 'TEA buy' } },
})
found.subscribe(({ value }) => console.log(value.size))
await app.settle()
Array.from(found.value.value.keys()) // => ['c1']
// #endregion

// #region children
const listed = phone.comments.rows({ where: { card: todo } })
listed.subscribe(({ value }) => console.log(value.size))
await app.settle()
Array.from(listed.value.value.values(), ({ text }) => text) // => ['Green, please']
// #endregion

// #region window
const first = phone.cards.rows({ where: { column: ['todo', 'done'] }, sortBy: 'title', limit: 1 })
first.subscribe(({ keys, total }) => console.log(`${keys.length} of ${total}`))
await app.settle()
first.value.keys // => ['c2']
first.value.total // => 2
// #endregion

// #region order
const board = phone.cards.rows({ sortBy: ['column', 'title'], descending: [true, false], ignoreCase: true, limit: 50 })
board.subscribe(({ keys }) => console.log(keys))
await app.settle()
board.value.keys // => ['c1', 'c2']
// #endregion

unsubscribe()
await app.close()
