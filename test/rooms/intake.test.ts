// Measuring the heap, and pausing writes. `test/system/processes/small-heap.test.ts` has both with a real heap.

import { lwwMap, quorum, register, strong } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { DecodeError } from '../../src/codec/format'
import { InvariantError } from '../../src/core/base/error'
import * as copies from '../../src/guarantees/quorum/copy'
import { appended, LogTail, logAt } from '../../src/guarantees/row-log/row-log'
import { withBlobs } from '../../src/protocol/wire/blobs'
import { decodeOnTrial, encodedIn, isWrite } from '../../src/rooms/client-writes'
import { heapGauge } from '../../src/rooms/heap'
import { serverIntake } from '../../src/rooms/intake'
import { planOf } from '../../src/store/make-plan'
import { fakeClock, pass } from './fake-time'

/** A heap of 1,000 bytes, where a full collection takes 10 ms. */
function fakeHeap(live: number, garbage = 0, young = 0) {
  const heap = { live, garbage, young, collections: 0, nowMs: 0 }
  const gauge = heapGauge({
    bytesMax: 1000,
    used: () => heap.live + heap.garbage + heap.young,
    nowMs: () => heap.nowMs,
    collect(generation) {
      heap.young = 0
      if (generation === 'young') return
      heap.garbage = 0
      heap.collections++
      heap.nowMs += 10
    },
  })
  return { heap, gauge }
}

test.each([
  [700, 50, 0, true, 0],
  [700, 50, 300, true, 0],
  [700, 200, 0, true, 1],
  [751, 0, 0, false, 1],
])('%i live bytes with %i old and %i new garbage fit: %s', (live, garbage, young, isFitting, collections) => {
  const { heap, gauge } = fakeHeap(live, garbage, young)
  expect([gauge.fits(0, 0.75), heap.collections]).toEqual([isFitting, collections])
})

test('a heap that stays full is not collected for each message, and freed data is noticed', () => {
  const { heap, gauge } = fakeHeap(800)
  for (let i = 0; i < 100; i++) gauge.fits(0, 0.75)
  expect(heap.collections).toBe(2)
  Object.assign(heap, { live: 100, garbage: 700, nowMs: 1000 })
  expect(gauge.fits(0, 0.75)).toBe(true)
})

test('a connection that has lost a write can only read until the end of the pause closes it', async () => {
  const { heap, gauge } = fakeHeap(800)
  const onError = vi.fn()
  const closeUnused = vi.fn()
  const connections = (): never => [writer, reader] as never
  const server = serverIntake({
    gauge,
    plan: { fields: [] } as never,
    clock: fakeClock(),
    onError,
    closeUnused,
    connections,
  })
  const writer = { intake: server.of({} as never), close: vi.fn() }
  const reader = { intake: server.of({} as never), close: vi.fn() }
  const repair = { to: 'outbox', body: { kind: 'repair', bytes: new Uint8Array() } }
  const follow = { to: 'outbox', body: { kind: 'follow' } }
  const read = { to: 'quorum', kind: 'read' }
  expect([follow, repair, follow, read, repair].map(writer.intake.admit)).toEqual([true, false, false, true, false])
  expect([follow, read].map(reader.intake.admit)).toEqual([true, true])
  await pass(1000)
  expect([onError, closeUnused, writer.close].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0])
  heap.live = 700
  await pass(1000)
  expect([writer, reader].map(({ close }) => close.mock.calls.length)).toEqual([1, 0])
  expect([writer, reader].map(({ intake }) => intake.admit(repair))).toEqual([false, true])
})

test.each([
  [50, true],
  [51, false],
])('%i more bytes fit beside 700 live ones: %s', (bytes, isFitting) => {
  const { heap, gauge } = fakeHeap(700, 100)
  expect([gauge.fits(bytes, 0.75), gauge.fitsEasily(bytes, 0.75)]).toEqual([isFitting, isFitting])
  heap.garbage = 20
  expect([gauge.fits(bytes, 0.75), gauge.fitsEasily(bytes, 0.75)]).toEqual([isFitting, false])
  expect(heap.collections).toBe(isFitting ? 1 : 2)
})

test('data that could never fit causes no collection', () => {
  const { heap, gauge } = fakeHeap(0, 100)
  expect([gauge.fits(751, 0.75), heap.collections, gauge.fits(750, 0.75)]).toEqual([false, 0, true])
})

test.each([
  [0, [false, false, false, false], 3],
  [100, [false, false, false, false], 4],
])('collections rest for a while only if they free little (%i bytes each)', (garbage, results, collections) => {
  const { heap, gauge } = fakeHeap(700)
  const fitsAt = (nowMs: number) => Object.assign(heap, { nowMs, garbage }) && gauge.fits(100, 0.75)
  expect([[1000, 2000, 2099, 2100].map(fitsAt), heap.collections]).toEqual([results, collections])
})

const [one, two] = [Uint8Array.of(1), Uint8Array.of(2, 2)]
const rowsAsk = (entries?: object) => ({ to: 'strong', kind: 'rows ask', write: entries && { entries } })
const accept = (number: number) => ({
  ...{ to: 'strong', kind: 'ask', name: { operation: 'ann/2' } },
  ask: { value: { rows: [{ writer: 'ann', number }], value: { a: one } } },
})
const weakNews = (content?: string) => ({ to: 'weak', news: [{ slots: [{}, { content }] }] })

