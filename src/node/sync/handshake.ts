/**
 * The handshake: sends `hello`, and updates the knowledge about a peer from its `hello` and `ack` messages.
 */
import type { Moment } from '../../core/base/protocol'
import { joinContexts, sharedContext } from '../../core/clock/causal-context'
import { joinVersions } from '../../core/clock/version-vector'
import type { AnyCrdt } from '../../types/contract'
import { authorsWith, isAllSaved, scheduleAck } from './acks'
import { updatePeer } from './batching'
import type { Context, Times } from './extensions'
import { outboxEnd, outboxPosition } from './outbox'
import { acknowledged, outStream, streamWith } from './stream'
import type { SyncEffect } from './sync'
import type { MessageOf } from './sync-message'
import {
  after,
  markActive,
  type Next,
  type Peer,
  peerOf,
  peerWith,
  releaseSnapshot,
  type SyncState,
  seenWith,
  stateWith,
  withNewRow,
  withPeer,
  withRow,
} from './sync-state'

type Hello = MessageOf<'hello'>

const neverSent = 'The peer acknowledged changes that were never sent to it.'

/** Sends `hello` to a peer. */
export function sendHandshake<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const peer = peerOf(state, name)
  const message = helloTo(state, peer)
  const { saved } = state
  const next: Peer = peerWith(peer, { helloMs: nowMs, unanswered: peer.unanswered + 1, announcedSaved: saved })
  const known = message.heard === undefined && message !== state.hello ? stateWith(state, { hello: message }) : state
  const met = withPeer(known, name, next)
  // It may have been the first to have what is not saved here yet, and waits for that.
  const told = isAllSaved(state) ? met : stateWith(met, { authors: authorsWith(met, [name]) })
  return { state: told, effects: [{ kind: 'send', to: name, message }] }
}

/** Returns the `hello` for a peer, reusing the last one if it is equal. */
function helloTo({ session, replica, saved, epoch, hello }: SyncState<AnyCrdt>, { out }: Peer): Hello {
  const { seen } = replica
  const heard = out?.life
  const isSame = heard === undefined && hello?.seen === seen && hello.saved === saved && hello.epoch === epoch
  return isSame ? hello : { kind: 'hello', session, heard, seen, saved, epoch }
}

/** Records a peer's session and version, and sends it what it lacks. */
export function receiveHandshake<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  hello: Hello,
  { monotonicMs: nowMs, readsNames = false }: Moment & { readonly readsNames?: boolean },
): Next<T> {
  const before = peerWith(peerOf(state, name), { readsNames })
  const isUnheard = hello.heard !== state.session
  const isMeeting = isUnheard && isHandshakeInFlight(context, before, hello, nowMs)
  const known = isMeeting
    ? peerWith(markActive(before, nowMs), { unanswered: before.unanswered })
    : markActive(before, nowMs)
  const isNew = known.out?.life !== hello.session
  const peer = isNew ? withNewSession(state, known, hello) : withSameSession(state, known, hello, nowMs)
  const matrix = (isNew ? withNewRow : withRow)(state, name, hello.epoch, hello.saved)
  const notes: SyncEffect<T>[] = isNew && known.out !== undefined ? [{ kind: 'note', note: 'peer restarted' }] : []
  let next: Next<T> = { state: withPeer(stateWith(state, { matrix }), name, peer), effects: notes }
  if (isUnheard && !isMeeting) next = after(next, now => sendHandshake(now, name, nowMs))
  // Earlier releases say hello again and again, and forget who is silent.
  else if (context.isReliable && !isUnheard && !isNew) next = after(next, now => scheduleAck(context, now, name, nowMs))
  // What a member has saved since its own handshake could not be acknowledged to an unknown session.
  else if (context.isReliable && peer.announcedSaved !== state.saved && state.members.includes(state.self))
    next = after(next, now => scheduleAck(context, now, name, nowMs))
  return after(next, now => updatePeer(context, now, name, nowMs))
}

/**
 * Returns true if our `hello` crossed the peer's, so that no second one is needed.
 *
 * A new session is always answered: if it is a replay, the running one can then correct it. So is a known peer on a reliable connection:
 * it may have reconnected and forgotten our `hello`, which nothing would repeat.
 */
function isHandshakeInFlight(
  { retryMs, isReliable }: Times,
  { unanswered, helloMs, out }: Peer,
  { session }: Hello,
  nowMs: number,
): boolean {
  return unanswered > 0 && nowMs - helloMs < retryMs && (out === undefined || (out.life === session && !isReliable))
}

/** Resets the knowledge about a peer that has a new session. */
function withNewSession(
  { outbox, replica }: SyncState<AnyCrdt>,
  peer: Peer,
  { session, seen: has, saved }: Hello,
): Peer {
  const seen = sharedContext(has, replica.seen)
  const out = outStream(session, outboxPosition(outbox, 0, seen))
  const inbox = peer.inbox?.life === session ? peer.inbox : undefined
  const incoming = peer.incoming?.life === session ? peer.incoming : undefined
  return peerWith(peer, {
    transfer: undefined,
    query: undefined,
    incoming,
    seen,
    saved,
    out,
    inbox,
    needsUpgrade: false,
  })
}

/** Updates a peer from a repeated `hello`. It may have received our pending changes from others. */
function withSameSession({ outbox, replica }: SyncState<AnyCrdt>, peer: Peer, hello: Hello, nowMs: number): Peer {
  const seen = sharedContext(joinContexts(peer.seen, hello.seen), replica.seen)
  const before = peer.out && acknowledged(peer.out, outboxPosition(outbox, peer.out.base, seen), nowMs)
  // It may have got from others what it rejected from here.
  const out =
    before?.isStopped === true && before.base > (peer.out?.base ?? 0)
      ? streamWith(before, { isStopped: false })
      : before
  return peerWith(peer, {
    seen,
    saved: joinVersions(peer.saved, hello.saved),
    out,
    transfer: remainingTransfer(peer, out),
  })
}

/** Returns the running transfer, which ends when the acknowledged position advances. */
function remainingTransfer({ out, transfer }: Peer, now: Peer['out']): Peer['transfer'] {
  return (now?.base ?? 0) > (out?.base ?? 0) ? undefined : transfer
}

/** Records that a peer has joined what it was sent. */
export function receiveAck<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, by, upTo, saved, epoch }: MessageOf<'ack'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const known = state.peers.get(name)
  if (session !== state.session || known?.out === undefined || by !== known.out.life) {
    if (session === state.session) return restartHandshake(state, name, nowMs)
    return { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  }
  if (upTo > outboxEnd(state.outbox)) return { state, effects: [{ kind: 'refused', from: name, reason: neverSent }] }
  const out = acknowledged(known.out, upTo, nowMs)
  const told = {
    seen: seenWith(known, upTo),
    saved: joinVersions(known.saved, saved),
    out,
    transfer: remainingTransfer(known, out),
  }
  const peer = peerWith(markActive(known, nowMs), told)
  const matrix = withRow(state, name, epoch, saved)
  const snapshot = releaseSnapshot(state.snapshot, name)
  return updatePeer(context, withPeer(stateWith(state, { matrix, snapshot }), name, peer), name, nowMs)
}

/** Drops a message of another session, and sends `hello`. */
export function restartHandshake<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const dropped: Next<T> = { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  return after(dropped, now => sendHandshake(now, name, nowMs))
}
