// Runs plain clients of one version against the servers of another over WebSockets. Part of
// `node scripts/check/released.mjs`. `released-updates.mjs` updates them one after another.

import { deepStrictEqual, match } from 'node:assert'
import { WebSocket } from 'ws'
import { deadline, eventually, ok } from './released-support.mjs'

/** The entry points that these scenarios need besides those of `released-mix.mjs`. */
export const serverEntries = ['meldkit/rooms', 'meldkit/transport/websocket', 'meldkit/transport/websocket-server']

/** Both arguments hold the exports of a version. Throws if a scenario fails. */
export async function checkServers(clients, servers) {
  for (const serve of [plainServer, roomServer])
    await day(serve, servers, clients).catch(cause => {
      throw new Error(`Clients and a server of another version (${serve.name}) do not sync.`, { cause })
    })
}

const schemaOf = m => ({
  likes: m.eventual(m.pnCounter()),
  cart: m.eventual(m.addWinsSet()),
  note: m.causal(m.text()),
  stock: m.strong(m.register(10)),
})

const guardsOf = (m, schema) => ({
  authorize: () => ({ write: true, strong: true }),
  rules: m.rulesOf(schema, { cart: ({ after }) => !after.has('poison') || 'No poison' }),
})

const address = { host: '127.0.0.1', port: 0 }

async function plainServer(m, storage) {
  const [schema, listener] = [schemaOf(m), m.webSocketServer(address)]
  const options = { replica: 'server', members: ['server'], storage, peers: [listener] }
  const store = await m.open(schema, { ...options, ...guardsOf(m, schema) })
  return { store, url: `ws://127.0.0.1:${listener.address().port}`, close: () => store.close() }
}

async function roomServer(m, storage) {
  const schema = schemaOf(m)
  const server = await m.rooms(schema, { ...address, storage: () => storage, ...guardsOf(m, schema) })
  return { store: await server.open('shop'), url: `ws://127.0.0.1:${server.address().port}/shop`, close: server.close }
}

/**
 * Two clients edit, have a change rejected, outlast a restart of their server, and reload. Every change must count
 * once.
 */
async function day(serve, serving, m) {
  const disk = serving.memoryStorage()
  let server = await serve(serving, disk)
  const [problems, rejections] = [[], []]
  const client = storage =>
    m.open(schemaOf(m), {
      storage,
      peers: [m.webSocket(server.url, { WebSocket, url: () => server.url, firstMs: 5, mostMs: 50 })],
      onRefused: (_, reason) => problems.push(reason),
      onError: error => problems.push(error),
      onRejected: ({ reason }) => rejections.push(reason),
    })
  const storage = m.memoryStorage()
  const clients = [await client(storage), await client(m.memoryStorage())]
  const cart = []
  const edit = (store, item) => {
    cart.push(item)
    store.likes.change(likes => likes.increment())
    store.note.change(note => note.insert(0, 'x'))
    return store.cart.change(cart => cart.add(item))
  }
  const agree = () =>
    eventually(() => {
      deepStrictEqual(problems, [])
      for (const store of [server.store, ...clients])
        deepStrictEqual(
          [store.likes.value, store.note.value, [...store.cart.value].sort()],
          [cart.length, 'x'.repeat(cart.length), cart.toSorted()],
        )
    })

  for (const [i, store] of clients.entries()) ok(await edit(store, `online ${i}`).reached('accepted', deadline))
  edit(server.store, 'from the server')
  await agree()

  clients[0].cart.change(cart => cart.add('poison'))
  await eventually(() => match(rejections.join(), /No poison/))
  await agree()
  for (const [i, store] of clients.entries()) edit(store, `after the rejection ${i}`)
  await agree()

  await server.close()
  for (const [i, store] of clients.entries()) edit(store, `offline ${i}`)
  server = await serve(serving, disk)
  await agree()

  await clients[0].close()
  clients[0] = await client(storage)
  clients.push(await client(m.memoryStorage()))
  for (const [i, store] of clients.entries()) edit(store, `after the reload ${i}`)
  await agree()
  deepStrictEqual(ok(await clients[0].stock.update(left => left - 1, deadline)), 9)

  await Promise.all(clients.map(store => store.close()))
  await server.close()
}
