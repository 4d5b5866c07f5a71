/**
 * Who is there: hellos, heartbeats, acknowledgements, and what they tell of a peer.
 */
import type { Moment } from '../base/protocol'
import { joinContexts, sharedContext, versionOf } from '../clock/causal-context'
import { emptyReplicaMap, mapDifferentReplicas } from '../clock/replica-map'
import { type VersionVector, versionLeq } from '../clock/version-vector'
import type { AnyCrdt } from '../crdt/contract'
import type { Context, Times } from './extensions'
import { outboxEnd, outboxPosition } from './outbox'
import { seenWith, sendOrGather } from './send'
import { acknowledged, outStream, streamWith } from './stream'
import type { SyncEffect, SyncView } from './sync'
import type { SyncMessage, SyncSession } from './sync-message'
import {
  after,
  heard,
  heardSaved,
  type Next,
  none,
  type Peer,
  peerWith,
  type SyncState,
  sessionUnit,
  stateWith,
  unknownPeer,
  withNewRow,
  withoutReader,
  withPeer,
  withRow,
} from './sync-state'

type Hello = Extract<SyncMessage, { kind: 'hello' }>
type Ack = Extract<SyncMessage, { kind: 'ack' }>

const neverSent = 'It acknowledges what was never sent to it.'

/** Says hello to a peer. */
export function greet<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const peer = state.peers.get(name) ?? unknownPeer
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
  const before = state.peers.get(name) ?? unknownPeer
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
  return peerWith(peer, { seen, saved: heardSaved(peer, hello.saved), out, giving: stillGiven(peer, out) })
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
  { session, by, upTo, saved, epoch }: Ack,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const known = state.peers.get(name)
  if (session !== state.session || known?.out === undefined || by !== known.out.life) {
    if (session === state.session) return greetAnew(state, name, nowMs)
    return { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  }
  if (upTo > outboxEnd(state.outbox)) return { state, effects: [{ kind: 'refused', from: name, reason: neverSent }] }
  const out = acknowledged(known.out, upTo, nowMs)
  const told = { seen: seenWith(known, upTo), saved: heardSaved(known, saved), out, giving: stillGiven(known, out) }
  const peer = peerWith(heard(known, nowMs), told)
  const matrix = withRow(state, name, epoch, saved)
  const whole = withoutReader(state.whole, name)
  return sendOrGather(context, withPeer(stateWith(state, { matrix, whole }), name, peer), name, nowMs)
}

/** Acknowledges soon what a peer has sent, with what else is to be told by then; at once where messages may be lost. */
export function owe<T extends AnyCrdt>(
  { isReliable, batchMs, ackMs }: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
  isPatient = false,
): Next<T> {
  if (!isReliable) return acknowledge(state, name)
  const peer = state.peers.get(name) ?? unknownPeer
  // A server needs no receipts of its clients. It has to know now and then how far they are.
  const isLate = isPatient && peer.role === 'server' && !state.members.includes(state.self)
  const owedMs = nowMs + (isLate ? lateMs(ackMs, state.session) : batchMs)
  if (peer.owedMs <= owedMs) return { state, effects: [] }
  const owed = state.owed.includes(name) ? state.owed : [...state.owed, name]
  return tellBy(stateWith(withPeer(state, name, peerWith(peer, { owedMs })), { owed }), owedMs, nowMs)
}

/** Between half and all of it: otherwise a thousand clients that have heard the same would tell it at once. */
function lateMs(ackMs: number, session: SyncSession): number {
  return Math.ceil((ackMs * (1024 + (Math.floor(session / sessionUnit) % 1024))) / 2048)
}

function tellBy<T extends AnyCrdt>(state: SyncState<T>, tellMs: number, nowMs: number): Next<T> {
  if (tellMs >= state.tellMs) return { state, effects: [] }
  return { state: stateWith(state, { tellMs }), effects: [{ kind: 'timer', timer: 'saved', afterMs: tellMs - nowMs }] }
}

