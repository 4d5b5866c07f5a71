import type { AnyCrdt } from '../../types/contract'
import { detachPeer } from './batching'
import { broadcast } from './broadcast'
import type { Context, Times } from './extensions'
import { sendHandshake } from './handshake'
import { sendTo } from './send'
import { rewound } from './stream'
import { after, type Next, type Peer, peerWith, type SyncState, setTick, stateWith, withPeer } from './sync-state'

/** How often a waiting time doubles at most. */
const doublingsMax = 5

/** A peer that is not a member is forgotten after this many unanswered handshakes. */
const hellosMax = 12

/** Sends the heartbeats and retries that are due, and sets the timer again. */
export function tick<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  let next: Next<T> = { state: stateWith(state, { tickMs: Number.POSITIVE_INFINITY }), effects: [] }
  for (const name of state.peers.keys()) {
    const peer = state.peers.get(name) as Peer
    if (peer.isLost) continue
    if (peer.unanswered > hellosMax && !state.members.includes(name)) {
      next = { state: withoutPeer(next.state, name), effects: next.effects }
      continue
    }
    if (retryDue(context, state, peer) <= nowMs) next = after(next, now => retry(context, now, name, nowMs))
    if (helloDue(context, peer) <= nowMs) next = after(next, now => sendHandshake(now, name, nowMs))
  }
  return after(next, now => setTick(now, firstDue(context, now), nowMs))
}

function withoutPeer<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  return stateWith(state, { peers: state.peers.without(name) })
}

/** Resends everything in flight to a peer as one message. */
function retry<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const alone = detachPeer(context, state, name)
  const peer = alone.peers.get(name)
  if (peer?.out === undefined) return { state, effects: [] }
  const ready = withPeer(alone, name, peerWith(peer, { out: rewound(peer.out) }))
  return after({ state: ready, effects: [{ kind: 'note', note: 'sent again' }] }, now =>
    sendTo(context, now, name, nowMs, false),
  )
}

function firstDue<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): number {
  let dueMs = Number.POSITIVE_INFINITY
  for (const name of state.peers.keys()) {
    const peer = state.peers.get(name) as Peer
    if (!peer.isLost) dueMs = Math.min(dueMs, helloDue(context, peer), retryDue(context, state, peer))
  }
  return dueMs
}

function helloDue({ isReliable, heartbeatMs, retryMs }: Times, { helloMs, unanswered }: Peer): number {
  // Where none is lost, a hello needs no answer.
  const waitMs =
    unanswered === 0 || isReliable
      ? heartbeatMs
      : Math.min(retryMs * doubled(unanswered), heartbeatMs * doubled(doublingsMax))
  return helloMs + waitMs
}

function retryDue({ retryMs }: Times, { shared }: SyncState<AnyCrdt>, { out }: Peer): number {
  if (out?.isInStep === true) return (broadcast.waitingSince(out, shared) ?? Number.POSITIVE_INFINITY) + retryMs
  // What a slow connection holds is not sent again.
  if (out === undefined || out.isSlow || out.flights.length === 0) return Number.POSITIVE_INFINITY
  return out.sinceMs + retryMs * doubled(out.retries)
}

function doubled(times: number): number {
  return 1 << Math.min(times, doublingsMax)
}
