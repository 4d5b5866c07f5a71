// The handshake, the choice between connections, and isolation from hostile or silent peers.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { FrameWriter } from '../../../src/runtime/connections/frame'
import { decodeHello, encodeHello, type Hello } from '../../../src/runtime/connections/handshake'
import { links } from '../../../src/runtime/connections/standalone-links'
import { slow } from '../../support/depth'
import { connect, hello, pump, type TestNode, testEnd, testNode, testTimers } from './wires'

const bytes = (...numbers: number[]) => new Uint8Array(numbers)
const frames = (from: Hello) => {
  const writer = new FrameWriter(64_000)
  return { writer, hello: () => writer.frames('hello', encodeHello(from))[0]!, of: writer.frames.bind(writer) }
}
/** Connects a scripted peer that has sent its hello and welcome. */
function guest(node: TestNode, self: Hello, isIncoming?: boolean) {
  const end = testEnd(node, 'test', isIncoming)
  const { of, hello } = frames(self)
  const send = (...all: Uint8Array[]) => {
    for (const frame of all) end.handlers.frame(frame)
  }
  send(hello(), ...of('welcome'))
  return { end, of, send }
}

describe('the handshake', () => {
  test('two nodes of one store connect, and messages pass in both directions', () => {
    const a = testNode(hello('a'))
    const b = testNode(hello('b'))
    const ends = connect(a, b)
    expect(a.links.send('b', bytes(1))).toBe(true)
    expect(b.links.send('a', bytes(2))).toBe(true)
    pump(...ends)
    expect([a.told, b.told]).toEqual([
      ['+b 1', 'b: 2'],
      ['+a 1', 'a: 1'],
    ])
    expect(a.links.peers()).toEqual([{ name: 'b', life: 1, label: 'test', isDialed: false, hasOutbox: true }])
  })

  test('links works with only the timers after and soon, and sends by peer name', () => {
    const { after, soon } = testTimers()
    const events = { connected() {}, disconnected() {}, message() {} }
    const a = { ...testNode(hello('a')), links: links({ self: hello('a'), events, timers: { after, soon } }) }
    const b = testNode(hello('b'))
    const ends = connect(a, b)
    expect([a.links.send('b', bytes(1)), a.links.send('c', bytes(1)), a.links.bufferedBytes('c')]).toEqual([
      true,
      false,
      0,
    ])
    pump(...ends)
    expect(b.told).toEqual(['+a 1', 'a: 1'])
  })

  test('a hello round-trips, and invalid bytes are refused', () => {
    const self = hello('a', { life: 2 ** 53 - 1, credentials: 'token ü' })
    expect(decodeHello(encodeHello(self), 1)).toEqual(self)
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), garbage => {
        try {
          decodeHello(garbage, 1)
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
        }
      }),
    )
  })

  test.each([
    ['another protocol', hello('b', { protocol: 2 }), 'expected protocol 1, got 2'],
    ['another store', hello('b', { store: 'bank' }), 'this is the store shop, not bank'],
    ['itself', hello('a'), 'this is the node itself'],
    ['another instance with its name', hello('a', { life: 2 }), 'another node is called a, too'],
    ['a name that is empty', hello(''), 'a name of 1 to'],
    ['a hello that is too long', hello('b', { credentials: 'x'.repeat(20_000) }), 'a hello of at most'],
  ])('a node does not talk to %s', (_, other, reason) => {
    const node = testNode(hello('a'))
    const { end } = guest(node, other)
    expect(end.closed).toContain(reason)
    expect(node.told).toEqual([expect.stringContaining('refused')])
  })

  test('authorize can refuse with a reason, synchronously or later', async () => {
    const node = testNode(hello('a'), {
      authorize: (_, { credentials }) =>
        credentials === 'good' ? true : credentials === 'late' ? Promise.resolve('too late') : false,
    })
    expect(guest(node, hello('b', { credentials: 'good' })).end.closed).toBeUndefined()
    expect(guest(node, hello('c')).end.closed).toBe('not authorized')
    const late = guest(node, hello('d', { credentials: 'late' })).end
    expect(late.closed).toBeUndefined()
    await Promise.resolve()
    await Promise.resolve()
    expect(late.closed).toBe('too late')
    expect(node.links.peers().map(({ name }) => name)).toEqual(['b'])
  })

  test('an authorize that rejects refuses, and only this side learns why', async () => {
    const node = testNode(hello('a'), { authorize: () => Promise.reject(new Error('no database')) })
    const { end } = guest(node, hello('b'))
    await new Promise(resolve => setTimeout(resolve))
    expect(end.closed).toBe('not authorized')
    expect(node.failures).toEqual([new Error('no database')])
  })

  test('an authorize that throws at once does the same', () => {
    const authorize = () => {
      throw new Error('no token')
    }
    const node = testNode(hello('a'), { authorize })
    expect(guest(node, hello('b')).end.closed).toBe('not authorized')
    expect(node.failures).toEqual([new Error('no token')])
  })

  test('no message of a peer is processed before it is accepted', async () => {
    let letIn: (answer: boolean) => void = () => {}
    const node = testNode(hello('a'), { authorize: () => new Promise(resolve => (letIn = resolve)) })
    const { end, send, of } = guest(node, hello('b'))
    send(...of('message', bytes(7)))
    expect(node.told).toEqual([])
    letIn(true)
    await new Promise(resolve => setTimeout(resolve))
    expect(node.told).toEqual(['+b 1', 'b: 7'])
    expect(end.closed).toBeUndefined()
  })

  test('the handshake times out if the peer is silent, or never accepts', () => {
    const node = testNode(hello('a'))
    const silent = testEnd(node)
    const half = testEnd(node)
    half.handlers.frame(frames(hello('b')).hello())
    node.timers.pass(9999)
    expect([silent.closed, half.closed]).toEqual([undefined, undefined])
    node.timers.pass(1)
    expect([silent.closed, half.closed]).toEqual(Array(2).fill('no handshake within 10000 ms'))
  })
})

