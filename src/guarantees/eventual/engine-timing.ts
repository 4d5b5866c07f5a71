/**
 * Decides when to publish to a stream: a single change immediately, and the changes that follow it in batches.
 *
 * The store whose message makes a snapshot due writes it. All stores read the same order, so they need no coordination.
 * If that store fails, the snapshot is due again after a quarter of the interval. Of two snapshots, the engine keeps
 * the later.
 */
import type { RelayOptions } from '../../store/engine-adapter'

const gatherMsDefault = 5
/** Each message has a fixed cost, so a message with more changes than this stretches the next wait, up to tenfold. */
const manyChanges = 100
const stretchMax = 10
/** The minimum wait for changes that another store should publish. With jitter, usually only one store steps in. */
export const laterMs = 1000

/** Returns the pause after a message with this many changes. */
export const pauseAfter = (changes: number, { gatherMs = gatherMsDefault }: RelayOptions): number =>
  gatherMs * Math.min(Math.max(changes / manyChanges, 1), stretchMax)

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
