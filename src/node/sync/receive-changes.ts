/**
 * Receives intervals of a peer's outbox. The next one in order is joined here, and `receive-early.ts` handles the others.
 */
import type { Moment } from '../../core/base/protocol'
import { type CausalContext, joinContexts, sharedContext } from '../../core/clock/causal-context'
import { replicaIdParts } from '../../core/clock/replica-id'
import type { AnyCrdt } from '../../types/contract'
import { authorsWith, scheduleAck } from './acks'
import { type Applied, applyBytes, type Unreadable } from './apply-delta'
import { updatePeers } from './batching'
import type { Context } from './extensions'
import { restartHandshake } from './handshake'
import { advanced, emptyInbox, type Inbox } from './inbox'
import { outboxEnd } from './outbox'
import { streamWith } from './stream'
import type { SyncEffect } from './sync'
import type { MessageOf, SyncMessage, SyncSession } from './sync-message'
import {
  after,
  markActive,
  type Next,
  type Peer,
  peerOf,
  peerWith,
  type SyncState,
  withPeer,
  withPeers,
} from './sync-state'

type Changes = MessageOf<'changes'>

/** Applies an interval, and acknowledges what is joined without a gap. */
export function receiveChanges<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  moment: Moment,
): Next<T> {
  const nowMs = moment.monotonicMs
  if (message.to !== state.session) return restartHandshake(state, name, nowMs)
  const peer = peerOf(state, name)
  const inbox = inboxFor(peer, message)
  const isNext = message.from <= inbox.position && peer.out?.life === message.session && inbox.early.length === 0
  const next = isNext
    ? receiveNext(context, state, name, peer, inbox, message, nowMs)
    : context.extensions.anyOrder()(context, state, name, message, moment)
  return forward(context, state, next, nowMs)
}

export function inboxFor({ inbox }: Peer, { session }: Changes): Inbox {
  return inbox?.life === session ? inbox : emptyInbox(session)
}

/** Joins the next interval of a known peer that has no early ones. It updates the state once. */
function receiveNext<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  inbox: Inbox,
  { session, bytes, brief, upTo, isPatient }: Changes,
  nowMs: number,
): Next<T> {
  const taken = applyBytes(context, state, name, session, bytes, brief)
  let next: Next<T>
  if (taken.kind === 'joined') {
    const { state: grown, effects } = taken
    const now = markActive(
      peer,
      nowMs,
      peer.seen === state.replica.seen
        ? grown.replica.seen
        : sharedContext(joinContexts(peer.seen, taken.seen), grown.replica.seen),
      advanced(inbox, upTo),
      outAfter(state, grown, peer),
    )
    const authors = authorsOf(grown, name, taken.seen)
    next = { state: withPeers(grown, grown.peers.with(name, now), authors), effects }
  } else {
    const start = withPeer(state, name, markActive(peer, nowMs, peer.seen, inbox))
    next = recordResult(name, session, taken, start)
  }
  return after(next, now => scheduleAck(context, now, name, nowMs, isPatient))
}

/** Advances the stream past a peer's own delta, if the peer was up to date before. */
function outAfter({ outbox }: SyncState<AnyCrdt>, grown: SyncState<AnyCrdt>, { out, transfer }: Peer): Peer['out'] {
  if (out === undefined || transfer !== undefined || out.isInStep || out.next !== outboxEnd(outbox)) return out
  return outbox === grown.outbox ? out : streamWith(out, { next: outboxEnd(grown.outbox) })
}

/** Forwards to other peers what a step has added to the replica. */
export function forward<T extends AnyCrdt>(
  context: Context<T>,
  before: SyncState<T>,
  next: Next<T>,
  nowMs: number,
): Next<T> {
  if (next.state.replica === before.replica) return next
  return after(next, now => updatePeers(context, now, nowMs, false))
}

/** A step that may have joined a delta. */
export interface Recorded<T extends AnyCrdt> extends Next<T> {
  readonly isJoined: boolean
}

/** Records the result of applying a delta, and sends a rejection if there is one. */
export function recordResult<T extends AnyCrdt>(
  name: string,
  life: SyncSession,
  taken: Applied<T>,
  before: SyncState<T>,
): Recorded<T> {
  switch (taken.kind) {
    case 'upgrade':
    case 'refused':
      return { ...reportUnreadable(before, name, taken), isJoined: false }
    case 'rejected': {
      const message: SyncMessage = { kind: 'rejected', session: life, by: before.session, ...taken.answer }
      const effects: SyncEffect<T>[] = [
        { kind: 'note', note: 'change rejected' },
        { kind: 'send', to: name, message },
      ]
      return { state: before, effects, isJoined: false }
    }
    case 'later':
      return { state: before, effects: [{ kind: 'note', note: taken.note }], isJoined: false }
    case 'joined': {
      const peer = peerOf(taken.state, name)
      const seen = sharedContext(joinContexts(peer.seen, taken.seen), taken.state.replica.seen)
      const known = peerWith(peer, { seen, out: outAfter(before, taken.state, peer) })
      const next = peer.out?.life === life ? withPeer(taken.state, name, known) : taken.state
      return {
        state: withPeers(next, next.peers, authorsOf(next, name, taken.seen)),
        effects: taken.effects,
        isJoined: true,
      }
    }
  }
}

/** Adds the sender and the writers to the authors. A writer may have moved here from the server that forwards its changes. */
function authorsOf(state: SyncState<AnyCrdt>, from: string, { ids }: CausalContext): readonly string[] {
  if (!state.members.includes(state.self)) return state.authors
  return authorsWith(state, [from, ...ids.map(id => replicaIdParts(id).name)])
}

/** Records that a peer has a newer schema. */
export function markNeedsUpgrade<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  return withPeer(state, name, peerWith(peerOf(state, name), { needsUpgrade: true }))
}

/** Reports bytes that are invalid or of a newer schema. */
export function reportUnreadable<T extends AnyCrdt>(state: SyncState<T>, name: string, taken: Unreadable): Next<T> {
  return taken.kind === 'refused'
    ? { state, effects: [{ kind: 'refused', from: name, reason: taken.reason }] }
    : { state: markNeedsUpgrade(state, name), effects: [{ kind: 'note', note: 'needs upgrade' }] }
}
