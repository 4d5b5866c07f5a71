// The store of an Expo app. test/system/expo/ runs it with stand-ins for the native modules.

// #region shop
// shop.ts
import { getRandomValues } from 'expo-crypto'
import { openDatabaseAsync } from 'expo-sqlite'
import { eventual, pnCounter } from 'meldkit'
import { sqliteStorage } from 'meldkit/storage/sqlite'
import { open, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { AppState } from 'react-native'

globalThis.crypto ??= { getRandomValues } as Crypto

const schema = { likes: eventual(pnCounter()) }

async function openShop() {
  const db = await openDatabaseAsync('shop.db')
  const server = webSocket(process.env.EXPO_PUBLIC_SYNC_URL!)
  AppState.addEventListener('change', state => {
    if (state === 'active') server.reconnect()
  })
  return open(schema, { storage: sqliteStorage(db), peers: [server] })
}

// Fast Refresh can run this module again. Keep the first store.
const cache = globalThis as { shop?: Promise<Store<typeof schema>> }
cache.shop ??= openShop()
export const opening = cache.shop
// #endregion
