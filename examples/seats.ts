// The code of docs/guarantees/strong.md: the last item is sold once.

// #region sell
import { lwwMap, register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = { stock: strong(register(1)) }
const hub = inProcessHub() // simulates a network
const members = ['a', 'b', 'c']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])

function takeOne(left: number) {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
const sales = await Promise.allSettled([a.stock.update(takeOne), b.stock.update(takeOne)])
sales.map(sale => sale.status).sort() // => ['fulfilled', 'rejected']
// #endregion
const left = await c.stock.read({ deadline: '5s' })
left.kind === 'ok' && left.value // => 0

// Without a majority nothing is sold. The majority keeps working.
await a.stock.update(() => 2)
for (const other of ['b', 'c']) hub.cut('a', other)
const offline = await a.stock.update(takeOne, { deadline: 50 })
offline.kind === 'ok' // => false
const online = await b.stock.update(takeOne, { deadline: '5s' })
online.kind === 'ok' && online.value // => 1
for (const other of ['b', 'c']) hub.heal('a', other)
if (offline.kind === 'unknown') {
  // A retry with the same operation id takes effect at most once.
  const retried = await a.stock.update(takeOne, { operation: offline.operation, deadline: '5s' })
  retried.kind === 'ok' && retried.value // => 0
}

// #region map
const hall = await open({ seats: strong(lwwMap<string>()) })
const ids = ['A1', 'A2']
const booked = await hall.seats.change((edit, seats) => {
  if (ids.some(id => seats.has(id))) throw new Error('Taken')
  for (const id of ids) edit.set(id, 'Ann')
})
booked.kind // => 'ok'
// #endregion

// A queued operation waits for a majority.
const queued = { orders: strong(register(0), { otherwise: 'queue' }) }
const startQueued = (replica: string) =>
  open(queued, { replica, store: 'orders', members: ['bar', 'kitchen'], peers: [hub.transport(replica)] })
const bar = await startQueued('bar')
const order = bar.orders.update(orders => orders + 1)
const kitchen = await startQueued('kitchen')
const outcome = await order
outcome.kind === 'ok' && outcome.value // => 1

await Promise.all([a, b, c, hall, bar, kitchen].map(store => store.close()))
