// The code of docs/verbs.md.

import { strict as assert } from 'node:assert'

// #region change
import { addWinsSet, change, pnCounter, replica, struct, view } from 'meldkit'

const Shop = struct({ cart: addWinsSet<string>(), visits: pnCounter() })
const empty = replica(Shop, 'alice')
const [alice, delta] = change(Shop, empty, shop => shop.cart.add('milk'))
console.log(view(Shop, alice)) // { cart: Set(1) { 'milk' }, visits: 0 }
// #endregion
view(Shop, alice) // => { cart: ['milk'], visits: 0 }
view(Shop, empty).cart.size // => 0
view(Shop, delta) // => { cart: ['milk'], visits: 0 }
change(Shop, alice, () => undefined)[0] === alice // => true

// #region merge
import { merge } from 'meldkit'

const [bob] = change(Shop, replica(Shop, 'bob'), shop => shop.visits.increment())
const merged = merge(Shop, bob, delta)
view(Shop, merged) // => { cart: ['milk'], visits: 1 }
merge(Shop, merged, delta) === merged // => true
// #endregion
merged.id // => 'bob'
view(Shop, merge(Shop, alice, bob)) // => { cart: ['milk'], visits: 1 }
view(Shop, merge(Shop, alice, bob)).cart === view(Shop, alice).cart // => true

// #region restore
import { decode, encode, replicaId } from 'meldkit'

const bytes = encode(Shop, alice)
const restored = replica(Shop, replicaId('alice', 1), decode(Shop, bytes))
restored.id // => 'alice#1'
// #endregion
assert.throws(() => replica(Shop, 'alice', decode(Shop, bytes)), { code: 'argument' })
Buffer.compare(encode(Shop, merge(Shop, alice, bob)), encode(Shop, merged)) // => 0

// #region subscribe
import type { Replica } from 'meldkit'

let current = restored
const listeners = new Set<() => void>()
const getSnapshot = () => view(Shop, current)

function subscribe(listener: () => void) {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

function update(next: Replica<typeof Shop>) {
  if (next === current) return
  current = next
  for (const listener of listeners) listener()
}
// #endregion

let calls = 0
const unsubscribe = subscribe(() => calls++)
update(merge(Shop, current, bob))
update(merge(Shop, current, bob))
calls // => 1
getSnapshot().visits // => 1
unsubscribe()
