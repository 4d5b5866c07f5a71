// Checks the statements of docs/types/maps.md#struct.

import { eventual, lwwRegister, pnCounter, struct } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ post: eventual(struct({ title: lwwRegister(''), likes: pnCounter() })) })
store.post.change(post => post.likes.increment())
store.post.value // => { likes: 1, title: '' }
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import type { DecodeError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as DecodeError).code
  }
  return 'nothing was thrown'
}

import { addWinsSet, change, merge, replica, toJson, view } from 'meldkit'

const Shop = struct({ visits: pnCounter(), cart: addWinsSet<string>() })
const [, delta] = change(Shop, replica(Shop, 'alice'), shop => {
  shop.cart.add('milk')
  shop.visits.increment()
})
const [bob] = change(Shop, replica(Shop, 'bob'), shop => shop.visits.increment())
const both = merge(Shop, bob, delta)
view(Shop, both) // => { cart: ['milk'], visits: 2 }

toJson(Shop, both).state // => [[["milk", [["1@alice"]]]], [["alice", 2, 1, 0], ["bob", 1, 1, 0]]]
toJson(Shop, both).type // => 'struct1(cart:addWinsSet1,visits:pnCounter1)'

const [visited] = change(Shop, both, shop => shop.visits.increment())
view(Shop, visited).cart === view(Shop, both).cart // => true
Object.isFrozen(view(Shop, visited)) // => true
Object.keys(view(Shop, visited)) // => ['cart', 'visits']

import { orMap } from 'meldkit'
import { latticeRegister, maxLattice } from 'meldkit/types'

struct({ visits: pnCounter() }).kind // => 'causal'
struct({ visits: pnCounter(), best: latticeRegister(maxLattice) }).kind // => 'lattice'
orMap(struct({ visits: pnCounter() })).tag // => 'orMap'

import { decode, encode } from 'meldkit'

const Shop2 = struct({ visits: pnCounter(), cart: addWinsSet<string>(), closed: pnCounter() })
codeOf(() => decode(Shop2, encode(Shop, both))) // => 'type'
