// A clock on fake timers, for testing the parts of a room server without waiting.

import type { Clock } from 'meldkit/store'
import { vi } from 'vitest'
import { fakeTimers } from './testing/support'

/** Fakes the timers until the test ends. The time starts at 0. */
export function fakeClock(): Clock {
  fakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'], now: 0 })
  return {
    wallMs: () => Date.now(),
    monotonicMs: () => Date.now(),
    after(ms, run) {
      const timer = setTimeout(run, ms)
      return () => clearTimeout(timer)
    },
  }
}

export const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms)

/** Runs timers until a promise settles, and returns it. */
export async function finish<T>(work: Promise<T>): Promise<T> {
  let isDone = false
  void Promise.allSettled([work]).then(() => (isDone = true))
  await pass()
  for (let timers = 0; !isDone; timers++) {
    if (timers > 2000) throw new Error('The promise never settles.')
    await vi.advanceTimersToNextTimerAsync()
  }
  return work
}

/** Returns a function that reports the fake milliseconds since this call. Throws if the timers are real. */
export function stopwatch(): () => number {
  const fakeMs = () => vi.getMockedSystemTime()!.getTime()
  const startMs = fakeMs()
  return () => fakeMs() - startMs
}
