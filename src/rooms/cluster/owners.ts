/** Owners. */

import type { Clock } from '../../store/platform'
import { type Signal, signal } from '../waiting'
import type { Notice } from './notices'

/** The cause of a failed forward: the owner no longer has the room, or its port did not answer. */
export type Failure = 'gone' | 'unreachable'

export interface Owners {
  readonly receive: (notice: Notice, isOwn: boolean) => void
  /** Returns the key of the claim that another process has announced last. */
  readonly keyOf: (room: string) => string | undefined
  /** Returns the revision at which a room with strong data was closed, or 0. */
  readonly revisionOf: (room: string) => number
  readonly failed: (room: string, key: string, failure: Failure) => void
  readonly failureOf: (room: string, key: string) => Failure | undefined
  /** Returns a promise for the notice that a claim is closed. Call `end` afterwards. */
  readonly closing: (key: string) => { readonly promise: Promise<true>; readonly end: () => void }
  /**
   * Resolves once no other process is taking a room over. Without that wait, the old owner would claim it again first.
   */
  readonly handedOver: (room: string) => Promise<void> | undefined
}

/** How long a room is left to the process that has asked for it last. */
const wantedMs = 5000
/** How many closed rooms are remembered. */
const revisionsMax = 100_000

export function owners(clock: Clock): Owners {
  const claims = new Map<string, { readonly key: string; readonly isOwn?: boolean; readonly failure?: Failure }>()
  const revisions = new Map<string, number>()
  const awaited = new Map<string, Signal<true>>()
  const wanted = new Map<string, Signal & { readonly cancel: () => void }>()

  function endWant(room: string): void {
    wanted.get(room)?.cancel()
    wanted.get(room)?.resolve()
    wanted.delete(room)
  }

  function remember(room: string, revision: number): void {
    const highest = Math.max(revision, revisions.get(room) ?? 0)
    revisions.delete(room)
    revisions.set(room, highest)
    if (revisions.size > revisionsMax) revisions.delete(revisions.keys().next().value as string)
  }

  return {
    receive(notice, isOwn) {
      if (!('room' in notice)) return
      const { room, key } = notice
      const isCurrent = claims.get(room)?.key === key
      if (notice.kind === 'owns' && !isCurrent) {
        claims.set(room, { key, isOwn })
        endWant(room)
      } else if (notice.kind === 'closed') {
        if (isCurrent) claims.delete(room)
        if (notice.revision > 0) remember(room, notice.revision)
        awaited.get(key)?.resolve(true)
      } else if (notice.kind === 'want' && isCurrent && !isOwn) {
        const before = wanted.get(room)
        before?.cancel()
        wanted.set(room, { ...(before ?? signal()), cancel: clock.after(wantedMs, () => endWant(room), false) })
      }
    },
    keyOf: room => (claims.get(room)?.isOwn ? undefined : claims.get(room)?.key),
    revisionOf: room => revisions.get(room) ?? 0,
    failed(room, key, failure) {
      if ((claims.get(room)?.key ?? key) === key) claims.set(room, { key, failure })
    },
    failureOf: (room, key) => (claims.get(room)?.key === key ? claims.get(room)?.failure : undefined),
    closing(key) {
      const closed = signal<true>()
      awaited.set(key, closed)
      return { promise: closed.promise, end: () => void awaited.delete(key) }
    },
    handedOver: room => wanted.get(room)?.promise,
  }
}
