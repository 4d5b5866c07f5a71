// The first example of README.md. It runs unchanged as .ts and as .mjs, so it has no types.

// #region two-replicas
import { addWinsSet, change, merge, replica, view } from 'meldkit'

const Cart = addWinsSet()
const [phone] = change(Cart, replica(Cart, 'phone'), cart => cart.add('milk'))
const [laptop] = change(Cart, replica(Cart, 'laptop'), cart => cart.add('bread'))

const both = merge(Cart, phone, laptop) // any order, any number of times
console.log(...view(Cart, both)) // bread milk
console.log(...view(Cart, phone)) // milk: old versions never change
// #endregion

Array.from(view(Cart, both)) // => ['bread', 'milk']
Array.from(view(Cart, phone)) // => ['milk']
