// The exact limits, close codes and clean-up of connections.

import { DecodeError } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Connection } from '../../../src/runtime/adapter'
import { patienceMs } from '../../../src/runtime/ask-members'
import { FrameWriter } from '../../../src/runtime/connections/frame'
import {
  checkedRoom,
  decodeGrant,
  decodeHello,
  encodeGrant,
  encodeHello,
  encodeWelcome,
  everything,
  grantOf,
} from '../../../src/runtime/connections/handshake'
import type { LinkEnd } from '../../../src/runtime/connections/link-options'
import { OutboundQueue, slowBytes } from '../../../src/runtime/connections/outbound-queue'
import { Peers } from '../../../src/runtime/connections/peers'
import { PendingPeers } from '../../../src/runtime/connections/pending-peers'
import { Refusals } from '../../../src/runtime/connections/refusals'
import { type LinksOptions, nodeLinks, publicLinks } from '../../../src/runtime/connections/standalone-links'
import { planOf } from '../../../src/store/make-plan'
import { fakeClock } from '../fake-clock'
import { hello, testEnd, testTimers } from './wires'

describe('a link', () => {
  function server(options: Partial<LinksOptions> = {}, room?: string) {
    const timers = testTimers()
    const events = {
      connected: vi.fn(),
      disconnected: vi.fn(),
      message: vi.fn(),
      ended: vi.fn(),
      refused: vi.fn(),
      pressed: vi.fn(),
      permitted: vi.fn(),
    }
    const inside = nodeLinks({ self: hello('server'), events, timers, ...options }, { room, adopt() {} })
    const links = publicLinks(inside)
    /** Connects a peer that has sent its hello. */
    function begin(instanceId = 1, isIncoming = true) {
      const [end, writer] = [
        testEnd({ links, timers, told: [], failures: [] }, 'test', isIncoming),
        new FrameWriter(1e6),
      ]
      const send = (...args: Parameters<FrameWriter['frames']>) => end.handlers.frame(writer.frames(...args)[0]!)
      send('hello', encodeHello(hello('ann', { life: instanceId })))
      return Object.assign(end, { send, welcome: () => send('welcome', encodeWelcome(undefined)) })
    }
    function join(instanceId = 1) {
      const end = begin(instanceId)
      end.welcome()
      end.sent.length = 0
      return end
    }
    return { timers, events, inside, links, begin, join, ends: () => events.ended.mock.calls.map(([, end]) => end) }
  }

  test.each(['message', 'permissions', 'room'] as const)('refuses a %s frame before the welcome', kind => {
    const { begin, ends, timers } = server()
    begin().send(kind, kind === 'room' ? Uint8Array.of(97) : encodeGrant(everything))
    expect(ends()).toMatchObject([{ code: 'refused', wasOpen: false, isFault: true, isTheirs: false }])
    expect(timers.count()).toBe(0)
  })

  test('reports who closed it, and whether the peer was at fault', () => {
    const { join, links, ends, inside, begin } = server()
    join()
    links.disconnect('ann', 'invalid')
    const second = join()
    for (const reason of ['bye', 'twice']) second.handlers.closed(reason, 'final')
    join()
    links.close('closed')
    begin()
    expect(ends()).toMatchObject([
      { code: 'refused', wasOpen: true, isFault: true, isTheirs: false },
      { code: 'final', wasOpen: true, isFault: false, isTheirs: true },
      { code: 'ended', wasOpen: true, isFault: false, isTheirs: false },
      { code: 'ended', wasOpen: false, isFault: false, isTheirs: false },
    ])
    expect([second.closed, inside.all.size, inside.open.size, links.bufferedBytes('ann')]).toEqual([undefined, 0, 0, 0])
  })

  test('closes after an internal error, which is thrown if there is no listener', () => {
    const { join, events, ends } = server()
    events.message.mockImplementation(() => {
      throw new Error('bug')
    })
    expect(() => join().send('message')).toThrow('bug')
    expect(ends()).toMatchObject([{ code: 'ended', isFault: true }])
  })

  test('is refused if a newer instance connects during its handshake', () => {
    const { begin, join, links } = server()
    const older = begin(1)
    join(2)
    older.welcome()
    expect(older.closed).toMatch(/a later ann/)
    expect(links.peers()).toMatchObject([{ life: 2 }])
  })

  test.each([true, false])('counts towards the connection limit (incoming: %s)', isIncoming => {
    const { begin } = server({ limits: { connectionsMax: 1 } })
    expect([begin(1, isIncoming).closed, begin(1, isIncoming).closed]).toEqual([undefined, 'more than 1 connections'])
  })

  test('gets permissions that change during its handshake once it opens, and only once', () => {
    const { begin, links, events } = server({ authorize: () => true })
    const [end, grant] = [begin(), grantOf({})]
    end.sent.length = 0
    links.permit('ann', grant)
    expect([end.sent, events.permitted.mock.calls]).toEqual([[], []])
    end.welcome()
    expect(end.sent).toHaveLength(1)
    links.permit('ann', grant)
    expect([end.sent.length, events.permitted.mock.calls.length]).toEqual([1, 1])
  })

  test.each([
    [true, 'refused'],
    [false, 'final'],
  ])('that is refused with retry: %s has the code %s', (retry, code) => {
    const { begin, ends } = server({ authorize: () => ({ refuse: 'no', retry }) })
    begin()
    expect(ends()).toMatchObject([{ code, reason: 'no' }])
  })

  test.each([
    ['board', false],
    ['board~~1', true],
  ])('of an earlier release to the room %s is refused: %s', (room, isRefused) => {
    const end = server({}, room).begin()
    end.send('welcome', encodeGrant(undefined))
    expect(end.closed).toEqual(isRefused ? expect.stringContaining('deleted room') : undefined)
  })

  test('closes if permissions change while authorize runs', () => {
    const { begin, links } = server({ authorize: () => new Promise(() => {}) })
    const end = begin()
    links.permit('ann', everything)
    expect(end.closed).toBe('permissions have changed')
  })

  test('pings twice after a network change, allowing for the round trip, and then closes', () => {
    const { begin, timers } = server()
    timers.pass(7)
    const end = begin()
    end.handlers.doubt!()
    timers.pass(50)
    end.welcome()
    end.sent.length = 0
    end.handlers.doubt!()
    end.handlers.doubt!()
    timers.pass(699)
    expect([end.sent.length, end.closed]).toEqual([2, undefined])
    timers.pass(1)
    expect([end.closed, timers.count()]).toEqual([expect.stringContaining('network changed'), 0])
  })

  test('stops pinging once the peer answers, and pings again after the next network change', () => {
    const { join, timers } = server()
    const end = join()
    for (const count of [1, 2]) {
      end.handlers.doubt!()
      end.send('pong')
      timers.pass(1000)
      expect([end.sent.length, end.closed]).toEqual([count, undefined])
    }
  })

  test('is slow above the threshold, until half of that is left', () => {
    const { join, timers, links, events } = server()
    const end = join()
    const reports = [slowBytes, slowBytes + 1, slowBytes / 2 + 1, slowBytes / 2].map(bytes => {
      end.bufferedBytes = bytes
      links.send('ann', Uint8Array.of(1))
      timers.pass(20)
      return events.pressed.mock.calls.splice(0).map(([, isSlow]) => isSlow)
    })
    expect(reports).toEqual([[], [true], [], [false]])
  })

  test.each([
    ['this node', 1],
    ['the peer', 0],
  ])('that %s closes sends %i queued frames, and leaves no timer', (by, count) => {
    const { join, timers, links } = server()
    const end = join()
    end.bufferedBytes = 2e6
    links.send('ann', Uint8Array.of(1))
    expect(links.bufferedBytes('ann')).toBe(2e6 + 6)
    if (by === 'this node') links.close('closed')
    else end.handlers.closed('closed')
    expect([end.sent.length, timers.count()]).toEqual([count, 0])
  })

  test('pauses reading above half of its limit, resumes at an eighth, and closes above the limit', () => {
    // Each empty frame counts as 69 bytes, and each turn processes one.
    const { join, timers, ends } = server({ limits: { inboundBytesMax: 8 * 69, turnBytesMax: 1 } })
    const end = join()
    timers.turn()
    const readingAfter = (length: number, run: () => void) =>
      Array.from({ length }, () => {
        run()
        return end.isReading
      })
    expect(readingAfter(5, () => end.send('message'))).toEqual([true, true, true, true, false])
    expect(readingAfter(4, timers.turn)).toEqual([false, false, false, true])
    readingAfter(7, () => end.send('message'))
    expect(ends()).toEqual([])
    end.send('message')
    expect(ends()).toMatchObject([{ code: 'ended', isFault: true }])
  })
})

