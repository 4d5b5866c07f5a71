// Transfers several megabytes between a released version and dist/, over fast and throttled WebSockets. Part of
// `node scripts/check/released.mjs`.

import { deepStrictEqual, ok as isTrue } from 'node:assert'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { WebSocket } from 'ws'
import { importTs } from '../run-ts.mjs'
import { deadline, eventually, ok } from './released-support.mjs'

const { throttlingProxy } = await importTs('test/system/processes/support/throttling-proxy.ts')

/** The entry points that this scenario needs besides the common ones. Every release has them. */
export const socketEntries = ['meldkit/transport/websocket', 'meldkit/transport/websocket-server']

/** One large value, and enough rows to be sent in fragments: 3 MB in all. */
const sizes = [1_000_000, ...Array(2500).fill(800)]
const rowsPerChange = 100

/** Both arguments hold the exports of a version. Throws if a transfer fails. */
export async function checkTransfers(clients, servers) {
  const run = bytesPerSecond =>
    transfer(clients, servers, bytesPerSecond).catch(cause => {
      throw new Error(`A large transfer fails at ${bytesPerSecond} bytes a second.`, { cause })
    })
  await Promise.all([Infinity, 2_000_000].map(run))
}

const schemaOf = m => ({ files: m.eventual(m.lwwMap()) })

/** Returns the entries that it has written. They are strings, since the first release cannot store bytes. */
function fill(store, prefix) {
  const entries = sizes.map((size, at) => [`${prefix} ${at}`, randomBytes(0.75 * size).toString('base64')])
  for (let from = 0; from < entries.length; from += rowsPerChange)
    store.files.change(files => {
      for (const [key, value] of entries.slice(from, from + rowsPerChange)) files.set(key, value)
    })
  return entries
}

/** A reader has a first sync, and then receives what a writer uploads during its own first sync. */
async function transfer(clients, servers, bytesPerSecond) {
  const problems = []
  const options = { onError: error => problems.push(error), onRefused: (_, reason) => problems.push(reason) }
  const http = createServer()
  await once(http.listen(0, '127.0.0.1'), 'listening')
  const peers = [servers.webSocketServer({ server: http })]
  const server = await servers.open(schemaOf(servers), { ...options, replica: 'server', members: ['server'], peers })
  const proxy = await throttlingProxy(http.address().port, { bytesPerSecond })
  const connect = replica =>
    clients.open(schemaOf(clients), { ...options, replica, peers: [clients.webSocket(proxy.url, { WebSocket })] })

  const entries = fill(server, 'down')
  const reader = await connect('reader')
  const writer = await connect('writer')
  entries.push(...fill(writer, 'up'))
  for (const { files } of [server, reader, writer]) {
    await eventually(() => deepStrictEqual(files.value.size, entries.length))
    isTrue(entries.every(([key, value]) => files.value.get(key) === value))
  }
  for (const client of [reader, writer]) ok(await client.synced(deadline))
  // The earliest releases have no pending changes.
  await eventually(() => deepStrictEqual(writer.status().server?.pending ?? 0, 0))
  deepStrictEqual([problems, proxy.counts.connections], [[], 2])
  await Promise.all([reader.close(), writer.close()])
  await proxy.close()
  await server.close()
  http.close()
}
