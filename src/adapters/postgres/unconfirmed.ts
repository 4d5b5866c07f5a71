/**
 * Remembers the keys or streams whose last write may be on the primary only.
 *
 * A commit that stops waiting for its standbys becomes visible. A writer that reads it back would take that as success,
 * although a failover can still lose it. So such a read is followed by a commit of its own. Standbys receive commits in
 * order, so its confirmation covers everything that was read.
 */

import { nowMs } from './driver'

export interface Unconfirmed {
  /** Records a write without a definite outcome. */
  readonly add: (name: string) => void
  readonly has: (name: string) => boolean
  /** Call it before a write. Call the returned function if that write has changed or locked a row, and committed. */
  readonly beforeWrite: () => () => void
}

/** An abandoned write may still commit for this long, so only a later write confirms it. */
const settleMs = 10_000
/** Beyond this number, all names count as unconfirmed. */
const namesMax = 1000

export function unconfirmedWrites(): Unconfirmed {
  /** The time of each write, the oldest first. The name `undefined` stands for all. */
  const times = new Map<string | undefined, number>()
  return {
    add(given) {
      times.delete(given)
      const name = times.size < namesMax ? given : undefined
      times.delete(name)
      times.set(name, nowMs())
    },
    has: name => times.has(name) || times.has(undefined),
    beforeWrite() {
      const settledMs = nowMs() - settleMs
      return () => {
        for (const [name, ms] of times) {
          if (ms > settledMs) return
          times.delete(name)
        }
      }
    },
  }
}
