// Access control with several servers: rejected changes are undone, and all other changes apply everywhere once.
// @module-tag slow

import { addWinsSet, causal, eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { closedAfterEach, pause, quick, until } from '../support'

const schema = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  notes: eventual(text()),
  title: eventual(lwwRegister('')),
  tasks: causal(orMap(struct({ votes: pnCounter() }))),
  locked: eventual(addWinsSet<string>()),
}
type Board = Store<typeof schema>
const rule: NonNullable<StoreOptions['canApply']> = ({ data }) => !data.includes('locked')

const opened = closedAfterEach<Board>()

/** Stores that connect to servers by WebSockets, and to each other by a hub. */
function network() {
  const hub = inProcessHub({ reconnectMs: 1 })
  const ports = new Map<string, number>()
  const stores: Board[] = []
  return {
    stores,
    async start(replica: string, up: readonly string[], options: StoreOptions = {}, isTab = false) {
      const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
      const servers = up.map(name => webSocket(`ws://127.0.0.1:${ports.get(name)}`, { WebSocket }))
      const peers = [listener, ...servers, ...(isTab ? [hub.transport(replica)] : [])]
      const store = await open(schema, { replica, peers, sync: quick, onRejected() {}, ...options })
      ports.set(replica, listener.address()?.port as number)
      opened.push(store)
      stores.push(store)
      return store
    },
  }
}

const shown = ({ cart, likes, notes, title, tasks, locked }: Board) =>
  JSON.stringify([[...cart.value].sort(), likes.value, notes.value, title.value, [...tasks.value], [...locked.value]])

/** Waits until all show the same, with everything that was allowed, and nothing that was not. */
async function settled(stores: readonly Board[], likes: number, letters: number): Promise<void> {
  const isRight = () =>
    new Set(stores.map(shown)).size === 1 && stores[0]?.likes.value === likes && stores[0].locked.value.size === 0
  await until(isRight, 'one state')
  expect(stores[0]?.notes.value.length).toBe(letters)
}

/** Each client changes what it may and what it may not, in turn. */
async function edit(clients: readonly Board[], rounds = 4): Promise<void> {
  for (let round = 0; round < rounds; round++)
    for (const [at, client] of clients.entries()) {
      client.likes.change(likes => likes.increment())
      if ((round + at) % 2 === 0) client.locked.change(locked => locked.add(`${round} ${at}`))
      client.notes.change(notes => notes.insert(notes.length, 'x'))
      client.tasks.change(tasks => tasks.at('a').votes.increment())
      client.title.change(title => title.set(`${round} ${at}`))
      await pause(at * 3)
    }
}

test('an edge server undoes the changes that the central one rejects, and keeps the rest', async () => {
  const { start, stores } = network()
  const central = await start('central', [], { canApply: rule })
  await start('edge', ['central'])
  const clients = [await start('a', ['edge']), await start('b', ['edge']), await start('c', ['central'])]
  await until(() => clients.every(client => Object.values(client.status().peers).some(peer => peer.isConnected)))
  await edit(clients)
  await settled(stores, 12, 12)
  expect(central.tasks.value.get('a')?.votes).toBe(12)
})

test('a client that received a rejected change from its server reloads the data', async () => {
  const { start, stores } = network()
  const central = await start('central', [], { canApply: rule })
  const edge = await start('edge', ['central'])
  const [author, reader] = [await start('author', ['edge']), await start('reader', ['edge'])]
  let isSeen = false
  reader.locked.subscribe(locked => {
    isSeen ||= locked.size > 0
  })
  author.likes.change(likes => likes.increment())
  await until(() => [central, edge, reader].every(store => store.likes.value === 1))
  author.locked.change(locked => locked.add('bad'))
  await until(() => isSeen || author.locked.value.size === 0)
  reader.likes.change(likes => likes.increment())
  await settled(stores, 2, 0)
})

test('a change that another client has overwritten meanwhile is not treated as forbidden', async () => {
  const { start, stores } = network()
  await start('first', [], { canApply: rule })
  const second = await start('second', ['first'], { canApply: rule })
  const [a, b] = [await start('a', ['first']), await start('b', ['second'])]
  await until(() => Object.values(second.status().peers).some(peer => peer.isConnected))
  const rejected: unknown[] = []
  const both = await start('both', ['first', 'second'], { onRejected: each => rejected.push(each) })
  for (const client of [a, b, both])
    for (const title of ['one', 'two', 'three']) {
      client.title.change(edit => edit.set(title))
      client.tasks.change(tasks => tasks.at('a').votes.increment())
    }
  await until(() => stores.every(store => store.tasks.value.get('a')?.votes === 9), 'all votes')
  await settled(stores, 0, 0)
  expect(both.tasks.value.get('a')?.votes).toBe(9)
  expect(rejected).toEqual([])
})

test('a client of two servers with different rules does not fetch their copies in turn', async () => {
  const { start } = network()
  const strict = await start('strict', [], { canApply: rule })
  const other = await start('other', [], { canApply: ({ data }) => !data.includes('cart') })
  const [a, b] = [await start('a', ['strict']), await start('b', ['other'])]
  a.cart.change(cart => cart.add('milk'))
  b.locked.change(locked => locked.add('door'))
  await until(() => strict.cart.value.size + other.locked.value.size === 2)
  let copies = 0
  const both = await start('both', ['strict', 'other'])
  both.subscribe(() => copies++)
  await until(() => both.cart.value.size + both.locked.value.size > 0)
  await pause(300)
  const before = copies
  await pause(300)
  expect(copies - before).toBeLessThan(2)
})

test('tabs of one user sync with each other and with a server that rejects some of their edits', async () => {
  const { start, stores } = network()
  await start('server', [], { canApply: rule })
  const tabs = [await start('a', ['server'], {}, true), await start('b', ['server'], {}, true)]
  await edit(tabs, 3)
  await settled(stores, 6, 6)
})
