// Timers that a test looks for, by how long they run. All others of the process, which other files may have left, are
// not touched.

import { vi } from 'vitest'

/** Holds back the timers that run as long as `isOurs` says, until `end`. */
export function heldTimers(isOurs: (ms: number) => boolean): {
  readonly count: () => number
  /** Lets them run out. */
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
