// WebSockets with garbage, floods, slow clients, half-open connections and restarts. No client affects another.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { connect as connectTcp } from 'node:net'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { webSocket } from 'meldkit/transport/websocket'
import { type WebSocketServerOptions, webSocketServer } from 'meldkit/transport/websocket-server'
import { afterEach, describe, expect, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { FrameWriter } from '../../../src/runtime/connections/frame'
import { encodeHello } from '../../../src/runtime/connections/handshake'
import { systemClock } from '../../../src/runtime/platform'
import { repeating } from '../../../src/runtime/timers'
import { hello, type TestNode, testNode, testTimers } from '../../runtime/connections/wires'
import { slow } from '../../support/depth'
import { heldTimers } from '../../support/timers'
import { recordingHost, until } from './support'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

const stops: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
})
const fast = { firstMs: 5, mostMs: 20, WebSocket }

/** A server that hands its connections to a host. */
async function serving(
  host = recordingHost('server', { frameBytesMax: 10_000 }),
  options: WebSocketServerOptions = { port: 0 },
) {
  const server = webSocketServer({ host: '127.0.0.1', ...options })
  const stop = await server.start(host.host)
  stops.push(stop)
  const url = `ws://127.0.0.1:${server.address()?.port}`
  return { ...host, server, stop, url }
}

/** A raw client that can send anything. */
async function raw(url: string, options = {}): Promise<WebSocket & { readonly ended: Promise<string> }> {
  const socket = new WebSocket(url, ['meldkit.1'], options)
  const ended = new Promise<string>(resolve => {
    socket.once('close', (code, reason) => resolve(`${code} ${reason}`))
    socket.on('error', () => {})
  })
  await new Promise<void>(resolve => {
    socket.once('open', () => resolve())
    socket.once('close', () => resolve())
  })
  return Object.assign(socket, { ended })
}

