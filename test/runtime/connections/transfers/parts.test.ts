// The parts of transfers on a scripted link. A message is long above 100 bytes, and the first window has 400.

import { DecodeError } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { concatBytes } from '../../../../src/codec/byte-values'
import { type FrameKind, FrameReader, isKeptPiece, isLastPiece } from '../../../../src/runtime/connections/frame'
import type { FramedLink } from '../../../../src/runtime/connections/framed-link'
import { blockEnd } from '../../../../src/runtime/connections/transfers/blocks'
import { KeptBytes, keepMs, keptBy } from '../../../../src/runtime/connections/transfers/kept-bytes'
import { estimateIn, laneOf, mayRepeat } from '../../../../src/runtime/connections/transfers/message-lanes'
import { OfferedBlocks } from '../../../../src/runtime/connections/transfers/offered-blocks'
import { ProgressBar } from '../../../../src/runtime/connections/transfers/progress'
import { BusyTime, decodeReport, encodeReport } from '../../../../src/runtime/connections/transfers/report'
import { budgetOf, overheadBytes } from '../../../../src/runtime/connections/transfers/resume-budget'
import { awaitsPeer, isResumable, progressOf, Transfers } from '../../../../src/runtime/connections/transfers/transfers'
import { ByteWindow } from '../../../../src/runtime/connections/transfers/window'
import { fakeClock } from '../../fake-clock'
import { noise } from './link-pair'

function node(messageBytesMax = 100_000) {
  const clock = fakeClock()
  clock.forward(10_000)
  const host = { clock, random: () => 7, settled: vi.fn() }
  const setup = { limits: { frameBytesMax: 400, messageBytesMax }, timers: { nowMs: clock.monotonicMs } }
  function connect(connection: object = { isIncoming: false }) {
    const frames: { kind: FrameKind; body: Uint8Array; flags: number | undefined }[] = []
    const write = (kind: FrameKind, body = noise(0), flags?: number) => frames.push({ kind, body, flags })
    const uncork = vi.fn()
    const fake = {
      setup,
      stage: 'open',
      name: 'ann',
      connection: { label: 'line', cork: () => uncork, ...connection },
      outbound: { hold() {}, isSlow: false, checkSlow: vi.fn() },
      framing: { write, checkQueue() {}, reader: new FrameReader(setup.limits) },
      stop: vi.fn(),
      ...connection,
    }
    const link = fake as unknown as FramedLink
    const transfers = new Transfers(link, host)
    return Object.assign(fake, {
      link,
      transfers,
      frames,
      uncork,
      send: (to: string, length: number, more = {}) => transfers.lanes.send(noise(length), { to, ...more }),
      answer: () => transfers.read({ kind: 'received', body: new Uint8Array(4) }),
      report: (leftBytes: number, waiting = 0) =>
        transfers.read({ kind: 'progress', body: encodeReport({ waiting, sentBytes: 0, leftBytes }) }),
      /** Takes the written frames. A report appears as its sent and left bytes. */
      written: () =>
        frames.splice(0).map(({ kind, body }) => {
          return kind === 'progress' ? `${decodeReport(body).sentBytes}+${decodeReport(body).leftBytes}` : body.length
        }),
    })
  }
  return { clock, host, connect, budget: budgetOf(clock), setup: setup as FramedLink['setup'] }
}

