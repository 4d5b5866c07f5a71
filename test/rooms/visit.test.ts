// A connection leaves nothing behind, at whichever step of joining its room it ends. The server is a fake.

import { open, type Transport } from 'meldkit/store'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import type { ClientFilter } from '../../src/rooms/options'
import { limiter } from '../../src/rooms/rate-limits'
import { signal } from '../../src/rooms/scheduling'
import { admit, type Ticket, visit } from '../../src/rooms/visit'
import { frameOf } from '../../src/runtime/connections/frame'
import { encodeHello, protocol } from '../../src/runtime/connections/handshake'
import { linkLimits } from '../../src/runtime/connections/link-options'
import { planOf } from '../../src/store/make-plan'
import { errorNaming } from '../support/naming'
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
function joining(ofLobby = {}, ofRoom = {}, first: Uint8Array | null = hello, ticket?: Ticket) {
  const later = (result: unknown) => () => new Promise(resolve => setTimeout(resolve, 10, result))
  const [handlers, stranger] = [
    { frame: vi.fn(), closed: vi.fn(), datagram: vi.fn(), setDatagrams: vi.fn() },
    { gone: vi.fn(), sent() {} },
  ]
  const held = { room: { connect: later(handlers), isGone: () => false, ...ofRoom }, release: vi.fn(), evict: vi.fn() }
  const lobby = {
    ...{ clock: fakeClock(), limits: linkLimits, visits: new Set(), strangers: { enter: () => stranger } },
    ...{ exists: () => true, admit: later({ permissions: {}, untilMs: 1000 }), registry: { hold: later(held) } },
    ...{ budget: { isExhausted: () => false }, limiter: { user() {} }, received: vi.fn(), refused: vi.fn() },
    ...{ onError: vi.fn(), counts: { refusals: { failed: 0 }, throttled: 0 } },
    ...ofLobby,
  }
  const close = vi.fn()
  const visitor = visit(lobby as never, { info: {}, close } as never, 'a', ticket)
  if (first) visitor.frame(first)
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

const helloOf = (more: object) =>
  frameOf('hello', 0, encodeHello({ protocol, store: 'meldkit', name: 'ann', life: 1, credentials: '', ...more }))
const answering = (answer: object) => ({ admit: async () => answer })

test.each([
  ['names a room that does not exist', { exists: () => false }, {}, 'unknown', 'final'],
  ['names another store', {}, { store: 'b' }, 'invalid', 'final'],
  ['has data of another room', {}, { room: 'b' }, 'invalid', 'final'],
  ['has data of a deleted room', {}, { room: 'a~~old' }, 'deleted', 'final'],
  ['speaks another protocol', {}, { protocol: 99 }, 'invalid', 'refused'],
  ['is refused', answering({ refuse: 'No' }), {}, 'unauthorized', 'refused'],
  ['is refused for good', answering({ refuse: 'No', retry: false }), {}, 'unauthorized', 'final'],
])('a client that %s never reaches the room, and learns if it may retry', async (_, ofLobby, sent, cause, code) => {
  const connect = vi.fn()
  const { lobby, close } = joining(ofLobby, { identity: 'a~~new', connect }, helloOf(sent))
  await pass(100)
  expect(lobby.refused.mock.calls).toEqual([['a', expect.any(String), cause]])
  expect([close.mock.calls, connect.mock.calls]).toEqual([[[lobby.refused.mock.calls[0]![1], code]], []])
})

test('a first frame that is no hello is refused', async () => {
  const { close } = joining({}, {}, frameOf('message', 0, new Uint8Array(1)))
  await pass()
  expect(close.mock.calls).toEqual([[expect.stringContaining('hello as the first frame'), 'refused']])
})

test('a client of a room that does not exist is not authorized, and one that has left is not counted', async () => {
  const admit = vi.fn()
  const { visitor, lobby } = joining({ admit, exists: async () => false })
  visitor.closed('left', 'ended')
  await pass(100)
  expect([admit.mock.calls, lobby.refused.mock.calls]).toEqual([[], []])
})

test.each(['a~~1', undefined])('a client with data of its room joins it (its known identity: %s)', async identity => {
  const { handlers, visitor, stranger } = joining({}, { identity }, helloOf({ store: 'a', room: 'a~~1' }))
  expect(visitor.isAccepted?.()).toBe(false)
  await pass(100)
  expect([handlers.frame.mock.calls.length, visitor.isAccepted?.(), stranger.gone.mock.calls]).toEqual([1, true, [[]]])
})

test('a client that sends no hello is closed, and does not keep the process alive', async () => {
  const { close, lobby } = joining({}, {}, null)
  await pass(linkLimits.handshakeMs - 1)
  expect([close.mock.calls, lobby.clock.holding()]).toEqual([[], 0])
  await pass(1)
  expect(close.mock.calls).toEqual([[expect.stringContaining('no handshake'), 'ended']])
})

test('a connection ends when its credentials expire, also after days', async () => {
  const untilMs = 2.5 * 86_400_000
  const { close, lobby } = joining(answering({ permissions: {}, untilMs }))
  await pass(untilMs - 1)
  expect([close.mock.calls, lobby.clock.holding()]).toEqual([[], 0])
  await pass(1)
  expect([close.mock.calls, vi.getTimerCount()]).toEqual([[[expect.stringContaining('expired'), 'ended']], 0])
})

test.each([
  ['exists', false, 1, 'refused'],
  ['exists', true, 0, 'ended'],
  ['admit', false, 0, 'refused'],
])('an error in %s stays on the server (it closes: %s)', async (hook, isClosing, failed, code) => {
  const { close, lobby } = joining({ isClosing, [hook]: () => Promise.reject('secret') })
  await pass(100)
  expect(close.mock.calls).toEqual([[expect.not.stringContaining('secret'), code]])
  expect([lobby.onError.mock.calls, lobby.counts.refusals.failed]).toEqual([isClosing ? [] : [['secret', 'a']], failed])
})

test.each<[ClientFilter, number, boolean]>([
  [{}, 100, true],
  [{ room: 'a' }, 100, true],
  [{ room: 'b' }, 100, false],
  [{ user: { id: 1 } }, 100, true],
  [{ user: { team: { name: 'x' } } }, 100, true],
  [{ user: { id: 1, team: 'x' } }, 100, false],
  [{ user: { id: { of: 1 } } }, 100, false],
  [{ user: 1 }, 100, false],
  [{ room: 'b', user: { id: 1 } }, 100, false],
  [{ user: { id: 2 } }, 0, true],
])('the filter %j, %i ms after the hello, makes a client reconnect: %s', async (filter, ms, isEnded) => {
  const { visitor, close } = joining(answering({ permissions: { user: { id: 1, team: { name: 'x', size: 2 } } } }))
  if (ms > 0) await pass(ms)
  visitor.reauthorize(filter)
  expect(close).toHaveBeenCalledTimes(Number(isEnded))
})

test('datagrams reach the room only while it takes input and the connection lasts', async () => {
  const { visitor, handlers, held } = joining()
  await pass(100)
  for (const step of ['open', 'draining', 'closed']) {
    Object.assign(held.room, { draining: step === 'draining' ? Promise.resolve() : undefined })
    if (step === 'closed') visitor.closed('left', 'ended')
    visitor.datagram?.(hello)
    visitor.setDatagrams?.(true)
  }
  expect([handlers.datagram.mock.calls, handlers.setDatagrams.mock.calls]).toEqual([[[hello]], [[true], [true]]])
})

test("the server's own store passes a shutdown, a lack of memory and the rate limits", async () => {
  const limits = { user: vi.fn(), room: vi.fn() }
  const { visitor, handlers, lobby, close } = joining(
    { isClosing: true, budget: { isExhausted: () => true }, limiter: limits },
    { lacksMemory: true, draining: Promise.resolve(), opened: {} },
    hello,
    { permissions: {}, isServer: true },
  )
  await pass(100)
  visitor.frame(hello)
  expect([handlers.frame.mock.calls.length, close.mock.calls, limits.room.mock.calls]).toEqual([2, [], []])
  expect([lobby.visits.size, vi.getTimerCount()]).toEqual([0, 0])
})

describe('a rate limit', () => {
  test.each([
    ['user', 'a client', true],
    ['room', 'a client', true],
    ['user', 'a forwarded client', false],
    ['room', 'a forwarded client', true],
    ['user', 'a client of a remote room', true],
    ['room', 'a client of a remote room', false],
  ])('of a %s delays the frames and drops the datagrams of %s: %s', async (of, who, isLimited) => {
    const { visitor, handlers } = joining(
      { limiter: limiter({ [of]: { messages: 5 } }, { monotonicMs: () => Date.now() } as never) },
      { opened: who.includes('remote') ? undefined : {} },
      hello,
      who.includes('forwarded') ? { permissions: {} } : undefined,
    )
    await pass(100)
    for (let i = 0; i < 6; i++) visitor.datagram?.(hello)
    for (let i = 0; i < 3; i++) visitor.frame(hello)
    const counts = () => [handlers.datagram.mock.calls.length, handlers.frame.mock.calls.length]
    expect(counts()).toEqual(isLimited ? [4, 1] : [6, 4])
    await pass(200)
    visitor.closed('left', 'ended')
    expect([counts(), vi.getTimerCount()]).toEqual([isLimited ? [4, 2] : [6, 4], 0])
  })
})

describe('the answer of authorize', () => {
  const plan = planOf(schema)
  const admitted = (answer: unknown, more = {}) =>
    admit({ authorize: () => answer as never, ...more }, {} as never, plan)

  test.each([
    [true, { permissions: { write: true, strong: true } }],
    [false, { refuse: 'not authorized' }],
    ['', { refuse: 'not authorized' }],
    ['No', { refuse: 'No' }],
    [
      { refuse: 'No', retry: false },
      { refuse: 'No', retry: false },
    ],
    [
      { write: true, until: 1e12 },
      { permissions: { write: true }, untilMs: 1e12 },
    ],
    [
      { user: 'ann', until: new Date(2e12) },
      { permissions: { user: 'ann' }, untilMs: 2e12 },
    ],
  ])('%j becomes %j', async (answer, expected) => {
    expect(await admitted(answer)).toEqual(expected)
  })

  test('true includes the actions of a server that has some', async () => {
    expect(await admitted(true, { actions: {} })).toMatchObject({ permissions: { actions: true } })
  })

  test.each([
    [new Map(), 'authorize'],
    [{ members: true }, 'members'],
    [{ until: 2e9 }, 'until'],
    [{ until: '2000000000000' }, 'until'],
  ])('%j is a mistake', (answer, fact) => expect(admitted(answer)).rejects.toThrow(errorNaming('argument', fact)))
})
