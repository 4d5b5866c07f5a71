// The code of docs/security.md: a backend that issues tokens, a server that checks them, and a client.

import { strict as assert } from 'node:assert'

const until = async (holds: () => boolean) => {
  for (let i = 0; i < 2000 && !holds(); i++) await new Promise(resolve => setTimeout(resolve, 5))
  assert(holds())
}

// #region server
import { randomBytes } from 'node:crypto'
import { addWinsSet, eventual } from 'meldkit'
import { checkToken, open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'

const schema = { notes: eventual(addWinsSet<string>()) }
const secret = randomBytes(32) // in production, from the environment
const listener = webSocketServer({ port: 0, host: '127.0.0.1', allowedOrigins: ['https://app.example'] })
const server = await open(schema, {
  replica: 'server',
  peers: [listener],
  authorize: (_, hello) =>
    checkToken(secret, hello, ({ id, role }) => ({ user: { id }, write: role === 'editor' }), { audience: 'notes' }),
})
// #endregion
const url = `ws://127.0.0.1:${listener.address()?.port}`

// #region token
import { issueToken } from 'meldkit/store'

const token = await issueToken(secret, {
  name: 'ann:phone',
  expiresIn: '1h',
  audience: 'notes',
  claims: { id: 'ann', role: 'editor' },
})

// #endregion

import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'

Object.assign(globalThis, { WebSocket })
// #region client
const phone = await open(schema, {
  user: 'ann',
  replica: 'ann:phone',
  peers: [webSocket(url)],
  credentials: () => token,
})
// #endregion
phone.notes.change(notes => notes.add('milk'))
await until(() => server.notes.value.has('milk'))

for (const store of [phone, server]) await store.close()