describe('the active connection', () => {
  test('is the newest; the peer is reported as reconnected, and the older connection is still read', () => {
    const node = testNode(hello('a'))
    const first = guest(node, hello('b'))
    const second = guest(node, hello('b'))
    expect(node.told).toEqual(['+b 1', '-b: a newer connection', '+b 1'])
    second.end.sent.length = 0
    node.links.send('b', bytes(1))
    expect(second.end.sent.length).toBe(1)
    first.send(...first.of('message', bytes(9)))
    expect(node.told.at(-1)).toBe('b: 9')
    first.end.handlers.closed('gone')
    expect(node.told.at(-1)).toBe('b: 9')
  })

  test('falls back to the previous one when the newest closes', () => {
    const node = testNode(hello('a'))
    const first = guest(node, hello('b'))
    guest(node, hello('b')).end.handlers.closed('gone')
    expect(node.told.slice(-2)).toEqual(['-b: gone', '+b 1'])
    first.end.sent.length = 0
    node.links.send('b', bytes(1))
    expect(first.end.sent.length).toBe(1)
  })

  test('of a client takes its older ones along, since the client may not know that it had changed', () => {
    const node = testNode(hello('a'))
    const [first, second, third] = [1, 2, 3].map(() => guest(node, hello('b'), true))
    third!.end.handlers.closed('gone')
    expect([first!.end.closed, second!.end.closed]).toEqual(['restarting', 'restarting'])
    expect([node.told.at(-1), node.links.peers()]).toEqual(['-b: gone', []])
  })

  test('of a newer instance replaces those of an older one, which is then refused', () => {
    const node = testNode(hello('a'))
    const old = guest(node, hello('b', { life: 5 }))
    guest(node, hello('b', { life: 6 }))
    expect(old.end.closed).toBe('two stores must not have one name, and a later b is connected')
    expect(guest(node, hello('b', { life: 4 })).end.closed).toBe(old.end.closed)
    expect(node.links.peers()).toEqual([{ name: 'b', life: 6, label: 'test', isDialed: false, hasOutbox: false }])
    expect(node.told.filter(text => !text.startsWith('refused'))).toEqual(['+b 5', `-b: ${old.end.closed}`, '+b 6'])
  })

  test('one peer has at most four connections, and their total is limited too', () => {
    const node = testNode(hello('a'), { limits: { connectionsMax: 6 } })
    const ends = [1, 2, 3, 4, 5].map(() => guest(node, hello('b')).end.closed)
    expect(ends).toEqual(Array(5).fill(undefined))
    guest(node, hello('c'))
    guest(node, hello('d'))
    expect(guest(node, hello('e')).end.closed).toBe('more than 6 connections')
  })
})

