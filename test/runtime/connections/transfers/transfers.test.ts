// The window, the lanes and resuming, without a node.

import fc from 'fast-check'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { concatBytes, sameBytes } from '../../../../src/codec/byte-values'
import { transfersCode } from '../../../../src/runtime/connections/framing'
import { permit } from '../../../../src/runtime/connections/gate'
import { grantOf } from '../../../../src/runtime/connections/handshake'
import { blockEnd, blockHash } from '../../../../src/runtime/connections/transfers/blocks'
import { keepMs } from '../../../../src/runtime/connections/transfers/kept-bytes'
import { resumeBytesMax } from '../../../../src/runtime/connections/transfers/resume-budget'
import { ByteWindow } from '../../../../src/runtime/connections/transfers/window'
import { slow } from '../../../support/depth'
import { type Line, linkPair, noise } from './link-pair'

beforeAll(() => transfersCode.load())

type Pair = ReturnType<typeof linkPair>

const lengths = (messages: readonly Uint8Array[]) => messages.map(({ length }) => length)

/** Downloads for a minute. Returns the time against the line's time, and the longest wait of a vote after 10 s. */
function download(given: Partial<Line>, meanwhile = (_: Pair) => {}) {
  const pair = linkPair(given)
  const { server, client, timers, line, until } = pair
  const startMs = timers.nowMs()
  const isDone = () => client.received.some(({ length }) => length > 1)
  server.send('rows', new Uint8Array(60_000 * line.down))
  timers.pass(10_000)
  meanwhile(pair)
  let waitMs = 0
  while (!isDone()) {
    const { length } = client.received
    server.send('strong', noise(1))
    const tookMs = until(() => client.received.length > length)
    waitMs = Math.max(waitMs, tookMs - line.delayMs - line.jitterMs)
  }
  expect([...server.closes, ...client.closes]).toEqual([])
  return { times: (timers.nowMs() - startMs) / 60_000, waitMs }
}

describe('the window', () => {
  test.each<Partial<Line>>([
    { down: 4, up: 4 },
    { down: 4, up: 4, delayMs: 400 },
    { down: 50 },
    { down: 50, delayMs: 600 },
    { down: 50, jitterMs: 800 },
    { down: 100, up: 1 },
  ])('fills the line %j, and a vote waits at most 600 ms and two round trips', slow, line => {
    const { times, waitMs } = download(line)
    expect(times).toBeLessThan(1.2)
    expect(waitMs).toBeLessThan(600 + 2 * (2 * (line.delayMs ?? 20) + (line.jitterMs ?? 0)))
  })

  test('mutant: without it, a vote waits for the download', () => {
    const spy = vi.spyOn(ByteWindow.prototype, 'hasRoom').mockReturnValue(true)
    onTestFinished(() => spy.mockRestore())
    expect(download({ down: 4 }).waitMs).toBeGreaterThan(40_000)
  })

  test('fills a line whose delay rises for good', () => {
    expect(download({}, ({ line }) => Object.assign(line, { delayMs: 600 })).times).toBeLessThan(1.3)
  })

  test('fills a fast downlink while a slow uplink is full', slow, () => {
    expect(download({ up: 4 }, ({ client }) => client.send('rows', noise(300_000))).times).toBeLessThan(1.3)
  })

  test('opens within a few round trips on a fast line, and starts small again after a pause', () => {
    const { server, client, until, line, timers } = linkPair({ down: Infinity, up: Infinity, delayMs: 50 })
    server.send('rows', new Uint8Array(1_000_000))
    expect(until(() => client.received.length === 1)).toBeLessThan(500)
    timers.pass(5000)
    line.down = 50
    server.send('rows', new Uint8Array(1_000_000))
    server.send('strong', noise(1))
    expect(until(() => client.received.length === 2)).toBeLessThan(500)
  })

  test('both ends notice within a minute that the line of a transfer is dead', () => {
    const { server, client, timers, cut, until } = linkPair({ down: 4 })
    server.send('rows', noise(500_000))
    timers.pass(70_000)
    cut('none')
    expect(until(() => server.closes.length + client.closes.length === 2)).toBeLessThanOrEqual(66_000)
  })
})

