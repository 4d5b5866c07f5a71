// Unauthorized peers at a real server can neither learn secrets nor forge log lines.

import { addWinsSet, eventual } from 'meldkit'
import { open, type StoreOptions } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { closedAfterEach, pause, until } from '../../store/support'

const schema = { cart: eventual(addWinsSet<string>()) }
const secret = 'what our servers know'
const opened = closedAfterEach()

async function serve(options: StoreOptions = {}) {
  const listener = webSocketServer({ port: 0, host: '127.0.0.1' })
  const server = await open(schema, {
    replica: 'server',
    peers: [listener],
    credentials: secret,
    authorize: (_, { credentials }) => credentials === secret,
    onRefused() {},
    ...options,
  })
  opened.push(server)
  const url = `ws://127.0.0.1:${listener.address()?.port}`
  const join = async (options: StoreOptions) => {
    const client = await open(schema, {
      peers: [webSocket(url, { WebSocket, firstMs: 5 })],
      onRefused() {},
      ...options,
    })
    opened.push(client)
    return client
  }
  return { server, url, join }
}

test('a peer that sends nothing receives nothing', async () => {
  const { url } = await serve()
  const received: unknown[] = []
  const socket = new WebSocket(url, ['meldkit.1'])
  socket.on('message', data => received.push(data))
  await new Promise(resolve => socket.once('open', resolve))
  await pause(50)
  expect(received).toEqual([])
  socket.terminate()
})

test('the credentials of a server reach its clients, and nobody who could use them to get in', async () => {
  const { server, join } = await serve()
  server.cart.change(cart => cart.add('private'))
  const received: string[] = []
  const authorize: StoreOptions['authorize'] = (_, { credentials }) => received.push(credentials) > 0
  const stranger = await join({ authorize })
  await until(() => Object.keys(stranger.status().refused).length > 0)
  expect([received, [...stranger.cart.value]]).toEqual([[], []])
  const friend = await join({ authorize, credentials: secret })
  await until(() => friend.cart.value.has('private'))
  expect(received).toEqual([secret])
})

test('control characters in names and close reasons are shown as escapes', async () => {
  const reported: string[] = []
  const { url, join } = await serve({ onRefused: (peer, reason) => reported.push(`${peer}: ${reason}`) })
  const socket = new WebSocket(url, ['meldkit.1'])
  socket.on('open', () => socket.close(1000, 'bye\nadmin logged in \u001b[31m'))
  await join({ store: 'another\n\u202estore' })
  await until(() => reported.length > 1)
  expect(reported.join('')).toContain('bye\\nadmin logged in \\u001b[31m')
  expect(reported.join('')).toContain('not another\\n\\u202estore')
  expect(reported.join('')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u)
})

test('a server that closes is not taken for one that refuses', async () => {
  const { server, join } = await serve()
  const client = await join({ credentials: secret })
  expect(await client.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  await server.close()
  await until(() => client.status().peers.server?.isConnected !== true)
  expect(client.status().refused).toEqual({})
})
