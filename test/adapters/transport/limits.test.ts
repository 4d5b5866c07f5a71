// The exact limits, counters and clean-up of the transports, on fakes without a network.

import { EventEmitter } from 'node:events'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, test, vi } from 'vitest'
import { limitHandshake, makeRoom } from '../../../src/adapters/transport/gate'
import { openPair, type Route } from '../../../src/adapters/transport/in-process-pair'
import { portLink } from '../../../src/adapters/transport/port-connection'
import { handleUpgrades } from '../../../src/adapters/transport/upgrades'
import { inVirtualTime } from '../../support/virtual-time'
import { fakeSockets } from './fakes'
import { recordingHost } from './support'

test.each([
  [[20_479, 1], true, 0, 1],
  [[20_480, 1, 1], true, 1, 0],
  [[1], false, 0, 0],
  [[20_481], false, 0, 0],
])('chunks of %j bytes, unauthorized: %s, exceed the handshake %i times', (chunks, isPending, ...counts) => {
  const [socket, exceeded] = [new EventEmitter(), vi.fn()]
  limitHandshake(socket as never, () => isPending, exceeded)
  for (const length of chunks) socket.emit('data', new Uint8Array(length))
  expect([exceeded.mock.calls.length, socket.listenerCount('data')]).toEqual(counts)
})

// Each letter is the address of a client. Capitals are authorized.
test.each([
  ['abb', true, []],
  ['abbc', true, [1]],
  ['AAba', true, [2]],
  ['ABCD', false, []],
])('with the clients %s and a limit of four, another fits: %s', (letters, ...expected) => {
  const evicted: number[] = []
  const clients = [...letters].map((letter, i) => ({
    address: letter.toLowerCase(),
    isPending: () => letter >= 'a',
    end: () => evicted.push(i),
  }))
  expect([makeRoom(new Set(clients), 4), evicted]).toEqual(expected)
})

test.each([
  ['/a?x', '/a'],
  ['/a/b/c', '/a/b'],
  ['/a/bc', '/a'],
  ['/exact', '/exact'],
  ['/exact/b', undefined],
])('an upgrade of %s goes to the handler for %s', (url, expected) => {
  const [server, taken] = [new EventEmitter(), [] as unknown[]]
  const stops = ['/a/b', '/a', '/exact', undefined].map(path =>
    handleUpgrades(server, { path, isPrefix: path !== '/exact', take: () => taken.push(path) }),
  )
  server.emit('upgrade', { url, headers: {} }, new EventEmitter())
  for (const stop of stops) stop()
  expect([taken, server.eventNames()]).toEqual([[expected], []])
})

test.each([
  ['ignored', 1],
  ['answered', 0],
  ['closed', 0],
])(
  'a request for another listener that is %s is refused %i times',
  inVirtualTime(async ({ pass, holding }, fate, count) => {
    const server = new EventEmitter().on('upgrade', () => {})
    const socket = Object.assign(new EventEmitter(), { bytesWritten: 0, end: vi.fn(), destroy: vi.fn() })
    handleUpgrades(server, { path: undefined, isPrefix: false, take() {} })
    server.emit('upgrade', { headers: {} }, socket)
    socket.emit('error', new Error('reset'))
    expect(holding()).toEqual([])
    if (fate === 'answered') socket.bytesWritten++
    if (fate === 'closed') socket.emit('close')
    await pass(60_000)
    socket.emit('finish')
    for (const call of [socket.end, socket.destroy]) expect(call).toHaveBeenCalledTimes(count)
  }),
)

test(
  'a stalled route loses the frames that are sent or due meanwhile, and stops counting them',
  inVirtualTime(async ({ pass }) => {
    const { host, seen } = recordingHost('a')
    const route: Route = { names: ['a', 'b'], hasServer: true, state: 'whole' }
    openPair(route, [host, host], { ms: 5 }, () => {})
    const { connection } = seen[0]!
    for (const [before, after, bytes] of [
      ['whole', 'stalled', 1],
      ['stalled', 'whole', 0],
      ['whole', 'whole', 1],
    ] as const) {
      route.state = before
      connection.send(Uint8Array.of(1))
      expect(connection.bufferedBytes()).toBe(bytes)
      route.state = after
      await pass(5)
    }
    expect(seen.map(end => [end.connection.isIncoming, end.frames.length])).toEqual([
      [true, 0],
      [false, 1],
    ])
  }),
)

/** How long each connection lasts, and the shortest delay that follows it. */
const delays = [
  [1, 125],
  [4999, 156],
  [5000, 125],
] as const

test(
  'each connection of a port counts its own bytes, and five stable seconds reset the backoff',
  inVirtualTime(async ({ pass, pending }) => {
    const [{ host, open }, post] = [recordingHost('a', { random: () => 0 }), vi.fn()]
    const link = portLink(post, 'port', {}, host, {})
    for (const [lastsMs, delayMs] of delays) {
      link.receive({ meldkit: 'open', mine: 9 })
      const { connection } = open()[0]!
      connection.send(new Uint8Array(5))
      for (const bytes of [2, -1, '1']) link.receive({ meldkit: 'taken', to: 1, bytes })
      link.receive({ meldkit: 'frame', to: 1, frame: new Uint8Array(40_000) })
      expect(connection.bufferedBytes()).toBe(3)
      await pass(lastsMs)
      link.receive({ meldkit: 'frame', to: 1, frame: new Int8Array(1) })
      link.close('again')
      link.receive({ meldkit: 'open', mine: 8 })
      expect([link.isOpen(), pending()]).toEqual([false, [delayMs]])
      await pass(delayMs)
      expect(post).toHaveBeenLastCalledWith({ meldkit: 'open', mine: 1 })
      expect(post.mock.calls.splice(0).map(([{ meldkit }]) => meldkit)).toEqual(['open', 'frame', 'close', 'open'])
    }
  }),
)

async function client(server: Parameters<typeof fakeSockets>[0]) {
  const [{ WebSocket, all }, { host, seen }] = [fakeSockets(server), recordingHost('a', { random: () => 0 })]
  const transport = webSocket('ws://127.0.0.1', { WebSocket })
  await transport.start(host)
  return { transport, all, seen }
}

test(
  'five stable seconds reset the backoff of a WebSocket, which stays open after an error event',
  inVirtualTime(async ({ pass, holding }) => {
    const { transport, all } = await client('open')
    for (const [lastsMs, delayMs] of delays) {
      await pass(lastsMs)
      all.at(-1)?.onerror?.({} as never)
      expect(holding()).toEqual([])
      all.at(-1)?.close()
      await pass(0)
      expect([holding(), transport.hasFailed?.()]).toEqual([[delayMs], false])
      await pass(delayMs)
    }
  }),
)

test.each([1006, 4002])(
  'after the close code %i, late events are ignored and reconnect makes one attempt',
  inVirtualTime(async ({ pass }, code) => {
    const { transport, all, seen } = await client('silent')
    const terminate = vi.spyOn(all[0]!, 'terminate')
    all[0]?.onclose?.({ reason: '', code } as never)
    all[0]?.onopen?.({} as never)
    expect(transport.hasFailed?.()).toBe(true)
    for (const _ of [1, 2]) transport.reconnect()
    await pass(1000)
    expect([all.length, seen, transport.hasFailed?.(), terminate.mock.calls.length]).toEqual([2, [], false, 1])
  }),
)
