// Measuring the heap, and pausing writes. `test/system/processes/small-heap.test.ts` has both with a real heap.

import { expect, test, vi } from 'vitest'
import { heapGauge, oldSpaceBytes } from '../../src/rooms/heap'
import { serverIntake } from '../../src/rooms/intake'
import { fakeClock, pass } from './fake-time'

const mebibyte = 2 ** 20

test.each([
  ['--max-old-space-size=128', 176, 128],
  ['--max-old-space-size=128', 320, 128],
  ['--max-old-space-size=64 --max_old_space_size=128', 320, 128],
  ['--max-old-space-size-percentage=25 --max-old-space-size=128', 448, 256],
  ['--max-semi-space-size=100', 4480, 4096],
  ['', 4288, 4096],
  ['', 560, 504],
])('with "%s" and a heap limit of %i MB, the old space counts as %i MB', (flags, limit, expected) => {
  expect(oldSpaceBytes({ flags, limitBytes: limit * mebibyte, machineBytes: 1024 * mebibyte })).toBe(
    expected * mebibyte,
  )
})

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
