// The frames that one link sends and accepts, against a scripted peer.

import { DecodeError } from 'meldkit'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { byteWriter } from '../../../src/codec/byte-writer'
import { encodeUtf8 } from '../../../src/codec/utf8'
import { encodeOwner, guest, type Owner } from '../../../src/runtime/access/owner'
import { FrameReader, FrameWriter, frameOf } from '../../../src/runtime/connections/frame'
import { transfersCode } from '../../../src/runtime/connections/framing'
import {
  decodeHello,
  encodeGrant,
  encodeHello,
  everything,
  type Grant,
  grantOf,
  helloBytesMax,
} from '../../../src/runtime/connections/handshake'
import type { LinkSetup } from '../../../src/runtime/connections/link'
import { sendDatagram } from '../../../src/runtime/connections/link-datagrams'
import { internalError, linkLimits } from '../../../src/runtime/connections/link-options'
import { NodeLinks } from '../../../src/runtime/connections/links'
import { whyTooOld } from '../../../src/runtime/connections/old-clients'
import { nodeLinks } from '../../../src/runtime/connections/standalone-links'
import { encodeReport } from '../../../src/runtime/connections/transfers/report'
import { afterTurn } from '../../../src/runtime/platform'
import { fakeClock } from '../fake-clock'
import { microtasks } from '../microtasks'
import { hello, testTimers } from './wires'

beforeAll(() => transfersCode.load())

const [toServer, toClient, toTab] = [{ isIncoming: false }, { isIncoming: true }, {}]
const ann: Owner = { source: 'option', id: 'ann' }
const limited = (limits: object) => ({ limits: { ...linkLimits, ...limits } })

function node(more: Partial<LinkSetup> = {}) {
  const timers = testTimers()
  const peerEvents = { connected: vi.fn(), disconnected: vi.fn(), message: vi.fn(), permitted: vi.fn() }
  const events = { ...peerEvents, ended: vi.fn(), refused: vi.fn(), failed: vi.fn(), broke: vi.fn(), pressed: vi.fn() }
  const links = new NodeLinks({ ...nodeLinks({ self: hello('me', { life: 5 }), events, timers }).setup, ...more })
  function connect(given: object = toClient) {
    const [reader, writer] = [new FrameReader(linkLimits), new FrameWriter(1e6)]
    const [frames, close] = [[] as NonNullable<ReturnType<FrameReader['take']>>[], vi.fn()]
    const write = (frame: Uint8Array) => frames.push(reader.take(frame)!)
    const handlers = links.connected({ label: 'line', info: {}, bufferedBytes: () => 0, send: write, close, ...given })
    const send = (...args: Parameters<FrameWriter['frames']>) => handlers.frame(writer.frames(...args)[0]!)
    const end = {
      frames,
      handlers,
      close,
      send,
      link: [...links.all].at(-1)!,
      code: () => close.mock.calls[0]?.[1],
      kinds: () => frames.splice(0).map(({ kind }) => kind),
      hello(name = 'bob') {
        send('hello', encodeHello(hello(name)))
        return end
      },
      welcome({ level = 6, grant, room }: { level?: number; grant?: Grant | undefined; room?: string } = {}) {
        const body = byteWriter()
        body.value((grant ?? null) as never)
        body.uint(level)
        if (room) body.value(room)
        send('welcome', body.copy())
        return end
      },
    }
    return end
  }
  const join = (given?: object, name?: string) => connect(given).hello(name).welcome()
  return { timers, events, links, connect, join }
}