describe('lanes', () => {
  test('every message arrives once, in the order of its lane', slow, () => {
    const lanes = ['eventual', 'actions', 'weak']
    const step = fc.tuple(fc.nat(2), fc.integer({ min: 1, max: 3000 }), fc.nat(100), fc.nat(9))
    fc.assert(
      fc.property(fc.array(step), fc.integer({ min: 200, max: 9000 }), (steps, frameBytesMax) => {
        const { server, client, timers, until } = linkPair({ down: 10 }, { frameBytesMax, messageBytesMax: 3000 })
        const sent = steps.map(([lane, length, pauseMs, dice]) => {
          const bytes = noise(length, length).fill(lane, 0, 1)
          server.send(lanes[lane]!, bytes)
          if (dice === 0) server.link().flush()
          timers.pass(pauseMs)
          return bytes
        })
        until(() => client.received.length === sent.length)
        const byLane = (all: Uint8Array[]) => concatBytes([...all].sort((a, b) => a[0]! - b[0]!))
        expect(sameBytes(byLane(client.received), byLane(sent))).toBe(true)
        expect(server.link().outbound.waitingBytes()).toBe(0)
      }),
      { numRuns: 40 },
    )
  })

  test('calls, votes and weak values pass data, and only a vote passes a longer one of its kind', () => {
    const { server, client, until } = linkPair()
    server.send('eventual', noise(200_000))
    server.send('strong', noise(50_000))
    server.send('calls', noise(20_000))
    for (const [at, to] of ['strong', 'weak', 'calls', 'eventual'].entries()) server.send(to, noise(at + 1))
    until(() => client.received.length === 7)
    expect(lengths(client.received)).toEqual([1, 2, 20_000, 3, 50_000, 200_000, 4])
  })

  test.each([
    ['eventual', true],
    ['strong', false],
    ['calls', false],
  ])('a long %s message causes backpressure: %s', (to, isSlow) => {
    const { server, timers } = linkPair()
    server.send(to, noise(500_000))
    timers.pass(100)
    expect(server.link().outbound.isSlow).toBe(isSlow)
  })

  test('a long comparison of rows lets edits pass, and a long list of filters does not', () => {
    const orders = ['held', 'compare', 'watch'].map(kind => {
      const { server, client, until } = linkPair()
      client.send('strong rows', noise(50_000), { kind })
      client.send('eventual', noise(1))
      until(() => server.received.length === 2)
      return server.received[0]!.length
    })
    expect(orders).toEqual([1, 1, 50_000])
  })

  test('new permissions arrive after the messages before them', () => {
    const { server, client, until } = linkPair()
    server.send('eventual', noise(100_000))
    permit(server.links, 'client', grantOf({ read: [] }))
    until(() => client.link().received?.read !== true)
    expect(lengths(client.received)).toEqual([100_000])
  })

  test('both ends see a lane as busy until shortly after its transfer', () => {
    const { server, client, timers, until } = linkPair({ down: 10 })
    const busy = (lane: 'data' | 'votes') => [server, client].map(end => end.link().framing.transfers?.isBusy(lane))
    server.send('eventual', noise(100_000))
    until(() => client.received.length === 1)
    expect([...busy('data'), ...busy('votes')]).toEqual([true, true, false, false])
    timers.pass(6000)
    expect(busy('data')).toEqual([false, false])
  })

  test('a peer that acknowledges nothing is closed at the bound of its queue', () => {
    const { server, cut } = linkPair({}, { outboundBytesMax: 100_000 })
    cut('none')
    for (let i = 0; i < 20 && server.link(); i++) server.send('eventual', noise(10_000))
    expect(server.closes).toEqual([expect.stringContaining('more than 100000 bytes wait')])
  })

  test('arbitrary frames of transfers close at most their connection, and leave no memory', slow, () => {
    const kind = fc.constantFrom('piece', 'copy', 'progress', 'received', 'kept')
    const frame = fc.tuple(kind, fc.uint8Array({ maxLength: 28, max: 12, size: 'max' }))
    fc.assert(
      fc.property(fc.array(frame), frames => {
        const { server, client, timers, budget, cut, connect } = linkPair()
        client.send('rows', noise(20_000))
        timers.pass(200)
        cut()
        connect()
        for (const [kind, body] of frames) client.link().write(kind, body)
        timers.pass(1000)
        for (const end of [server, client]) end.links.close('done')
        expect(budget.bytes).toBe(0)
      }),
      { numRuns: 60 },
    )
  })
})

