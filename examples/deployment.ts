// The code of docs/deployment.md.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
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
const http = createServer((_, response) => response.end('ok')) // for health checks
const server = await rooms(schema, {
  server: http,
  path: '/rooms',
  storage: room => levelStorage(db.sublevel(room)),
  allowedOrigins: ['https://app.example'],
  authorize: request => checkToken(env.SECRET, request, claims => claims.room === request.room && { write: true }),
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
  replica: 'ann:phone',
  peers: [webSocket(`ws://127.0.0.1:${port}/rooms/notes`, { WebSocket })],
  credentials: () => issueToken(env.SECRET, { name: 'ann:phone', expiresIn: '1h', claims: { room: 'notes' } }),
})
const outcome = await client.note.change(note => note.insert(0, 'Hello')).reached('accepted', { deadline: '20s' })
outcome.kind // => 'ok'
await client.close()
process.off('SIGTERM', stop)
await stop()
rmSync(env.DATA, { recursive: true })
