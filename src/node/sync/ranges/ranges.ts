/**
 * The extension for range comparison: it finds the difference to a peer when no log reaches back far enough.
 *
 * One side sends queries, and the other answers them from one fixed version. If both start, the one whose name sorts first continues.
 * The fingerprints of a large state are first computed over many timer steps.
 */
import type { Moment } from '../../../core/base/protocol'
import { emptyContext, joinContexts, sharedContext } from '../../../core/clock/causal-context'
import { diff } from '../../../replica/diff'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { applyDelta, catchInvalid } from '../apply-delta'
import type { Context, RangesExtension, Times } from '../extensions'
import { encodeHead } from '../fragments/fragment'
import { transferLimits } from '../fragments/fragments'
import { beginFragments } from '../fragments/send-fragments'
import { restartHandshake, sendHandshake } from '../handshake'
import { forward, markNeedsUpgrade, recordResult } from '../receive-changes'
import { type OutStream, sent } from '../stream'
import type { MessageOf } from '../sync-message'
import {
  after,
  markActive,
  type Next,
  type Peer,
  peerOf,
  peerWith,
  type SyncState,
  stateWith,
  withPeer,
} from '../sync-state'
import type { Query, Transfer } from '../transfer'
import { warmFingerprints } from './fingerprint'
import { answerRanges } from './range-answer'
import { askRanges, isAsking, rangeAsker, reconciled, withAnswer } from './range-asker'

/** The extension. */
export const ranges: RangesExtension = {
  compare,
  warm,
  receive: (context, state, name, message, moment) =>
    message.kind === 'ask'
      ? receiveQuery(context, state, name, message, moment)
      : receiveAnswer(context, state, name, message, moment),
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
  if (peer.transfer?.kind === 'ranges' && peer.transfer.life === out.life)
    return sendQuery(context, pauseStream(context, state, name, peer, out, nowMs), name)
  // The peer is comparing already, and one comparison serves both directions.
  if (peer.query?.life === out.life && peer.query.untilMs > nowMs)
    return { state: pauseStream(context, state, name, peer, out, nowMs), effects: [] }
  const asker = rangeAsker<AnyCrdt>(context.type, deltaOf(state.replica), peer.readsNames)
  const transfer: Transfer = { kind: 'ranges', life: out.life, begun: nowMs, asker }
  const next = sendQuery(context, pauseStream(context, state, name, peerWith(peer, { transfer }), out, nowMs), name)
  return { state: next.state, effects: [{ kind: 'note', note: 'ranges compared' }, ...next.effects] }
}

/** Fills a peer's window, so that it is sent nothing else until it answers or a retry is due. */
function pauseStream<T extends AnyCrdt>(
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

/** Sends the next query, once the fingerprints are computed. */
function sendQuery<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string): Next<T> {
  const { transfer } = state.peers.get(name) ?? {}
  if (transfer?.kind !== 'ranges') return { state, effects: [] }
  const { life: to, begun, asker } = transfer
  if (!warmFingerprints(context.type, asker.own.state, warmEntries, asker.isNamed)) return warmLater(state)
  const { session } = state
  const message = { kind: 'ask', session, to, begun, round: asker.round, bytes: askRanges(asker) } as const
  return { state, effects: [{ kind: 'send', to: name, message }] }
}

/** Answers the pending query, once the fingerprints are computed. */
function sendAnswer<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string): Next<T> {
  const peer = state.peers.get(name)
  const query = peer?.query
  if (peer === undefined || query?.ask === undefined) return { state, effects: [] }
  const { version, ask } = query
  if (!warmFingerprints(context.type, version.state, warmEntries, peer.readsNames)) return warmLater(state)
  const answered: Query = { ...query, ask: undefined }
  const next = withPeer(state, name, peerWith(peer, { query: answered }))
  const bytes = catchInvalid(() => answerRanges<AnyCrdt>(context.type, version, ask.bytes, context.limits))
  if (!(bytes instanceof Uint8Array)) {
    const isRefused = bytes.kind === 'refused'
    const effect = isRefused ? ({ kind: 'refused', from: name, reason: bytes.reason } as const) : needsUpgrade
    return { state: next, effects: [effect] }
  }
  const head = ask.round === 0 ? encodeHead<AnyCrdt>(context.type, version) : undefined
  const { session } = state
  const { begun, round } = ask
  const message = { kind: 'answer', session, to: query.life, begun, round, head, bytes } as const
  return { state: next, effects: [{ kind: 'send', to: name, message }] }
}

const needsUpgrade = { kind: 'note', note: 'needs upgrade' } as const

