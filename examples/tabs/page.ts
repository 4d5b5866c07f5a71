// The page: the same in each tab. One tab holds the storage, and all tabs sync with each other and the server.

// #region page
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { webSocket } from 'meldkit/transport/websocket'
import { schema, storeName } from './schema'

const store = await open(schema, {
  store: storeName,
  storage: indexedDbStorage(storeName),
  peers: [broadcastChannel(storeName), webSocket(`ws://${location.host}/sync`)],
})

// #endregion

import { bindTextarea } from 'meldkit/editor/textarea'

const textarea = document.querySelector('textarea') as HTMLTextAreaElement
const todos = document.querySelector('#todos') as HTMLElement
const status = document.querySelector('#status') as HTMLElement
const form = document.querySelector('form') as HTMLFormElement
const input = document.querySelector('input') as HTMLInputElement

function render(): void {
  todos.replaceChildren(
    ...[...store.todos.value].sort().map(todo => {
      const item = document.createElement('li')
      item.textContent = todo
      item.onclick = () => store.todos.change(todos => todos.remove(todo))
      return item
    }),
  )
}
// #region view
store.todos.subscribe(render)
render()
bindTextarea(store.notes, textarea)
// #endregion

form.onsubmit = event => {
  event.preventDefault()
  store.todos.change(todos => todos.add(input.value))
  input.value = ''
}
store.visits.change(visits => visits.increment())

setInterval(() => {
  const { storage, peers } = store.status()
  const count = Object.values(peers).filter(({ isConnected }) => isConnected).length
  status.textContent = `storage: ${storage.kind}, connected to ${count}, ${store.visits.value} visits`
}, 250)
