// A connection leaves nothing behind, at whichever step of joining its room it ends. The server is a fake.

import { open, type Transport } from 'meldkit/store'
import { beforeAll, expect, test, vi } from 'vitest'
import { signal } from '../../src/rooms/scheduling'
import { visit } from '../../src/rooms/visit'
import { linkLimits } from '../../src/runtime/connections/link-options'
import { fakeClock, pass } from './fake-time'
import { schema } from './schema'

/** The first frame of a real client. */
let hello: Uint8Array

beforeAll(async () => {
  const sent = signal<Uint8Array>()
  const transport: Transport = {
    label: 'test',
    role: 'client',
    async start(host) {
      const send = (frame: Uint8Array) => sent.resolve(frame.slice())
      const handlers = host.connected({
        label: 'test',
        info: {},
        isIncoming: false,
        send,
        bufferedBytes: () => 0,
        close: (reason, code) => handlers.closed(reason, code),
      })
      return async () => {}
    },
  }
  const store = await open({ cart: schema.cart }, { peers: [transport] })
  hello = await sent.promise
  await store.close()
})

/** Starts a handshake. Authorizing, opening the room and connecting to it take 10 ms each. */
function joining(ofLobby = {}, ofRoom = {}) {
  const later = (result: unknown) => () => new Promise(resolve => setTimeout(resolve, 10, result))
  const [handlers, stranger] = [
    { frame: vi.fn(), closed: vi.fn() },
    { gone: vi.fn(), sent() {} },
  ]
  const held = { room: { connect: later(handlers), isGone: () => false, ...ofRoom }, release: vi.fn(), evict: vi.fn() }
  const lobby = {
    ...{ clock: fakeClock(), limits: linkLimits, visits: new Set(), strangers: { enter: () => stranger } },
    ...{ exists: () => true, admit: later({ permissions: {}, untilMs: 1000 }), registry: { hold: later(held) } },
    ...{ budget: { isExhausted: () => false }, limiter: { user() {} }, received: vi.fn(), refused: vi.fn() },
    ...ofLobby,
  }
  const close = vi.fn()
  const visitor = visit(lobby as never, { info: {}, close } as never, 'a')
  visitor.frame(hello)
  return { visitor, handlers, stranger, held, lobby, close }
}

test.each([
  ['is being authorized', 5, [0, 0, 0]],
  ['waits for its room', 15, [1, 0, 0]],
  ['is being connected', 25, [1, 1, 0]],
  ['is connected', 35, [1, 1, 1]],
])('a client that leaves while it %s releases everything once', async (_, ms, calls) => {
  const { visitor, handlers, stranger, held, lobby, close } = joining()
  await pass(ms)
  for (const reason of ['left', 'again']) visitor.closed(reason, 'ended')
  visitor.frame(hello)
  await pass(100)
  expect([held.release, handlers.closed, handlers.frame].map(({ mock }) => mock.calls.length)).toEqual(calls)
  expect(stranger.gone).toHaveBeenCalledOnce()
  expect([lobby.visits.size, vi.getTimerCount(), close.mock.calls]).toEqual([0, 0, []])
})

test.each([
  ['too many connections', { strangers: { enter() {} } }, {}, []],
  ['the server closes', { isClosing: true }, {}, []],
  ['out of memory', { budget: { isExhausted: () => true } }, {}, ['memory']],
  ['out of memory for rooms', {}, { lacksMemory: true }, ['memory']],
  ['expired', { admit: async () => ({ permissions: {}, untilMs: 0 }) }, {}, ['unauthorized']],
])('a client does not reach its room, and learns why: %s', async (reason, ofLobby, ofRoom, causes) => {
  const { handlers, lobby, close } = joining(ofLobby, ofRoom)
  await pass(100)
  expect(close.mock.calls).toEqual([[expect.stringContaining(reason), causes.length > 0 ? 'refused' : 'ended']])
  expect(lobby.refused.mock.calls.map(([, , cause]) => cause)).toEqual(causes)
  expect([handlers.frame.mock.calls, lobby.visits.size, vi.getTimerCount()]).toEqual([[], 0, 0])
})

test('a room whose owner does not answer is opened three times', async () => {
  const { held, close } = joining({}, { connect() {}, isGone: () => true })
  await pass(100)
  expect(held.evict).toHaveBeenCalledTimes(3)
  expect(close.mock.calls).toEqual([[expect.stringContaining('does not respond'), 'ended']])
})

test('a second frame during the handshake ends the connection', () => {
  const { visitor, close } = joining()
  visitor.frame(hello)
  expect(close.mock.calls).toEqual([[expect.stringContaining('before the handshake'), 'ended']])
})

test('a room that is shutting down receives no more frames', async () => {
  const { visitor, held, handlers, lobby } = joining()
  await pass(100)
  Object.assign(held.room, { draining: Promise.resolve() })
  visitor.frame(Uint8Array.of(1))
  expect([handlers.frame.mock.calls, lobby.received.mock.calls]).toEqual([[[hello]], [[hello.length]]])
})
