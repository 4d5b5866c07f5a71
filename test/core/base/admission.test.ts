import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { admit, afterRound, allowedMs, newPace, overloaded } from '../../../src/core/base/admission'

describe('the limit', () => {
  const pace = { limit: 10, recentMs: [], baseMs: 100 }

  test.each([
    ['grows to four times a fast load', { tookMs: 0, load: 10, allowedMs: 1000 }, 40],
    ['does not grow without load', { tookMs: 100, load: 1, allowedMs: 1000 }, 10],
    ['shrinks in proportion to a slow round', { tookMs: 2000, load: 10, allowedMs: 1000 }, 5],
    ['stays at least 1', { tookMs: 1e6, load: 2, allowedMs: 1000 }, 1],
    ['allows twice the base time', { tookMs: 100, load: 10, allowedMs: 10 }, 20],
    ['respects a ceiling', { tookMs: 200, load: 10, allowedMs: 10, targetMsMax: 120 }, 6],
    ['accepts a slow lone call as the new base', { tookMs: 5000, load: 1, allowedMs: 10 }, 10],
  ])('%s', (_, round, limit) => {
    expect(afterRound(pace, round).limit).toBe(limit)
  })

  test('settles where a pool is busy and its queue is short', () => {
    const whole = fc.integer({ min: 1, max: 500 })
    fc.assert(
      fc.property(whole, whole, whole, (lanes, serviceMs, first) => {
        const round = (load: number) => ({ tookMs: serviceMs * Math.max(1, load / lanes), load, allowedMs: 250 })
        let next = afterRound(newPace(first), round(1))
        for (let rounds = 0; rounds < 20; rounds++) next = afterRound(next, round(next.limit))
        expect(next.limit).toBeGreaterThanOrEqual(lanes)
        expect(round(next.limit - 2).tookMs).toBeLessThan(Math.max(250, 2 * serviceMs))
        expect(next.recentMs).toHaveLength(8)
      }),
    )
  })
})

describe('admit', () => {
  test.each([
    ['refuses a call with less than a round left', [100, 900], [900], [100]],
    ['prefers a safe call to one that is short of time', [150, 900], [900], [150]],
    ['runs a burst to its last possible call', [150, 150], [150], []],
  ])('%s', (_, left, started, refused) => {
    const calls = (list: number[]) => list.map(deadlineAtMs => ({ sinceMs: -1000, deadlineAtMs }))
    const pace = { ...newPace(1), recentMs: [100] }
    expect(admit(pace, calls(left), 1, 0)).toEqual({ started: calls(started), refused: calls(refused) })
  })

  test('with more caution, skips a call that a slow round would make late', () => {
    const pace = { ...newPace(1), recentMs: [500, 100] }
    const calls = [300, 0].map(waitedMs => ({ sinceMs: -waitedMs, deadlineAtMs: 1000 - waitedMs }))
    expect([1, 4].map(caution => admit(pace, calls, 1, 0, caution).refused.length)).toEqual([0, 1])
  })

  test('keeps the order, uses all slots, and never refuses a new call or one without a deadline', () => {
    const timing = fc.record({
      sinceMs: fc.oneof(fc.constant(0), fc.integer({ min: -1000, max: 0 })),
      deadlineAtMs: fc.oneof(fc.constant(Infinity), fc.nat(1000)),
    })
    fc.assert(
      fc.property(fc.array(fc.nat(500)), fc.array(timing), fc.nat(5), (recentMs, timings, free) => {
        const calls = timings.map((each, at) => ({ ...each, at }))
        const { started, refused } = admit({ ...newPace(1), recentMs }, calls, free, 0)
        expect(started).toEqual(calls.filter(call => !refused.includes(call)).slice(0, free))
        expect(refused.filter(call => call.sinceMs === 0 || call.deadlineAtMs === Infinity)).toEqual([])
      }),
    )
  })
})

test('a round may take a quarter of the shortest deadline, and at most a second', () => {
  const of = (...ends: number[]) => allowedMs(ends.map(deadlineAtMs => ({ sinceMs: 100, deadlineAtMs })))
  expect([of(), of(Infinity), of(2100, 500)]).toEqual([1000, 1000, 100])
})

test('the reason names the queue', () => {
  expect(overloaded('The room', 'its queue is full')).toBe('The room is overloaded: its queue is full. Retry later.')
})