describe('a misbehaving peer loses only its own connection', () => {
  const wrongs: Record<string, (to: ReturnType<typeof guest>) => void> = {
    garbage: ({ send }) => send(bytes(1, 2, 3)),
    'no frame at all': ({ send }) => send('text' as unknown as Uint8Array),
    'a frame that is too long': ({ send }) => send(new Uint8Array(300_000)),
    'a frame twice': ({ send, of }) => {
      const [frame] = of('message', bytes(1))
      send(frame!, frame!)
    },
    'a frame too early': ({ send, of }) => {
      of('ping')
      send(...of('ping'))
    },
    'a second hello': ({ send, of }) => send(...of('hello', encodeHello(hello('b')))),
    'a second welcome': ({ send, of }) => send(...of('welcome')),
    'a message that does not decode': ({ send, of }) => send(...of('message', bytes(66))),
  }

  test.each(Object.entries(wrongs))('%s', (_, wrong) => {
    const reported: string[] = []
    const node = testNode(hello('a'), {
      message(peer, message) {
        if (message[0] === 66) throw new DecodeError('malformed', 0, 'a message', 66)
        reported.push(`${peer}: ${message[0]}`)
      },
    })
    const good = guest(node, hello('good'))
    const bad = guest(node, hello('bad'))
    wrong(bad)
    expect(bad.end.closed).toMatch(/^input was refused: Cannot decode/)
    expect(node.told).toContain(`-bad: ${bad.end.closed}`)
    bad.send(...bad.of('message', bytes(5)))
    good.send(...good.of('message', bytes(8)))
    expect(reported.filter(text => !text.startsWith('bad: 1'))).toEqual(['good: 8'])
    expect(node.links.peers().map(({ name }) => name)).toEqual(['good'])
  })

  test('an unauthorized peer cannot send more than a hello', () => {
    const node = testNode(hello('a'))
    const part = testEnd(node)
    part.handlers.frame(new FrameWriter(64_000).frames('part', new Uint8Array(10_000))[0]!)
    expect(part.closed).toContain('hello as the first frame')
    const message = testEnd(node)
    message.handlers.frame(new FrameWriter(64_000).frames('message', bytes(1))[0]!)
    expect(message.closed).toContain('hello as the first frame')
  })

  test('an internal error closes the connection without revealing it to the peer', () => {
    const node = testNode(hello('a'), {
      message() {
        throw new TypeError('a bug')
      },
    })
    const { send, of, end } = guest(node, hello('b'))
    send(...of('message', bytes(1)))
    expect(node.failures).toEqual([new TypeError('a bug')])
    expect(end.closed).toBe('an internal error')
    expect(guest(node, hello('c')).end.closed).toBeUndefined()
  })
})

describe('floods', () => {
  test('input is processed round robin, so a busy peer cannot starve a quiet one', () => {
    const node = testNode(hello('a'), { limits: { turnBytesMax: 10_000 } })
    const loud = guest(node, hello('loud'))
    const quiet = guest(node, hello('quiet'))
    for (let i = 0; i < 200; i++) loud.send(...loud.of('message', new Uint8Array(900)))
    const before = node.told.filter(text => text.startsWith('loud')).length
    expect(before).toBeLessThanOrEqual(12)
    quiet.send(...quiet.of('message', bytes(1)))
    node.timers.turn()
    expect(node.told).toContain('quiet: 1')
    expect(node.told.filter(text => text.startsWith('loud')).length).toBeLessThanOrEqual(before + 12)
    for (let i = 0; i < 30; i++) node.timers.turn()
    expect(node.told.filter(text => text.startsWith('loud')).length).toBe(200)
  })

  test('a transport is paused if possible, and otherwise closed at the limit', () => {
    const node = testNode(hello('a'), { limits: { turnBytesMax: 1000, inboundBytesMax: 10_000 } })
    const { end, send, of } = guest(node, hello('b'))
    const seen: boolean[] = []
    for (let i = 0; i < 7; i++) {
      send(...of('message', new Uint8Array(900)))
      seen.push(end.isReading)
    }
    expect(seen[0]).toBe(true)
    expect(seen.at(-1)).toBe(false)
    for (let i = 0; i < 20; i++) node.timers.turn()
    expect(end.isReading).toBe(true)
    for (let i = 0; i < 20; i++) send(...of('message', new Uint8Array(900)))
    expect(end.closed).toBe('more than 10000 bytes wait to be processed')
  })

  test('empty frames count, too', () => {
    const node = testNode(hello('a'), { limits: { turnBytesMax: 100, inboundBytesMax: 10_000 } })
    const { end, send, of } = guest(node, hello('b'))
    let sent = 0
    for (; end.closed === undefined && sent < 1000; sent++) send(...of('pong'))
    expect(sent).toBeLessThan(200)
  })

  test('a peer that does not read is disconnected', () => {
    const node = testNode(hello('a'), { limits: { outboundBytesMax: 5000 } })
    const { end } = guest(node, hello('b'))
    end.bufferedBytes = 5001
    node.links.send('b', bytes(1))
    expect(end.closed).toContain('more than 5000 bytes wait')
  })
})