/** Acknowledges what is due. */
export function acknowledgeOwed<T extends AnyCrdt>(state: SyncState<T>, nowMs: number): Next<T> {
  const left: string[] = []
  let nextMs = Number.POSITIVE_INFINITY
  let next: Next<T> = { state: stateWith(state, { tellMs: nextMs, owed: none }), effects: [] }
  for (const name of state.owed) {
    const peer = state.peers.get(name) ?? unknownPeer
    const { owedMs, isLost, unanswered } = peer
    if (owedMs === Number.POSITIVE_INFINITY) continue
    // What it sends when it is back is acknowledged anew.
    if (isLost || unanswered > 2) next = { state: notOwed(next.state, name, peer), effects: next.effects }
    else if (owedMs <= nowMs) next = after(next, now => acknowledge(now, name))
    else {
      left.push(name)
      nextMs = Math.min(nextMs, owedMs)
    }
  }
  if (left.length === 0) return next
  return after(next, now => tellBy(stateWith(now, { owed: left }), nextMs, nowMs))
}

function notOwed<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  return withPeer(state, name, peerWith(peer, { owedMs: Number.POSITIVE_INFINITY }))
}

/** More is saved here. Members count on it, and whoever has made it waits for it; others hear it by the way. */
export function tellSaved<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  const { members, self, authors, authorsBefore, peers, saved } = state
  if (context.isReliable && !members.includes(self)) return { state, effects: [] }
  const names = context.isReliable ? new Set([...members, ...authors, ...authorsBefore]) : peers.keys()
  let next: Next<T> = {
    state: stateWith(state, { authors: none, authorsBefore: isAllSaved(state) ? none : authors }),
    effects: [],
  }
  for (const name of names) {
    const peer = peers.get(name)
    if (peer === undefined || peer.isLost || peer.toldSaved === saved) continue
    const owed = next.state.owed.includes(name) ? next.state.owed : [...next.state.owed, name]
    const owedMs = Math.min(peer.owedMs, nowMs + context.batchMs)
    const told = stateWith(withPeer(next.state, name, peerWith(peer, { owedMs })), { owed })
    next = after({ state: told, effects: next.effects }, now => tellBy(now, owedMs, nowMs))
  }
  return next
}

function isAllSaved({ replica, saved }: SyncState<AnyCrdt>): boolean {
  return versionLeq(versionOf(replica.seen), saved)
}

/** Peers whose changes are here and perhaps not saved yet, with some more: only members tell what they save. */
export function authorsWith(state: SyncState<AnyCrdt>, names: readonly string[]): readonly string[] {
  const { members, self, authors, peers } = state
  if (!members.includes(self)) return authors
  const more = names.filter(name => peers.has(name) && !authors.includes(name))
  return more.length === 0 ? authors : [...authors, ...more]
}

/** Tells a peer how much of its outbox was joined, and what is saved here. */
export function acknowledge<T extends AnyCrdt>(state: SyncState<T>, name: string): Next<T> {
  const peer = state.peers.get(name)
  const life = peer?.inbox?.life ?? peer?.out?.life
  if (peer === undefined) return { state, effects: [] }
  if (life === undefined) return { state: notOwed(state, name, peer), effects: [] }
  const { session: by, saved, epoch } = state
  const upTo = peer.inbox?.position ?? 0
  // What was told is not told again; the next hello has all of it, should that message be lost. Only members are counted.
  const isNews = peer.toldSaved !== saved && state.members.includes(state.self)
  const news = isNews ? newerThan(saved, peer.toldSaved) : emptyReplicaMap<number>()
  const message: SyncMessage = { kind: 'ack', session: life, by, upTo, saved: news, epoch }
  return {
    state: withPeer(state, name, peerWith(peer, { toldSaved: saved, owedMs: Number.POSITIVE_INFINITY })),
    effects: [{ kind: 'send', to: name, message }],
  }
}

/** The entries of a version that are larger than in an earlier one. */
function newerThan(version: VersionVector, before: VersionVector = emptyReplicaMap()): VersionVector {
  return mapDifferentReplicas(version, before, (counter, old) => (old === counter ? undefined : counter))
}

/** What a peer sent is of another session: it is dropped, and the peer is said hello. */
export function greetAnew<T extends AnyCrdt>(state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const dropped: Next<T> = { state, effects: [{ kind: 'note', note: 'old session dropped' }] }
  return after(dropped, now => greet(now, name, nowMs))
}
