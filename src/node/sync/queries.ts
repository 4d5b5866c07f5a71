/**
 * Read-only queries on the state of a sync machine, for the node and the store.
 */

import { type CausalContext, emptyContext } from '../../clocks/causal-context'
import type { AnyCrdt } from '../../types/contract'
import { entriesFrom, type OutboxEntry, outboxEnd, outboxFirst } from './outbox'
import type { SyncView } from './sync'
import type { SyncSession } from './sync-message'
import type { SyncState } from './sync-state'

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
 * Returns the outbox entries from position `first` on, and the next position. `isWhole` is true if none was dropped.
 */
export function changesFrom(
  view: SyncView<AnyCrdt>,
  first: number,
): { readonly changes: Iterable<OutboxEntry<AnyCrdt>>; readonly isWhole: boolean; readonly next: number } {
  const { outbox } = view as SyncState<AnyCrdt>
  return { changes: entriesFrom(outbox, first), isWhole: first >= outboxFirst(outbox), next: outboxEnd(outbox) }
}