describe('a handshake', () => {
  test.each([
    [toServer, 'board'],
    [toClient, undefined],
    [toTab, undefined],
  ])('over %j names the store of the connection, and the room %s', (connection, room) => {
    const end = node({ own: { room: 'board', adopt() {} } }).connect({ ...connection, storeName: 'other' })
    end.send('hello', encodeHello(hello('bob', { store: 'other' })))
    const sent = decodeHello(end.frames[0]!.body, 1)
    expect([sent.store, sent.room, end.kinds()]).toEqual(['other', room, ['hello', 'welcome']])
    expect([end.handlers.isAccepted?.(), end.link.send(Uint8Array.of(1))]).toEqual([true, false])
  })

  test.each([
    ['arrive', ['hello', 'welcome'], undefined],
    ['fail', [], 'ended'],
    ['come after the end', [], undefined],
  ])('waits for credentials that %s', async (how, kinds, code) => {
    const credentials = () => (how === 'fail' ? Promise.reject(new Error('offline')) : Promise.resolve('token'))
    const end = node({ credentials }).connect(toServer).hello()
    expect([end.kinds(), end.handlers.isAccepted?.()]).toEqual([[], false])
    if (how === 'come after the end') end.handlers.closed('gone')
    await microtasks()
    expect([end.kinds(), end.code(), end.link.isAccepted()]).toEqual([kinds, code, how === 'arrive'])
  })

  test.each([
    [0, toServer, [0, undefined], false],
    [1, toServer, [1, undefined], false],
    [2, toServer, [2, 'once'], false],
    [3, toTab, [3, 'kept'], true],
  ])('at level %i over %j chooses the codec %j', (level, connection, expected, hasOutbox) => {
    const codec = vi.fn()
    const { connect, links } = node({ codec })
    connect(connection).hello().welcome({ level })
    expect([codec.mock.calls, links.peerOf('bob').hasOutbox]).toEqual([[[0], expected], hasOutbox])
  })

  test('corks the connection for each of its two steps, until the next turn', async () => {
    const uncork = vi.fn()
    node().join({ ...toClient, cork: () => uncork })
    await microtasks()
    expect(uncork).not.toHaveBeenCalled()
    await new Promise<void>(afterTurn)
    expect(uncork).toHaveBeenCalledTimes(2)
  })

  test.each([
    [toClient, 'ended'],
    [toTab, undefined],
    [toServer, undefined],
  ])('over %j answers early data with the code %s, and cannot open once it is closed', (connection, code) => {
    const end = node({ gate: { admit() {}, sync() {} } })
      .connect(connection)
      .hello()
    end.send('message', new Uint8Array(1000))
    expect(end.code()).toBe(code)
    end.handlers.closed('gone')
    end.link.accept(everything)
    expect([end.link.given, end.link.stage]).toEqual([undefined, 'closed'])
  })

  test('gets no ping, and an open link outlives its deadline', () => {
    const { connect, join, timers } = node(limited({ keepAliveMs: 4000 }))
    const [slow, open] = [connect(toServer).hello('cy'), join(toServer)]
    timers.pass(10_000)
    expect([slow.kinds().at(-1), slow.code(), open.kinds().at(-1), open.code()]).toEqual([
      'welcome',
      'ended',
      'ping',
      undefined,
    ])
  })

  test.each(['owner', 'rules'] as const)('refuses a %s frame that is valid afterwards', kind => {
    const { connect, join } = node()
    const ends = [connect().hello('cy'), join()]
    for (const end of ends) end.send(kind, encodeOwner(ann))
    expect([ends.map(end => end.code()), ends[1]?.link.hasRules]).toEqual([['refused', undefined], kind === 'rules'])
  })

  test.each([
    [toClient, 'refused'],
    [toServer, undefined],
  ])('over %j answers long permissions with the code %s', (connection, code) => {
    const end = node().join(connection)
    end.link.given = grantOf({})
    end.send('permissions', encodeGrant(grantOf({ user: 'x'.repeat(helloBytesMax) })))
    expect(end.code()).toBe(code)
  })

  test.each([
    [{ read: [] }, false, 1, true],
    [{ history: false }, false, 1, true],
    [{ read: [] }, true, 1, false],
    [{ read: true }, false, 1, false],
    [{}, true, 2, false],
  ])('with %j (knows permissions: %s, level %i) needs an upgrade: %s', (given, knowsPermissions, level, isOld) => {
    const setup = { own: { room: level === 2 ? 'board~~1' : 'board' } }
    expect(whyTooOld({ given, knowsPermissions, level, setup } as never) !== undefined).toBe(isOld)
  })
})

