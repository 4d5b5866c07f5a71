/**
 * The handshake: sends `hello`, and updates the knowledge about a peer from its `hello` and `ack` messages.
 */
import type { Moment } from '../base/protocol'
import { joinContexts, sharedContext } from '../clock/causal-context'
import { joinVersions } from '../clock/version-vector'
import type { AnyCrdt } from '../crdt/contract'
import { authorsWith, isAllSaved, owe } from './acks'
import type { Context, Times } from './extensions'
import { outboxEnd, outboxPosition } from './outbox'
import { seenWith, sendOrGather } from './send'
import { acknowledged, outStream, streamWith } from './stream'
import type { SyncEffect, SyncView } from './sync'
import type { MessageOf } from './sync-message'
import {
  after,
  heard,
  type Next,
  type Peer,
  peerOf,
  peerWith,
  type SyncState,
  stateWith,
  unknownPeer,
  withNewRow,
  withoutReader,
  withPeer,
  withRow,
} from './sync-state'

type Hello = MessageOf<'hello'>

const neverSent = 'It acknowledges what was never sent to it.'

/** Says hello to a peer. */
export function greet<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const peer = peerOf(state, name)
  const message = helloTo(state, peer)
  const { saved } = state
  const next: Peer = peerWith(peer, { helloMs: nowMs, unanswered: peer.unanswered + 1, toldSaved: saved })
  const known = message.heard === undefined && message !== state.hello ? stateWith(state, { hello: message }) : state
  const met = withPeer(known, name, next)
  // It may have been the first to have what is not saved here yet, and waits for that.
  const told = isAllSaved(state) ? met : stateWith(met, { authors: authorsWith(met, [name]) })
  return { state: told, effects: [{ kind: 'send', to: name, message }] }
}

/** The answer to the handshake of a peer that is not synchronized with. It needs no answer itself. */
export function helloBack(view: SyncView<AnyCrdt>, { session }: Hello): Hello {
  return { ...helloTo(view as SyncState<AnyCrdt>, unknownPeer), heard: session }
}

/** The hello for a peer: the one that another got, if it says the same. */
function helloTo({ session, replica, saved, epoch, hello }: SyncState<AnyCrdt>, { out }: Peer): Hello {
  const { seen } = replica
  const heard = out?.life
  const isSame = heard === undefined && hello?.seen === seen && hello.saved === saved && hello.epoch === epoch
  return isSame ? hello : { kind: 'hello', session, heard, seen, saved, epoch }
}

/** A peer has said hello: what it has, in which life. It is sent what it lacks. */
export function hearHello<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  hello: Hello,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const before = peerOf(state, name)
  const isUnheard = hello.heard !== state.session
  const isMeeting = isUnheard && isUnderWay(context, before, hello, nowMs)
  const known = isMeeting ? peerWith(heard(before, nowMs), { unanswered: before.unanswered }) : heard(before, nowMs)
  const isNew = known.out?.life !== hello.session
  const peer = isNew ? reborn(state, known, hello) : seenAgain(state, known, hello, nowMs)
  const matrix = (isNew ? withNewRow : withRow)(state, name, hello.epoch, hello.saved)
  const notes: SyncEffect<T>[] = isNew && known.out !== undefined ? [{ kind: 'note', note: 'new life of a peer' }] : []
  let next: Next<T> = { state: withPeer(stateWith(state, { matrix }), name, peer), effects: notes }
  if (isUnheard && !isMeeting) next = after(next, now => greet(now, name, nowMs))
  // Earlier releases say hello again and again, and forget who is silent.
  else if (context.isReliable && !isUnheard && !isNew) next = after(next, now => owe(context, now, name, nowMs))
  // What a member has saved since its own handshake could not be acknowledged to an unknown life.
  else if (context.isReliable && peer.toldSaved !== state.saved && state.members.includes(state.self))
    next = after(next, now => owe(context, now, name, nowMs))
  return after(next, now => sendOrGather(context, now, name, nowMs))
}

/**
 * Whether a hello is on its way to a peer already: two that meet say hello at once, and need no second one. Lost ones are repeated. Not
 * for a life that follows another: if it is a replay, the living one must hear so that it can say who it is. Nor for a known
 * peer on a reliable connection: it may have changed its connection and forgotten that hello, which nothing would repeat.
 */
function isUnderWay(
  { retryMs, isReliable }: Times,
  { unanswered, helloMs, out }: Peer,
  { session }: Hello,
  nowMs: number,
): boolean {
  return unanswered > 0 && nowMs - helloMs < retryMs && (out === undefined || (out.life === session && !isReliable))
}

/** What is known when a peer is heard in another life than before. */
function reborn({ outbox, replica }: SyncState<AnyCrdt>, peer: Peer, { session, seen: has, saved }: Hello): Peer {
  const seen = sharedContext(has, replica.seen)
  const out = outStream(session, outboxPosition(outbox, 0, seen))
  const inbox = peer.inbox?.life === session ? peer.inbox : undefined
  const taking = peer.taking?.life === session ? peer.taking : undefined
  return peerWith(peer, { giving: undefined, asked: undefined, taking, seen, saved, out, inbox, needsUpgrade: false })
}

/** What is known when a peer says hello again: it may have got from others what was meant for it. */
function seenAgain({ outbox, replica }: SyncState<AnyCrdt>, peer: Peer, hello: Hello, nowMs: number): Peer {
  const seen = sharedContext(joinContexts(peer.seen, hello.seen), replica.seen)
  const before = peer.out && acknowledged(peer.out, outboxPosition(outbox, peer.out.base, seen), nowMs)
  // It may have got from others what it rejected from here.
  const out =
    before?.isStopped === true && before.base > (peer.out?.base ?? 0)
      ? streamWith(before, { isStopped: false })
      : before
  return peerWith(peer, { seen, saved: joinVersions(peer.saved, hello.saved), out, giving: stillGiven(peer, out) })
}

/** What a peer is given, until it is known to have more. */
function stillGiven({ out, giving }: Peer, now: Peer['out']): Peer['giving'] {
  return (now?.base ?? 0) > (out?.base ?? 0) ? undefined : giving
}

/** A peer has joined what it was sent. */
export function hearAck<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, by, upTo, saved, epoch }: MessageOf<'ack'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const known = state.peers.get(name)
  if (session !== state.session || known?.out === undefined || by !== known.out.life) {
    if (session === state.session) return greetAnew(state, name, nowMs)
    return { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  }
  if (upTo > outboxEnd(state.outbox)) return { state, effects: [{ kind: 'refused', from: name, reason: neverSent }] }
  const out = acknowledged(known.out, upTo, nowMs)
  const told = {
    seen: seenWith(known, upTo),
    saved: joinVersions(known.saved, saved),
    out,
    giving: stillGiven(known, out),
  }
  const peer = peerWith(heard(known, nowMs), told)
  const matrix = withRow(state, name, epoch, saved)
  const whole = withoutReader(state.whole, name)
  return sendOrGather(context, withPeer(stateWith(state, { matrix, whole }), name, peer), name, nowMs)
}

/** What a peer sent is of another session: it is dropped, and the peer is said hello. */
export function greetAnew<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const dropped: Next<T> = { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  return after(dropped, now => greet(now, name, nowMs))
}
