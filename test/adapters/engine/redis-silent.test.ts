// A fake Redis server on which one connection hangs, as after a NAT timeout, while a new one would work.
// @module-tag slow

import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { test } from 'vitest'
import { redisLink } from '../../../src/adapters/engine/redis-link'

// The client sends commands of its own before it uses a connection.
test.concurrent.for([
  ['get', 'says nothing any more'],
  ['info', 'has never responded'],
])(
  'a connection to Redis without an answer to %s, which %s, is replaced by another',
  async ([silentAt], { expect }) => {
    let connections = 0
    const server = createServer(socket => {
      const number = ++connections
      socket.on('error', () => {})
      socket.on('data', data => {
        for (const command of data.toString().split(/^\*/m).slice(1)) {
          const isInfo = /^info/im.test(command)
          if (number === 1 && new RegExp(`^${silentAt}`, 'im').test(command)) return
          socket.write(isInfo ? '$9\r\nloading:0\r\n' : '+OK\r\n')
        }
      })
    })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    const link = redisLink(`redis://127.0.0.1:${(server.address() as AddressInfo).port}`)
    const ask = () => link.read(['GET', 'x'], { deadlineMs: 800 })
    try {
      expect(await ask()).toMatchObject({ kind: 'failed' })
      await expect.poll(ask).toMatchObject({ kind: 'ok' })
      expect(connections).toBe(2)
    } finally {
      link.close()
      server.close()
    }
  },
)
