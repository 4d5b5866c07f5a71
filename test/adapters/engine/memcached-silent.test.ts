// A frozen memcached server, which accepts connections but never responds.
// @module-tag slow

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { memcached } from 'meldkit/engine/memcached'
import { expect, test } from 'vitest'

const socketsOpen = () => process.getActiveResourcesInfo().filter(name => name === 'TCPSocketWrap').length

// Leaked connections would keep the process alive.
test('requests that time out leave no open connection', async () => {
  const before = socketsOpen()
  const taken = new Set<Socket>()
  // A frozen server does not close its end of a connection.
  const server = createServer({ allowHalfOpen: true }, socket => {
    taken.add(socket)
    socket.on('error', () => {})
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const engine = memcached({ servers: [`127.0.0.1:${(server.address() as AddressInfo).port}`] })
  // The engine skips the server for a while after each failure.
  const ask = async () => {
    expect(await engine.get('x', { deadlineMs: 50 })).toBeUndefined()
    return taken.size
  }
  await expect.poll(ask).toBeGreaterThan(2)
  await engine.close()
  // Their other ends are in this process, too.
  await expect.poll(() => socketsOpen() - before - taken.size).toBe(0)
  for (const socket of taken) socket.destroy()
  server.close()
})
