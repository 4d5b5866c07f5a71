// A component that uses the store from shop.tsx.

'use client'

import { useField } from 'meldkit/react'
import { useShop } from './shop'

export function Cart() {
  const shop = useShop()
  const cart = useField(shop.cart)
  return (
    <button type="button" onClick={() => shop.cart.change(cart => cart.add('milk'))}>
      {cart.size} in the cart
    </button>
  )
}
