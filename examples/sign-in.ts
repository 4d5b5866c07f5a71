// A user of a sign-in provider edits a room. The server is in sign-in/server.ts.

import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import { startProvider } from './sign-in/provider'
import { schema, serve } from './sign-in/server'

Object.assign(globalThis, { WebSocket })
const provider = await startProvider()
const sign = await provider.addKey('ES256')
const server = await serve(provider.issuer, provider.jwksUrl, 0)
const url = `ws://127.0.0.1:${server.address()?.port}/board-7`
const [userId, deviceId] = ['mail|ann', 'phone']
const getAccessToken = () => sign({ sub: userId })

const store = await open(schema, {
  user: userId, // the token's sub
  replica: `${encodeURIComponent(userId)}:${deviceId}`,
  peers: [webSocket(url)],
  credentials: () => getAccessToken(), // from your provider's library
})
const outcome = await store.note.change(note => note.insert(0, 'tea')).reached('accepted', { deadline: '30s' })
outcome.kind // => 'ok'
store.status().user // => { id: 'mail|ann' }

await store.close()
await Promise.all([server.close(), provider.stop()])
