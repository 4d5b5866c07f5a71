// Intercepts timers by their delay. Other timers, such as those of other test files, run normally.

import { vi } from 'vitest'

/** Holds the timers whose delay matches `isOurs`, until `end` is called. */
export function heldTimers(isOurs: (ms: number) => boolean): {
  readonly count: () => number
  /** Runs the held timers. */
  readonly fire: () => void
  readonly end: () => void
} {
  const { setTimeout: set, clearTimeout: clear } = globalThis
  const held = new Map<unknown, () => void>()
  const setting = vi.spyOn(globalThis, 'setTimeout').mockImplementation(((run: () => void, ms = 0) => {
    if (!isOurs(ms)) return set(run, ms)
    const timer = { unref: () => timer }
    held.set(timer, run)
    return timer
  }) as typeof set)
  const clearing = vi.spyOn(globalThis, 'clearTimeout').mockImplementation((timer => {
    if (!held.delete(timer)) clear(timer as undefined)
  }) as typeof clear)
  return {
    count: () => held.size,
    fire() {
      const due = [...held.values()]
      held.clear()
      for (const run of due) run()
    },
    end() {
      setting.mockRestore()
      clearing.mockRestore()
    },
  }
}
