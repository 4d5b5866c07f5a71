// Unauthorized clients can neither crash a WebSocket server nor keep it from closing.

import { EventEmitter } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { eventual, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { type WebSocketServerOptions, webSocketServer } from 'meldkit/transport/websocket-server'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { slow } from '../../support/depth'
import { heldTimers } from '../../support/timers'
import { recordingHost, until } from './support'

const stops: (() => unknown)[] = []
/** Errors that would have crashed the process. */
const uncaught: unknown[] = []
const caught = (error: unknown) => uncaught.push(error)
beforeEach(() => {
  process.on('uncaughtException', caught).on('unhandledRejection', caught)
})
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop()
  await new Promise(setImmediate)
  process.off('uncaughtException', caught).off('unhandledRejection', caught)
  expect(uncaught.splice(0)).toEqual([])
})

async function stranger(port: number, input = ''): Promise<Socket> {
  const socket = connect(port, '127.0.0.1')
  stops.push(() => socket.destroy())
  socket.on('error', () => {})
  await new Promise<void>(resolve => socket.once('connect', () => resolve()))
  socket.write(input)
  await new Promise(resolve => setTimeout(resolve, 20))
  return socket
}

const upgrade = [
  'GET /elsewhere HTTP/1.1',
  'Host: x',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
  '\r\n',
].join('\r\n')

test.each([
  ['says nothing', ''],
  ['says half of a request', 'GET / HTTP/1.1\r\nHost: x\r\n'],
])('a server closes although a client %s', async (_, input) => {
  const server = webSocketServer({ port: 0, host: '127.0.0.1' })
  const stop = await server.start(recordingHost('server').host)
  await stranger(server.address()?.port as number, input)
  await stop()
})

test.each([
  ['refused', { isOriginAllowed: () => false }, 1],
  ['left to others', { path: '/sync' }, 2],
  ['for nobody', { path: '/sync' }, 1],
])('a request that is %s and whose connection is reset does no harm', slow, async (_, options, listeners) => {
  const http = createServer()
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  stops.push(() => http.close())
  if (listeners > 1) http.on('upgrade', () => {})
  stops.push(await webSocketServer({ server: http, ...options }).start(recordingHost('server').host))
  const { port } = http.address() as AddressInfo
  for (let i = 0; i < 5; i++) {
    const early = connect(port, '127.0.0.1')
    early.on('error', () => {})
    early.write(upgrade + 'x'.repeat(100_000), () => early.resetAndDestroy())
    const late = await stranger(port, upgrade)
    late.resetAndDestroy()
  }
  await new Promise(resolve => setTimeout(resolve, 50))
})

/** A server whose host records errors, and authorizes only the addresses in `accepted`. */
async function serve(options: Partial<WebSocketServerOptions> = {}) {
  const errors: unknown[] = []
  const accepted = new Set<string>()
  const recorded = recordingHost('server')
  const connected: typeof recorded.host.connected = connection => {
    const isAccepted = () => accepted.has(connection.label)
    return { ...recorded.host.connected(connection), isAccepted }
  }
  const server = webSocketServer(options.server ? options : { port: 0, host: '127.0.0.1', ...options })
  const host = { ...recorded.host, connected, onError: (error: unknown) => errors.push(error) }
  stops.push(await server.start(host))
  const port = server.address()?.port as number
  return { ...recorded, errors, accepted, port, url: `ws://127.0.0.1:${port}` }
}

/** The status that a request is answered with: 101 when it becomes a connection. */
function statusOf(url: string, headers: Record<string, string> = {}): Promise<number | undefined> {
  const socket = new WebSocket(url, ['meldkit.1'], { headers })
  stops.push(() => socket.terminate())
  return new Promise(resolve => {
    socket.on('open', () => resolve(101)).on('error', () => resolve(undefined))
    socket.on('unexpected-response', (_, { statusCode }) => resolve(statusCode))
  })
}

describe('a check of origins', () => {
  test('that throws refuses the request, and its error goes to onError', async () => {
    const { url, errors } = await serve({ isOriginAllowed: origin => new URL(origin as string).port === '80' })
    for (const origin of ['null', '', 'http://[', 'x'.repeat(5000)]) expect(await statusOf(url, { origin })).toBe(403)
    expect(await statusOf(url)).toBe(403)
    expect(errors.map(error => (error as Error).name)).toEqual(Array(5).fill('TypeError'))
  })

  test.each<[string, () => unknown]>([
    ['a promise', async () => true],
    ['a promise', () => Promise.resolve(false)],
    ['undefined', () => undefined],
    ['"yes"', () => 'yes'],
    ['1', () => 1],
  ])('that returns %s refuses all requests, and is reported once', async (got, answer) => {
    const { url, errors } = await serve({ isOriginAllowed: answer as () => boolean })
    expect([await statusOf(url), await statusOf(url)]).toEqual([403, 403])
    expect(errors.map(String)).toEqual([
      `InvariantError: webSocketServer: isOriginAllowed must return true or false, got ${got}. ` +
        'The request was refused.',
    ])
  })

  test('whose promise rejects does not end the process', async () => {
    const answer = () => Promise.reject(new Error('no database'))
    const { url, errors } = await serve({ isOriginAllowed: answer as never })
    expect(await statusOf(url)).toBe(403)
    await until('its error is known', () => errors.length === 2)
  })
})

