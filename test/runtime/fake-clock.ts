// A clock that tests of single classes advance synchronously.

import type { Clock } from '../../src/runtime/platform'

interface FakeClock extends Clock {
  readonly forward: (ms: number) => void
  /** How many timers were set in all, how many wait, and how many of those hold the process. */
  readonly counts: () => { readonly set: number; readonly waiting: number; readonly holding: number }
}

export function fakeClock(): FakeClock {
  let nowMs = 0
  let set = 0
  let timers: { readonly dueMs: number; readonly run: () => void; readonly holds: boolean }[] = []
  return {
    wallMs: () => 1_000_000 + nowMs,
    monotonicMs: () => nowMs,
    after(ms, run, holds) {
      set++
      const timer = { dueMs: nowMs + ms, run, holds }
      timers.push(timer)
      return () => {
        timers = timers.filter(other => other !== timer)
      }
    },
    forward(ms) {
      const endMs = nowMs + ms
      for (;;) {
        const next = timers.filter(({ dueMs }) => dueMs <= endMs).sort((a, b) => a.dueMs - b.dueMs)[0]
        if (next === undefined) break
        timers = timers.filter(other => other !== next)
        nowMs = next.dueMs
        next.run()
      }
      nowMs = endMs
    },
    counts: () => ({ set, waiting: timers.length, holding: timers.filter(({ holds }) => holds).length }),
  }
}
