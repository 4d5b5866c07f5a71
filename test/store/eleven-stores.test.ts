// Eleven stores of one process that share something: Node warns of a leak when more than ten listen to one object.

import { EventEmitter } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { type PostgresPool, postgresRelay, postgresStrong } from '../../src/adapters/engine/postgres'
import { broadcastChannel } from '../../src/adapters/transport/broadcast-channel'
import { webSocket } from '../../src/adapters/transport/websocket'
import { webSocketServer } from '../../src/adapters/transport/websocket-server'
import { eventual, pnCounter } from '../../src/index'
import { open, type Store, type StoreOptions } from '../../src/store/index'
import { slow } from '../support/depth'
import { pause, until } from './support'

const schema = { visits: eventual(pnCounter()) }
const opened: Store<typeof schema>[] = []

const warnings: string[] = []
const warned = ({ message }: Error) => warnings.push(message)
beforeEach(() => void process.on('warning', warned))
afterEach(async () => {
  await Promise.all(opened.splice(0).map(store => store.close()))
  // Node emits warnings asynchronously.
  await pause()
  process.off('warning', warned)
  expect(warnings.splice(0)).toEqual([])
})

async function enter(options: StoreOptions) {
  const store = await open(schema, options)
  opened.push(store)
  return store
}
const eleven = Array.from({ length: 11 }, (_, i) => `store-${i}`)

async function listening(server: Server): Promise<number> {
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

/** Resolves to the status code of a WebSocket upgrade request. */
function answerTo(url: string, protocols: string[] = ['meldkit.1']): Promise<number> {
  return new Promise(resolve => {
    const socket = new WebSocket(url, protocols)
    socket.once('open', () => {
      socket.close()
      resolve(101)
    })
    socket.once('unexpected-response', (_, { statusCode = 0 }) => {
      socket.terminate()
      resolve(statusCode)
    })
    socket.on('error', () => {})
  })
}

test('one HTTP server: each serves its path, and nothing of them is left when they are closed', slow, async () => {
  const http = createServer()
  const port = await listening(http)
  const url = `ws://127.0.0.1:${port}`
  const listenersOf = () => http.eventNames().map(name => [name, http.listenerCount(name)])
  const before = listenersOf()
  const servers = await Promise.all(
    eleven.map(name =>
      enter({ replica: 'server', store: name, peers: [webSocketServer({ server: http, path: `/${name}` })] }),
    ),
  )
  const clients = await Promise.all(
    eleven.map(name => enter({ replica: 'client', store: name, peers: [webSocket(`${url}/${name}`, { WebSocket })] })),
  )
  clients.forEach((client, i) => void client.visits.change(visits => visits.increment(i + 1)))
  await until(() => servers.every(({ visits }, i) => visits.value === i + 1))
  expect(http.listenerCount('upgrade')).toBe(1)
  // A path that no store serves is refused, or left to the application if that listens, too.
  expect(await answerTo(`${url}/other`)).toBe(404)
  const own = (request: { readonly url?: string | undefined }, socket: { end(text: string): void }) => {
    if (request.url === '/other') socket.end('HTTP/1.1 418 I am a teapot\r\nConnection: close\r\n\r\n')
  }
  http.on('upgrade', own)
  expect(await answerTo(`${url}/other`)).toBe(418)
  expect(await answerTo(`${url}/store-3`)).toBe(101)
  http.off('upgrade', own)
  await Promise.all(opened.splice(0).map(store => store.close()))
  expect(listenersOf()).toEqual(before)
  await new Promise(resolve => http.close(resolve))
})

test(
  'one HTTP server: a store without a path is the fallback, and the newest store wins a shared path',
  slow,
  async () => {
    const http = createServer()
    const url = `ws://127.0.0.1:${await listening(http)}`
    const serve = (replica: string, path?: string) =>
      enter({ replica, peers: [webSocketServer({ server: http, ...(path !== undefined && { path }) })] })
    await serve('rest')
    await serve('old', '/sync')
    const newer = await serve('new', '/sync')
    const client = await enter({ replica: 'client', peers: [webSocket(`${url}/sync?token=1`, { WebSocket })] })
    const other = await enter({ replica: 'other', peers: [webSocket(`${url}/elsewhere`, { WebSocket })] })
    await until(
      () => client.status().peers.new?.isConnected === true && other.status().peers.rest?.isConnected === true,
    )
    await newer.close()
    await until(() => client.status().peers.old?.isConnected === true)
    await Promise.all(opened.splice(0).map(store => store.close()))
    await new Promise(resolve => http.close(resolve))
  },
)

test('one signal, which ends all waits', async () => {
  const stores = await Promise.all(eleven.map(replica => enter({ replica, members: ['a', 'b', replica] })))
  const controller = new AbortController()
  const waits = stores.map(store => {
    const receipt = store.visits.change(visits => visits.increment())
    return receipt.reached('all', { signal: controller.signal })
  })
  controller.abort()
  for (const outcome of await Promise.all(waits)) expect(outcome.kind).toBe('unknown')
})

test('one channel', slow, async () => {
  const stores = await Promise.all(eleven.map(replica => enter({ replica, peers: [broadcastChannel('eleven')] })))
  for (const store of stores) store.visits.change(visits => visits.increment())
  await until(() => stores.every(({ visits }) => visits.value === 11))
})

test('one PostgreSQL pool: one listener, which is removed with the last engine', async () => {
  const noDatabase = async () => {
    throw new Error('no database')
  }
  const pool = Object.assign(new EventEmitter(), { connect: noDatabase }) as unknown as PostgresPool & EventEmitter
  const engines = eleven.flatMap(() => [postgresStrong(pool), postgresRelay(pool)])
  expect(pool.listenerCount('error')).toBe(1)
  for (const engine of engines) await engine.close()
  expect(pool.listenerCount('error')).toBe(0)
})