test('the limit of a send queue excludes its longest message, until that has left', () => {
  let buffered = 2e6
  const queue = new OutboundQueue({ send() {}, bufferedBytes: () => buffered } as never, testTimers(), () => {})
  const frame = new Uint8Array(10)
  queue.push([new Uint8Array(30)])
  queue.push([frame, frame])
  expect([queue.isOver(2e6 + 29), queue.isOver(2e6 + 30)]).toEqual([true, false])
  buffered = 0
  queue.hand(false)
  queue.push([frame])
  buffered = 10
  expect(queue.isOver(9)).toBe(true)
})

test('a handshake limits the length of names, and refuses trailing bytes', () => {
  const decoded = (name: unknown) => decodeHello(encodeHello(hello(name as string)), 1)
  expect([decoded('x'.repeat(1024)).name.length, checkedRoom('x'.repeat(256)).length]).toEqual([1024, 256])
  expect(() => decoded('x'.repeat(1025))).toThrow(/1 to 1024/)
  expect(() => decoded(7)).toThrow(/text: the name/)
  expect(() => decodeHello(new Uint8Array(16_384), 1)).toThrow(/protocol 1/)
  expect(() => decodeHello(new Uint8Array(16_385), 1)).toThrow(/at most 16384/)
  expect(() => decodeHello(Uint8Array.of(...encodeHello({ ...hello('ann'), room: 'a' }), 0), 1)).toThrow(/the end/)
  expect(() => decodeGrant(encodeGrant({ ...everything, write: [1] as never }))).toThrow(/lists of fields/)
})

