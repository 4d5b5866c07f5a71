// A clock on fake timers, for testing the parts of a room server without waiting.

import type { Clock } from 'meldkit/store'
import { vi } from 'vitest'
import { fakeTimers } from './testing/support'

/** Fakes the timers until the test ends. The time starts at 0. `holding` counts those that keep the process alive. */
export function fakeClock(...more: readonly 'setImmediate'[]): Clock & { readonly holding: () => number } {
  fakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', ...more], now: 0 })
  const holding = new Set<unknown>()
  return {
    wallMs: () => Date.now(),
    monotonicMs: () => Date.now(),
    holding: () => holding.size,
    after(ms, run, isHolding) {
      const timer = setTimeout(() => {
        holding.delete(timer)
        run()
      }, ms)
      if (isHolding) holding.add(timer)
      return () => {
        holding.delete(timer)
        clearTimeout(timer)
      }
    },
  }
}

/** Follows a promise. `state` is its error once it has rejected. */
export function tracked(work: Promise<unknown>): { state: unknown } {
  const result: { state: unknown } = { state: 'pending' }
  work.then(
    () => (result.state = 'done'),
    error => (result.state = error),
  )
  return result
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
