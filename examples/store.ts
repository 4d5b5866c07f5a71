// The code of docs/store.md: a shop with three tills, in one process.

// #region open
import { addWinsSet, causal, eventual, pnCounter, register, strong, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // in place of a network

const schema = {
  cart: eventual(addWinsSet<string>()),
  visits: eventual(pnCounter()),
  notes: causal(text()),
  stock: strong(register(10)),
}
const members = ['till-1', 'till-2', 'till-3']
const openTill = (replica: string) =>
  open(schema, { replica, members, peers: [hub.transport(replica)], storage: memoryStorage() })

const [shop, other, third] = await Promise.all(members.map(openTill))
// #endregion
if (shop === undefined || other === undefined || third === undefined) throw new Error('three tills')

// #region change
const before = shop.cart.value
const receipt = shop.cart.change(cart => cart.add('milk'))
const after = shop.cart.value
after.has('milk') // => true
after === before // => false
shop.cart.value === after // => true
// #endregion

// #region receipt
const safe = await receipt.reached('majority', { deadline: '5s' })
safe.kind // => 'ok'
if (receipt.operation !== undefined) {
  // The same receipt, as a program finds it after a restart.
  shop.receipt(receipt.operation).state().isSaved // => true
}
// #endregion

// #region subscribe
const heard: number[] = []
const stop = shop.visits.subscribe(visits => heard.push(visits))
for (let i = 0; i < 3; i++) shop.visits.change(visits => visits.increment())
await Promise.resolve()
const told = [...heard] // => [3]
stop()
// #endregion

// #region transaction
shop.transaction('eventual', edit => {
  edit.cart.remove('milk')
  edit.visits.increment()
})
shop.value.visits // => 4
// #endregion

// #region strong
/** Throws if nothing is left: then nothing is sold, and the caller gets the error. */
const sellOne = (left: number) => {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
const sold = await shop.stock.update(sellOne, { deadline: '5s' })
sold.kind === 'ok' && sold.value // => 9
const seen = await other.stock.read({ deadline: '5s' })
seen.kind === 'ok' && seen.value // => 9
// #endregion

// #region live
const label = await new Promise<string>(resolve => {
  const stop = other.stock.subscribe(stock => {
    if (stock.kind !== 'current') return
    resolve(`${stock.value} left`)
    stop()
  })
})
label // => '9 left'
// #endregion

// #region resume
hub.cut('till-1', 'till-2')
hub.cut('till-1', 'till-3')
const early = await shop.stock.update(sellOne, { deadline: 50 })
early.kind // => 'unknown'
hub.heal('till-1', 'till-2')
hub.heal('till-1', 'till-3')
if (early.kind === 'unknown') {
  const { operation } = early
  const again = await shop.stock.update(sellOne, { operation, deadline: '5s' })
  again.kind === 'ok' && again.value // => 8
}
// #endregion

// #region status
const { storage, data, peers } = shop.status()
storage.kind // => 'open'
data.notes?.needsUpgrade // => false
const names = Object.keys(peers) // => ['till-2', 'till-3']
// #endregion

// #region first-sync
const late = await open(schema, { peers: [hub.transport('phone')] })
const synced = await late.synced({ deadline: '5s' })
synced.kind // => 'ok'
late.visits.value // => 4
// #endregion

// #region members
const now = await late.members.remove(['till-3'], { deadline: '5s' })
now.kind === 'ok' && now.value.members // => ['till-1', 'till-2']
// #endregion

// #region export
const copy = await open(schema)
copy.import(shop.export())
copy.visits.value // => 4
const vault = memoryStorage()
await shop.backup(vault)
const restored = await open(schema, { storage: vault })
restored.visits.value // => 4
// #endregion

// #region close
await Promise.all([shop, other, third, late, copy, restored].map(each => each.close()))
// #endregion

void [told, names, label]
