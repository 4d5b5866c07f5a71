/**
 * Read-only queries on the state of a sync machine, for the node and the store.
 */
import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import { logItems } from '../../core/collections/log'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { type OutboxEntry, outboxEnd, outboxFirst } from './outbox'
import type { Copied } from './rejection'
import type { SyncView } from './sync'
import type { SyncSession } from './sync-message'
import type { SyncState } from './sync-state'

/** Returns the session of a machine; 0 before the start. */
export function sessionOf(view: SyncView<AnyCrdt>): SyncSession {
  return (view as SyncState<AnyCrdt>).session
}

/** Returns the latest session of a peer, once its handshake has arrived. */
export function sessionOfPeer(view: SyncView<AnyCrdt>, name: string): SyncSession | undefined {
  return (view as SyncState<AnyCrdt>).peers.get(name)?.out?.life
}

/** Returns what a peer is known to have in a session, or nothing if that is not its latest one. */
export function hasIn(view: SyncView<AnyCrdt>, name: string, session: SyncSession): CausalContext {
  const peer = (view as SyncState<AnyCrdt>).peers.get(name)
  return peer?.out?.life === session ? peer.seen : emptyContext()
}

/** Returns the changes that came from peers which can send them again. */
export function broughtBy(view: SyncView<AnyCrdt>, isThere: (peer: string) => boolean): CausalContext {
  const { copied, outbox } = view as SyncState<AnyCrdt>
  let brought = copied && isThere(copied.from) ? copied.seen : emptyContext()
  for (const { delta, from } of logItems(outbox.entries, 0))
    if (from !== undefined && isThere(from)) brought = joinContexts(brought, delta.seen)
  return brought
}

/** Returns true if a peer is known and not disconnected. */
export function isReachable(view: SyncView<AnyCrdt>, name: string): boolean {
  return (view as SyncState<AnyCrdt>).peers.get(name)?.isLost === false
}

/** Returns the outbox entries that `seen` lacks, or undefined if it also lacks older changes. */
export function changesBeyond<T extends AnyCrdt>(
  view: SyncView<T>,
  seen: CausalContext,
): readonly OutboxEntry<T>[] | undefined {
  const changes = changesOf(view).filter(({ delta }) => !contextLeq(delta.seen, seen))
  const known = changes.reduce((all, { delta }) => joinContexts(all, delta.seen), emptyContext())
  return contextLeq(subtractContexts(view.replica.seen, seen), known) ? changes : undefined
}

/** Whether a peer is sent nothing, since it has rejected a change. */
export function isStopped(view: SyncView<AnyCrdt>, name: string): boolean {
  return (view as SyncState<AnyCrdt>).peers.get(name)?.out?.isStopped === true
}

/** Returns the entries of the outbox. */
export function changesOf<T extends AnyCrdt>(view: SyncView<T>): readonly OutboxEntry<T>[] {
  return [...logItems((view as SyncState<T>).outbox.entries, 0)]
}

/** So many changes are known one by one, also when a server has them: it may be the client of another one, which rejects them later. */
const recentMax = 100

/**
 * What a peer is known to have, made of what this session began with and its changes; or just the former, where the peer may lack some of it.
 * Undefined where changes since are not all known one by one, or `lacking` ones are from before.
 */
export function copyOf<T extends AnyCrdt>(
  type: T,
  view: SyncView<T>,
  name: string,
  lacking: CausalContext,
): { readonly copy: Delta<T>; readonly copied: Copied | undefined } | undefined {
  const { begin, copied, peers } = view as SyncState<T>
  const { seen, role } = peers.get(name) ?? {}
  if (begin === undefined || seen === undefined || !contextsDisjoint(begin.seen, lacking)) return undefined
  // What an equal has may still be rejected by a server.
  if (role !== 'server' || !contextLeq(begin.seen, seen)) return { copy: begin, copied }
  let copy = begin
  for (const { delta } of changesOf(view).slice(0, -recentMax))
    if (contextLeq(delta.seen, seen)) copy = merge(type, copy, delta)
  return { copy, copied: { from: name, seen: copy.seen } }
}

/** The changes of this session from a number on, and the number that comes next. `isWhole`: none of them was dropped. */
export function changesFrom(
  view: SyncView<AnyCrdt>,
  first: number,
): { readonly changes: Iterable<OutboxEntry<AnyCrdt>>; readonly isWhole: boolean; readonly next: number } {
  const { outbox } = view as SyncState<AnyCrdt>
  const kept = outboxFirst(outbox)
  const changes = logItems(outbox.entries, Math.max(0, first - kept))
  return { changes, isWhole: first >= kept, next: outboxEnd(outbox) }
}
