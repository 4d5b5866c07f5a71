// Who listens to something that changes with time alone is woken in time, and nobody else is.

import { expect, test } from 'vitest'
import { timeKeeper } from '../../src/guarantees/bounded/handle'
import type { Clock } from '../../src/store/index'

function fakeClock() {
  let nowMs = 0
  const timers = new Set<{ atMs: number; run: () => void; holds: boolean }>()
  const clock: Clock = {
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    after(ms, run, holds) {
      const timer = { atMs: nowMs + ms, run, holds }
      timers.add(timer)
      return () => timers.delete(timer)
    },
  }
  return {
    clock,
    timers,
    pass(ms: number) {
      nowMs += ms
      for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run()
    },
  }
}

test('wakes at the earliest time that was asked for, once', () => {
  const { clock, timers, pass } = fakeClock()
  let woken = 0
  const time = timeKeeper(clock, () => woken++)
  time.keep()
  time.wakeIn(3_600_000)
  // What became young enough again will be too old long before that.
  time.wakeIn(10)
  time.wakeIn(20)
  expect([...timers].map(({ atMs, holds }) => [atMs, holds])).toEqual([[10, false]])
  pass(9)
  expect(woken).toBe(0)
  pass(1)
  expect(woken).toBe(1)
  pass(4_000_000)
  expect(woken).toBe(1)
})

test('has no timer while nobody listens', () => {
  const { clock, timers } = fakeClock()
  const time = timeKeeper(clock, () => expect.fail('nobody listens'))
  time.wakeIn(5)
  expect(timers.size).toBe(0)
  const [one, other] = [time.keep(), time.keep()]
  time.wakeIn(5)
  one()
  one()
  expect(timers.size).toBe(1)
  other()
  expect(timers.size).toBe(0)
})