describe('resuming', () => {
  const value = noise(200_000)

  /** Uploads three quarters of a value. Returns the share of it that travels after the break. */
  function shareAfter(interrupt: (pair: Pair) => unknown, granted: object = { user: 'ann' }, again = value): number {
    const pair = linkPair()
    pair.access.granted = granted
    pair.cut()
    pair.connect()
    pair.client.send('rows', value)
    pair.timers.pass(3000)
    const client = (interrupt(pair) ?? pair.client) as Pair['client']
    pair.connect(client)
    client.sentBytes = 0
    client.send('rows', again)
    pair.until(() => pair.server.received.length === 1)
    expect(sameBytes(pair.server.received[0]!, again)).toBe(true)
    pair.timers.pass(keepMs)
    expect(pair.budget.bytes).toBe(0)
    return client.sentBytes / value.length
  }

  test.each(['both', 'client'] as const)('sends only the rest, if %s noticed the break', noticedBy => {
    expect(shareAfter(({ cut }) => cut(noticedBy))).toBeLessThan(0.4)
  })

  test('finds the kept bytes in a message that has changed', () => {
    const changed = concatBytes([[1, 2, 3], value.subarray(1, 70_000), noise(50, 2), value.subarray(70_020)])
    expect(shareAfter(({ cut }) => cut(), {}, changed)).toBeLessThan(0.45)
  })

  test('continues after a reload only for a signed-in user', () => {
    const reload = ({ cut, reloaded }: Pair) => {
      cut()
      return reloaded()
    }
    expect(shareAfter(reload)).toBeLessThan(0.4)
    expect(shareAfter(reload, {})).toBeGreaterThan(1)
  })

  test.each<[string, (pair: Pair) => unknown]>([
    ['for another user', ({ access }) => Object.assign(access, { granted: { user: 'eve' } })],
    ['with other permissions', ({ access }) => Object.assign(access, { granted: { user: 'ann', read: [] } })],
    ['after the expiry', ({ timers }) => timers.pass(keepMs)],
    ['after newer transfers have used up the memory', ({ budget }) => useUp(budget)],
  ])('starts over %s', (_, change) => {
    const share = shareAfter(pair => {
      pair.cut()
      change(pair)
    })
    expect(share).toBeGreaterThan(1)
  })

  function useUp(budget: Pair['budget']): void {
    const other = { drop() {} }
    budget.add(other, resumeBytesMax)
    expect(budget.bytes).toBe(resumeBytesMax)
    budget.release(other)
  }

  test('a transfer of many messages finishes over many connections, and its progress never falls', slow, () => {
    const { server, client, timers, cut, connect } = linkPair({ up: 4, down: 4 })
    const messages = Array.from({ length: 20 }, (_, i) => noise(30_000, i))
    const done: number[] = []
    for (let connection = 0; client.received.length < 20; connection++) {
      expect(connection).toBeLessThan(7)
      cut()
      connect()
      client.received.length = 0
      for (const bytes of messages) server.send('rows', concatBytes([noise(8 + connection, connection), bytes]))
      for (let second = 0; second < 30; second++) {
        timers.pass(1000)
        done.push(client.progress().download?.doneBytes ?? (connection === 0 ? 0 : Infinity))
      }
      expect(client.progress().download?.totalBytes ?? 600_000).toBeCloseTo(600_000, -5)
    }
    expect(done).toEqual([...done].sort((a, b) => a - b))
    expect([client.progress(), server.progress()]).toEqual([{}, {}])
  })

  test('a transfer finishes although each connection sends it twice', () => {
    const { server, client, timers, cut, connect } = linkPair({ up: 4, down: 4 })
    for (let connection = 0; client.received.length < 2; connection++) {
      expect(connection).toBeLessThan(7)
      cut()
      connect()
      client.received.length = 0
      for (const ms of [1000, 19_000]) {
        server.send('rows', value)
        timers.pass(ms)
      }
    }
  })

  test.each(['client', 'server'] as const)('the %s finishes a request that it repeats as each link opens', from => {
    const pair = linkPair({ up: 4, down: 4 })
    const [sender, receiver] = from === 'client' ? [pair.client, pair.server] : [pair.server, pair.client]
    const request = value.subarray(0, 60_000)
    sender.onConnected = () => sender.send('strong', request)
    sender.onConnected()
    // A connection carries less than the longest block.
    for (let connection = 0; receiver.received.length === 0; connection++) {
      expect(connection).toBeLessThan(30)
      pair.timers.pass(1000)
      pair.cut()
      pair.connect()
    }
    expect(sameBytes(receiver.received[0]!, request)).toBe(true)
    pair.cut()
    pair.timers.pass(keepMs)
    expect(pair.budget.bytes).toBe(0)
  })

  test('a request stays while its answer travels, also behind a shorter one, and goes afterwards', () => {
    const { server, client, timers, cut, connect, until, budget } = linkPair()
    for (const request of [value, noise(10_000, 2)]) {
      client.send('actions', request)
      until(() => server.received.at(-1)?.length === request.length)
      server.send('calls', noise(600_000, 3))
      timers.pass(100)
    }
    timers.pass(20_000)
    cut()
    connect()
    client.sentBytes = 0
    client.send('actions', value)
    until(() => server.received.length === 3)
    expect(client.sentBytes).toBeLessThan(2000)
    timers.pass(keepMs)
    expect(budget.bytes).toBe(0)
  })

  test('the scraps of many breaks do not lengthen the offers', () => {
    const { server, client, timers, cut, connect } = linkPair()
    const offers = Array.from({ length: 20 }, (_, connection) => {
      client.send('strong', concatBytes([noise(150, connection), value.subarray(0, 5000)]))
      timers.pass(300)
      cut()
      server.sentBytes = 0
      connect()
      return server.sentBytes
    })
    expect(offers[19]).toBeLessThan(offers[4]! + 50)
  })

  test('a link has advanced a transfer only if it has brought it further than those before', () => {
    const { client, timers, cut, connect } = linkPair()
    const advances = [value, value, noise(value.length, 2)].map(bytes => {
      const { handlers } = client.link()
      client.send('rows', bytes)
      timers.pass(1000)
      cut()
      connect()
      return handlers.hasAdvanced?.()
    })
    expect(advances).toEqual([true, true, false])
  })

  test('unused blocks expire on a line that keeps breaking', () => {
    const { client, timers, cut, connect, budget } = linkPair()
    client.send('rows', value)
    timers.pass(3000)
    for (let minute = 0; minute < 12; minute++) {
      cut()
      connect()
      timers.pass(60_000)
      if (minute === 5) expect(budget.bytes).toBeGreaterThan(100_000)
    }
    expect(budget.bytes).toBe(0)
  })

  test('progress ends if the announced messages do not come, or the next connection has nothing to send', () => {
    const { client, timers, cut, connect } = linkPair()
    for (const isCut of [false, true]) {
      client.send('outbox', noise(10_000), { bytesAfter: 90_000 })
      timers.pass(1000)
      if (isCut) cut()
      expect(client.progress()).toEqual({ upload: { doneBytes: 10_000, totalBytes: 100_000 } })
      if (isCut) connect()
      timers.pass(6000)
      expect(client.progress()).toEqual({})
    }
  })

  test('blocks and their hashes are part of the wire format', () => {
    expect(
      [blockEnd(value, 0), blockEnd(value, 5000), ...blockHash(noise(100), noise(8, 2))].join(),
    ).toMatchInlineSnapshot(`"48,7654,175,19,189,74,220,8,223,192"`)
  })
})

test.each([true, false])('messages wait in order for the code of transfers, which loads: %s', async doesLoad => {
  const { server, client, until } = linkPair()
  const isLoaded = vi.spyOn(transfersCode, 'isLoaded').mockReturnValue(false)
  vi.spyOn(transfersCode, 'load').mockImplementation(async () => {
    if (!doesLoad) throw new Error('offline')
    isLoaded.mockRestore()
  })
  onTestFinished(() => void vi.restoreAllMocks())
  for (const length of [1, 50_000, 2]) client.send('eventual', noise(length))
  await new Promise(resolve => setTimeout(resolve))
  until(() => server.received.length === 3)
  expect(lengths(server.received)).toEqual([1, 50_000, 2])
  expect([client.link().framing.transfers !== undefined, client.link().outbound.waitingBytes()]).toEqual([doesLoad, 0])
})