test.each<[string, object, boolean, [string, Uint8Array][]?]>([
  ['changes', { to: 'causal', sync: { kind: 'changes' } }, true],
  ['a quorum read', { to: 'quorum', kind: 'read' }, false],
  ['a quorum write', { to: 'quorum', kind: 'write', key: 'a', copy: one }, true, [['copy', one]]],
  ['a repair', { to: 'quorum', kind: 'repair', key: 'a', copies: [two] }, true, [['copy', two]]],
  ['a read of rows', rowsAsk(), false],
  ['a write of rows', rowsAsk({ a: new LogTail(1, [one]), b: 5 }), true, [['patch', one]]],
  [
    'a whole log',
    rowsAsk({ a: appended(logAt(1, one), [two]) }),
    true,
    [
      ['entry', one],
      ['patch', two],
    ],
  ],
  ['a proposal that records its operation', accept(2), true, [['entry', one]]],
  ['the proposal of a strong read', accept(1), false],
  ['a weak value', weakNews('here'), true],
  ['a withdrawn weak value', weakNews(), false],
  ['a call', { to: 'actions', ask: { mode: 'run' } }, true],
  ['a question about a call', { to: 'actions', ask: { mode: 'look' } }, false],
  ['an acknowledgement', { to: 'actions' }, false],
  ['a poll', { to: 'age', kind: 'write' }, false],
])('a server knows whether %s writes, and which data it carries', (_, message, isWriting, data = []) => {
  expect(isWrite(message as never)).toBe(isWriting)
  expect(encodedIn(message as never)).toEqual(data.map(([form, bytes]) => ({ name: 'a', form, bytes })))
})

describe('encoded data', () => {
  const plan = planOf({ plain: strong(register(0)), rows: strong(lwwMap<number>()), motd: quorum(register('')) })
  const context = { plan, options: {}, state: () => ({}) } as never
  const heap = { fits: () => true, hasValidators: false }

  function decoding(error?: Error) {
    const decode = vi.fn((_: Uint8Array) => {
      if (error) throw error
    })
    const spy = vi.spyOn(copies, 'copiesOf').mockReturnValue({ decode } as never)
    onTestFinished(() => spy.mockRestore())
    return decode
  }

  const patch = withBlobs(to => {
    to.head.uint(0)
    to.blob(two)
  })

  test.each([
    ['motd', 'copy', true, 0],
    ['other', 'copy', false, 2],
    ['rows', 'entry', true, 0],
    ['rows', 'patch', true, 0],
    ['plain', 'entry', false, 0],
    ['other', 'entry', false, 0],
  ] as const)('for "%s" as a %s is decoded on trial: %s, and %i bytes stay unread', (name, form, isDecoded, unread) => {
    const decode = decoding()
    expect(decodeOnTrial(context, 'ann', [{ name, form, bytes: form === 'patch' ? patch : two }], heap)).toBe(unread)
    expect(decode.mock.calls.map(([bytes]) => [...bytes])).toEqual(isDecoded ? [[...two]] : [])
  })

  test.each([
    [new DecodeError('malformed', 0, 'a map', 1), false],
    [new InvariantError('argument', 'No'), false],
    [new DecodeError('limit', 0, 'less', 1), true],
    [new TypeError('A bug'), true],
  ])('that fails with %s is refused: %s', (error, isRefused) => {
    decoding(error)
    const trial = () => decodeOnTrial(context, 'ann', [{ name: 'rows', form: 'entry', bytes: two }], heap)
    if (isRefused) expect(trial).toThrow(error)
    else expect(trial()).toBe(2)
  })

  function serverWith(live: number, fields: readonly object[] = []) {
    const [clock, { gauge }] = [fakeClock(), fakeHeap(live)]
    const server = serverIntake({ gauge, clock, plan: { fields }, onError() {} } as never)
    return { server, clock, intake: server.of(context) }
  }
  const write = (key: string, length: number) =>
    ({ to: 'quorum', kind: 'write', key, copy: new Uint8Array(length) }) as never

  test('that the server cannot read is admitted only if its largest possible size fits', () => {
    const { intake } = serverWith(500)
    decoding()
    expect([write('other', 2), write('motd', 100)].map(message => intake.admitNow(message, 'ann'))).toEqual([
      true,
      true,
    ])
    expect(() => intake.admitNow(write('other', 100), 'ann')).toThrow(expect.objectContaining({ code: 'limit' }))
  })

  test('is skipped during a pause, whose timer ends with the server, and only small rooms open then', () => {
    const { server, intake, clock } = serverWith(800)
    expect([intake.admitNow(write('other', 100), 'ann'), clock.holding()]).toEqual([false, 0])
    expect([1, 100].map(server.hasRoomFor)).toEqual([true, false])
    server.stop()
    expect([vi.getTimerCount(), serverWith(700).server.hasRoomFor(100)]).toEqual([0, true])
  })

  test.each([
    [{}, false],
    [{ schema: {} }, true],
    [{ lens: {} }, true],
    [{ children: [['part', { schema: {}, children: [] }]] }, true],
  ])('of a type with %j may be copied by a validator: %s', (type, hasValidators) => {
    expect(serverWith(0, [{ type: { children: [], ...type } }]).server.heap.hasValidators).toBe(hasValidators)
  })
})
