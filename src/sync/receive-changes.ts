/**
 * Receives intervals of a peer's outbox. The next one in order is joined; an early one is held or joined, depending on the delivery.
 */
import type { Moment } from '../base/protocol'
import { type CausalContext, joinContexts, sharedContext } from '../clock/causal-context'
import { replicaIdParts } from '../clock/replica-id'
import type { AnyCrdt } from '../crdt/contract'
import { acknowledge, authorsWith, owe } from './acks'
import type { Context } from './extensions'
import { greet, greetAnew } from './greet'
import { advanced, type Early, emptyInbox, heldBytes, hold, type Inbox, released } from './inbox'
import { outboxEnd } from './outbox'
import { sendToAll } from './send'
import { streamWith } from './stream'
import type { SyncEffect } from './sync'
import type { MessageOf, SyncMessage, SyncSession } from './sync-message'
import { after, heard, type Next, type Peer, peerOf, peerWith, type SyncState, withPeer, withPeers } from './sync-state'
import { type TakenIn, takeIn, type Unreadable } from './take-in'

type Changes = MessageOf<'changes'>

/** Takes in what has come, and acknowledges what is joined without a gap. */
export function hearChanges<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  if (message.to !== state.session) return greetAnew(state, name, nowMs)
  const peer = peerOf(state, name)
  const inbox = peer.inbox?.life === message.session ? peer.inbox : emptyInbox(message.session)
  const isKnown = peer.out?.life === message.session
  const isNext = message.from <= inbox.position
  if (isNext && isKnown && inbox.early.length === 0)
    return passedOn(context, state, hearNext(context, state, name, peer, inbox, message, nowMs), nowMs)
  const start = withPeer(state, name, heard(peer, nowMs, peer.seen, inbox))
  const next = isNext ? inTurn(context, start, name, message, nowMs) : early(context, start, name, message)
  // Whoever is heard in a life that has not said hello is asked who it is.
  const greeted = isKnown ? next : after(next, now => greet(now, name, nowMs))
  return passedOn(context, state, greeted, nowMs)
}

/** What a known peer sends while nothing of it waits, as mostly: does what `inTurn` does, and writes the peer and the state once. */
function hearNext<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  inbox: Inbox,
  { session, bytes, brief, upTo, isPatient }: Changes,
  nowMs: number,
): Next<T> {
  const taken = takeIn(context, state, name, session, bytes, brief)
  let next: Next<T>
  if (taken.kind === 'joined') {
    const { state: grown, effects } = taken
    const now = heard(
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
    const start = withPeer(state, name, heard(peer, nowMs, peer.seen, inbox))
    next = settle(name, session, taken, start)
  }
  return after(next, now => owe(context, now, name, nowMs, isPatient))
}

/** The stream to a peer that has sent what is new: if it had all before, it has all. */
function outAfter({ outbox }: SyncState<AnyCrdt>, grown: SyncState<AnyCrdt>, { out, giving }: Peer): Peer['out'] {
  if (out === undefined || giving !== undefined || out.isInStep || out.next !== outboxEnd(outbox)) return out
  return outbox === grown.outbox ? out : streamWith(out, { next: outboxEnd(grown.outbox) })
}

/** After a step that may have made the replica grow: others are sent what they lack of it. */
export function passedOn<T extends AnyCrdt>(
  context: Context<T>,
  before: SyncState<T>,
  next: Next<T>,
  nowMs: number,
): Next<T> {
  if (next.state.replica === before.replica) return next
  return after(next, now => sendToAll(context, now, nowMs, false))
}

/** What comes in its turn is joined, and with it what was held until now. */
function inTurn<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  nowMs: number,
): Next<T> {
  const next = releaseAll(context, join(context, state, name, message.session, message), name, message.session)
  return after(next, now => owe(context, now, name, nowMs, message.isPatient))
}

/** Joins what was held until now and whose turn has come. */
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

/** Joins an interval whose turn has come; without bytes it is joined already. */
function join<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  life: SyncSession,
  { upTo, bytes, brief }: Pick<Early, 'upTo' | 'bytes'> & Pick<Changes, 'brief'>,
): Next<T> {
  const settled =
    bytes === undefined
      ? { state, effects: [], isTaken: true }
      : settle(name, life, takeIn(context, state, name, life, bytes, brief), state)
  return advance(name, upTo, settled)
}

