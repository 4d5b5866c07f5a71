/** Reads and trims the internal state of a sync machine between steps, for the node and the store. */

import { type CausalContext, emptyContext } from '../../../clocks/causal-context'
import { logDropFirst, logRelease } from '../../../core/collections/log'
import { emptyDeltaLog, replicaOf, withoutHistory } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type BufferEntry, bufferEnd, bufferFirst, entriesFrom } from './delta-buffer'
import type { SyncView } from './sync'
import type { SyncSession } from './sync-message'
import type { SyncState } from './sync-state'

/**
 * Returns the state without its history, delta buffer, log and snapshot. Positions stay valid, and a peer that is
 * behind catches up.
 *
 * The replica must have been without history when the delta buffer was last empty.
 */
export function withoutPast(type: AnyCrdt, view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const state = emptied(view as SyncState<AnyCrdt>)
  const { replica } = state
  if (state === view) return view
  return { ...state, replica: replicaOf(replica.id, withoutHistory(type, replica), emptyDeltaLog()) }
}

/** Returns the state without its delta buffer and snapshot, so that a peer that is behind catches up in one message. */
export function withoutBuffer(view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  return unsplit(emptied(view as SyncState<AnyCrdt>))
}

/** Returns a state that never cuts the changes that a peer lacks into several deltas. */
export function unsplit(view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const next = { ...view, isUnsplit: true }
  return (view as SyncState<AnyCrdt>).isUnsplit ? view : next
}

/** Drops the deltas of the delta buffer, and the snapshot. */
export function emptied(state: SyncState<AnyCrdt>): SyncState<AnyCrdt> {
  const { replica, buffer } = state
  if (buffer.entries.length === 0) return state
  const entries = logRelease(logDropFirst(buffer.entries, buffer.entries.length))
  const milestones = [{ number: bufferEnd(buffer), before: replica.seen, bytes: buffer.bytes }]
  return {
    ...state,
    buffer: { ...buffer, entries, milestones, known: [] },
    begin: undefined,
    snapshot: undefined,
  }
}

/** Drops an outdated snapshot, so that a new peer gets the current state in one message. */
export function withoutOldSnapshot(view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const { snapshot, buffer } = view as SyncState<AnyCrdt>
  const next = { ...view, snapshot: undefined }
  return snapshot === undefined || snapshot.upTo === bufferEnd(buffer) ? view : next
}

/** Returns the session of a machine; 0 before the start. */
export function sessionOf(view: SyncView<AnyCrdt>): SyncSession {
  return (view as SyncState<AnyCrdt>).session
}

/** Returns what a peer is known to have in a session, or nothing if that is not its latest one. */
export function hasIn(view: SyncView<AnyCrdt>, name: string, session: SyncSession): CausalContext {
  const peer = (view as SyncState<AnyCrdt>).peers.get(name)
  return peer?.out?.life === session ? peer.seen : emptyContext()
}

/** Returns true if a peer is known and not disconnected. */
export function isReachable(view: SyncView<AnyCrdt>, name: string): boolean {
  return (view as SyncState<AnyCrdt>).peers.get(name)?.isLost === false
}

/**
 * Returns the buffered deltas from position `first` on, and the next position. `isWhole` is true if none was dropped.
 */
export function changesFrom(
  view: SyncView<AnyCrdt>,
  first: number,
): { readonly changes: Iterable<BufferEntry<AnyCrdt>>; readonly isWhole: boolean; readonly next: number } {
  const { buffer } = view as SyncState<AnyCrdt>
  return { changes: entriesFrom(buffer, first), isWhole: first >= bufferFirst(buffer), next: bufferEnd(buffer) }
}
