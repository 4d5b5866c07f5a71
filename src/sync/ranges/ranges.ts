/**
 * The extension for range comparison: it finds the difference to a peer when no log reaches back far enough.
 *
 * One side sends queries, and the other answers them from one fixed version. If both start, the one whose name sorts first continues.
 * The fingerprints of a large state are first computed over many timer steps.
 */
import type { Moment } from '../../base/protocol'
import { emptyContext, joinContexts, sharedContext } from '../../clock/causal-context'
import type { AnyCrdt } from '../../crdt/contract'
import { diff } from '../../replica/diff'
import { type Delta, deltaOf } from '../../replica/replica'
import type { Context, RangesExtension, Times } from '../extensions'
import { encodeHead } from '../fragments/fragment'
import { limitsBeside } from '../fragments/fragments'
import { beginFragments } from '../fragments/send-fragments'
import { greet, greetAnew } from '../greet'
import { notUnderstood, passedOn, settle } from '../receive-changes'
import { sendTo } from '../send'
import { type OutStream, sent } from '../stream'
import type { MessageOf } from '../sync-message'
import {
  after,
  heard,
  type Next,
  type Peer,
  peerOf,
  peerWith,
  type SyncState,
  stateWith,
  withPeer,
} from '../sync-state'
import { attempt, takeDelta } from '../take-in'
import type { Asked, Giving } from '../transfer'
import { warmFingerprints } from './fingerprint'
import { answerRanges } from './range-answer'
import { askRanges, isAsking, rangeAsker, reconciled, withAnswer } from './range-asker'

/** The extension. */
export const ranges: RangesExtension = {
  compare,
  warm,
  receive: (context, state, name, message, moment) =>
    message.kind === 'ask'
      ? hearAsk(context, state, name, message, moment)
      : hearAnswer(context, state, name, message, moment),
}

/** How many entries have their fingerprints computed in one step. */
const warmEntries = 500

function compare<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
): Next<T> {
  if (peer.giving?.kind === 'ranges' && peer.giving.life === out.life)
    return askPeer(context, waiting(context, state, name, peer, out, nowMs), name)
  // The peer is comparing already, and one comparison serves both directions.
  if (peer.asked?.life === out.life && peer.asked.untilMs > nowMs)
    return { state: waiting(context, state, name, peer, out, nowMs), effects: [] }
  const asker = rangeAsker<AnyCrdt>(context.type, deltaOf(state.replica))
  const giving: Giving = { kind: 'ranges', life: out.life, begun: nowMs, asker }
  const next = askPeer(context, waiting(context, state, name, peerWith(peer, { giving }), out, nowMs), name)
  return { state: next.state, effects: [{ kind: 'note', note: 'ranges compared' }, ...next.effects] }
}

/** The state in which a peer is sent nothing else until it is heard, or time is out. */
function waiting<T extends AnyCrdt>(
  { windowBytes }: Times,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
): SyncState<T> {
  const flight = { upTo: out.base, bytes: windowBytes, seen: emptyContext(), after: emptyContext() }
  const stream = sent({ ...out, flights: [], sinceMs: nowMs }, flight, nowMs)
  return withPeer(state, name, peerWith(peer, { out: stream }))
}

/** Asks what is to be asked now, if the fingerprints are known. */
function askPeer<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string): Next<T> {
  const { giving } = state.peers.get(name) ?? {}
  if (giving?.kind !== 'ranges') return { state, effects: [] }
  const { life: to, begun, asker } = giving
  if (!warmFingerprints(context.type, asker.own.state, warmEntries)) return warmLater(state)
  const { session } = state
  const message = { kind: 'ask', session, to, begun, round: asker.round, bytes: askRanges(asker) } as const
  return { state, effects: [{ kind: 'send', to: name, message }] }
}

/** Answers what a peer asked, if the fingerprints are known. */
function answerPeer<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string): Next<T> {
  const peer = state.peers.get(name)
  const asked = peer?.asked
  if (peer === undefined || asked?.ask === undefined) return { state, effects: [] }
  const { version, ask } = asked
  if (!warmFingerprints(context.type, version.state, warmEntries)) return warmLater(state)
  const answered: Asked = { ...asked, ask: undefined }
  const next = withPeer(state, name, peerWith(peer, { asked: answered }))
  const bytes = attempt(() => answerRanges<AnyCrdt>(context.type, version, ask.bytes, context.limits))
  if (!(bytes instanceof Uint8Array)) {
    const isRefused = bytes.kind === 'refused'
    const effect = isRefused ? ({ kind: 'refused', from: name, reason: bytes.reason } as const) : needsUpgrade
    return { state: next, effects: [effect] }
  }
  const head = ask.round === 0 ? encodeHead<AnyCrdt>(context.type, version) : undefined
  const { session } = state
  const { begun, round } = ask
  const message = { kind: 'answer', session, to: asked.life, begun, round, head, bytes } as const
  return { state: next, effects: [{ kind: 'send', to: name, message }] }
}

