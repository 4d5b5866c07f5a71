/**
 * Tracks what one session of a peer has sent: the position joined so far, and intervals that arrived early.
 *
 * Dropping an inbox is safe. A sender without an acknowledgement resends an interval that covers everything before it.
 */
import type { SyncSession } from './sync-message'

/** An interval that came before what precedes it. */
interface Early {
  readonly from: number
  readonly upTo: number
  /** To be joined when its turn comes; undefined when it is joined already. */
  readonly bytes: Uint8Array | undefined
}

/** The stream from one session of a peer. */
export interface Inbox {
  readonly life: SyncSession
  /** All of its outbox before this is joined here. */
  readonly position: number
  /** Ascending by `from`. */
  readonly early: readonly Early[]
}

/** How many early intervals are held. */
const earlyMax = 256

/** Returns the inbox of a new session. */
export function emptyInbox(life: SyncSession): Inbox {
  return { life, position: 0, early: [] }
}

/** The bytes that wait. */
export function heldBytes({ early }: Inbox): number {
  return early.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0)
}

/** The inbox with an early interval, if `bytesMax` allows; else as it was. */
export function hold(inbox: Inbox, interval: Early, bytesMax: number): Inbox {
  const others = inbox.early.filter(({ from, upTo }) => from !== interval.from || upTo > interval.upTo)
  const isHeld = others.some(({ from }) => from === interval.from)
  const bytes = heldBytes({ ...inbox, early: others }) + (interval.bytes?.length ?? 0)
  if (isHeld || others.length >= earlyMax || bytes > bytesMax) return inbox
  return { ...inbox, early: [...others, interval].sort((a, b) => a.from - b.from) }
}

/** The inbox after everything before `upTo` was joined. */
export function advanced(inbox: Inbox, upTo: number): Inbox {
  const { life, position, early } = inbox
  return upTo <= position ? inbox : { life, position: upTo, early }
}
