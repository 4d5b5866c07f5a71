// Syncs over Node's own WebSocket after a failed attempt. Prints the value that arrived.

import { eventual, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { type WebSocketOptions, webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'

const schema = { count: eventual(pnCounter()) }
let attempts = 0
const server = webSocketServer({ port: 0, host: '127.0.0.1', isOriginAllowed: () => ++attempts > 1 })
const hub = await open(schema, { replica: 'hub', peers: [server] })
// Only the failure itself can end the first attempt: its timeout is longer than the test.
const options: WebSocketOptions = { connectMs: 3_600_000, firstMs: 10 }
const peers = [webSocket(`ws://127.0.0.1:${server.address()?.port}`, options)]
const client = await open(schema, { replica: 'client', peers })
client.count.change(count => count.increment(2))
while (hub.count.value === 0) await new Promise(resolve => setTimeout(resolve, 5))
console.log(JSON.stringify({ count: hub.count.value, attempts }))
await Promise.all([client.close(), hub.close()])