/** Counts what was joined; all else comes again. */
export function advance<T extends AnyCrdt>(
  name: string,
  upTo: number,
  { state, effects, isTaken }: Settled<T>,
): Next<T> {
  if (!isTaken) return { state, effects }
  const peer = peerOf(state, name)
  const inbox = advanced(peer.inbox as Inbox, upTo)
  return { state: withPeer(state, name, peerWith(peer, { inbox })), effects }
}

/**
 * What comes early: held for its turn, or joined at once and then counted when what precedes it has come. Where changes are judged all
 * is held: what precedes it may be rejected, and would leave a hole.
 */
function early<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string, message: Changes): Next<T> {
  const { from, upTo, bytes, session } = message
  const notes: SyncEffect<T>[] = [{ kind: 'note', note: 'gap in delta interval' }]
  // A change without its bytes is none without those before it.
  if (bytes.length === 0) return { state, effects: notes }
  const isHeld = context.delivery === 'causal' || context.judge !== undefined || state.barred.length > 0
  const joined: Settled<T> = isHeld
    ? { state, effects: [], isTaken: true }
    : settle(name, session, takeIn(context, state, name, session, bytes), state)
  if (!joined.isTaken) return { state: joined.state, effects: [...notes, ...joined.effects] }
  const peer = peerOf(joined.state, name)
  const before = peer.inbox as Inbox
  const free = context.heldBytesMax - heldByOthers(joined.state, name)
  const inbox = hold(before, { from, upTo, bytes: isHeld ? bytes : undefined }, free)
  if (inbox === before && isHeld) notes.push({ kind: 'note', note: 'early interval dropped' })
  const held: Next<T> = {
    state: withPeer(joined.state, name, peerWith(peer, { inbox })),
    effects: [...notes, ...joined.effects],
  }
  return after(held, now => acknowledge(now, name))
}

function heldByOthers({ peers }: SyncState<AnyCrdt>, name: string): number {
  let sum = 0
  for (const [other, { inbox }] of peers) if (other !== name && inbox !== undefined) sum += heldBytes(inbox)
  return sum
}

/** What became of something of a peer, and whether it is here now. */
export interface Settled<T extends AnyCrdt> extends Next<T> {
  readonly isTaken: boolean
}

/** Notes what became of something of a peer, and tells the peer if it is rejected. */
export function settle<T extends AnyCrdt>(
  name: string,
  life: SyncSession,
  taken: TakenIn<T>,
  before: SyncState<T>,
): Settled<T> {
  switch (taken.kind) {
    case 'upgrade':
    case 'refused':
      return { ...notTaken(before, name, taken), isTaken: false }
    case 'rejected': {
      const message: SyncMessage = { kind: 'rejected', session: life, by: before.session, ...taken.answer }
      const effects: SyncEffect<T>[] = [
        { kind: 'note', note: 'change rejected' },
        { kind: 'send', to: name, message },
      ]
      return { state: before, effects, isTaken: false }
    }
    case 'later':
      return { state: before, effects: [{ kind: 'note', note: taken.note }], isTaken: false }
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
        isTaken: true,
      }
    }
  }
}

/** Whose changes came: a writer may have moved here from the server that passes them on. */
function authorsOf(state: SyncState<AnyCrdt>, from: string, { ids }: CausalContext): readonly string[] {
  return authorsWith(state, [from, ...ids.map(id => replicaIdParts(id).name)])
}

export function notUnderstood<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  return withPeer(state, name, peerWith(peerOf(state, name), { needsUpgrade: true }))
}

/** Notes that something cannot be read, or is refused. */
export function notTaken<T extends AnyCrdt>(state: SyncState<T>, name: string, taken: Unreadable): Next<T> {
  return taken.kind === 'refused'
    ? { state, effects: [{ kind: 'refused', from: name, reason: taken.reason }] }
    : { state: notUnderstood(state, name), effects: [{ kind: 'note', note: 'needs upgrade' }] }
}
