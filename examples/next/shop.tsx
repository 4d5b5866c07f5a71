// A store in a Next.js application: the server renders a placeholder, and the browser opens the store.

// #region provider
'use client'

import { addWinsSet, eventual } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open, type Store } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { createContext, type ReactNode, useContext, useEffect, useState } from 'react'

const schema = { cart: eventual(addWinsSet<string>()) }
type Shop = Store<typeof schema>

let opening: Promise<Shop> | undefined

// StrictMode runs effects twice. Open only once.
function openShop(): Promise<Shop> {
  opening ??= open(schema, {
    storage: indexedDbStorage('shop'),
    peers: [broadcastChannel('shop')],
  })
  return opening
}

const ShopContext = createContext<Shop | undefined>(undefined)

export const useShop = () => useContext(ShopContext) as Shop

export function ShopProvider({ children }: { children: ReactNode }) {
  const [shop, setShop] = useState<Shop>()
  useEffect(() => {
    openShop().then(setShop)
  }, [])
  if (shop === undefined) return <p>One moment</p>
  return <ShopContext.Provider value={shop}>{children}</ShopContext.Provider>
}
// #endregion
