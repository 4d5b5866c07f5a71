// The limits of clock correction.

import { expect, test } from 'vitest'
import { clockAt, rightClock, stampTime, timeSpan } from '../../../src/protocol/base/steady-clock'

const monthMs = 30 * 86_400_000
/** A moment at which the wall clock is `aheadMs` ahead of the monotonic one. */
const at = (aheadMs: number, monotonicMs = 100) => ({ wallMs: monotonicMs + aheadMs, monotonicMs, random: 0 })
const jumped = { fastMs: 0, jump: { aheadMs: 50, sinceMs: 100 } }

test('only a step of over 30 days is a jump', () => {
  expect(clockAt(rightClock, 50, at(50 + monthMs))).toBe(rightClock)
  expect(clockAt(rightClock, 50, at(51 + monthMs))).toEqual(jumped)
})

test('a second jump keeps the time before the first, unless it returns to it', () => {
  expect(clockAt(jumped, 9 * monthMs, at(50 + monthMs))).toEqual(rightClock)
  expect(clockAt(jumped, 9 * monthMs, at(51 + monthMs))).toEqual(jumped)
})

test('a jump is distrusted for ten seconds', () => {
  expect(clockAt(jumped, 0, at(0, 10_100))).toBe(jumped)
  expect(clockAt(jumped, 0, at(0, 10_101))).toEqual(rightClock)
})

test('a reported offset survives a step of up to a minute', () => {
  const fast = { ...rightClock, fastMs: 7 }
  expect([60_000, 60_001].map(ms => clockAt(fast, 0, at(ms)).fastMs)).toEqual([7, 0])
})

test('after a jump, the time spans both clocks, and a change takes the earlier one', () => {
  const clock = { ...jumped, fastMs: 7 }
  expect(timeSpan(clock, at(900))).toEqual({ fromMs: 143, toMs: 993 })
  expect([1000, 20.5, 3].map(wallMs => stampTime(clock, at(900), wallMs))).toEqual([143, 13, 0])
})