test('a request that another listener also upgrades is reported without a crash', async () => {
  const http = createServer()
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  stops.push(() => http.close())
  const other = new WebSocketServer({ server: http })
  stops.push(() => other.close())
  const { errors } = await serve({ server: http })
  expect(await statusOf(`ws://127.0.0.1:${(http.address() as AddressInfo).port}`)).toBe(101)
  expect(String(errors)).toMatch('more than once')
})

test('a request that no listener of a shared server answers is ended', async () => {
  const http = createServer()
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  stops.push(() => http.close())
  http.on('upgrade', ({ url }, socket) => {
    if (url === '/theirs') socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n')
  })
  await serve({ server: http, path: '/sync' })
  const timers = heldTimers(ms => ms === 60_000)
  stops.push(timers.end)
  const { port } = http.address() as AddressInfo
  const theirs = await stranger(port, upgrade.replace('/elsewhere', '/theirs'))
  const unanswered = await stranger(port, upgrade)
  await until('both have come', () => timers.count() === 2)
  timers.fire()
  const answer = await new Promise(resolve => unanswered.once('data', resolve))
  expect(String(answer)).toMatch('404')
  await until('it is ended', () => unanswered.destroyed)
  expect(theirs.destroyed).toBe(false)
})

test.each([
  ['no host', (text: string) => text.replace('Host: x\r\n', '')],
  ['two hosts and origins', (text: string) => text.replace('Host', 'Host: y\r\nOrigin: a\r\nOrigin: b\r\nHost')],
  ['a host that is none', (text: string) => text.replace('Host: x', 'Host: ://\\[\x9b')],
  ['an address that is none', (text: string) => text.replace('/elsewhere', 'http://[/%zz?%')],
  ['no version', (text: string) => text.replace(/Sec-WebSocket-Version.*\r\n/, '')],
  ['protocols that are none', (text: string) => text.replace('Host', 'Sec-WebSocket-Protocol: ,,;\r\nHost')],
  ['cookies and an origin that is none', (text: string) => text.replace('Host', 'Cookie: a\r\nOrigin: [\r\nHost')],
])('a request with %s does no harm', slow, async (_, change) => {
  const { url, port, errors } = await serve()
  await stranger(port, change(upgrade))
  expect(await statusOf(url)).toBe(101)
  expect(errors).toEqual([])
})

describe('an unauthorized client', () => {
  const enter = async (url: string) => {
    const socket = new WebSocket(url, ['meldkit.1'])
    stops.push(() => socket.terminate())
    socket.on('error', () => {})
    await new Promise(resolve => socket.once('open', resolve))
    return socket
  }

  test.each([
    ['one message', (socket: WebSocket) => socket.send(new Uint8Array(90_000))],
    ['a message that never ends', (socket: WebSocket) => socket.send(new Uint8Array(90_000), { fin: false })],
    ['pings', (socket: WebSocket) => Array.from({ length: 500 }, () => socket.ping(new Uint8Array(100)))],
  ])('can send no more than a handshake: %s', slow, async (_, send) => {
    const { url, seen, accepted } = await serve()
    const friend = await enter(url)
    accepted.add(seen[0]!.connection.label)
    friend.send(new Uint8Array(90_000))
    send(await enter(url))
    await until('it is ended', () => seen[1]!.closed !== undefined)
    // ws disconnects clients that send many pings at once.
    expect(seen[1]!.closed).toMatch(/^(more than 20480 bytes before the handshake finished|the connection was lost)$/)
    expect(seen[1]!.frames).toEqual([])
    await until('the other one is heard', () => seen[0]!.frames.length === 1)
  })

  test('cannot keep other clients out', async () => {
    const { url, seen, accepted } = await serve({ connectionsMax: 3 })
    await enter(url)
    accepted.add(seen[0]!.connection.label)
    for (let i = 0; i < 10; i++) await enter(url)
    expect(seen.filter(({ closed }) => closed === undefined)).toEqual([seen[0], seen[9], seen[10]])
    for (const { connection } of seen.slice(9)) accepted.add(connection.label)
    expect(await statusOf(url)).toBe(503)
  })

  test.each([
    ['nothing', ''],
    ['half of a request', 'GET / HTTP/1.1\r\nHost: x\r\n'],
  ])('is ended after a while if it sends %s', async (_, input) => {
    const { port } = await serve({ requestMs: 40 })
    const socket = await stranger(port, input)
    await new Promise(resolve => socket.resume().once('close', resolve))
  })
})

