// The code of docs/getting-started.md.

import { WebSocket } from 'ws'

Object.assign(globalThis, { WebSocket })

// #region schema
import { causal, eventual, lwwRegister, orMap, register, strong, struct, text } from 'meldkit'
import { open } from 'meldkit/store'

const Todo = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const schema = {
  todos: eventual(orMap(Todo, { onConflict: 'keep' })), // records by id; works offline
  note: causal(text()), // several users can type in it
  tickets: strong(register(1)), // never sold twice
}
const store = await open(schema)
// #endregion

// #region change
const unsubscribe = store.todos.subscribe(todos => console.log(`${todos.size} to do`))

store.todos.change(todos => todos.at('t1').title.set('Buy milk'))
store.todos.value.get('t1') // => { title: 'Buy milk', done: false }
// #endregion
unsubscribe()

// #region server
import { rooms } from 'meldkit/rooms'

const server = await rooms(schema, { port: 0, host: '127.0.0.1' }) // 0 picks a free port
const url = `ws://127.0.0.1:${server.address()?.port}/my-list`

// #endregion

// #region clients
import { webSocket } from 'meldkit/transport/websocket'

const ann = await open(schema, { peers: [webSocket(url)] })
ann.note.change(note => note.insert(0, 'Hello'))
await ann.synced()

const ben = await open(schema, { peers: [webSocket(url)] })
await ben.synced()
ben.note.value // => 'Hello'
// #endregion

// #region strong
const buy = (left: number) => {
  if (left === 0) throw new Error('Sold out')
  return left - 1
}
const first = await ann.tickets.update(buy, { deadline: '5s' })
first.kind // => 'ok'
const second = await ben.tickets.update(buy).catch(error => error)
second.message // => 'Sold out'

await Promise.all([store.close(), ann.close(), ben.close(), server.close()])
// #endregion
