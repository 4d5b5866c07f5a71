// The code of docs/deployment.md.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { causal, text } from 'meldkit'
import { issueToken, open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'

const schema = { note: causal(text()) }
const env = { PORT: '0', DATA: mkdtempSync(join(tmpdir(), 'meldkit-')), SECRET: 'a secret of 32 random characters' }

// #region server
import { createServer } from 'node:http'
import { ClassicLevel } from 'classic-level'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { checkToken } from 'meldkit/store'

const db = new ClassicLevel(env.DATA)
const http = createServer()
const server = await rooms(schema, {
  server: http,
  path: '/rooms',
  storage: room => levelStorage(db.sublevel(room)),
  list: async () => new Set((await db.keys().all()).map(key => key.split('!')[1] as string)),
  userConnectionsMax: 100,
  rateLimits: { user: { messages: 100, bytes: 1_000_000 } },
  allowedOrigins: ['https://app.example'],
  authorize: request =>
    checkToken(env.SECRET, request, ({ id, room }) => room === request.room && { user: { id }, write: true }),
  onRejected: ({ room, user, fields, reason }) => console.warn('Rejected', { room, user, fields, reason }),
})
http.on('request', (request, response) => {
  const isDown = request.url === '/ready' && !server.status().isReady
  response.writeHead(isDown ? 503 : 200).end()
})
http.listen(Number(env.PORT), '127.0.0.1')

async function stop() {
  await server.close() // saves all rooms
  await db.close()
  http.close()
}
process.once('SIGTERM', stop)
// #endregion

await once(http, 'listening')
const { port } = http.address() as AddressInfo
const client = await open(schema, {
  user: 'ann',
  replica: 'ann:phone',
  peers: [webSocket(`ws://127.0.0.1:${port}/rooms/notes`, { WebSocket })],
  credentials: () =>
    issueToken(env.SECRET, { name: 'ann:phone', expiresIn: '1h', claims: { id: 'ann', room: 'notes' } }),
})
const outcome = await client.note.change(note => note.insert(0, 'Hello')).reached('accepted', { deadline: '20s' })
outcome.kind // => 'ok'
await client.close()
const probe = await fetch(`http://127.0.0.1:${port}/ready`)
probe.status // => 200

const folder = env.DATA
// #region backup
for (const room of await server.list()) await writeFile(`${folder}/${room}.backup`, await server.backup(room))
// #endregion
await server.restore('notes-yesterday', await readFile(`${folder}/notes.backup`))
await server.delete('notes')
await server.list() // => ['notes-yesterday']

process.off('SIGTERM', stop)
await stop()
rmSync(env.DATA, { recursive: true })
