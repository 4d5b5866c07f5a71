/// <reference types="vite/client" />
// The store of a Vite app. Vite runs this module again when you edit it.

import { addWinsSet, eventual } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'

const schema = { cart: eventual(addWinsSet<string>()) }

// #region shop
// Close the previous store, which still holds the storage.
await import.meta.hot?.data.shop?.close()

export const shop = await open(schema, {
  storage: indexedDbStorage('shop'),
  peers: [broadcastChannel('shop')],
})
if (import.meta.hot) import.meta.hot.data.shop = shop
// #endregion
