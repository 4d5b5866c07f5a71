// A cart on two devices, one of them offline.

import { eventual, orMap, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // in place of a network

const members = ['phone', 'laptop']
const openOn = (replica: string) =>
  open({ cart: eventual(orMap(pnCounter())) }, { replica, members, peers: [hub.transport(replica)] })
const [phone, laptop] = [await openOn('phone'), await openOn('laptop')]

hub.cut('phone', 'laptop')
const two = phone.cart.change(cart => cart.at('milk').increment(2))
const one = laptop.cart.change(cart => cart.at('milk').increment())
phone.cart.value.get('milk') // => 2

hub.heal('phone', 'laptop')
await Promise.all([two.reached('all'), one.reached('all')])
phone.cart.value.get('milk') // => 3
laptop.cart.value.get('milk') // => 3

await Promise.all([phone.close(), laptop.close()])
