/**
 * Decides when to publish to a stream: a single change immediately, and the changes that follow it in batches.
 *
 * The store whose message makes a snapshot due writes it. All stores read the same order, so they need no coordination.
 * If that store fails, the snapshot is due again after a quarter of the interval. Of two snapshots, the engine keeps
 * the later.
 */
import type { Clock } from '../../store/platform'

const nowMs = 5
/** Each message has a fixed cost, so a message with more changes than this stretches the next wait, up to tenfold. */
const manyChanges = 100
const stretchMax = 10
/** The minimum wait for changes that another store should publish. With jitter, usually only one store steps in. */
const laterMs = 1000

/** The timer for the next message. */
export interface Gathering {
  /** Schedules a message. */
  readonly begin: (when: 'now' | 'later') => void
  /** Records that a message with this many changes is being sent. */
  readonly sent: (changes: number) => void
  /** Cancels the scheduled message. */
  readonly end: () => void
}

/** Calls `due` when it is time for a message, perhaps within `begin`. */
export function gatheringOf(
  clock: Clock,
  random: () => number,
  { gatherMs = nowMs }: RelayOptions,
  due: () => void,
): Gathering {
  let timer: { readonly dueMs: number; readonly cancel: () => void } | undefined
  let nextMs = 0

  function end(): void {
    timer?.cancel()
    timer = undefined
  }

  return {
    begin(when) {
      const now = clock.monotonicMs()
      const dueMs = when === 'now' ? Math.max(nextMs, now) : now + laterMs + (random() % laterMs)
      if (timer !== undefined && timer.dueMs <= dueMs) return
      end()
      if (dueMs <= now) {
        due()
        return
      }
      const ring = () => {
        timer = undefined
        due()
      }
      timer = { dueMs, cancel: clock.after(dueMs - now, ring, false) }
    },
    sent(changes) {
      nextMs = clock.monotonicMs() + gatherMs * Math.min(Math.max(changes / manyChanges, 1), stretchMax)
    },
    end,
  }
}

/** Batching and snapshot options of a relay engine's stream. */
export interface RelayOptions {
  /**
   * The time for which changes are batched, in milliseconds. It grows up to tenfold above 20 changes per millisecond.
   * Default: 5.
   */
  readonly gatherMs?: number
  /**
   * The bytes of messages after which a snapshot is written, but at least twice the size of the last snapshot. Default:
   * 1 MiB.
   */
  readonly snapshotBytes?: number
  /** The number of messages after which a snapshot is written. Default: 2,000. */
  readonly snapshotMessages?: number
}

/** Counts the messages and bytes since the last snapshot. */
export interface SnapshotDuty {
  /** Counts a message. Returns true if its sender must write a snapshot now. */
  readonly read: (bytes: number) => boolean
  /** Restarts the count after a snapshot, whose size may be unknown. */
  readonly saved: (size: number | undefined) => void
}

export function snapshotDuty({ snapshotBytes = 1024 * 1024, snapshotMessages = 2000 }: RelayOptions): SnapshotDuty {
  let [bytes, messages, lastSize] = [0, 0, 0]
  /** The progress towards the next snapshot, in quarters of the interval. */
  const quarters = () =>
    Math.floor(4 * Math.max(bytes / Math.max(snapshotBytes, 2 * lastSize), messages / snapshotMessages))
  return {
    read(size) {
      const before = quarters()
      bytes += size
      messages++
      const now = quarters()
      return now >= 4 && now > before
    },
    saved(size) {
      lastSize = size ?? lastSize
      bytes = 0
      messages = 0
    },
  }
}
