/**
 * The inbox tracks the data from one session of a peer: the position merged so far, and intervals that arrived early.
 *
 * Dropping an inbox is safe. A sender without an acknowledgement resends an interval that covers everything before it.
 */
import type { SyncSession } from './sync-message'

/** An interval of the peer's outbox that arrived out of order. */
interface Early {
  readonly from: number
  readonly upTo: number
  /** The delta to merge once the gap is filled. Undefined if it is merged already. */
  readonly bytes: Uint8Array | undefined
}

/** The stream from one session of a peer. */
export interface Inbox {
  readonly life: SyncSession
  /** The peer's outbox is merged up to this position. */
  readonly position: number
  /** Ascending by `from`. */
  readonly early: readonly Early[]
}

/** The maximum number of early intervals. */
const earlyMax = 256

export function emptyInbox(life: SyncSession): Inbox {
  return { life, position: 0, early: [] }
}

export function heldBytes({ early }: Inbox): number {
  return early.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0)
}

/** Adds an early interval. Returns the same inbox for a duplicate, or if a limit would be exceeded. */
export function hold(inbox: Inbox, interval: Early, bytesMax: number): Inbox {
  const others = inbox.early.filter(({ from, upTo }) => from !== interval.from || upTo > interval.upTo)
  const isHeld = others.some(({ from }) => from === interval.from)
  const next = { ...inbox, early: [...others, interval].sort((a, b) => a.from - b.from) }
  return isHeld || others.length >= earlyMax || heldBytes(next) > bytesMax ? inbox : next
}

/** The inbox after everything before `upTo` was joined. */
export function advanced(inbox: Inbox, upTo: number): Inbox {
  const { life, position, early } = inbox
  return upTo <= position ? inbox : { life, position: upTo, early }
}
