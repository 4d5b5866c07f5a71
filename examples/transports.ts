// The code of docs/transports.md: stores that sync over a WebSocket, a port and an in-process hub.

import { strict as assert } from 'node:assert'

const until = async (holds: () => boolean) => {
  for (let i = 0; i < 2000 && !holds(); i++) await new Promise(resolve => setTimeout(resolve, 5))
  assert(holds())
}

// #region server
import { addWinsSet, eventual } from 'meldkit'
import { open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'

const schema = { cart: eventual(addWinsSet<string>()) }
const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
const server = await open(schema, {
  replica: 'server',
  peers: [listener],
  authorize: (_, hello) => hello.credentials === 'a token' || 'The token is wrong.',
})

// #endregion

// #region client
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'

const url = `ws://127.0.0.1:${listener.address()?.port}`
const client = await open(schema, {
  // Browsers and Node 22 need no second argument.
  peers: [webSocket(url, { WebSocket })],
  credentials: 'a token',
})
// #endregion
client.cart.change(cart => cart.add('milk'))
await until(() => server.cart.value.has('milk'))

const refusals: string[] = []
const stranger = await open(schema, {
  replica: 'stranger',
  peers: [webSocket(url, { WebSocket })],
  onRefused: (_, reason) => refusals.push(reason),
})
await until(() => refusals.length > 0)
refusals[0]?.endsWith('The token is wrong.') // => true
stranger.cart.value.size // => 0
await stranger.close()

// #region port
import { messagePort } from 'meldkit/transport/message-port'

const { port1, port2 } = new MessageChannel()
const page = await open(schema, { peers: [messagePort(port1)] })
// In the worker:
const worker = await open(schema, { peers: [messagePort(port2)] })
// #endregion
page.cart.change(cart => cart.add('bread'))
await until(() => worker.cart.value.has('bread'))

// #region hub
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub({ delayMs: 5 })
const left = await open(schema, { peers: [hub.transport('left')] })
const right = await open(schema, { peers: [hub.transport('right')] })
hub.cut('left', 'right')
left.cart.change(cart => cart.add('salt'))
right.cart.value.has('salt') // => false
hub.heal('left', 'right')
// #endregion
await until(() => right.cart.value.has('salt'))

const star = inProcessHub()
const origin = await open(schema, { peers: [star.server('origin')] })
const ann = await open(schema, { peers: [star.client('ann', 'origin')] })
star.cut('ann', 'origin') // Ann now reaches nobody
ann.cart.change(cart => cart.add('rice'))
star.heal('ann', 'origin')
await until(() => origin.cart.value.has('rice'))

await Promise.all([server, client, page, worker, left, right, origin, ann].map(store => store.close()))
port1.close()