describe('silence', () => {
  test('a silent peer is pinged, and disconnected if it does not answer', () => {
    const node = testNode(hello('a'))
    const { end } = guest(node, hello('b'))
    end.sent.length = 0
    node.timers.pass(30_000)
    expect(end.sent.length).toBe(1)
    node.timers.pass(30_000)
    expect(end.closed).toBe('nothing was received for 45000 ms')
    expect(node.told.at(-1)).toBe('-b: nothing was received for 45000 ms')
  })

  test('two idle nodes stay connected indefinitely', () => {
    const timers = testTimers()
    const a = testNode(hello('a'), { timers })
    const b = testNode(hello('b'), { timers })
    const ends = connect(a, b)
    for (let i = 0; i < 100; i++) {
      timers.pass(5000)
      pump(...ends)
    }
    expect([a.told, b.told]).toEqual([['+b 1'], ['+a 1']])
  })

  test('only the dialing node pings, and all its connections share one timer', () => {
    const timers = testTimers()
    const server = testNode(hello('server'), { timers })
    const clients = ['a', 'b', 'c'].map(name => testNode(hello(name), { timers }))
    const ends = clients.map(client => [testEnd(client, 'to', false), testEnd(server, 'from', true)] as const)
    for (const pair of ends) pump(...pair)
    expect(timers.count()).toBe(2)
    let frames = 0
    for (let seconds = 0; seconds < 60; seconds++) {
      timers.pass(1000)
      for (const [client, to] of ends) {
        frames += client.sent.length
        expect(to.sent).toEqual([])
        pump(client, to)
      }
    }
    expect(frames).toBe(3 * 2)
    expect(server.told).toEqual(['+a 1', '+b 1', '+c 1'])
  })

  test.each([990, 1010])('only the dialing node pings if its clock takes %i ms for a second', slow, ms => {
    const [serverTimers, timers] = [testTimers(), testTimers()]
    const server = testNode(hello('server'), { timers: serverTimers })
    const client = testNode(hello('a'), { timers })
    const [from, to] = [testEnd(client, 'to', false), testEnd(server, 'from', true)] as const
    pump(from, to)
    for (let seconds = 0; seconds < 6000; seconds++) {
      serverTimers.pass(1000)
      timers.pass(ms)
      expect(to.sent).toEqual([])
      pump(from, to)
    }
  })

  test('a server pings a client that does not ping', () => {
    const node = testNode(hello('a'))
    const { end } = guest(node, hello('b'), true)
    end.sent.length = 0
    node.timers.pass(33_000)
    expect(end.sent.length).toBe(0)
    node.timers.pass(16_500)
    expect(end.sent.length).toBe(1)
    node.timers.pass(16_500)
    expect(end.closed).toBe('nothing was received for 45000 ms')
  })

  test('paused reading does not count as silence', () => {
    const node = testNode(hello('a'), { limits: { turnBytesMax: 10, inboundBytesMax: 10_000 } })
    const { end, send, of } = guest(node, hello('b'))
    for (let i = 0; i < 4; i++) node.timers.turn()
    for (let i = 0; i < 7; i++) send(...of('message', new Uint8Array(900)))
    expect(end.isReading).toBe(false)
    node.timers.pass(60_000)
    expect(end.closed).toBeUndefined()
  })
})

test('closing closes everything, and lets nobody in', () => {
  const node = testNode(hello('a'))
  const { end } = guest(node, hello('b'))
  node.links.close('bye')
  expect(end.closed).toBe('bye')
  expect(testEnd(node).closed).toBe('the node is closed')
  expect(node.links.peers()).toEqual([])
})