describe('a window of 4,000 bytes', () => {
  const startMs = 5000
  function afterTrip(bytes: number, tripMs: number, hasMore = true, window = new ByteWindow<number>(1000)) {
    window.add(bytes)
    window.endGroup(startMs, hasMore, 1)
    window.answer(startMs + tripMs, 77)
    return window
  }
  /** Sends 4,000 bytes in two groups, of which the second waits in a queue, and one more byte. */
  function afterQueue(travelMs: number, queueMs: number, window = new ByteWindow<number>(1000)) {
    for (const bytes of [1000, 3000, 1]) {
      window.add(bytes)
      window.endGroup(startMs, bytes > 1000, 1)
    }
    window.answer(startMs + travelMs, 77)
    window.answer(startMs + travelMs + queueMs, 77 + queueMs)
    return window
  }

  test.each([
    [4000, 100, true, 16_000, 4000],
    [4000, 1000, true, 8000, 2000],
    [1000, 21, true, 8000, 2000],
    [1000, 20, true, 8000, 8000],
    [200_000, 0, true, 1_024_000, 16_000],
    [100, 100, true, 4000, 1000],
    [4000, 20, false, 4000, 1000],
  ])('that delivers %i bytes in %i ms (more wait: %s) has %i, in pieces of %i', (bytes, ms, hasMore, ...expected) => {
    const window = afterTrip(bytes, ms, hasMore)
    expect([window.size, window.pieceBytes()]).toEqual(expected)
  })

  test.each([
    [1000, 74, 8000, true],
    [1125, 75, 5625, true],
    [1000, 500, 4000, true],
    [100, 500, 3200, true],
    [100, 800, 2000, false],
    [100, 9000, 500, false],
  ])('with a round trip of %i ms and a queue of %i ms has %i, and room: %s', (travelMs, queueMs, size, hasRoom) => {
    const window = afterQueue(travelMs, queueMs)
    expect([window.size, window.hasRoom()]).toEqual([size, hasRoom])
  })

  test('is full at its size', () => {
    const window = new ByteWindow(1000)
    window.add(3999)
    expect(window.hasRoom()).toBe(true)
    window.add(1)
    expect(window.hasRoom()).toBe(false)
  })

  test('stops doubling after a queue, until it was unused for two seconds', () => {
    const window = afterQueue(100, 800)
    window.answer(startMs + 900, 877)
    expect(window.hasRoom()).toBe(true)
    window.shrinkIfUnused({ nowMs: () => 99_000 })
    expect(window.size).toBeLessThan(4000)
    expect(afterTrip(4000, 1000, true, window).size).toBe(6000)
    window.add(5000)
    window.shrinkIfUnused({ nowMs: () => startMs + 2999 })
    expect(window.size).toBe(6000)
    window.shrinkIfUnused({ nowMs: () => startMs + 3000 })
    expect([window.size, window.openBytes, window.hasRoom()]).toEqual([4000, 0, true])
    expect(afterTrip(4000, 1000, true, window).size).toBe(8000)
  })

  test.each([
    [true, 16_000],
    [false, 1000],
  ])('of a fast line (with a missing answer: %s) has pieces of %i after a pause', (isWaiting, bytes) => {
    const window = afterTrip(4000, 1)
    if (isWaiting) window.endGroup(startMs, true, 1)
    window.shrinkIfUnused({ nowMs: () => 99_000 })
    expect(window.pieceBytes()).toBe(bytes)
  })
})

test.each<[object, string | undefined, boolean, object?]>([
  [{ to: 'members' }, undefined, true],
  [{ to: 'quorum' }, 'votes', true],
  [{ to: 'calls' }, 'calls', true],
  [{ to: 'calls', notice: {} }, 'data', true],
  [{ to: 'weak' }, 'weak', false],
  [{ to: 'causal', sync: { kind: 'changes' } }, 'data', false],
  [{ to: 'causal', sync: { kind: 'changes', bytesAfter: 0 } }, 'data', true, { transfer: 'causal', bytes: 0 }],
  [{ to: 'causal', sync: {}, bytesAfter: 5 }, 'data', true, { transfer: 'outbox', bytes: 5 }],
  [{ to: 'rows', bytesAfter: 5 }, 'data', true, { transfer: 'rows', bytes: 5 }],
  [{ to: 'outbox', body: { kind: 'submit', isJoined: true } }, 'data', false],
  [{ to: 'outbox', body: { kind: 'submit' } }, 'data', true],
])('the long message %j takes the lane %s, and may be repeated: %s', (given, lane, isKept, estimate) => {
  const message = given as never
  expect([laneOf(message, true), mayRepeat(message), estimateIn(message)]).toEqual([lane, isKept, estimate])
})

test('a report saturates at 32 bits, and a short one is refused', () => {
  const body = encodeReport({ waiting: 5, sentBytes: 2 ** 32, leftBytes: 2 ** 33 })
  expect(decodeReport(body)).toEqual({ waiting: 5, sentBytes: 2 ** 32 - 1, leftBytes: 2 ** 32 - 1 })
  expect(() => decodeReport(body.subarray(1))).toThrow(DecodeError)
})

test.each([
  [300, 300],
  [9000, 5000],
])('a lane that was busy for %i ms counts as busy for %i ms more', (ms, more) => {
  const busy = new BusyTime()
  busy.set(true, 100)
  busy.set(true, 200)
  expect([busy.isBusySince(99), busy.isBusySince(100)]).toEqual([false, true])
  for (const is of [false, false, true, false]) busy.set(is, 100 + ms)
  expect([busy.isBusy(99 + ms + more), busy.isBusy(100 + ms + more), busy.isBusySince(1e6)]).toEqual([
    true,
    false,
    false,
  ])
})