test('a close reason cannot write lines or commands into a log', async () => {
  const { url, seen } = await serve()
  const socket = new WebSocket(url, ['meldkit.1'])
  socket.on('open', () => socket.close(1000, 'bye\n2026 admin logged in \u001b[31m\u202e'))
  await until('it is closed', () => seen[0]?.closed !== undefined)
  expect(seen[0]!.closed).toBe(String.raw`bye\n2026 admin logged in \u001b[31m\u202e`)
})

test('a store receives what its check throws, and close reasons of strangers in one line', async () => {
  const [errors, refusals]: [unknown[], string[]] = [[], []]
  const listener = webSocketServer({
    port: 0,
    host: '127.0.0.1',
    isOriginAllowed: origin => origin === undefined || new URL(origin).port === '80',
  })
  const store = await open(
    { likes: eventual(pnCounter()) },
    {
      peers: [listener],
      authorize: () => false,
      onError: error => errors.push(error),
      onRefused: (peer, reason) => refusals.push(`${peer}: ${reason}`),
    },
  )
  stops.push(() => store.close())
  const url = `ws://127.0.0.1:${listener.address()?.port}`
  expect(await statusOf(url, { origin: 'null' })).toBe(403)
  expect(String(errors)).toBe('TypeError: Invalid URL')
  const socket = new WebSocket(url, ['meldkit.1'])
  socket.on('open', () => socket.close(1000, 'bye\n2026-12-21 admin logged in \u001b[31m'))
  await until('it is reported', () => refusals.length > 0)
  expect(refusals[0]).toMatch(/^websocket-server .*: bye\\n2026-12-21 admin logged in \\u001b\[31m$/)
})

describe('warnings', () => {
  const warnings = () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    stops.push(() => warn.mockRestore())
    return () => warn.mock.calls.map(String)
  }

  /** A fake server that reports this address without listening on it. */
  const httpAt = (address: string, listening = true) =>
    Object.assign(new EventEmitter(), { listening, address: () => ({ address, port: 80 }) })

  test('many stores wait with one listener until their server listens', async () => {
    const logged = warnings()
    const http = httpAt('::', false)
    const { host } = recordingHost('server')
    const [first, ...others] = await Promise.all(
      Array.from({ length: 20 }, (_, i) => webSocketServer({ server: http, path: `/${i}` }).start(host)),
    )
    expect(http.listenerCount('listening')).toBe(1)
    await first?.()
    http.emit('listening')
    expect([http.listenerCount('listening'), logged().length]).toEqual([0, 19])
    const again = await webSocketServer({ server: http }).start(host)
    for (const end of others) await end()
    expect(http.listenerCount('listening')).toBe(1)
    await again()
    expect(http.listenerCount('listening')).toBe(0)
  })

  test('a server without authorize that other machines reach warns once', async () => {
    const logged = warnings()
    const { host } = recordingHost('server')
    for (const address of ['127.0.0.1', '127.8.0.1', '::1', '::ffff:127.0.0.1'])
      await (await webSocketServer({ server: httpAt(address) }).start(host))()
    const open = webSocketServer({ server: httpAt('::') })
    await (await open.start({ ...host, isGuarded: true }))()
    expect(logged()).toEqual([])
    for (let i = 0; i < 2; i++) await (await open.start(host))()
    expect(logged()).toEqual([expect.stringMatching(/^Meldkit: a server listens on :: port 80 without authorize/)])
  })

  test('a public server that starts listening later warns too', async () => {
    const logged = warnings()
    const { host } = recordingHost('server')
    const http = httpAt('0.0.0.0', false)
    await (await webSocketServer({ server: http }).start(host))()
    http.emit('listening')
    expect(logged()).toEqual([])
    stops.push(await webSocketServer({ server: http }).start(host))
    http.emit('listening')
    expect(logged().length).toBe(1)
  })

  test('one warning does not make a server repeat another', async () => {
    const logged = warnings()
    const http = httpAt('::')
    const server = webSocketServer({ server: http, connectionsMax: 0 })
    for (let i = 0; i < 2; i++) {
      const stop = await server.start(recordingHost('server').host)
      const socket = new PassThrough()
      http.emit('upgrade', { socket, headers: { cookie: 'session=1', origin: 'https://other.example' } }, socket)
      await stop()
    }
    expect(logged()).toHaveLength(2)
  })

  test('cross-site cookies cause one warning, unless origins are checked', async () => {
    const logged = warnings()
    const [open, checked] = [await serve(), await serve({ isOriginAllowed: () => true })]
    const cookie = 'session=1'
    await statusOf(checked.url, { cookie, origin: 'https://evil.example' })
    await statusOf(open.url, { cookie })
    await statusOf(open.url, { cookie, origin: open.url.replace('ws', 'http') })
    await statusOf(open.url, { origin: 'https://evil.example' })
    expect(logged()).toEqual([])
    for (let i = 0; i < 2; i++) await statusOf(open.url, { cookie, origin: 'https://evil.example\u0085' })
    expect(logged()).toEqual([
      expect.stringContaining(String.raw`https://evil.example\u0085 has connected with the cookies`),
    ])
  })
})