test('peers that wait for authorization have an allowance each, and share a budget beyond it', () => {
  const peers = new PendingPeers(9)
  const enter = (isClient = false) => peers.enter(() => {}, isClient)!
  // A hello counts twice, and each frame has 200 bytes of overhead.
  const [large, client, fitting] = [enter(), enter(true), (4096 - 200) / 2]
  expect([large.sent(fitting + 2 ** 20 - 100), large.sent(0), enter().sent(fitting)]).toEqual(Array(3).fill(undefined))
  expect(enter().sent(fitting + 1)).toMatch(/too many large/)
  large.gone()
  large.gone()
  expect([peers.count, client.sent(fitting + 1), client.sent(824)]).toEqual([3, undefined, undefined])
  expect(client.sent(0)).toMatch(/before the handshake/)
})

describe('refusals', () => {
  const to = (label: string) => ({ label, isIncoming: false }) as Connection
  const refused: LinkEnd = { reason: 'no', code: 'refused', wasOpen: false, isFault: false, isTheirs: true }
  function tracked() {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const [clock, changed] = [fakeClock(), vi.fn()]
    return { warn, clock, changed, refusals: new Refusals({ clock, changed, options: {}, onError() {} }) }
  }

  test.each<[Partial<LinkEnd>, string | undefined]>([
    [{ wasOpen: true }, 'no'],
    [{ isTheirs: false }, 'no'],
    [{ isTheirs: false, wasOpen: true }, undefined],
    [{ code: 'ended' }, undefined],
    [{ code: 'ended', isFault: true }, 'no'],
  ])('after %j have the problem %s', (end, problem) => {
    const { refusals } = tracked()
    refusals.ended(to('a'), { ...refused, ...end })
    expect(refusals.problem()).toBe(problem)
  })

  test('are permanent if all are, and no other connection is open', () => {
    const { refusals, changed } = tracked()
    const other = to('b')
    for (const code of ['refused', 'refused', 'final'] as const) refusals.ended(to('a'), { ...refused, code })
    expect([refusals.isFinal(), changed.mock.calls.length]).toEqual([true, 2])
    refusals.opened(other)
    expect(refusals.isFinal()).toBe(false)
    refusals.ended(other, { ...refused, code: 'ended' })
    expect(refusals.isFinal()).toBe(true)
    refusals.ended(other, refused)
    expect(refusals.isFinal()).toBe(false)
  })

  test('are remembered and logged up to 100', () => {
    const { refusals, warn } = tracked()
    for (let i = 0; i <= 100; i++) refusals.ended(to(`${i}`), { ...refused, reason: `${i}` })
    refusals.ended(to('0'), refused)
    expect([Object.keys(refusals.reasons).length, warn.mock.calls.length, refusals.reasons[0]]).toEqual([
      100,
      100,
      'no',
    ])
  })

  test('by a client are not logged on its server', () => {
    const { refusals, warn } = tracked()
    refusals.ended({ ...to('a'), isIncoming: true }, refused)
    refusals.log('stream', 'invalid')
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/invalid.*will retry/)]])
  })
})