test('a progress bar follows one link at a time, and never falls on the next', () => {
  const [bar, a, b] = [new ProgressBar(), {} as FramedLink, {} as FramedLink]
  const update = (link: FramedLink, sentBytes: number, leftBytes: number) =>
    bar.update(link, { waiting: 0, sentBytes, leftBytes }) && Object.values(bar.value ?? {})
  expect([update(b, 0, 0), update(a, 60, 40)]).toEqual([false, [60, 100]])
  bar.leave(b)
  bar.dropIfLeft()
  expect(update(b, 1, 1)).toBe(false)
  bar.leave(a)
  expect([update(b, 10, 30), update(b, 20, 20), update(b, 30, 90)]).toEqual([
    [70, 100],
    [80, 100],
    [80, 120],
  ])
  expect([update(b, 0, 0), update(a, 1, 2)]).toEqual([[], [1, 3]])
})

describe('lanes', () => {
  test('report each piece, stop at the window, and continue with each answer', () => {
    const end = node().connect()
    end.send('rows', 450)
    expect([end.frames[0]?.flags, decodeReport(end.frames[1]!.body).waiting]).toEqual([isKeptPiece, 1])
    expect(end.written()).toEqual([100, '100+350', 100, '200+250', 100, '300+150', 100, '400+50'])
    expect([end.transfers.lanes.isFull('data'), end.transfers.lanes.isFull('weak')]).toEqual([true, false])
    end.send('calls', 100)
    end.outbound.isSlow = true
    end.answer()
    expect(end.written()).toEqual([100, 50, '0+0'])
    expect([end.transfers.lanes.isFull('data'), end.outbound.checkSlow.mock.calls.length]).toEqual([false, 1])
    for (let i = 0; i < 3; i++) end.answer()
    expect([end.transfers.isBusy('data'), end.uncork.mock.calls.length]).toEqual([true, 2])
    end.answer()
    expect(end.transfers.isBusy('data')).toBe(false)
    expect(end.answer).toThrow(DecodeError)
  })

  test('send short messages whole, with a report for each half window, until the window is full', () => {
    const end = node().connect()
    end.send('rows', 95)
    expect(end.transfers.isBusy('data')).toBe(false)
    for (const length of [95, 95, 95, 7]) end.send('rows', length)
    expect(end.written()).toEqual([95, 95, '0+0', 95, 95, '0+0'])
    expect(() => end.transfers.read({ kind: 'received', body: noise(3) })).toThrow(DecodeError)
    end.transfers.lanes.flush()
    expect(end.written()).toEqual([7, '0+0'])
    end.answer()
    expect(end.outbound.checkSlow).not.toHaveBeenCalled()
  })

  test.each([
    ['weak', [100, '0+0', 50, '0+0'], 3 | isLastPiece],
    ['strong', ['0+150', 100, '100+50', 50, '0+0'], 2 | isLastPiece | isKeptPiece],
  ])('send a long %s message as %j', (to, expected, flags) => {
    const end = node().connect()
    end.send(to, 150)
    expect([end.frames.at(-2)?.flags, end.written()]).toEqual([flags, expected])
  })

  test('count announced messages, but no weak values, and end the transfer if the rest does not come', () => {
    const { connect, clock, host, setup } = node()
    const end = connect()
    end.send('rows', 101, { bytesAfter: 499.5 })
    end.send('weak', 5)
    end.send('rows', 10)
    end.send('rows', 20, { bytesAfter: 30 })
    expect(end.written()).toEqual([100, '100+501', 1, '101+500', 5, 10, 20, '131+30'])
    for (let i = 0; i < 3; i++) end.answer()
    expect([progressOf(setup), host.settled.mock.calls.length, clock.counts()]).toMatchObject([
      { upload: { doneBytes: 131, totalBytes: 161 } },
      3,
      { waiting: 1, holding: 0 },
    ])
    clock.forward(5000)
    expect([end.written(), host.settled.mock.calls.length]).toEqual([['0+0'], 4])
    end.transfers.lanes.dropEstimates()
    end.answer()
    expect([end.written(), progressOf(setup), clock.counts().waiting]).toEqual([[], {}, 0])
  })

  test.each([
    [1200, [0, 1, 0, 1]],
    [1199, [0, 0, 0, 0]],
  ])('of a peer that holds %i bytes take the turns %j for two messages of 600', (bytesMax, expected) => {
    const end = node(bytesMax).connect()
    for (let i = 0; i < 4; i++) end.send('rows', 95)
    end.send('calls', 600)
    end.send('rows', 600)
    end.frames.length = 0
    end.transfers.lanes.flush()
    const lanes = end.frames.flatMap(({ flags }) => (flags === undefined ? [] : flags % 4))
    expect(lanes.slice(0, 4).map(lane => Number(lane !== lanes[0]))).toEqual(expected)
  })
})