describe('rooms', () => {
  test.each([
    [toServer, 'final'],
    [toClient, 'final'],
    [toTab, 'refused'],
  ])('that differ close a link over %j with the code %s', (connection, code) => {
    const { connect, events } = node({ own: { room: 'one', adopt() {} } })
    const end = connect(connection).hello().welcome({ room: 'two' })
    expect([end.code(), events.connected.mock.calls]).toEqual([code, []])
    expect(events.ended.mock.calls).toMatchObject([[{}, { isFault: true }]])
  })

  test('are adopted from a peer, and sent once to each open link whose release knows them', () => {
    const own = { room: undefined, adopt: vi.fn() }
    own.adopt.mockImplementation(room => Object.assign(own, { room }))
    const { connect, join } = node({ own })
    const others = [1, 2].map(level => connect(toTab).hello(`level ${level}`).welcome({ level }))
    const [opening, source] = [connect(toTab).hello('cy'), join(toServer)]
    const all = [...others, opening, source]
    for (const end of all) end.kinds()
    source.send('room', encodeUtf8('board'))
    for (const end of others) end.link.compareRooms()
    expect([all.map(end => end.kinds()), own.adopt.mock.calls]).toEqual([[[], ['room'], [], []], [['board', false]]])
    expect([opening.welcome().kinds(), join(toTab, 'di').kinds()]).toEqual([['room'], ['hello', 'welcome']])
    source.send('room', encodeUtf8('board'))
    expect(source.code()).toBe('refused')
  })

  test.each([
    [256, undefined],
    [257, 'refused'],
  ])('with a name of %i characters give the code %s', (length, code) => {
    const end = node().join()
    end.send('room', encodeUtf8('a'.repeat(length)))
    expect(end.code()).toBe(code)
  })
})

describe('owners', () => {
  function owned(owner: Owner, isWelcome = true) {
    const meet = () => vi.fn((..._: unknown[]) => isWelcome)
    const ownership = { owner, meetServer: meet(), meetNeighbor: meet(), userId: () => '', assertOwn() {} }
    return { ownership, ...node({ ownership }) }
  }

  test.each<[Owner['source'], object, number, Grant | undefined, boolean]>([
    ['option', toServer, 4, everything, true],
    ['option', toServer, 3, everything, false],
    ['server', toServer, 4, undefined, false],
    ['server', toTab, 4, undefined, true],
    ['server', toTab, 4, everything, false],
    ['guest', toTab, 4, undefined, false],
  ])('from the %s over %j at level %i with %j are sent once: %s', (source, connection, level, grant, isSent) => {
    const end = owned({ source }).connect(connection).hello().welcome({ level, grant })
    end.link.compareOwners()
    expect(end.kinds().slice(2)).toEqual(isSent ? ['owner'] : [])
  })

  test('are sent to a tab again after a sign-out', () => {
    const { join, ownership } = owned(ann)
    const end = join(toTab)
    ownership.owner = guest
    end.link.compareOwners()
    expect(end.kinds().slice(2)).toEqual(['owner', 'owner'])
  })

  test.each([
    [true, ['welcome', 'owner'], undefined],
    [false, [], 'refused'],
  ])('welcome a server only after it has named their user: %s', (isSame, kinds, code) => {
    const { connect, ownership } = owned(ann, isSame)
    const end = connect(toServer).hello()
    expect(end.kinds()).toEqual(['hello'])
    expect([end.welcome({ grant: everything }).kinds(), end.code()]).toEqual([kinds, code])
    end.send('permissions', encodeGrant(everything))
    expect(ownership.meetServer.mock.calls.map(([, isLater]) => isLater)).toEqual(isSame ? [false, true] : [false])
  })

  test('of other tabs are refused, also by the name of an earlier release, but not those of clients', () => {
    const { connect, join, ownership, events } = owned(ann, false)
    const ends = [connect(toTab).hello('cy:phone~1').welcome({ level: 3 }), join(toTab)]
    ends.push(connect().hello('di').welcome({ grant: everything }))
    for (const end of ends) end.send('owner', encodeOwner({ source: 'server', id: 'bob' }))
    expect(ends.map(end => end.code())).toEqual(['refused', 'refused', undefined])
    expect(ownership.meetNeighbor.mock.calls).toMatchObject([
      [{ replica: 'cy:phone' }, 'line'],
      [{ id: 'bob' }, 'line'],
    ])
    expect(events.ended.mock.calls.map(([, end]) => end.isFault)).toEqual([true, true])
  })
})