describe('a server', () => {
  test('frees the slots of clients that have disconnected', async () => {
    const { url, seen, open } = await serving(undefined, { port: 0, connectionsMax: 2 })
    for (let i = 1; i <= 5; i++) {
      const client = await raw(url)
      await until('it is connected', () => seen.length === i)
      client.close()
      await until('it is gone', () => open().length === 0)
    }
  })

  test('leaves nothing on the server of an application when it stops', async () => {
    const http = createServer()
    const { stop } = await serving(undefined, { server: http })
    expect(http.listenerCount('upgrade')).toBe(1)
    await stop()
    expect(http.listenerCount('upgrade')).toBe(0)
  })

  test('closes only the connection that sends text or an oversized message, before reading it', async () => {
    const { url, seen, open } = await serving()
    const good = await raw(url)
    const large = await raw(url)
    large.send(new Uint8Array(10_001))
    expect(await large.ended).toMatch(/^1009/)
    const text = await raw(url)
    text.send('hello')
    expect(await text.ended).toBe('4000 expected binary messages, got text')
    good.send(new Uint8Array(10_000))
    await until('it has come', () => seen[0]!.frames.length === 1)
    expect(open().length).toBe(1)
    expect(seen.map(({ frames }) => frames.length)).toEqual([1, 0, 0])
  })

  test('refuses other paths, origins that it does not know, and more connections than allowed', async () => {
    const { url, open } = await serving(undefined, {
      port: 0,
      path: '/sync',
      isOriginAllowed: origin => origin === 'https://good.example',
      connectionsMax: 1,
    })
    const origin = 'https://good.example'
    expect(await (await raw(`${url}/other`, { origin })).ended).toMatch(/^1006/)
    expect(await (await raw(`${url}/sync`, { origin: 'https://evil.example' })).ended).toMatch(/^1006/)
    await raw(`${url}/sync?token=1`, { origin })
    expect(open()[0]!.connection.info).toMatchObject({ url: '/sync?token=1', headers: { origin } })
    expect(await (await raw(`${url}/sync`, { origin })).ended).toMatch(/^1006/)
  })

  test('on a shared server, answers refused requests and ignores other paths', async () => {
    const http = createServer()
    await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
    stops.push(async () => void http.close())
    http.on('upgrade', (request, socket) => {
      if (request.url === '/other') socket.end('HTTP/1.1 418 Teapot\r\n\r\n')
    })
    await serving(undefined, { server: http, path: '/sync', isOriginAllowed: () => false })
    const statusOf = (path: string) =>
      new Promise<number | undefined>(resolve => {
        const socket = new WebSocket(`ws://127.0.0.1:${(http.address() as AddressInfo).port}${path}`)
        socket.once('unexpected-response', (_, response) => resolve(response.statusCode))
        socket.on('error', () => {})
      })
    expect([await statusOf('/other'), await statusOf('/sync')]).toEqual([418, 403])
  })

  test('without a path, ignores requests for other subprotocols on a shared server', async () => {
    const http = createServer()
    await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
    stops.push(async () => void http.close())
    const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}`
    const { open } = await serving(undefined, { server: http, isOriginAllowed: origin => origin === undefined })
    // As bundlers do for the page that they reload.
    const others = new WebSocketServer({ noServer: true })
    http.on('upgrade', (request, socket, head) => {
      if (request.headers['sec-websocket-protocol'] === 'other')
        others.handleUpgrade(request, socket, head, client => client.close(1000, 'the other one'))
    })
    const other = new WebSocket(url, ['other'], { origin: 'http://localhost' })
    const ended = await new Promise(resolve => {
      other.once('close', (code, reason) => resolve(`${code} ${reason}`)).on('error', () => {})
    })
    expect(ended).toBe('1000 the other one')
    const host = recordingHost('client')
    stops.push(await webSocket(url, fast).start(host.host))
    await until('ours is connected', () => host.open().length === 1 && open().length === 1)
  })

  test('survives clients that send invalid HTTP or nothing', async () => {
    const { url, open } = await serving()
    const port = Number(new URL(url).port)
    const mute = connectTcp(port, '127.0.0.1')
    const rude = connectTcp(port, '127.0.0.1')
    const rudeEnded = new Promise<void>(resolve => rude.once('close', () => resolve()))
    rude.on('error', () => {}).resume()
    rude.write('\0\xff garbage\r\n\r\n')
    await rudeEnded
    await raw(url)
    expect(open().length).toBe(1)
    mute.destroy()
  })

  test('closes a client that does not read, with bounded memory', async () => {
    const { url, seen } = await serving(recordingHost('server'), { port: 0, bufferedBytesMax: 1 << 20 })
    const slow = await raw(url)
    slow.pause()
    const { connection } = seen[0]!
    let most = 0
    // The kernel takes some megabytes before anything waits here.
    for (let i = 0; i < 1000 && seen[0]!.closed === undefined; i++) {
      connection.send(new Uint8Array(100_000))
      most = Math.max(most, connection.bufferedBytes())
      await Promise.resolve()
    }
    await until('it is closed', () => seen[0]!.closed !== undefined)
    expect(seen[0]!.closed).toBe(`more than ${1 << 20} bytes wait`)
    expect(most).toBeLessThan(2 << 20)
    slow.terminate()
  })

  test('pauses and resumes reading, for backpressure', { tags: ['slow'] }, async () => {
    const { url, seen } = await serving(recordingHost('server'))
    const client = await raw(url)
    const { connection, frames } = seen[0]!
    connection.setReading?.(false)
    for (let i = 0; i < 200; i++) client.send(new Uint8Array(100_000))
    await new Promise(resolve => setTimeout(resolve, 100))
    expect(client.bufferedAmount).toBeGreaterThan(1_000_000)
    const before = frames.length
    expect(before).toBeLessThan(100)
    connection.setReading?.(true)
    await until('all has come', () => frames.length === 200)
  })
})

describe('a client', () => {
  test('rejects an invalid address instead of retrying', async () => {
    const { host } = recordingHost('client')
    await expect(webSocket('localhost:8080', fast).start(host)).rejects.toThrow(
      'webSocket: expected an address such as "ws://localhost:8080", got "localhost:8080".',
    )
  })

  test('shows no password or token in labels and errors', async () => {
    const { url } = await serving()
    const secret = url.replace('ws://', 'ws://ann:secret@')
    const { host, seen, open } = recordingHost('client')
    const client = webSocket(`${secret}/sync?token=secret`, fast)
    stops.push(await client.start(host))
    await until('it is connected', () => open().length === 1)
    expect([client.label, seen[0]!.connection.label]).toEqual(Array(2).fill(`websocket ${url}/sync`))
    const error = await webSocket('http//ann:secret@localhost?token=secret', fast)
      .start(host)
      .catch(error => error)
    expect(`${error.stack} ${JSON.stringify(error)} ${error.detail}`).not.toContain('secret')
  })

  test('receives the close reason with control characters escaped', async () => {
    const servers = new WebSocketServer({ port: 0, host: '127.0.0.1' })
    stops.push(async () => void servers.close())
    await new Promise(resolve => servers.once('listening', resolve))
    servers.on('connection', client => client.close(1000, 'bye\nadmin\u001b[31m'))
    const { host, seen } = recordingHost('client')
    stops.push(await webSocket(`ws://127.0.0.1:${(servers.address() as AddressInfo).port}`, fast).start(host))
    await until('it is closed', () => seen[0]?.closed !== undefined)
    expect(seen[0]!.closed).toBe(String.raw`bye\nadmin\u001b[31m`)
  })

  test('reconnects after a server restart', async () => {
    const first = await serving()
    const port = Number(new URL(first.url).port)
    const host = recordingHost('client')
    stops.push(await webSocket(first.url, fast).start(host.host))
    await until('it is connected', () => host.open().length === 1)
    await first.stop()
    await until('it knows', () => host.open().length === 0)
    expect(host.seen[0]!.closed).toBe('the server closes')
    await serving(undefined, { port })
    await until('it is connected again', () => host.open().length === 1)
  })

  test('connects to a server that starts later, and stops retrying when it is stopped', async () => {
    const first = await serving()
    await first.stop()
    const host = recordingHost('client')
    const stop = await webSocket(first.url, fast).start(host.host)
    await new Promise(resolve => setTimeout(resolve, 30))
    expect(host.seen).toEqual([])
    const second = await serving(undefined, { port: Number(new URL(first.url).port) })
    await until('it is connected', () => host.open().length === 1)
    await stop()
    await until('the server knows', () => second.open().length === 0)
    expect(second.seen[0]!.closed).toBe('closed')
  })

  test('times out a hung attempt, and closes on oversized frames', { tags: ['slow'] }, async () => {
    const { url, seen } = await serving(recordingHost('server'))
    let attempts = 0
    // A listener that never answers, then the server.
    const mute = createServer()
    mute.on('upgrade', () => {})
    await new Promise<void>(resolve => mute.listen(0, '127.0.0.1', resolve))
    stops.push(async () => {
      mute.close()
      mute.closeAllConnections()
    })
    const nowhere = `ws://127.0.0.1:${(mute.address() as AddressInfo).port}`
    const host = recordingHost('client', { frameBytesMax: 1000 })
    const options = { ...fast, connectMs: 200, url: () => (attempts++ === 0 ? nowhere : url) }
    stops.push(await webSocket(url, options).start(host.host))
    await until('it is connected', () => host.open().length === 1)
    expect(attempts).toBeGreaterThan(1)
    seen.at(-1)!.connection.send(new Uint8Array(1001))
    await until('it is closed', () => host.seen[0]!.closed !== undefined)
    expect(host.seen[0]!.closed).toBe('expected binary messages of at most 1000 bytes, got 1001 bytes')
  })

  test('retries when the url callback hangs or fails', { tags: ['slow'] }, async () => {
    const { url } = await serving()
    const answers: (() => string | Promise<string>)[] = [
      () => new Promise(() => {}),
      () => Promise.reject(new Error('no token')),
      () => {
        throw new Error('no token')
      },
      () => 'no address',
    ]
    const host = recordingHost('client')
    stops.push(
      await webSocket(url, { ...fast, connectMs: 1000, url: () => answers.shift()?.() ?? url }).start(host.host),
    )
    await until('it is connected', () => host.open().length === 1)
    expect(answers).toEqual([])
  })

  test('does not wait long for a server that does not answer its closing', { tags: ['slow'] }, async () => {
    const http = createServer()
    await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
    const deaf = new WebSocketServer({ server: http })
    deaf.on('connection', client => client.pause())
    stops.push(async () => {
      for (const client of deaf.clients) client.terminate()
      http.close()
    })
    const sockets: WebSocket[] = []
    class Patient extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols, { closeTimeout: 600_000 } as object)
        sockets.push(this)
      }
    }
    const host = recordingHost('client')
    const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}`
    const stop = await webSocket(url, { ...fast, WebSocket: Patient }).start(host.host)
    await until('it is connected', () => host.open().length === 1)
    await stop()
    await until('its sockets are gone', () => sockets.every(({ readyState }) => readyState === WebSocket.CLOSED))
  })

  test('throws an error with advice if there is no WebSocket class', () => {
    if ('WebSocket' in globalThis) return
    expect(() => webSocket('ws://127.0.0.1:1')).toThrow('install ws and pass its WebSocket')
  })
})

describe('nodes over WebSockets', () => {
  const hostOf = (node: TestNode) => ({
    frameBytesMax: node.links.frameBytesMax,
    connected: node.links.connected,
    random: () => 1,
  })
  const realTimers = () => ({
    ...testTimers(),
    after: (ms: number, run: () => void) => systemClock.after(ms, run, false),
    every: (ms: number, run: () => void) => repeating(systemClock, ms, run),
    soon: (run: () => void) => void setImmediate(run),
  })

  async function serverNode(limits = {}) {
    const got: number[] = []
    const node = testNode(hello('server'), {
      timers: realTimers(),
      limits,
      message: (_, { length }) => got.push(length),
    })
    const server = webSocketServer({ port: 0, host: '127.0.0.1' })
    stops.push(await server.start(hostOf(node)))
    stops.push(async () => node.links.close('the test is over'))
    return { ...node, got, url: `ws://127.0.0.1:${server.address()?.port}` }
  }

  async function clientNode(url: string, name = 'client') {
    const node = testNode(hello(name), { timers: realTimers() })
    stops.push(await webSocket(url, fast).start(hostOf(node)))
    stops.push(async () => node.links.close('the test is over'))
    await until(`${name} is let in`, () => node.links.peers().length === 1)
    return node
  }

  test('long messages pass, and a replayed, truncated or corrupt frame closes only its connection', slow, async () => {
    const server = await serverNode()
    const client = await clientNode(server.url)
    client.links.send('server', new Uint8Array(3_000_000).fill(5))
    await until('it has come', () => server.got.includes(3_000_000))

    const wrongs: Record<string, (frame: Uint8Array) => readonly Uint8Array[]> = {
      replayed: frame => [frame, frame],
      cut: frame => [frame.subarray(0, frame.length - 1)],
      garbled: frame => [frame.map((byte, i) => (i === 20 ? byte ^ 1 : byte))],
      reordered: frame => [new FrameWriter(1000).frames('ping')[0]!, frame],
    }
    for (const [name, wrong] of Object.entries(wrongs)) {
      const bad = await raw(server.url)
      const writer = new FrameWriter(10_000)
      bad.send(writer.frames('hello', encodeHello(hello(`bad ${name}`)))[0]!)
      for (const frame of writer.frames('welcome')) bad.send(frame)
      for (const frame of wrong(writer.frames('message', new Uint8Array(100))[0]!)) bad.send(frame)
      expect(await bad.ended, name).toMatch(/^4001 input was refused/)
    }
    client.links.send('server', new Uint8Array(7))
    await until('the good one is heard', () => server.got.includes(7))
    expect(client.told).toEqual(['+server 1'])
  })

  test('a flood is processed in bounded memory, while another client is still served', { tags: ['slow'] }, async () => {
    const server = await serverNode({ turnBytesMax: 100_000, inboundBytesMax: 1_000_000 })
    const quiet = await clientNode(server.url, 'quiet')
    const flood = await raw(server.url)
    const writer = new FrameWriter(100_000)
    flood.send(writer.frames('hello', encodeHello(hello('flood')))[0]!)
    await new Promise(resolve => flood.once('message', resolve))
    for (const frame of writer.frames('welcome')) flood.send(frame)
    // The collections below block the server, so on a busy machine its handshake could time out.
    await until('both are connected', () => server.told.length === 2)
    const before = process.memoryUsage().arrayBuffers
    let most = 0
    const total = 30_000_000
    for (let sent = 0; sent < total; sent += 50_000) {
      for (const frame of writer.frames('message', new Uint8Array(50_000))) flood.send(frame)
      while (flood.bufferedAmount > 1_000_000) await new Promise(resolve => setTimeout(resolve, 1))
      if (sent === 10_000_000) quiet.links.send('server', new Uint8Array(3))
      if (sent % 1_000_000 > 0) continue
      // Garbage does not count.
      collect()
      most = Math.max(most, process.memoryUsage().arrayBuffers - before)
    }
    await until('all has come', () => server.got.filter(length => length === 50_000).length === total / 50_000)
    const place = server.got.indexOf(3)
    expect(place).toBeGreaterThan(0)
    expect(place).toBeLessThan(server.got.length - 20)
    expect(most).toBeLessThan(total / 2)
    flood.terminate()
  })

  test('a client whose network dies silently is dropped, and reconnects', slow, async () => {
    const server = await serverNode({ keepAliveMs: 20 })
    const dead = await raw(server.url)
    const writer = new FrameWriter(10_000)
    dead.send(writer.frames('hello', encodeHello(hello('dead')))[0]!)
    for (const frame of writer.frames('welcome')) dead.send(frame)
    // It takes what it is sent, and answers nothing.
    await until('it is let in and given up', () => server.told.length === 2)
    expect(server.told).toEqual(['+dead 1', '-dead: nothing was received for 60 ms'])
    expect(await dead.ended).toMatch('nothing was received')
  })
})

test('a client that is stopped between two attempts leaves no timer', async () => {
  const timers = heldTimers(ms => ms > 1e6)
  stops.push(async () => timers.end())
  let attempts = 0
  class Refused {
    onclose?: (event: { readonly reason: string }) => void
    constructor() {
      attempts++
      queueMicrotask(() => this.onclose?.({ reason: '' }))
    }
    close() {}
  }
  const client = webSocket('ws://127.0.0.1:1', { WebSocket: Refused as never, firstMs: 1e7, mostMs: 1e7 })
  const stop = await client.start(recordingHost('client').host)
  await new Promise(resolve => setImmediate(resolve))
  expect([attempts, timers.count()]).toEqual([1, 1])
  await stop()
  expect(timers.count()).toBe(0)
})
