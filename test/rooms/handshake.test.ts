// The cost of opening a room: frames, writes to the socket, and saves.
// @module-tag slow

import { createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { eventual, lwwMap } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { decodeRoom } from '../../src/rooms/records'
import { ownTime } from '../store/support'
import { until } from './support'

const schema = { rows: eventual(lwwMap<number>()) }

/** Counts the system calls that write to a socket. */
function countWrites(socket: Socket, count: () => void): void {
  for (const name of ['_write', '_writev'] as const) {
    const write = socket[name] as (...given: unknown[]) => void
    socket[name] = (...given: unknown[]) => {
      count()
      write.apply(socket, given)
    }
  }
}

test('a new room takes twelve frames in four writes, one late acknowledgement and one save', async () => {
  const { clock, pass } = ownTime()
  const counts = { sent: 0, received: 0, clientWrites: 0, serverWrites: 0 }
  const saves: Uint8Array[] = []
  const http = createServer()
  const server = await rooms(schema, {
    server: http,
    clock,
    load: () => undefined,
    save: (_, bytes) => void saves.push(bytes),
    onOpen: ({ store }) => store.rows.change(rows => rows.set('first', 1)),
  })
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  // The first write answers the upgrade.
  counts.serverWrites = -1
  http.on('connection', socket => countWrites(socket, () => counts.serverWrites++))
  class Counting extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols)
      this.on('upgrade', ({ socket }) => countWrites(socket, () => counts.clientWrites++))
      this.on('message', () => counts.received++)
    }
    override send(frame: Uint8Array): void {
      counts.sent++
      super.send(frame)
    }
  }
  const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}/room`
  const client = await open(schema, { clock, peers: [webSocket(url, { WebSocket: Counting as never })] })
  onTestFinished(async () => {
    await client.close()
    await server.close()
    http.close()
  })
  await until(() => client.rows.value.size === 1 && client.status().members.length === 1)
  expect(counts).toEqual({ sent: 5, received: 7, clientWrites: 2, serverWrites: 2 })
  await pass(4900)
  expect(counts).toEqual({ sent: 6, received: 7, clientWrites: 3, serverWrites: 2 })
  expect(saves.map(bytes => [...decodeRoom(bytes).keys()])).toEqual([
    expect.arrayContaining(['schema/1', 'eventual/1']),
  ])
})