describe('several links', () => {
  test('to one peer report permissions and backpressure only for the newest, and the fifth closes the oldest', () => {
    const { join, events, links } = node()
    const ends = [join(toServer), join(), join(), join()]
    expect([links.peerOf('bob'), ends[0]?.code()]).toMatchObject([{ role: 'client', isDialed: true }, undefined])
    for (const end of ends) {
      end.send('permissions', encodeGrant(everything))
      end.link.outbound.setSlow(true)
    }
    expect([events.permitted.mock.calls.length, events.pressed.mock.calls]).toEqual([1, [['bob', true]]])
    join()
    expect(ends.map(end => end.code())).toEqual(['ended', undefined, undefined, undefined])
  })

  test('are refused before a hello is sent if too many are open or waiting', () => {
    const { connect, join, events } = node(limited({ connectionsMax: 1, handshakesMax: 1, turnBytesMax: 1000 }))
    join(toServer)
    const waiting = connect()
    waiting.handlers.frame(frameOf('hello', 0, encodeHello(hello('cy'))))
    const dialed = connect(toServer)
    expect([waiting.code(), waiting.kinds(), dialed.code(), dialed.kinds()]).toEqual(['refused', [], 'refused', []])
    expect(events.refused.mock.calls.map(([label]) => label)).toEqual(['line', 'line'])
  })

  test('report an internal error of either end, the faults of peers, and the time of the last frame', () => {
    const { join, events, timers } = node()
    const [a, b, c] = [join(toClient, 'a'), join(toClient, 'b'), join(toClient, 'c')]
    const error = new Error('bug')
    timers.pass(7)
    a.send('pong')
    timers.pass(7)
    a.handlers.closed(internalError)
    b.link.fail(error)
    c.handlers.closed('bye')
    expect(events.broke.mock.calls.map(([{ name }, cause]) => [name, cause])).toEqual([
      ['a', undefined],
      ['b', error],
    ])
    expect(events.refused.mock.calls).toEqual([['b', internalError]])
    expect(events.disconnected.mock.calls.map(call => call[2])).toEqual([7, 0, 0])
  })

  test('process a frame that arrives during another one afterwards', () => {
    const { join, events } = node()
    const [a, b, order] = [join(toClient, 'a'), join(toClient, 'b'), [] as number[]]
    events.message.mockImplementation((_, [number]) => {
      if (number < 3) (number === 1 ? b : a).send('message', Uint8Array.of(number + 1))
      order.push(number)
    })
    for (let i = 0; i < 2; i++) a.send('message', Uint8Array.of(1))
    expect(order).toEqual([1, 2, 3, 1, 2, 3])
  })

  test('share each turn equally, and get a new budget once half is used', () => {
    // Each message counts as 100 bytes.
    const { join, events, timers } = node(limited({ turnBytesMax: 400 }))
    const ends = ['a', 'b'].map(name => {
      const end = join(toClient, name)
      end.send('pong', new Uint8Array(200))
      timers.turn()
      return end
    })
    const handled = () => events.message.mock.calls.splice(0).map(([name]) => name)
    for (const end of ends) for (let i = 0; i < 7; i++) end.send('message', new Uint8Array(31))
    expect([handled().join(''), ends.map(end => end.link.inputBytes())]).toEqual(['aaaa', [300, 700]])
    for (const expected of ['aabb', 'abbb', 'bb']) {
      timers.turn()
      expect(handled().join('')).toBe(expected)
    }
  })
})

