// A WebSocket server releases its resources, however a client or the server itself ends.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { type WebSocketServerOptions, webSocketServer } from 'meldkit/transport/websocket-server'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { recordingHost, type Seen } from './support'

async function application() {
  const [server, sockets] = [createServer(), new Set<Socket>()]
  server.on('connection', socket => sockets.add(socket.on('close', () => sockets.delete(socket))))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  return {
    port,
    sockets,
    async serve(options: WebSocketServerOptions = {}) {
      const recorded = recordingHost('server')
      return { ...recorded, stop: await webSocketServer({ server, ...options }).start(recorded.host) }
    },
    async client(path = '/') {
      const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, ['meldkit.1'])
      onTestFinished(() => socket.terminate())
      await once(socket, 'open')
      return socket.on('error', () => {})
    },
  }
}

test.each<[string, (client: WebSocket, seen: Seen) => void]>([
  ['closes', client => client.close()],
  ['vanishes', client => client.terminate()],
  ['sends text', client => client.send('text')],
  ['sends too much', client => client.send(new Uint8Array(100_001))],
  [
    'does not answer a close',
    (client, { connection }) => {
      client.pause()
      connection.close('enough')
    },
  ],
])(
  'a client that %s frees its slot and its socket within a second',
  slow,
  inVirtualTime(async ({ until, pass }, _, end) => {
    const { serve, client, sockets } = await application()
    const { seen, open } = await serve({ connectionsMax: 1 })
    for (let i = 0; i < 2; i++) {
      end(await client(), seen[i]!)
      await until(() => open().length === 0)
      await pass(1000)
      await until(() => sockets.size === 0)
    }
  }),
)

test(
  'stopping ends the clients of that store, and leaves other stores on the server',
  inVirtualTime(async ({ until, holding }) => {
    const { serve, client, sockets } = await application()
    const [one, two] = [await serve({ path: '/one' }), await serve({ path: '/two' })]
    await client('/one')
    await one.stop()
    expect(one.open()).toEqual([])
    await expect(client('/one')).rejects.toThrow('404')
    await client('/two')
    await two.stop()
    await until(() => sockets.size === 0 && holding().length === 0)
    await serve({ path: '/one' })
    await client('/one')
  }),
)

test('a refused client receives the close code of a refusal', async () => {
  const { serve, client } = await application()
  const { seen } = await serve()
  const closed = once(await client(), 'close')
  seen[0]!.connection.close('not you', 'refused')
  expect((await closed).map(String)).toEqual(['4001', 'not you'])
})

test('a refused request loses its socket, though the client keeps its side open', async () => {
  const { serve, port, sockets } = await application()
  await serve({ path: '/sync' })
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).resume()
  onTestFinished(() => void socket.destroy())
  socket.write('GET /other HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n')
  await once(socket, 'end')
  await expect.poll(() => sockets.size).toBe(0)
})

test('stopping before the server listens leaves no listener on it', async () => {
  const server = createServer()
  const listeners = () => server.eventNames().map(name => [name, server.listenerCount(name)])
  const before = listeners()
  await (await webSocketServer({ server }).start(recordingHost('server').host))()
  expect(listeners()).toEqual(before)
})

test('a port is refused while it is taken, and stopping does not wait for an unfinished request', slow, async () => {
  const { host } = recordingHost('server')
  const transport = webSocketServer({ port: 0, host: '127.0.0.1', requestMs: 3_600_000 })
  const stop = await transport.start(host)
  const address = transport.address()!
  const socket = connect(address).on('error', () => {})
  socket.write('GET / HTTP/1.1\r\n')
  expect((await fetch(`http://127.0.0.1:${address.port}`)).status).toBe(426)
  await expect(webSocketServer(address).start(host)).rejects.toMatchObject({ code: 'EADDRINUSE' })
  await stop()
  expect(transport.address()).toBeUndefined()
})
