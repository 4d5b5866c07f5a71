/** Drops a sync machine's past, so that a new peer receives no deleted text and no earlier version. */

import { logDropFirst, logRelease } from '../../core/collections/log'
import { emptyDeltaLog, replicaOf, withoutHistory } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { outboxEnd } from './outbox'
import type { SyncView } from './sync'
import type { SyncState } from './sync-state'

/**
 * Returns the state without its history, outbox, log and snapshot. Positions stay valid, and a peer that is behind
 * catches up.
 *
 * The replica must have been without history when the outbox was last empty.
 */
export function withoutPast(type: AnyCrdt, view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const state = withoutOutbox(view) as SyncState<AnyCrdt>
  const { replica } = state
  if (state === view) return view
  return { ...state, replica: replicaOf(replica.id, withoutHistory(type, replica), emptyDeltaLog()) }
}

/** Returns the state without its outbox and snapshot, so that a peer that is behind catches up in one message. */
export function withoutOutbox(view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const state = view as SyncState<AnyCrdt>
  const { replica, outbox } = state
  if (outbox.entries.length === 0) return state
  const entries = logRelease(logDropFirst(outbox.entries, outbox.entries.length))
  const milestones = [{ number: outboxEnd(outbox), before: replica.seen, bytes: outbox.bytes }]
  const next: SyncState<AnyCrdt> = {
    ...state,
    outbox: { ...outbox, entries, milestones, known: [] },
    begin: undefined,
    snapshot: undefined,
  }
  return next
}

/** Drops an outdated snapshot, so that a new peer gets the current state in one message. */
export function withoutOldSnapshot(view: SyncView<AnyCrdt>): SyncView<AnyCrdt> {
  const { snapshot, outbox } = view as SyncState<AnyCrdt>
  const next = { ...view, snapshot: undefined }
  return snapshot === undefined || snapshot.upTo === outboxEnd(outbox) ? view : next
}
