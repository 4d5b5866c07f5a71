import type { AnyCrdt } from '../../types/contract'
import type { Context, ExtensionName, Times } from './extensions'
import { outboxEnd } from './outbox'
import { type Next, peerWith, type SyncState, stateWith } from './sync-state'

/** Sends all peers what they lack, now or with the next batch. O(peers). */
export function updatePeers<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  nowMs: number,
  isBatch: boolean,
): Next<T> {
  if (isAllSent(state)) return { state, effects: [] }
  return canUse(context, 'sending')
    ? context.extensions.sending().sendToAll(context, state, nowMs, isBatch)
    : scheduleBatch(context, state)
}

/** The same for one peer. */
export function updatePeer<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
): Next<T> {
  const out = state.peers.get(name)?.out
  if (out === undefined || out.next >= outboxEnd(state.outbox)) return { state, effects: [] }
  return canUse(context, 'sending')
    ? context.extensions.sending().sendOrBatch(context, state, name, nowMs)
    : scheduleBatch(context, state)
}

/** Returns true if every peer was sent the whole outbox. */
function isAllSent({ peers, shared, outbox }: SyncState<AnyCrdt>): boolean {
  const end = outboxEnd(outbox)
  for (const name of peers.keys()) {
    const out = peers.get(name)?.out
    if (out !== undefined && (out.isInStep ? shared.next : out.next) < end) return false
  }
  return true
}

/** Returns true if this step may call the getter of an extension. */
export function canUse({ extensions, mayLoad }: Times, name: ExtensionName): boolean {
  return mayLoad || extensions.isLoaded(name)
}

/** Sets the `batch` timer, unless it is running. */
export function scheduleBatch<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): Next<T> {
  if (state.isBatching) return { state, effects: [] }
  const afterMs = Math.max(context.batchMs, spacingMs(context, state))
  return { state: stateWith(state, { isBatching: true }), effects: [{ kind: 'timer', timer: 'batch', afterMs }] }
}

/** Returns the least time between two messages to a peer. It grows with the number of peers, to leave time for other work. */
export function spacingMs({ isReliable }: Times, { peers }: SyncState<AnyCrdt>): number {
  return isReliable ? Math.min(100, Math.floor(peers.size / 20)) : 0
}

/** Takes a peer out of the broadcast, before an event that concerns it alone. */
export function detachPeer<T extends AnyCrdt>(
  { extensions, windowBytes }: Times,
  state: SyncState<T>,
  name: string,
): SyncState<T> {
  const peer = state.peers.get(name)
  if (peer?.out?.isInStep !== true) return state
  const out = extensions.sending().broadcast.detach(peer.out, state.shared, windowBytes)
  return stateWith(state, { peers: state.peers.with(name, peerWith(peer, { out })) })
}
