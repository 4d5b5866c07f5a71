// A fake NATS server that rejects all logins for a while, as while its users are changed.
// @module-tag slow

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { natsStrong } from 'meldkit/engine/nats'
import { expect, test } from 'vitest'

test('the client keeps reconnecting after repeated authorization errors', async () => {
  const sockets = new Set<Socket>()
  let [isOpen, greeted, refused] = [true, 0, 0]
  const server = createServer(socket => {
    sockets.add(socket.on('error', () => {}))
    socket.on('close', () => sockets.delete(socket))
    socket.write('INFO {"server_id":"a","version":"2.9.10","max_payload":1048576,"headers":true,"proto":1}\r\n')
    socket.on('data', data => {
      if (!isOpen) {
        refused++
        socket.end("-ERR 'Authorization Violation'\r\n")
      } else if (data.includes('PING')) {
        greeted++
        socket.write('PONG\r\n')
      }
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const engine = natsStrong({ servers: [`127.0.0.1:${(server.address() as AddressInfo).port}`] })
  try {
    const asked = engine.read(['x'], { deadlineMs: 100 })
    await expect.poll(() => greeted).toBe(1)
    await asked
    isOpen = false
    for (const socket of sockets) socket.destroy()
    await expect.poll(() => refused).toBeGreaterThan(2)
    const before = greeted
    isOpen = true
    await expect.poll(() => greeted).toBeGreaterThan(before)
  } finally {
    await engine.close()
    server.close()
  }
})
