// Small applications with rules, over real connections: what is allowed arrives everywhere, and nothing else does.
// @module-tag slow

import {
  addWinsSet,
  eventual,
  lwwMap,
  lwwRegister,
  orMap,
  pnCounter,
  presence,
  quorum,
  register,
  strong,
  struct,
  text,
  weak,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { type IncomingChange, open, type Rejection, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { closedAfterEach, until } from '../support'

const schema = {
  tasks: eventual(orMap(struct({ title: lwwRegister(''), done: lwwRegister(false) }))),
  carts: eventual(orMap(pnCounter())),
  title: eventual(lwwRegister('')),
  tags: eventual(addWinsSet<string>()),
  prices: eventual(lwwMap<number>()),
  notes: eventual(text()),
  stock: strong(register(10)),
  queue: strong(addWinsSet<string>()),
  motto: quorum(register('')),
  here: weak(presence<string>()),
}
type Board = Store<typeof schema>
const opened = closedAfterEach<Board>()

type Listener = ReturnType<typeof webSocketServer>
const to = (listener: Listener) => webSocket(`ws://127.0.0.1:${listener.address()?.port}`, { WebSocket, firstMs: 5 })
const start = async (replica: string, options: Parameters<typeof open<typeof schema>>[1]) => {
  const store = await open(schema, { replica, ...options })
  opened.push(store)
  return store
}
const json = ({ value }: Board) =>
  JSON.stringify(value, (_, part) => (part instanceof Map || part instanceof Set ? [...part].sort() : part))
const isSame = (...boards: readonly Board[]) => new Set(boards.map(json)).size === 1

test('two servers with one rule share all that their clients write', async () => {
  const reported: Rejection[] = []
  const canApply = ({ data }: IncomingChange) => !data.includes('prices')
  const onRejected = (rejection: Rejection) => reported.push(rejection)
  const listeners = [1, 2].map(() => webSocketServer({ port: 0, host: '127.0.0.1' })) as [Listener, Listener]
  const one = await start('one', { peers: [listeners[0]], canApply, onRejected })
  const two = await start('two', { peers: [listeners[1], to(listeners[0])], canApply, onRejected })
  const ann = await start('ann', { peers: [to(listeners[0])], onRejected })
  const bob = await start('bob', { peers: [to(listeners[1])], onRejected })
  for (const client of [ann, bob]) {
    await client.synced({ deadline: '20s' })
    const { replica } = client.status()
    // Overwrites, repeated increments and removals leave no trace of the individual changes.
    for (let i = 0; i < 5; i++) {
      client.title.change(title => title.set(`${replica} ${i}`))
      client.carts.change(carts => carts.at('tea').increment())
      client.tags.change(tags => (i % 2 === 0 ? tags.add(replica) : tags.remove(replica)))
      client.tasks.change(tasks => tasks.at(replica).title.set(`${i}`))
    }
    await until(() => isSame(one, two, ann, bob) && one.tags.value.has(replica))
  }
  expect(one.carts.value.get('tea')).toBe(10)
  expect(reported).toEqual([])
})

test('rules about values hold for each change of a batch', async () => {
  const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
  const server = await start('server', {
    peers: [listener],
    canApply: ({ value }) => (value.tasks?.size ?? 0) <= 5 && (value.title?.length ?? 0) <= 10,
  })
  const reported: Rejection[] = []
  const client = await start('client', { peers: [to(listener)], onRejected: rejection => reported.push(rejection) })
  for (let i = 0; i < 7; i++) client.tasks.change(tasks => tasks.at(`t${i}`).title.set('task'))
  client.title.change(title => title.set('short'))
  client.title.change(title => title.set('much too long'))
  client.notes.change(notes => notes.insert(0, 'kept'))
  await until(() => isSame(server, client) && server.notes.value === 'kept' && server.title.value === 'short')
  expect([...server.tasks.value.keys()].sort()).toEqual(['t0', 't1', 't2', 't3', 't4'])
  // When the board is full, tasks can still be removed.
  client.tasks.change(tasks => tasks.delete('t0'))
  await until(() => server.tasks.value.size === 4)
  expect(new Set(reported.flatMap(({ data }) => data))).toEqual(new Set(['tasks', 'title']))
})

test('after work offline and a restart only the fields that break a rule about values are undone', async () => {
  const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
  const canApply = ({ value }: { value: { title?: string } }) => value.title === undefined || value.title.length <= 10
  const server = await start('server', { peers: [listener], canApply })
  const storage = memoryStorage()
  const offline = await start('client', { storage })
  offline.title.change(title => title.set('much too long'))
  offline.tags.change(tags => tags.add('kept'))
  offline.notes.change(notes => notes.insert(0, 'kept'))
  await offline.close()
  const reported: Rejection[] = []
  const onRejected = (rejection: Rejection) => reported.push(rejection)
  const client = await start('client', { storage, peers: [to(listener)], onRejected })
  await until(() => server.notes.value === 'kept' && isSame(server, client))
  expect([server.title.value, [...server.tags.value]]).toEqual(['', ['kept']])
  expect(reported.map(({ data }) => data)).toEqual([['title']])
})

test('a rule sees what each field would show, of every guarantee', async () => {
  const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
  const seen: unknown[] = []
  await start('server', {
    members: ['server'],
    peers: [listener],
    canApply({ of, value }) {
      seen.push([of, { ...value, ...(value.queue && { queue: [...value.queue] }) }])
      return true
    },
  })
  const client = await start('client', { peers: [to(listener)] })
  await client.synced({ deadline: '20s' })
  await client.stock.update(left => left - 1, { deadline: '20s' })
  await client.queue.change(queue => queue.add('ann'), { deadline: '20s' })
  await client.motto.write('hello', { deadline: '20s' })
  client.title.change(title => title.set('board'))
  client.here.change(here => here.set('away'))
  await until(() => seen.length === 5)
  expect(seen.slice(0, 3)).toEqual([
    ['strong', { stock: 9 }],
    ['strong', { queue: ['ann'] }],
    ['quorum', { motto: 'hello' }],
  ])
  expect(seen).toContainEqual(['eventual', { title: 'board' }])
  expect(seen).toContainEqual(['weak', { here: 'away' }])
})
