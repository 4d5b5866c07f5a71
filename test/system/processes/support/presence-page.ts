// The page of test/system/processes/pages.test.ts. It publishes its presence, and has a storage, a tab channel and a
// server.

import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { webSocket } from 'meldkit/transport/websocket'
import { schema } from './presence-schema'

// `#browser,who`, as the test opens it.
const { hash, host } = (
  globalThis as unknown as { readonly location: { readonly hash: string; readonly host: string } }
).location
const [replica = '', who = ''] = hash.slice(1).split(',')
const store = await open(schema, {
  replica,
  storage: indexedDbStorage('presence'),
  peers: [broadcastChannel('presence'), webSocket(`ws://${host}/sync`)],
})
store.here.change(edit => edit.set(who))
Object.assign(globalThis, { store })
