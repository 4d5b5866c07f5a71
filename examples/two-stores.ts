// The store example of README.md. It runs unchanged as .ts and as .mjs, so it has no types and no top-level await.

// #region two-stores
import { addWinsSet, eventual, register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = {
  cart: eventual(addWinsSet()), // accepts changes offline; all stores end up equal
  seat: strong(register('free')), // never sold twice
}

async function main() {
  const network = inProcessHub() // both stores are in this process; between machines, use webSocket(url)
  const shop = await open(schema, { replica: 'shop', members: ['shop'], peers: [network.transport('shop')] })
  const phone = await open(schema, { peers: [network.transport('phone')] })
  shop.cart.subscribe(cart => console.log('cart in the shop: ', ...cart))
  phone.cart.subscribe(cart => console.log('cart on the phone:', ...cart))

  phone.cart.change(cart => cart.add('milk'))
  shop.cart.change(cart => cart.add('bread'))

  // Two buyers, one seat: the first one gets it, and both see the same owner.
  const ann = await phone.seat.update(owner => (owner === 'free' ? 'Ann' : owner))
  const ben = await shop.seat.update(owner => (owner === 'free' ? 'Ben' : owner))
  if (ann.kind === 'ok' && ben.kind === 'ok') console.log('seat:', ann.value, ben.value)

  await phone.close()
  await shop.close()
}

main()
// #endregion
