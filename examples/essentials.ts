// The lines of docs/essentials.md, as one program.

import { createServer } from 'node:http'
import {
  causal,
  change,
  eventual,
  list,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  presence,
  query,
  register,
  replica,
  strong,
  struct,
  text,
  view,
  weak,
} from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { compareVectorClocks } from 'meldkit/clocks'
import { undoOf } from 'meldkit/edit'
import { inspect } from 'meldkit/inspect'
import { memoryBackend, quorumKv } from 'meldkit/quorum'
import { useField } from 'meldkit/react'
import { rooms } from 'meldkit/rooms'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { action, actionsOf, type ClassEdit, callsOf, open, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { webSocket } from 'meldkit/transport/websocket'
import { createElement } from 'react'
import { renderToString } from 'react-dom/server'
import { z } from 'zod'

const Likes = pnCounter()
const empty = replica(Likes, 'phone')
const [mine] = change(Likes, empty, likes => likes.increment())
const [theirs] = change(Likes, replica(Likes, 'laptop'), likes => likes.increment())
const both = merge(Likes, mine, theirs)
view(Likes, both) // => 2

compareVectorClocks({ a: 1 }, { b: 1 }) // => 'concurrent'

const servers = { a: memoryBackend(), b: memoryBackend(), c: memoryBackend() }
const written = await quorumKv(servers, { read: 2, write: 2 }).put('visits', 1)
written.kind // => 'ok'

const liked = await buckets({ likes: eventual(Likes) }, servers).likes.change('post', likes => likes.increment())
liked.kind // => 'ok'

const Title = lwwRegister('Untitled')
const Todo = struct({ title: Title, done: lwwRegister(false) })
const Todos = orMap(Todo, { onConflict: 'delete' })
const schema = {
  likes: eventual(pnCounter()),
  todos: eventual(Todos),
  tags: eventual(list<string>()),
  note: causal(text()),
  online: weak(presence<string>()),
  seat: strong(register('free')),
}

const rules = rulesOf(schema, { likes: ({ after }) => after >= 0 })
const Name = z.string()
const actions = actionsOf(schema)({
  buy: action(Name, ({ edit }, name) => edit.seat.set(name)),
})
const authorize = () => ({ write: ['likes'] })
const server = createServer()
const roomServer = await rooms(schema, { server, authorize, rules })
await roomServer.close()

export async function openInBrowser() {
  const storage = indexedDbStorage('shop')
  const peers = [webSocket('ws://localhost:8080/shop')]
  const store = await open(schema, { storage, peers })
  inspect(store)
}

const app = await testRooms(schema, { rules, actions })
const store = await app.client('shop')
const sale = await callsOf<typeof actions>(store).buy('Ann')
sale.kind // => 'ok'
store.status().server.isConnected // => true

const shown: number[] = []
const render = (likes: number) => shown.push(likes)
store.likes.subscribe(render)
const recipe = ({ likes, todos }: ClassEdit<typeof schema, 'eventual'>) => {
  likes.increment()
  todos.at('t1').title.set('Plan')
}
store.transaction('eventual', recipe)
await app.settle()
shown // => [1]

store.todos.value.get('t1') // => { done: false, title: 'Plan' }
store.todos.rows({ sortBy: 'title', limit: 50 }).value.keys // => ['t1']
const unfinished = query(Todos).filter(todo => !todo.done)
unfinished(store.todos.value).size // => 1
store.todos.why(['t1']).losers // => []
store.todos.change(todos => todos.delete('t1'))
store.todos.value.size // => 0

const LikeCount = () => useField(store.likes)
renderToString(createElement(LikeCount)) // => '1'

const history = undoOf(store, ['note'])
store.note.change(note => note.insert(0, 'Tea'))
history.undo()
store.note.value // => ''

await app.close()
