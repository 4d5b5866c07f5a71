// A clock for a client's own timers, which run only in `pass`. Its stores get real time through their path.

import type { Clock } from 'meldkit/store'
import { systemClock } from '../../../src/runtime/platform'

export function manualClock() {
  const timers = new Set<{ atMs: number; run: () => void }>()
  let nowMs = 0
  const clock: Clock = {
    ...systemClock,
    after(ms, run) {
      const timer = { atMs: nowMs + ms, run }
      timers.add(timer)
      return () => void timers.delete(timer)
    },
  }
  function pass(ms: number): void {
    nowMs += ms
    for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run()
  }
  return { clock, pass, timers }
}
