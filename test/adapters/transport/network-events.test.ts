// The WebSocket client reconnects immediately on a browser's network events, but treats them only as hints.

import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { afterEach, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import type { NetworkEvent } from '../../../src/runtime/adapter'
import { slow } from '../../support/depth'
import { recordingHost, until } from './support'

const stops: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
})

/** A host whose network events the test sends. */
function hostWithNetwork() {
  const listeners = new Set<(event: NetworkEvent) => void>()
  const recording = recordingHost('client', {
    subscribeNetwork(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  })
  const emit = (event: NetworkEvent) => {
    for (const listener of [...listeners]) listener(event)
  }
  return { ...recording, emit, count: () => listeners.size }
}

/** A server, and a client that would take hours to connect again. */
async function connected() {
  const server = recordingHost('server')
  const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
  stops.push(await listener.start(server.host))
  const url = `ws://127.0.0.1:${listener.address()?.port}`
  const client = hostWithNetwork()
  stops.push(await webSocket(url, { WebSocket, firstMs: 1e7, mostMs: 1e7, stableMs: 0 }).start(client.host))
  await until('they are connected', () => client.open().length === 1 && server.open().length === 1)
  return { server, client }
}

test.each(['online', 'visible'] as const)(
  '%s: a lost connection reconnects immediately, each time',
  slow,
  async event => {
    const { server, client } = await connected()
    for (let times = 2; times < 5; times++) {
      server.open()[0]!.connection.close('the server restarts')
      await until('it is lost', () => client.open().length === 0)
      client.emit('offline')
      client.emit(event)
      await until('it is there again', () => client.open().length === 1 && client.seen.length === times)
    }
  },
)

test('no event closes an open connection', async () => {
  const { server, client } = await connected()
  for (const event of ['offline', 'online', 'visible', 'offline'] as const) client.emit(event)
  client.open()[0]!.connection.send(new Uint8Array(3))
  await until('the frame is there', () => server.seen[0]!.frames.length === 1)
  expect([client.seen.length, client.open().length]).toEqual([1, 1])
})

test('an attempt that began offline restarts when the network returns', async () => {
  const client = hostWithNetwork()
  const made: string[] = []
  /** The first never opens nor fails. */
  class Silent {
    binaryType = ''
    bufferedAmount = 0
    onopen = null
    onmessage = null
    onclose = null
    onerror = null
    constructor(url: string) {
      made.push(url)
    }
    send() {}
    close() {}
  }
  stops.push(await webSocket('ws://127.0.0.1:1', { WebSocket: Silent }).start(client.host))
  client.emit('visible')
  client.emit('offline')
  expect(made.length).toBe(1)
  client.emit('online')
  expect(made.length).toBe(2)
})

test('a client that has stopped or failed to start leaves no listener', async () => {
  const { client } = await connected()
  expect(client.count()).toBe(1)
  await stops.pop()!()
  expect(client.count()).toBe(0)
  await expect(webSocket('no address', { WebSocket }).start(client.host)).rejects.toThrow('expected an address')
  expect(client.count()).toBe(0)
})
