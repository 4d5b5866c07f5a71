/**
 * Watches the streams of rooms for some seconds after a write that was not read back. If a failover loses that write,
 * its owner notices in time to write it again. One call to the engine checks all these rooms.
 */

import { memoByIdentity } from '../core/base/memo'
import type { RelayEnd, RelayInspector } from '../runtime/engine-adapter'
import type { Clock } from '../runtime/platform'

/**
 * Calls `changed` once if the stream no longer has this end. Returns a function that ends the watch earlier. A room has
 * at most one watch, which bounds their number.
 */
type WatchEnd = (end: RelayEnd, changed: () => void) => () => void

interface Watch {
  readonly end: RelayEnd
  readonly changed: () => void
  dueMs: number
  /** Only answers count, so a watch outlasts an outage. */
  checksLeft: number
}

/** The pause before each check of a room. The next write checks the same, so a busy room needs none. */
const pauseMs = 1000
const checksMax = 5
/** The pause between two calls to the engine. */
const tickMs = 500
const answerMs = 5000

const watchersByClock = /* @__PURE__ */ memoByIdentity((clock: Clock) =>
  memoByIdentity((inspector: RelayInspector) => endWatcher(inspector, clock)),
)

/** Returns the watcher that the rooms on an engine share, or undefined if the engine cannot compare ends. */
export const endWatcherOf = (inspector: RelayInspector | undefined, clock: Clock): WatchEnd | undefined =>
  inspector?.compareEnds && watchersByClock(clock)(inspector)

function endWatcher(inspector: RelayInspector, clock: Clock): WatchEnd {
  const watches = new Set<Watch>()
  let isTicking = false

  async function check(due: readonly Watch[], startMs: number): Promise<void> {
    const ends = due.map(({ end }) => end)
    const compared = await inspector.compareEnds?.(ends, { deadlineMs: answerMs })
    if (compared?.kind !== 'ok') return
    for (const [at, watch] of due.entries()) {
      watch.dueMs = startMs + pauseMs
      if (!compared.value[at] && watches.delete(watch)) watch.changed()
      else if (--watch.checksLeft === 0) watches.delete(watch)
    }
  }

  async function tick(): Promise<void> {
    const nowMs = clock.monotonicMs()
    const due = [...watches].filter(({ dueMs }) => dueMs <= nowMs)
    if (due.length > 0) await check(due, nowMs)
    isTicking = false
    if (watches.size > 0) schedule()
  }

  function schedule(): void {
    if (!isTicking) clock.after(tickMs, () => void tick(), false)
    isTicking = true
  }

  return (end, changed) => {
    const watch: Watch = { end, changed, dueMs: clock.monotonicMs() + pauseMs, checksLeft: checksMax }
    watches.add(watch)
    schedule()
    return () => void watches.delete(watch)
  }
}