describe('kept bytes', () => {
  const sizeOf = (length: number) => length + overheadBytes
  function keeping() {
    const own = node()
    const { link } = own.connect()
    return { ...own, link, kept: new KeptBytes(link, own.host), count: () => keptBy(own.setup).size }
  }

  test.each([
    [1, 0],
    [2, 1000],
  ])('of a transfer of 1,000 that took %i ms linger as %i for five seconds', (ms, bytes) => {
    const { kept, clock, budget, count } = keeping()
    kept.add(noise(1000 - overheadBytes))
    clock.forward(ms)
    for (const wait of [0, 4999]) {
      kept.finish()
      clock.forward(wait)
    }
    expect([budget.bytes, clock.counts().holding]).toEqual([bytes, 0])
    clock.forward(1)
    expect([budget.bytes, count(), kept.link]).toEqual([0, 0, undefined])
  })

  test('have only the latest complete transfer, and what follows it', () => {
    const { connect, clock, budget } = node()
    const end = connect()
    const held = [10, 20, 30].map(length => {
      end.report(1)
      clock.forward(6000)
      end.transfers.read({ kind: 'message', body: noise(length), isKept: true })
      end.transfers.read({ kind: 'message', body: noise(1) })
      const before = budget.bytes
      end.report(0)
      return [before, budget.bytes]
    })
    expect(held).toEqual([
      [sizeOf(10), sizeOf(10)],
      [sizeOf(10) + sizeOf(20), sizeOf(20)],
      [sizeOf(20) + sizeOf(30), sizeOf(30)],
    ])
    end.transfers.end()
    clock.forward(keepMs - 1)
    expect([budget.bytes, clock.counts().holding]).toEqual([sizeOf(30), 0])
    clock.forward(1)
    expect(budget.bytes).toBe(0)
  })

  test('are dropped for newer ones of the peer, or if its permissions have changed', () => {
    const { kept, link, host, budget, count, clock } = keeping()
    kept.add(noise(10))
    const newer = new KeptBytes(link, host)
    expect([budget.bytes, count()]).toEqual([0, 1])
    Object.assign(link, { given: { read: [] } })
    newer.suspend()
    expect([count(), clock.counts().waiting]).toEqual([0, 0])
  })

  test('are offered in frames with pings between them, and each block can be taken once', () => {
    const { kept, link, connect, budget, clock, count } = keeping()
    for (let i = 0; i < 26; i++) kept.add(noise(10, i))
    link.framing.reader.addPiece(0, noise(5))
    kept.suspend()
    clock.forward(1000)
    const next = connect()
    kept.offerTo(next.link)
    expect([next.written(), budget.bytes]).toEqual([[116, 116, 0, 20, 0], 26 * sizeOf(10) + sizeOf(5)])
    const taken = (...numbers: number[]) => kept.take(new Uint8Array(Uint32Array.from(numbers).buffer).reverse())
    expect([taken(0, 26), taken(0)]).toEqual([concatBytes([noise(5), noise(10, 0)]), undefined])
    kept.add(noise(10))
    kept.finish()
    clock.forward(keepMs - 1)
    expect([budget.bytes, count(), clock.counts().holding]).toEqual([25 * sizeOf(10), 1, 0])
    clock.forward(1)
    expect([budget.bytes, taken(1)]).toEqual([0, undefined])
  })

  test('are offered on each link until ten minutes after their first offer', () => {
    const { kept, connect, clock, budget } = keeping()
    const offers = [0, keepMs - 1, 1].map(ms => {
      clock.forward(ms)
      kept.add(noise(10, ms))
      kept.suspend()
      const next = connect()
      kept.offerTo(next.link)
      return [...next.written(), budget.bytes / sizeOf(10)]
    })
    expect(offers).toEqual([
      [20, 1],
      [28, 2],
      [28, 2],
    ])
  })

  test('that are equal replace as many messages as were kept', () => {
    const { kept, connect, budget } = keeping()
    const [bytes, next, offered] = [noise(10), connect(), new OfferedBlocks(budget)]
    for (let i = 0; i < 15; i++) kept.add(i % 2 === 0 ? bytes : noise(10, 2))
    kept.offerTo(next.link)
    for (const { kind, body } of next.frames) if (kind === 'kept') offered.add(body)
    const pieces = Array.from({ length: 9 }, () => offered.takePiece({ bytes, offset: 0, newUpTo: 0 }, 99))
    expect(pieces.map(piece => (piece.kind === 'copy' ? kept.take(piece.bytes) : 'sent'))).toEqual([
      ...Array(8).fill(bytes),
      'sent',
    ])
  })

  test('replace the blocks of a message at its sender, also if the offer comes late', () => {
    const { kept, connect, budget } = keeping()
    const [bytes, next, offered] = [noise(190), connect(), new OfferedBlocks(budget)]
    kept.add(bytes)
    kept.offerTo(next.link)
    const cursor = { bytes, offset: 0, newUpTo: 0 }
    const parts = [offered.takePiece(cursor, 8).bytes]
    const { body } = next.frames[0]!
    const before = budget.bytes
    offered.add(body)
    expect(budget.bytes - before).toBe(((body.length - 12) / 8) * overheadBytes)
    parts.push(offered.takePiece(cursor, 999).bytes)
    expect(cursor.offset).toBe(blockEnd(bytes, 0))
    while (cursor.offset < bytes.length) {
      const piece = offered.takePiece(cursor, 8)
      expect([piece.kind, piece.bytes.length]).toEqual(['copy', 4])
      parts.push(kept.take(piece.bytes)!)
    }
    expect(concatBytes(parts)).toEqual(bytes)
    offered.drop()
    expect(offered.takePiece({ bytes, offset: 0, newUpTo: 0 }, 999)).toEqual({ kind: 'piece', bytes })
    for (const length of [12, 21]) expect(() => offered.add(noise(length))).toThrow(DecodeError)
  })
})