describe('pacing', () => {
  const host = () => ({ clock: fakeClock(), random: () => 1, settled: vi.fn() })
  const report = (leftBytes: number) => encodeReport({ waiting: 0, sentBytes: 0, leftBytes })
  function delayCode() {
    const isLoaded = vi.spyOn(transfersCode, 'isLoaded').mockReturnValue(false)
    const load = vi.spyOn(transfersCode, 'load').mockImplementation(async () => {
      await undefined
      isLoaded.mockRestore()
    })
    onTestFinished(() => void [isLoaded, load].map(spy => spy.mockRestore()))
  }

  test.each([
    [4096, 6, 'message'],
    [4097, 5, 'message'],
    [4097, 6, 'progress'],
  ])('of %i bytes at level %i ends with a %s frame', (length, level, kind) => {
    const end = node({ host: host() }).connect().hello().welcome({ level })
    end.link.send(new Uint8Array(length))
    expect(end.frames.at(-1)?.kind).toBe(kind)
  })

  test('works without its code, and tries to load that again when a later message needs it', async () => {
    delayCode()
    const load = vi.mocked(transfersCode.load).mockRejectedValueOnce(new Error()).mockRejectedValueOnce(new Error())
    const { join, timers } = node({ host: host() })
    const end = join()
    const results: string[] = []
    for (const ms of [0, 499, 1, 999, 1, 0]) {
      timers.pass(ms)
      end.link.send(new Uint8Array(5000))
      await microtasks()
      results.push(`${load.mock.calls.length} ${end.frames.at(-1)?.kind}`)
    }
    expect(results).toEqual(['1 message', '1 message', '2 message', '2 message', '3 message', '3 progress'])
  })

  test('lets only heartbeats pass messages that wait, which count towards the limit and leave on closing', () => {
    delayCode()
    const { join, links } = node({ host: host(), ...limited({ outboundBytesMax: 5000 }) })
    const [end, full] = [join(), join(toClient, 'cy')]
    end.kinds()
    end.link.send(new Uint8Array(5000))
    for (const kind of ['ping', 'pong', 'rules'] as const) end.link.write(kind)
    for (const length of [5000, 5000, 1]) {
      expect(full.code()).toBeUndefined()
      full.link.send(new Uint8Array(length))
    }
    end.link.send(Uint8Array.of(1))
    expect(full.code()).toBe('ended')
    links.close('bye')
    end.link.write('ping')
    expect(end.kinds()).toEqual(['ping', 'pong', 'message', 'rules', 'message'])
  })

  test('resumes an interrupted download on the next link, and frees its bytes when the node closes', () => {
    const own = host()
    const { join, links } = node({ host: own })
    for (const kinds of [[], ['kept', 'progress']]) {
      const end = join(toServer)
      expect(end.kinds().slice(2)).toEqual(kinds)
      end.send('progress', report(9))
      end.send('piece', Uint8Array.of(1), 0)
      expect(end.link.inputBytes()).toBe(1)
      end.handlers.closed('cut')
    }
    links.close('bye')
    expect(own.clock.counts().waiting).toBe(0)
  })

  test('answers each report at once, and applies only the newest after its code has loaded', async () => {
    const [own, uncork] = [host(), vi.fn()]
    const { join, timers, links } = node({ host: own })
    const end = join(toServer)
    Object.assign(end.link.connection, { cork: () => uncork })
    timers.pass(258)
    end.send('progress', report(0))
    expect([end.frames.at(-1)?.body, end.link.framing.transfers]).toEqual([Uint8Array.of(0, 0, 1, 2), undefined])
    delayCode()
    for (const bytes of [9, 5]) end.send('progress', report(bytes))
    await microtasks()
    expect(transfersCode.get().progressOf(links.setup)).toEqual({ download: { doneBytes: 0, totalBytes: 5 } })
    expect([end.kinds().slice(2), uncork.mock.calls.length]).toEqual([Array(3).fill('received'), 3])
  })
})

describe('datagrams', () => {
  /** The length of the head, and the version and number of weak messages. */
  const weak = Uint8Array.of(1, 1 * 32 + 19)
  /** The instances are 5 and 1. */
  const frame = frameOf('message', 5 ^ 1, weak)

  test('are processed only if they are intact weak messages of an open link, and at most 128 in a turn', () => {
    const { connect, events, timers } = node()
    const sent = vi.fn()
    const end = connect({ ...toClient, sendDatagram: sent }).hello()
    end.handlers.datagram?.(frame)
    end.welcome()
    for (const bad of [frameOf('message', 3, weak), frameOf('message', 4, Uint8Array.of(0))])
      end.handlers.datagram?.(bad)
    expect([events.message.mock.calls, end.code()]).toEqual([[], undefined])
    for (const count of [127, 128]) {
      for (let i = 0; i < 130; i++) end.handlers.datagram?.(frame)
      expect(events.message.mock.calls.splice(0)).toHaveLength(count)
      timers.turn()
    }
    sendDatagram(end.link, weak)
    expect(sent.mock.calls).toEqual([[frame]])
  })

  test.each([
    [new DecodeError('malformed', 0, 'a message', 1), undefined],
    [new Error('bug'), 'ended'],
  ])('that cause %s close the link with the code %s', (error, code) => {
    const { join, events } = node()
    const end = join({ ...toClient, sendDatagram() {} })
    events.message.mockImplementation(() => {
      throw error
    })
    end.handlers.datagram?.(frame)
    expect(end.code()).toBe(code)
  })

  test('that start or stop working change the status of an open link', () => {
    const settled = vi.fn()
    const end = node({ host: { clock: fakeClock(), random: () => 1, settled } }).connect({ sendDatagram() {} })
    end.handlers.setDatagrams?.(true)
    expect([end.link.framing.hasDatagrams, settled.mock.calls.length]).toEqual([true, 0])
    end.hello().welcome().handlers.setDatagrams?.(false)
    expect([end.link.framing.hasDatagrams, settled.mock.calls.length]).toEqual([false, 1])
  })
})
