// The second example of README.md: one store, and a guarantee for each field.

// #region seven
import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  lwwMap,
  lwwRegister,
  presence,
  quorum,
  register,
  session,
  strong,
  text,
  weak,
} from 'meldkit'
import { open } from 'meldkit/store'

const schema = {
  position: weak(presence<{ x: number; y: number }>(), { expire: '10s' }), // updates may be lost; expires
  cart: eventual(addWinsSet<string>()), // always accepts changes
  notes: causal(text()), // no answer appears before its question
  orders: session(lwwMap<string>()), // customers see their own orders, on any server
  price: bounded(lwwRegister(5), { staleness: '5s' }), // at most five seconds old, or marked as stale
  greeting: quorum(register('')), // a read returns the last saved text
  stock: strong(register(10)), // never sold twice
}
const shop = await open(schema)

shop.cart.change(cart => cart.add('milk')) // at once, with or without a network
shop.cart.value.has('milk') // => true
shop.price.value.kind // => 'fresh'

const sold = await shop.stock.update(left => {
  if (left === 0) throw new Error('sold out') // rejects the sale
  return left - 1
})
console.log(sold.kind === 'ok' ? sold.value : sold.reason) // 9
await shop.close()
// #endregion

sold.kind // => 'ok'
