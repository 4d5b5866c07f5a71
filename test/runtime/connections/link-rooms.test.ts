// How connections exchange room names, frame by frame.

import { expect, test } from 'vitest'
import { type FrameKind, FrameWriter } from '../../../src/runtime/connections/frame'
import { encodeGrant, encodeHello, encodeWelcome } from '../../../src/runtime/connections/handshake'
import type { NodeLinks } from '../../../src/runtime/connections/links'
import { nodeLinks, publicLinks } from '../../../src/runtime/connections/standalone-links'
import { connect, hello, pump, type TestNode, testEnd, testTimers } from './wires'

function node(name: string, room?: string): TestNode & { readonly inside: NodeLinks } {
  const [told, timers] = [[] as string[], testTimers()]
  const own = { room, adopt: (adopted: string) => Object.assign(own, { room: adopted }) }
  const events = { connected() {}, disconnected() {}, message: (peer: string) => told.push(peer) }
  const inside = nodeLinks({ self: hello(name), events, timers }, own)
  return { links: publicLinks(inside), inside, told, failures: [], timers }
}

/** Connects a peer whose frames the test writes. */
function handshake(to: TestNode, welcome: Uint8Array) {
  const [end, writer] = [testEnd(to), new FrameWriter(65_536)]
  const send = (kind: FrameKind, body: Uint8Array) => writer.frames(kind, body).forEach(end.handlers.frame)
  send('hello', encodeHello(hello('peer')))
  send('welcome', welcome)
  return { end, send }
}

/** Two connected nodes join different rooms at the same moment, and each sends a message. Returns what arrives. */
function race(Node = node): readonly string[] {
  const [a, b] = [Node('a'), Node('b')]
  const ends = connect(a, b)
  connect(a, node('server', 'x'))
  connect(b, node('server', 'y'))
  a.links.send('b', Uint8Array.of(1))
  b.links.send('a', Uint8Array.of(2))
  pump(...ends)
  return [...a.told, ...b.told]
}

test('no message passes between nodes that join different rooms while connected', () => {
  expect(race()).toEqual([])
})

test('a mutant that does not announce its room later is found', () => {
  const silent: typeof node = name => {
    const made = node(name)
    const connected: TestNode['links']['connected'] = connection => {
      const handlers = made.links.connected(connection)
      for (const { name } of made.links.peers()) Object.assign(made.inside.to(name) ?? {}, { compareRooms: () => true })
      return handlers
    }
    return { ...made, links: Object.assign(Object.create(made.links), { connected }) }
  }
  expect(race(silent)).toEqual(['b', 'a'])
})

test('a room that is adopted during a handshake is compared before the connection opens', () => {
  const [a, b] = [node('a'), node('b', 'y')]
  const ends = [testEnd(a), testEnd(b)] as const
  for (const frame of ends[1].sent.splice(0)) ends[0].handlers.frame(frame)
  connect(a, node('server', 'x'))
  pump(...ends)
  expect(ends[0].closed).toContain('data of the room "x" cannot sync with the room "y"')
  expect(a.links.peers().map(({ name }) => name)).toEqual(['server'])
})

test('an earlier release, which closes a connection at an unknown frame, is sent none', () => {
  const a = node('a')
  const { end } = handshake(a, Uint8Array.of(...encodeGrant(undefined), 1))
  end.sent.length = 0
  connect(a, node('server', 'x'))
  expect([end.sent, end.closed]).toEqual([[], undefined])
})

test.each(['', 'two\nlines', 'x'.repeat(257)])('the invalid room name %j is refused', name => {
  expect(handshake(node('a'), encodeWelcome(undefined, name)).end.closed).toContain('the name of a room')
  const { end, send } = handshake(node('a'), encodeWelcome(undefined))
  send('room', new TextEncoder().encode(name))
  expect(end.closed).toContain('the name of a room')
})

test('a peer cannot change its room', () => {
  const { end, send } = handshake(node('a'), encodeWelcome(undefined, 'x'))
  send('room', new TextEncoder().encode('y'))
  expect(end.closed).toContain('a frame that is valid at this stage')
})
