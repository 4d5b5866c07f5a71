// The store of every page. Add ?name=Alice&color=teal to the address to label your caret.

import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { comments } from './comments'
import { schema } from './schema'

export const store = await open(
  { ...schema, comments },
  {
    store: 'notes',
    storage: indexedDbStorage('notes'),
    peers: [webSocket(`ws://${location.host}/sync`)],
  },
)
export const user = { name: 'Guest', ...Object.fromEntries(new URLSearchParams(location.search)) }

const status = document.querySelector('#status') as HTMLElement
function showStatus(): void {
  status.textContent = `${user.name}, ${store.status().peers.server?.isConnected ? 'online' : 'offline'}`
}
store.subscribeStatus(showStatus)
showStatus()
