/**
 * Receives intervals of a peer's outbox. The next one in order is joined; an early one is held or joined, depending on the delivery.
 */
import type { Moment } from '../../core/base/protocol'
import { type CausalContext, joinContexts, sharedContext } from '../../core/clock/causal-context'
import { replicaIdParts } from '../../core/clock/replica-id'
import type { AnyCrdt } from '../../types/contract'
import { authorsWith, scheduleAck, sendAck } from './acks'
import { type Applied, applyBytes, type Unreadable } from './apply-delta'
import type { Context } from './extensions'
import { restartHandshake, sendHandshake } from './handshake'
import { advanced, type Early, emptyInbox, heldBytes, hold, type Inbox, released } from './inbox'
import { outboxEnd } from './outbox'
import { sendToAll } from './send'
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
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  if (message.to !== state.session) return restartHandshake(state, name, nowMs)
  const peer = peerOf(state, name)
  const inbox = peer.inbox?.life === message.session ? peer.inbox : emptyInbox(message.session)
  const isKnown = peer.out?.life === message.session
  const isNext = message.from <= inbox.position
  if (isNext && isKnown && inbox.early.length === 0)
    return forward(context, state, receiveNext(context, state, name, peer, inbox, message, nowMs), nowMs)
  const start = withPeer(state, name, markActive(peer, nowMs, peer.seen, inbox))
  const next = isNext
    ? receiveInOrder(context, start, name, message, nowMs)
    : receiveEarly(context, start, name, message)
  // Whoever is heard in a session that has not said hello is asked who it is.
  const greeted = isKnown ? next : after(next, now => sendHandshake(now, name, nowMs))
  return forward(context, state, greeted, nowMs)
}

/** The fast path of `receiveInOrder`, for a known peer with no early intervals. It updates the state once. */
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
  return after(next, now => sendToAll(context, now, nowMs, false))
}

/** Joins the next interval, and the held ones that follow it. */
function receiveInOrder<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  nowMs: number,
): Next<T> {
  const next = releaseAll(context, join(context, state, name, message.session, message), name, message.session)
  return after(next, now => scheduleAck(context, now, name, nowMs, message.isPatient))
}

/** Joins the held intervals that are now in order. */
export function releaseAll<T extends AnyCrdt>(
  context: Context<T>,
  first: Next<T>,
  name: string,
  life: SyncSession,
): Next<T> {
  let next = first
  for (let turn = releasedFrom(next.state, name); turn !== undefined; turn = releasedFrom(next.state, name)) {
    const [interval, inbox] = turn
    const peer = peerOf(next.state, name)
    const freed = withPeer(next.state, name, peerWith(peer, { inbox }))
    next = after({ state: freed, effects: next.effects }, now => join(context, now, name, life, interval))
  }
  return next
}

function releasedFrom(state: SyncState<AnyCrdt>, name: string): readonly [Early, Inbox] | undefined {
  const { inbox } = peerOf(state, name)
  return inbox && released(inbox)
}

/** Joins an interval. One without bytes was joined when it arrived. */
function join<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  life: SyncSession,
  { upTo, bytes, brief }: Pick<Early, 'upTo' | 'bytes'> & Pick<Changes, 'brief'>,
): Next<T> {
  const settled =
    bytes === undefined
      ? { state, effects: [], isJoined: true }
      : recordResult(name, life, applyBytes(context, state, name, life, bytes, brief), state)
  return advance(name, upTo, settled)
}

/** Advances the inbox if the interval was joined. Otherwise the peer will resend it. */
export function advance<T extends AnyCrdt>(
  name: string,
  upTo: number,
  { state, effects, isJoined }: Recorded<T>,
): Next<T> {
  if (!isJoined) return { state, effects }
  const peer = peerOf(state, name)
  const inbox = advanced(peer.inbox as Inbox, upTo)
  return { state: withPeer(state, name, peerWith(peer, { inbox })), effects }
}

/**
 * Holds an early interval, or joins it without advancing the inbox. With a change filter it is always held, because rejecting an
 * earlier interval would leave a gap.
 */
function receiveEarly<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
): Next<T> {
  const { from, upTo, bytes, session } = message
  const notes: SyncEffect<T>[] = [{ kind: 'note', note: 'gap in delta interval' }]
  // A change without its bytes is none without those before it.
  if (bytes.length === 0) return { state, effects: notes }
  const isHeld = context.delivery === 'causal' || context.judge !== undefined || state.barred.length > 0
  const joined: Recorded<T> = isHeld
    ? { state, effects: [], isJoined: true }
    : recordResult(name, session, applyBytes(context, state, name, session, bytes), state)
  if (!joined.isJoined) return { state: joined.state, effects: [...notes, ...joined.effects] }
  const peer = peerOf(joined.state, name)
  const before = peer.inbox as Inbox
  const free = context.heldBytesMax - heldByOthers(joined.state, name)
  const inbox = hold(before, { from, upTo, bytes: isHeld ? bytes : undefined }, free)
  if (inbox === before && isHeld) notes.push({ kind: 'note', note: 'early interval dropped' })
  const held: Next<T> = {
    state: withPeer(joined.state, name, peerWith(peer, { inbox })),
    effects: [...notes, ...joined.effects],
  }
  return after(held, now => sendAck(now, name))
}

function heldByOthers({ peers }: SyncState<AnyCrdt>, name: string): number {
  let sum = 0
  for (const [other, { inbox }] of peers) if (other !== name && inbox !== undefined) sum += heldBytes(inbox)
  return sum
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
      const seen =
        peer.out?.life === life
          ? sharedContext(joinContexts(peer.seen, taken.seen), taken.state.replica.seen)
          : peer.seen
      const next = seen === peer.seen ? taken.state : withPeer(taken.state, name, peerWith(peer, { seen }))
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
