// A shop with three tills, in one process: members, receipts, retries and backups.

import { addWinsSet, eventual, pnCounter, register, strong } from 'meldkit'
import { open } from 'meldkit/store'

const schema = { cart: eventual(addWinsSet<string>()), visits: eventual(pnCounter()), stock: strong(register(10)) }
const store = await open(schema)
store.cart.change(cart => cart.add('milk'))
store.cart.value.has('milk') // => true

import { strict as assert } from 'node:assert'
import { memoryStorage } from 'meldkit/storage/memory'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // instead of a network
const shop = await open(schema, {
  replica: 'till-1',
  storage: memoryStorage(), // in a browser: indexedDbStorage('shop')
  peers: [hub.transport('till-1')], // in a browser: webSocket(url)
  members: ['till-1', 'till-2', 'till-3'],
})

const members = ['till-1', 'till-2', 'till-3']
const openTill = (replica: string) =>
  open(schema, { replica, members, peers: [hub.transport(replica)], storage: memoryStorage() })
const [other, third] = [await openTill('till-2'), await openTill('till-3')]

const receipt = shop.cart.change(cart => cart.add('milk'))
const saved = await receipt.reached('majority', { deadline: '5s' })
saved.kind // => 'ok'
assert(receipt.operation !== undefined && shop.receipt(receipt.operation).state().isSaved)

const values: number[] = []
const render = (visits: number) => values.push(visits)
const unsubscribe = shop.visits.subscribe(visits => render(visits))
for (let i = 0; i < 3; i++) shop.visits.change(visits => visits.increment())
await Promise.resolve()
assert.deepEqual(values, [3])
unsubscribe()

shop.transaction('eventual', ({ cart, visits }) => {
  cart.remove('milk')
  visits.increment()
})
shop.value.visits // => 4

const sellOne = (left: number) => {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
const sold = await shop.stock.update(sellOne, { deadline: '5s' })
sold.kind === 'ok' && sold.value // => 9

const label = await new Promise<string>(render => {
  shop.stock.subscribe(stock => {
    if (stock.kind === 'current') render(`${stock.value} left`)
  })
})
assert.equal(label, '9 left')

// Retrying after an unknown outcome sells only once.
hub.cut('till-1', 'till-2')
hub.cut('till-1', 'till-3')
const early = await shop.stock.update(sellOne, { deadline: 50 })
assert(early.kind === 'unknown')
hub.heal('till-1', 'till-2')
hub.heal('till-1', 'till-3')
const retried = await shop.stock.update(sellOne, { operation: early.operation, deadline: '5s' })
retried.kind === 'ok' && retried.value // => 8

await shop.synced({ deadline: '5s' })
shop.status().storage.kind // => 'open'

// A new client catches up, and removes a member.
const phone = await open(schema, { peers: [hub.transport('phone')] })
await phone.synced({ deadline: '5s' })
phone.visits.value // => 4
const removal = await phone.members.remove(['till-3'], { deadline: '5s' })
removal.kind === 'ok' && removal.value.members // => ['till-1', 'till-2']

// Export and backup.
const copy = await open(schema)
copy.import(shop.export())
copy.visits.value // => 4
const vault = memoryStorage()
await shop.backup(vault)
const restored = await open(schema, { storage: vault })
restored.visits.value // => 4

await Promise.all([store, shop, other, third, phone, copy, restored].map(each => each.close()))