describe('an operation without a deadline', () => {
  const [dialing, failed] = [false, true].map(hasFailed => ({ role: 'client', hasFailed: () => hasFailed }))
  const link = { stage: 'open', connection: { isIncoming: false }, roundTripMs: 1 }
  const usual = { peers: [{}], links: [], epoch: 1, self: 'client', problem: undefined }

  test.each<[number, string, object]>([
    [2400, 'its transports report nothing', {}],
    [5000, 'the members are unknown', { epoch: 0 }],
    [30_000, 'a handshake is running', { links: [{ stage: 'hello' }] }],
    [30_000, 'it is connecting', { peers: [failed, dialing] }],
    [4000, 'its connection is slow', { peers: [dialing], links: [{ ...link, roundTripMs: 1000 }] }],
    [0, 'it is refused', { peers: [dialing], problem: 'no' }],
    [0, 'the other server is down', { peers: [failed, dialing], links: [link] }],
    [5000, 'a server may still send the members', { peers: [failed, dialing], links: [link], epoch: 0 }],
    [0, 'no server can send the members', { peers: [failed], epoch: 0 }],
    [2400, 'another member may dial it', { peers: [failed, {}], self: 'a' }],
    [0, 'no member can dial it', { peers: [failed], self: 'a' }],
    [0, 'only tabs can connect', { peers: [failed, {}] }],
  ])('waits %i ms for a connection if %s', (ms, _, more) => {
    const { peers, links, epoch, self, problem } = { ...usual, ...more }
    const store = {
      options: { peers },
      refusals: { problem: () => problem },
      state: () => ({ self, members: { epoch, members: ['a', 'b'] } }),
      currentNode: () => ({ peers: { links: { all: links } } }),
    }
    expect(patienceMs(store as never)).toBe(ms)
  })
})

describe('the peers of a node', () => {
  function connected() {
    const host = { options: {}, plan: planOf({}), rights: { follow() {} }, onError: vi.fn(), rejected: vi.fn() }
    const codec = { encode: vi.fn(() => new Uint8Array(10)), changes: () => new Uint8Array(1) }
    const link = {
      name: 'ann',
      codec,
      send: vi.fn(),
      setup: { limits: { messageBytesMax: 10 } },
    }
    const peers = new Peers(host as never, { inbound: [] } as never)
    peers.links = { to: () => link, open: new Map() } as never
    const connect = (name: string) => peers.connected({ name, life: 1, label: 'test', role: 'client' })
    connect('ann')
    peers.met('ann')
    return { host, link, peers, connect }
  }

  test('are sent no oversized messages, which is reported once', () => {
    const { host, link, peers } = connected()
    for (const length of [10, 11, 11]) {
      link.codec.encode.mockReturnValue(new Uint8Array(length))
      peers.send('ann', { to: 'causal' } as never)
    }
    expect(link.send).toHaveBeenCalledOnce()
    expect(host.onError.mock.calls).toMatchObject([[{ message: expect.stringContaining('causal data has 11 bytes') }]])
  })

  test.each(['muting', 'a disconnection', 'an unprocessed reconnection'])('get no broadcast after %s', how => {
    const { link, peers, connect } = connected()
    const broadcast = () => peers.broadcast({ to: ['ann'], lives: [1] } as never)
    broadcast()
    if (how === 'muting') peers.mute()
    else if (how === 'a disconnection') peers.disconnected('ann', 'closed', 0)
    else connect('ann')
    broadcast()
    expect(link.send).toHaveBeenCalledOnce()
  })

  test('are forgotten beyond 1,000 disconnected ones, unless their events still wait', () => {
    const { peers, connect } = connected()
    for (let i = 0; i <= 1000; i++) {
      connect(`${i}`)
      if (i > 0) peers.met(`${i}`)
      peers.disconnected(`${i}`, 'closed', 0)
    }
    expect([...peers.known.keys()].slice(0, 3)).toEqual(['ann', '0', '2'])
  })

  test('may send messages of a newer release, but no invalid ones', () => {
    const { peers } = connected()
    const receive = (code: DecodeError['code']) =>
      peers.message('ann', new Uint8Array(), {
        decode() {
          throw new DecodeError(code, 0, 'a message', 0)
        },
      } as never)
    receive('upgrade')
    expect(() => receive('malformed')).toThrow(DecodeError)
  })

  test('cannot reject changes if they are clients, and their local errors reach onError', () => {
    const { host, peers } = connected()
    peers.rejected({ peer: 'ann' } as never)
    peers.failed('bug')
    expect([host.rejected.mock.calls, host.onError.mock.calls]).toEqual([[], [['bug']]])
  })
})
