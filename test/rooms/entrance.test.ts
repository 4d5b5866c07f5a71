// The listener of a server screens requests, finds their rooms, and gives other processes its URL. It is a fake.

import { expect, onTestFinished, test, vi } from 'vitest'
import { datagramProtocol } from '../../src/adapters/transport/signals'
import { subprotocol } from '../../src/adapters/transport/websocket'
import * as listeners from '../../src/adapters/transport/websocket-listener'
import { encodeValue } from '../../src/rooms/cluster/notices'
import { openEntrance } from '../../src/rooms/entrance'
import * as visits from '../../src/rooms/visit'
import type { TransportHost } from '../../src/runtime/adapter'
import { linkLimits } from '../../src/runtime/connections/link-options'
import { planOf } from '../../src/store/make-plan'
import { errorNaming } from '../support/naming'
import { schema } from './schema'

const plan = planOf(schema)
const ours = { 'sec-websocket-protocol': subprotocol }
const forwarded = (ticket: object = { permissions: {} }) => ({
  'meldkit-forward': `from to ${Buffer.from(encodeValue(ticket)).toString('base64url')} signature`,
})

async function start(options: object = {}) {
  const started: { options: object; more: { screen: (request: object) => unknown }; host: TransportHost }[] = []
  const stop = vi.fn(async () => {})
  function listener(options: { host?: string; server?: object; port?: number }, more: never) {
    const bound = options.server && options.port === undefined ? undefined : { host: options.host ?? '127.0.0.1' }
    const port = started.length + 1
    return {
      address: () => bound && { ...bound, port },
      start: async (host: TransportHost) => started.push({ options, more, host }) && stop,
    }
  }
  const handlers = { frame: vi.fn(), closed: vi.fn() }
  const listen = vi.spyOn(listeners, 'webSocketListener').mockImplementation(listener as never)
  const visit = vi.spyOn(visits, 'visit').mockReturnValue(handlers as never)
  onTestFinished(() => {
    for (const spy of [listen, visit]) spy.mockRestore()
  })
  const lobby = { limits: linkLimits, isClosing: false, refused: vi.fn() }
  const entrance = await openEntrance(options, lobby as never, plan, room => (room === 'own' ? undefined : 409))
  function connect(url: string, headers: object = {}) {
    const connection = { info: { url, headers }, close: vi.fn() }
    return { connection, result: started[0]!.host.connected(connection as never) }
  }
  const screen = (url: string, headers: object = {}, at = 0) => started[at]!.more.screen({ url, headers })
  return { entrance, started, stop, visit, handlers, lobby, connect, screen }
}

test.each([
  ['a client', '/rooms/a?token=1', {}, [undefined, 404, 503]],
  ['our client with a bad name', '/rooms/a/b', ours, [undefined, 404, 503]],
  ['another client with a bad name', '/rooms/a/b', {}, [404, 404, 503]],
  ['a process of release 0.1', '/rooms/a', { 'meldkit-room-key': 'x' }, [503, 503, 503]],
  ['a process, for a room of this one', '/rooms/own', forwarded(), ['trusted', 'trusted', 'trusted']],
  ['a process, for another room', '/rooms/a', forwarded(), [409, 409, 409]],
])(
  '%s is screened on the main port, on the port for processes, and during a shutdown',
  async (_, url, headers, all) => {
    const { entrance, screen, lobby } = await start({ path: '/rooms/' })
    await entrance.listenApart()
    const before = [screen(url, headers), screen(url, headers, 1)]
    lobby.isClosing = true
    expect([...before, screen(url, headers)]).toEqual(all)
  },
)

test('a client visits the room in its URL, and a bad name is refused for good', async () => {
  const { connect, visit, lobby, handlers } = await start()
  const [good, bad] = [connect('/a?b'), connect(`/${'x'.repeat(300)}`)]
  expect(visit.mock.calls).toEqual([[lobby, good.connection, 'a', undefined]])
  expect(good.result).toBe(handlers)
  expect(bad.connection.close.mock.calls).toEqual([[expect.any(String), 'final']])
  expect(lobby.refused.mock.calls).toEqual([['x'.repeat(200), expect.any(String), 'invalid']])
})

test.each([true, false])('a forwarded client keeps its permissions, and its datagrams: %s', async hasDatagrams => {
  const { connect, visit, handlers } = await start()
  const { connection, result } = connect('/~due', forwarded({ permissions: { write: true }, hasDatagrams }))
  result.frame(Uint8Array.of(1))
  expect(visit.mock.calls[0]!.slice(2)).toMatchObject(['~due', { permissions: { write: true } }])
  expect(['sendDatagram' in connection, handlers.frame.mock.calls.length]).toEqual([hasDatagrams, 1])
})

test('only a client that asks for datagrams is passed to their server', async () => {
  const accept = vi.fn((connection: never, host: TransportHost) => host.connected(connection))
  const { connect, visit } = await start({ datagrams: { accept } })
  connect('/a', ours)
  const { connection } = connect('/b', { 'sec-websocket-protocol': `${subprotocol}, ${datagramProtocol}` })
  expect([accept.mock.calls.map(([each]) => each), visit.mock.calls.length]).toEqual([[connection], 2])
})

const serverAt = (at: unknown, more = {}) => ({ server: { address: () => at, ...more } })

test.each([
  [{}, 'ws://127.0.0.1:1'],
  [{ host: '::1', path: '/rooms' }, 'ws://[::1]:1/rooms'],
  [{ address: 'wss://127.0.0.1:9/', path: '/rooms/' }, 'wss://127.0.0.1:9/rooms'],
  [serverAt({ address: '127.0.0.2', port: 8 }), 'ws://127.0.0.2:8'],
  [{ host: '::' }, expect.stringMatching(/^ws:\/\/[1-9][\d.]+:1$/)],
  [{ host: '0.0.0.0' }, expect.stringMatching(/^ws:\/\/[1-9][\d.]+:1$/)],
])('with %j, other processes get a URL that they can use', async (options, url) => {
  expect((await start(options)).entrance.url()).toEqual(url)
})

test.each([
  ['no port yet', serverAt(null)],
  ['a Unix socket', serverAt('/socket')],
  ['TLS', serverAt({ address: '127.0.0.1', port: 8 }, { setSecureContext() {} })],
])('a server with %s needs the option address', async (_, options) => {
  expect((await start(options)).entrance.url).toThrow(errorNaming('argument', 'address'))
})

test.each([undefined, () => true])(
  'one exclusive port for processes opens, and stops with the first',
  async authorize => {
    const { entrance, started, stop } = await start({ path: '/rooms', host: '127.0.0.2', authorize })
    for (const _ of [1, 2]) expect(await entrance.listenApart()).toBe('ws://127.0.0.2:2/rooms')
    expect(started).toMatchObject([
      { options: { path: '/rooms' }, host: { isGuarded: authorize !== undefined } },
      { options: { path: '/rooms', port: 0 }, more: { isExclusive: true }, host: { isGuarded: true } },
    ])
    await entrance.stop()
    expect(stop).toHaveBeenCalledTimes(2)
  },
)

test.each([
  ['wss://127.0.0.1', false],
  ['ws://127.0.0.1', true],
])('no port for processes opens at %s (the server closes: %s)', async (address, isClosing) => {
  const { entrance, lobby } = await start({ address })
  lobby.isClosing = isClosing
  await expect(entrance.listenApart()).rejects.toThrow(errorNaming('argument', address))
})
