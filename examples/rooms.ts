// The code of docs/rooms.md.

import { strict as assert } from 'node:assert'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { issueToken } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { WebSocket } from 'ws'

Object.assign(globalThis, { WebSocket })
const secret = 'a secret of 32 random characters'
const db = new MemoryLevel()
const bannedIds = new Set<unknown>()
const fetchToken = () => issueToken(secret, { name: 'ann:phone', expiresIn: '1h', claims: { id: 'ann' } })
const until = async (holds: () => boolean) => {
  for (let i = 0; i < 2000 && !holds(); i++) await new Promise(resolve => setTimeout(resolve, 5))
  assert(holds())
}

// #region first-server
import { addWinsSet, causal, eventual, register, strong, text } from 'meldkit'
import { rooms } from 'meldkit/rooms'

const schema = { note: causal(text()), cart: eventual(addWinsSet<string>()), stock: strong(register(10)) }
const demo = await rooms(schema, { port: 0, host: '127.0.0.1' }) // 0 picks a free port
const port = demo.address()?.port

// #endregion

// #region first-client
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'

const page = await open(schema, { peers: [webSocket(`ws://127.0.0.1:${port}/board-7`)] })
// #endregion
await page.synced()
demo.openRooms() // => ['board-7']
await Promise.all([page.close(), demo.close()])

// #region rules
import { rulesOf } from 'meldkit/store'

const rules = rulesOf<typeof schema, { id: string }>(schema, {
  cart: ({ after }) => after.size <= 50 || 'The cart is full',
  stock: ({ user, before, after }) => after === before - 1 || user.id === 'owner' || 'Buy one at a time',
})

// #endregion

import { createServer } from 'node:http'

const http = createServer().listen(0, '127.0.0.1')

// #region server
import { levelStorage } from 'meldkit/storage/abstract-level'
import { checkToken } from 'meldkit/store'

const server = await rooms(schema, {
  server: http, // your HTTP server
  path: '/rooms',
  storage: room => levelStorage(db.sublevel(room)), // db is a ClassicLevel
  exists: room => room.startsWith('board-'),
  authorize: request =>
    checkToken(secret, request, ({ id, exp }) => {
      if (bannedIds.has(id)) return { refuse: 'You were removed', retry: false }
      return { user: { id: String(id) }, until: exp * 1000, write: ['note', 'cart'], strong: ['stock'] }
    }),
  rules,
})
// #endregion
if (!http.listening) await once(http, 'listening')
const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}`

const board = await open(schema, {
  user: 'ann',
  replica: 'ann:phone',
  peers: [webSocket(`${url}/rooms/board-7`)],
  credentials: () => fetchToken(),
  rules,
  onRefused: (_, reason) => console.log(reason),
})

const receipt = board.note.change(note => note.insert(0, 'green tea'))
const outcome = await receipt.reached('accepted', { deadline: '5s' })
outcome.kind // => 'ok'

// #region open
const room = await server.open('board-7')
room.cart.change(cart => cart.add('milk'))
await room.close()
// #endregion

room.note.value // => 'green tea'

// #region versions
const versions = server.versions('board-7')
const draft = await versions.save('Before the review')
await versions.restore(draft.id, ['note'])
// #endregion
await board.note.change(note => note.replace(0, 5, 'black')).reached('accepted')
await versions.compare(draft.id) // => [{ kind: 'text', path: ['note'], index: 0, before: 'green', after: 'black' }]
await versions.restore(draft.id, ['note'])
await until(() => board.note.value === 'green tea')

bannedIds.add('ann')
await server.reauthorize({ user: { id: 'ann' } })
await until(() => board.status().isRefusedForGood)
await Promise.all([board.close(), server.close()])
http.close()