const needsUpgrade = { kind: 'note', note: 'needs upgrade' } as const

/** The next step of computing fingerprints, and what waits for them. */
function warm<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): Next<T> {
  let next: Next<T> = { state: stateWith(state, { isWarming: false }), effects: [] }
  for (const [name, { giving, asked }] of state.peers) {
    if (giving?.kind === 'ranges' && giving.asker.round === 0) next = after(next, now => askPeer(context, now, name))
    if (asked?.ask !== undefined) next = after(next, now => answerPeer(context, now, name))
    // One state a step.
    if (next.state.isWarming) return next
  }
  return next
}

function warmLater<T extends AnyCrdt>(state: SyncState<T>): Next<T> {
  if (state.isWarming) return { state, effects: [] }
  return { state: stateWith(state, { isWarming: true }), effects: [{ kind: 'timer', timer: 'warm', afterMs: 1 }] }
}

/** How many waiting times a peer that asks is expected to ask on. */
const patience = 4

/** A peer asks what is here. */
function hearAsk<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  ask: MessageOf<'ask'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  if (ask.to !== state.session) return greetAnew(state, name, nowMs)
  const peer = heard(peerOf(state, name), nowMs)
  const { session: life, begun } = ask
  const isOurTurn = peer.giving?.kind === 'ranges' && peer.giving.life === life
  if (isOurTurn && state.self < name) return { state, effects: [{ kind: 'note', note: 'both ask' }] }
  const giving = isOurTurn ? undefined : peer.giving
  const isKnown = peer.asked?.life === life && peer.asked.begun === begun
  const version = isKnown ? (peer.asked as NonNullable<Peer['asked']>).version : deltaOf(state.replica)
  const asked = { life, begun, version, ask, untilMs: nowMs + patience * context.retryMs }
  return answerPeer(context, withPeer(state, name, peerWith(peer, { giving, asked })), name)
}

/** A peer answers. */
function hearAnswer<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, to, begun, round, head, bytes }: MessageOf<'answer'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const known = state.peers.get(name)
  const giving = known?.giving
  if (to !== state.session || known?.out?.life !== session || giving?.kind !== 'ranges') return { state, effects: [] }
  const { life, asker } = giving
  if (life !== session || giving.begun !== begun || asker.round !== round) return { state, effects: [] }
  const peer = heard(known, nowMs)
  const next = attempt(() => withAnswer(asker, bytes, head, limitsBeside(context, state)))
  if ('kind' in next && next.kind === 'refused')
    return { state: without(state, name, peer), effects: [{ kind: 'refused', from: name, reason: next.reason }] }
  if ('kind' in next) return instead(context, notUnderstood(without(state, name, peer), name), name, nowMs)
  if (isAsking(next)) {
    const out = { ...known.out, sinceMs: nowMs, retries: 0 }
    return askPeer(context, withPeer(state, name, peerWith(peer, { out, giving: { ...giving, asker: next } })), name)
  }
  const theirs = reconciled(next)
  if (theirs === undefined) return instead(context, without(state, name, peer), name, nowMs)
  return found(context, state, name, peer, { kind: 'found', life, theirs }, nowMs)
}

/** Nothing more is asked, and nothing is on its way. */
function without<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  const out = peer.out && { ...peer.out, next: peer.out.base, flights: [] }
  return withPeer(state, name, peerWith(peer, { giving: undefined, out }))
}

/** It could not be found out: the peer gets all there is. */
function instead<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string, nowMs: number): Next<T> {
  const peer = peerOf(state, name)
  return peer.out === undefined ? { state, effects: [] } : beginFragments(context, state, name, peer, peer.out, nowMs)
}

/** What the peer has and we lack is joined, and it is sent what it lacks. */
function found<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  giving: Extract<Giving, { kind: 'found' }>,
  nowMs: number,
): Next<T> {
  const { life } = giving
  const theirs = giving.theirs as Delta<T>
  const seen = sharedContext(joinContexts(peer.seen, theirs.seen), state.replica.seen)
  const ready = without(state, name, peerWith(peer, { seen }))
  const news = diff(context.type, theirs, state.replica)
  const taken = takeDelta(context, ready, news, { from: name, life, bytes: undefined })
  const joined = settle(name, life, taken, ready)
  if (taken.kind === 'refused') return joined
  const known: Next<T> = {
    state: withPeer(joined.state, name, peerWith(peerOf(joined.state, name), { giving })),
    effects: joined.effects,
  }
  const given = after(known, now => sendTo(context, now, name, nowMs, false))
  // It is told what is here now, so that it need not ask in its turn.
  return passedOn(
    context,
    state,
    after(given, now => greet(now, name, nowMs)),
    nowMs,
  )
}