/** The next step of computing fingerprints, and what waits for them. */
function warm<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): Next<T> {
  let next: Next<T> = { state: stateWith(state, { isWarming: false }), effects: [] }
  for (const [name, { transfer, query }] of state.peers) {
    if (transfer?.kind === 'ranges' && transfer.asker.round === 0)
      next = after(next, now => sendQuery(context, now, name))
    if (query?.ask !== undefined) next = after(next, now => sendAnswer(context, now, name))
    // One state a step.
    if (next.state.isWarming) return next
  }
  return next
}

function warmLater<T extends AnyCrdt>(state: SyncState<T>): Next<T> {
  if (state.isWarming) return { state, effects: [] }
  return { state: stateWith(state, { isWarming: true }), effects: [{ kind: 'timer', timer: 'warm', afterMs: 1 }] }
}

/** A peer's next query is expected within this many times `retryMs`. */
const patience = 4

function receiveQuery<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  ask: MessageOf<'ask'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  if (ask.to !== state.session) return restartHandshake(state, name, nowMs)
  const peer = markActive(peerOf(state, name), nowMs)
  const { session: life, begun } = ask
  const isOurTurn = peer.transfer?.kind === 'ranges' && peer.transfer.life === life
  if (isOurTurn && state.self < name) return { state, effects: [{ kind: 'note', note: 'both ask' }] }
  const transfer = isOurTurn ? undefined : peer.transfer
  const isKnown = peer.query?.life === life && peer.query.begun === begun
  const version = isKnown ? (peer.query as NonNullable<Peer['query']>).version : deltaOf(state.replica)
  const query = { life, begun, version, ask, untilMs: nowMs + patience * context.retryMs }
  return sendAnswer(context, withPeer(state, name, peerWith(peer, { transfer, query })), name)
}

function receiveAnswer<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, to, begun, round, head, bytes }: MessageOf<'answer'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const known = state.peers.get(name)
  const transfer = known?.transfer
  if (to !== state.session || known?.out?.life !== session || transfer?.kind !== 'ranges') return { state, effects: [] }
  const { life, asker } = transfer
  if (life !== session || transfer.begun !== begun || asker.round !== round) return { state, effects: [] }
  const peer = markActive(known, nowMs)
  const next = catchInvalid(() => withAnswer(asker, bytes, head, transferLimits(context, state)))
  if ('kind' in next && next.kind === 'refused')
    return { state: endComparison(state, name, peer), effects: [{ kind: 'refused', from: name, reason: next.reason }] }
  if ('kind' in next)
    return fallBackToFragments(context, markNeedsUpgrade(endComparison(state, name, peer), name), name, nowMs)
  if (isAsking(next)) {
    const out = { ...known.out, sinceMs: nowMs, retries: 0 }
    return sendQuery(
      context,
      withPeer(state, name, peerWith(peer, { out, transfer: { ...transfer, asker: next } })),
      name,
    )
  }
  const theirs = reconciled(next)
  if (theirs === undefined) return fallBackToFragments(context, endComparison(state, name, peer), name, nowMs)
  return exchangeDifference(context, state, name, peer, { kind: 'found', life, theirs }, nowMs)
}

/** Drops the comparison and frees the window. */
function endComparison<T extends AnyCrdt>(state: SyncState<T>, name: string, peer: Peer): SyncState<T> {
  const out = peer.out && { ...peer.out, next: peer.out.base, flights: [] }
  return withPeer(state, name, peerWith(peer, { transfer: undefined, out }))
}

/** Sends the whole state after a comparison has failed. */
function fallBackToFragments<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
): Next<T> {
  const peer = peerOf(state, name)
  return peer.out === undefined ? { state, effects: [] } : beginFragments(context, state, name, peer, peer.out, nowMs)
}

/** Joins what the peer has and we lack, and sends what it lacks. */
function exchangeDifference<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  transfer: Extract<Transfer, { kind: 'found' }>,
  nowMs: number,
): Next<T> {
  const { life } = transfer
  const theirs = transfer.theirs as Delta<T>
  const seen = sharedContext(joinContexts(peer.seen, theirs.seen), state.replica.seen)
  const ready = endComparison(state, name, peerWith(peer, { seen }))
  const news = diff(context.type, theirs, state.replica)
  const taken = applyDelta(context, ready, news, { from: name, life, bytes: undefined })
  const joined = recordResult(name, life, taken, ready)
  if (taken.kind === 'refused') return joined
  const known: Next<T> = {
    state: withPeer(joined.state, name, peerWith(peerOf(joined.state, name), { transfer })),
    effects: joined.effects,
  }
  const given = after(known, now => context.extensions.sending().sendTo(context, now, name, nowMs, false))
  // It is told what is here now, so that it need not ask in its turn.
  return forward(
    context,
    state,
    after(given, now => sendHandshake(now, name, nowMs)),
    nowMs,
  )
}