describe('transfers', () => {
  test.each(['five minutes', 'the end of the link'])('forget an offer after %s', how => {
    const { connect, clock, budget } = node()
    const { transfers } = connect()
    for (let i = 0; i < 2; i++) transfers.read({ kind: 'kept', body: noise(20) })
    clock.forward(299_999)
    expect([budget.bytes, clock.counts().holding]).toEqual([2 * overheadBytes, 0])
    if (how === 'five minutes') clock.forward(1)
    else transfers.end()
    expect([budget.bytes, clock.counts().waiting]).toEqual([0, 0])
  })

  test('close the link if the peer names a block that is not kept', () => {
    const end = node().connect()
    expect(end.transfers.read({ kind: 'copy', body: new Uint8Array(5) })).toBeUndefined()
    expect(end.stop).toHaveBeenCalledOnce()
  })

  test.each([
    [1999, false],
    [2000, true],
  ])('that break after %i ms wait for their peer: %s', (ms, waits) => {
    const { connect, clock, setup } = node()
    const end = connect()
    end.report(5, 1 << 1)
    expect([end.transfers.isBusy('calls'), end.transfers.isBusy('data')]).toEqual([true, false])
    clock.forward(ms)
    end.transfers.end()
    const endMs = clock.monotonicMs() + keepMs
    expect([awaitsPeer(setup, endMs - 1), awaitsPeer(setup, endMs)]).toEqual([waits, false])
  })

  test.each([
    [{ isIncoming: false }, true, true],
    [{}, true, false],
    [{ isIncoming: true }, false, false],
    [{ label: 'broadcast-channel a' }, false, false],
  ])('over %j show a download: %s, and after a break: %s', (connection, isShown, stays) => {
    const { connect, host, setup } = node()
    const end = connect(connection)
    expect(isResumable(end.link)).toBe(false)
    end.report(5)
    expect(['download' in progressOf(setup), host.settled.mock.calls.length]).toEqual([isShown, Number(isShown)])
    end.transfers.end()
    expect(['download' in progressOf(setup), isResumable(end.link)]).toEqual([stays, true])
  })

  test('keep the progress of an earlier link while data arrives on the next, and leave no timer', () => {
    const { connect, clock, setup } = node()
    const [first, next] = [connect(), connect()]
    first.report(5)
    first.transfers.end()
    next.transfers.resume()
    next.report(0, 1)
    clock.forward(10_000)
    expect(progressOf(setup)).toHaveProperty('download')
    next.report(0)
    clock.forward(5000)
    expect(progressOf(setup)).toEqual({})
    next.transfers.resume()
    next.transfers.end()
    expect(clock.counts().waiting).toBe(0)
  })
})
