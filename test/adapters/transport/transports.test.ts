// Runs the shared contract on each transport.

import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { inProcessHub } from 'meldkit/transport/in-process'
import { messagePort } from 'meldkit/transport/message-port'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { backoffMs } from '../../../src/adapters/transport/backoff'
import { portLink } from '../../../src/adapters/transport/port-connection'
import { slow } from '../../support/depth'
import { behavesAsTransport, recordingHost, until } from './support'

const fast = { firstMs: 5, mostMs: 20 }

test('in-process', async () => {
  const hub = inProcessHub({ reconnectMs: 2 })
  await behavesAsTransport({ a: hub.transport('a'), b: hub.transport('b') })
})

test('in-process, a client and its server', async () => {
  const hub = inProcessHub({ reconnectMs: 2 })
  await behavesAsTransport({ a: hub.server('a'), b: hub.client('b', 'a') })
})

test('in-process, slowly', async () => {
  const hub = inProcessHub({ reconnectMs: 2, delayMs: 3 })
  await behavesAsTransport({ a: hub.transport('a'), b: hub.transport('b') })
})

test('in-process: frames in flight do not keep the process alive', async () => {
  const hub = inProcessHub({ delayMs: 60_000, reconnectMs: 60_000 })
  const timers = vi.spyOn(globalThis, 'setTimeout')
  const ends = [recordingHost('a'), recordingHost('b')]
  const stops = [await hub.transport('a').start(ends[0]!.host), await hub.transport('b').start(ends[1]!.host)]
  const { connection } = ends[0]!.seen[0]!
  connection.send(new Uint8Array(1))
  connection.close('enough')
  await new Promise(setImmediate)
  // Vitest sets timers, too, and shorter ones.
  const long = timers.mock.results.filter((_, i) => Number(timers.mock.calls[i]?.[1]) > 10_000)
  expect(long.map(({ value }) => value.hasRef())).toEqual([false, false])
  timers.mockRestore()
  for (const stop of stops) await stop()
})

test('message ports', slow, async () => {
  const { port1, port2 } = new MessageChannel()
  await behavesAsTransport({
    a: messagePort(port1, fast),
    b: messagePort(port2, fast),
    end: async () => port1.close(),
  })
})

test('a broadcast channel', slow, async () => {
  await behavesAsTransport({ a: broadcastChannel('transports', fast), b: broadcastChannel('transports', fast) })
})

test('a WebSocket and a server on a port', slow, async () => {
  const server = webSocketServer({ port: 0, host: '127.0.0.1' })
  const url = () => `ws://127.0.0.1:${server.address()?.port}`
  await behavesAsTransport({ a: server, b: webSocket('ws://127.0.0.1', { WebSocket, url, ...fast }) })
})

test('a WebSocket and the HTTP server of an application', slow, async () => {
  const http = createServer((_, response) => response.end('hello'))
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  const { port } = http.address() as AddressInfo
  await behavesAsTransport({
    a: webSocketServer({ server: http, path: '/sync' }),
    b: webSocket(`ws://127.0.0.1:${port}/sync`, { WebSocket, ...fast }),
    end: async () => {
      // The application's server keeps running.
      expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe('hello')
      await closeServer(http)
    },
  })
})

const closeServer = (server: Server) =>
  new Promise<void>(resolve => {
    server.close(() => resolve())
    server.closeAllConnections()
  })

test('backoff grows by a quarter up to its limit, and jitter shortens it by at most half', () => {
  const waits = (random: number) => [1, 2, 3, 8, 100].map(n => backoffMs(n, random, { firstMs: 100, mostMs: 5000 }))
  expect(waits(0xffffffff)).toEqual([100, 125, 156, 477, 5000])
  expect(waits(0)).toEqual([50, 63, 78, 238, 2500])
})

test('bytes that waited on a lost connection do not count on the next one', async () => {
  const { host, seen } = recordingHost('a')
  const words: unknown[] = []
  const way = portLink(word => words.push(word), 'port', {}, host, { firstMs: 1 })
  way.receive({ meldkit: 'open', mine: 7 })
  seen[0]!.connection.send(new Uint8Array(500))
  expect(seen[0]!.connection.bufferedBytes()).toBe(500)
  // The peer has restarted. This end responds after its backoff.
  const sentBefore = words.length
  way.receive({ meldkit: 'open', mine: 8 })
  await until('it sends open', () => words.length > sentBefore)
  way.receive({ meldkit: 'open', mine: 8 })
  expect(seen[1]?.connection.bufferedBytes()).toBe(0)
  way.stop('over')
})
