// Transfers over real WebSockets, through a proxy that throttles and buffers.
// @module-tag slow
// @module-tag long

import { randomBytes } from 'node:crypto'
import { eventual, lwwMap } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { two } from '../../rooms/members'
import { connect } from '../../rooms/support'
import { type ProxyLine, throttlingProxy } from '../processes/support/throttling-proxy'

const schema = { files: eventual(lwwMap<Uint8Array>()) }
const bytes = 1_000_000
const bytesPerSecond = 1_000_000
const deadline = { deadline: '20s' } as const

/** Transfers `bytes` in so many files, and returns the counts of the proxy. */
async function transfer(direction: 'up' | 'down', count: number, line: ProxyLine) {
  const server = await rooms(schema, { host: '127.0.0.1', port: 0 })
  onTestFinished(() => server.close())
  const proxy = await throttlingProxy(server.address()!.port, line)
  onTestFinished(proxy.close)
  const room = await server.open('files')
  const files = Array.from({ length: count }, () => new Uint8Array(randomBytes(bytes / count)))
  const fill = (handle: typeof room.files) => files.map((file, at) => handle.change(edit => edit.set(`${at}`, file)))
  if (direction === 'down') fill(room.files)
  const client = await open(schema, { peers: [webSocket(`${proxy.url}/files`, { WebSocket, firstMs: 5, mostMs: 20 })] })
  onTestFinished(() => client.close())
  if (direction === 'up') fill(client.files)
  expect(await client.synced(deadline)).toMatchObject({ kind: 'ok' })
  // Its answer follows all data that was sent twice.
  const last = client.files.change(edit => edit.set('last', new Uint8Array()))
  expect(await last.reached('accepted', deadline)).toMatchObject({ kind: 'ok' })
  for (const store of [client, room])
    expect(files.every((file, at) => Buffer.compare(file, store.files.value.get(`${at}`)!) === 0)).toBe(true)
  return proxy.counts
}

describe.each(['up', 'down'] as const)('in the direction %s', { timeout: 60_000 }, direction => {
  test('100 files travel once, on one connection', async () => {
    const counts = await transfer(direction, 100, { bytesPerSecond })
    expect(counts.connections).toBe(1)
    expect(counts[direction]).toBeLessThan(1.1 * bytes)
  })

  test('one file arrives over connections that each carry less than half of it', async () => {
    const { connections } = await transfer(direction, 1, { bytesPerSecond, breakBytes: 0.45 * bytes })
    expect(connections).toBeGreaterThanOrEqual(3)
    expect(connections).toBeLessThanOrEqual(6)
  })
})

test('a long vote continues through a process that forwards it', { timeout: 60_000 }, async () => {
  const [owner, forwarder] = await two()
  const reader = await owner.join('a')
  // Each connection carries less than a link's first window.
  const line = { bytesPerSecond: 100_000, breakBytes: 12_000 }
  const proxy = await throttlingProxy(Number(new URL(forwarder.url).port), line)
  onTestFinished(proxy.close)
  const client = await connect(`${proxy.url}/rooms/a`)
  const value = randomBytes(75_000).toString('base64')
  expect(await client.motd.write(value, deadline)).toMatchObject({ kind: 'ok' })
  expect(await client.motd.read(deadline)).toMatchObject({ value })
  expect(await reader.motd.read(deadline)).toMatchObject({ value })
  expect(owner.forwarded.length).toBeGreaterThan(16)
})
