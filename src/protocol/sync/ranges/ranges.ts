/**
 * The extension for range comparison: it finds the difference to a peer when no log reaches back far enough.
 *
 * One side sends queries, and the other answers them from one fixed version. If both start, the one whose name sorts
 * first continues. The fingerprints of a large state are first computed over many timer steps, and so is a
 * large difference.
 */

import { joinContexts, sharedContext, subtractContexts } from '../../../clocks/causal-context'
import { InvariantError } from '../../../core/base/error'
import { diff } from '../../../replica/diff'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { PeerDraft, RangesExtension, Receiver, Step } from '../core/extensions'
import { restartHandshake, sendHandshake } from '../core/handshake'
import { nonEmptyLeaves, withLeafField } from '../core/leaf-fields'
import type { PastWriters } from '../core/past-writers'
import { applyDelta, catchInvalid } from '../core/receive-changes'
import { activePeer, currentPeer, editPeer, note, send, setTimer } from '../core/step'
import { addFlight, flightOf, restartWait, rewind } from '../core/stream'
import { sendsOnly } from '../core/sync'
import type { MessageOf, WithPast } from '../core/sync-message'
import type { Difference } from '../core/transfer-state'
import { encodeHead } from '../fragments/fragment'
import { transferLimits } from '../fragments/fragments'
import { beginFragments } from '../fragments/send-fragments'
import { encodeShort } from '../sending/short-version'
import { finishedDiff, nextDifference, startDifference } from './difference'
import { warmFingerprints } from './fingerprint'
import { answerRanges, askRanges, isAsking, rangeAsker, reconciled, withAnswer } from './range-comparison'

export const ranges: RangesExtension = {
  compare,
  finishedDiff,
  warm,
  receive(step, name, message) {
    if (message.kind === 'answer') receiveAnswer(step, name, message)
    else if (message.to !== step.state.session) restartHandshake(step, name)
    else receiveQuery(step, activePeer(step, name), message)
  },
}

/** How many entries have their fingerprints computed in one step. */
const warmEntries = 500

function compare(step: Step, peer: Receiver): void {
  const { options, nowMs } = step
  const { out, query } = peer

  // Mark the send window as full, so that the peer is sent nothing else until it answers or a retry is due.
  out.flights = []
  addFlight(out, flightOf(out.base, options.windowBytes), nowMs)
  if (peer.transfer?.kind !== 'ranges') {
    // The peer is comparing already, and one comparison serves both directions.
    if (query?.life === out.life && query.untilMs > nowMs) return
    const asker = rangeAsker<AnyCrdt>(options.type, likelyVersion(step, peer), peer.readsNames)
    // The message has a whole number, but an application's clock may return fractions.
    peer.transfer = { kind: 'ranges', begun: Math.floor(nowMs), asker }
    note(step, 'ranges compared')
  }
  sendQuery(step, peer)
}

/**
 * Returns the version that a comparison starts from: the replica, with its texts and lists as the peer has seen them. A
 * sequence has only one fingerprint, so the peer would otherwise send all of it. The comparison corrects a wrong guess.
 */
function likelyVersion({ options, state: { replica } }: Step, peer: Receiver): Delta<AnyCrdt> {
  const common = subtractContexts(replica.seen, subtractContexts(replica.seen, peer.seen))
  let { state } = replica
  for (const leaf of nonEmptyLeaves(options.type, state)) {
    const { type, get } = leaf
    try {
      if (type.cutting && type.at) state = withLeafField(state, leaf, type.at(get(state), common, true))
    } catch (error) {
      if (!(error instanceof InvariantError && error.code === 'history')) throw error
    }
  }
  return deltaOf({ ...deltaOf(replica), state })
}

/** Sends the next query, once the fingerprints are computed. */
function sendQuery(step: Step, { name, transfer, out }: Receiver): void {
  if (transfer?.kind !== 'ranges') return
  const { begun, asker } = transfer
  // After the last answer, the `warm` timer continues.
  if (!isAsking(asker)) warmLater(step)
  else if (warmUp(step, asker.own, asker.isNamed))
    send(step, name, {
      kind: 'ask',
      session: step.state.session,
      to: out.life,
      begun,
      round: asker.round,
      bytes: askRanges(asker),
    })
}

/** Answers the pending query, once the fingerprints are computed. */
function sendAnswer(step: Step, peer: PeerDraft): void {
  const { type, limits } = step.options
  const { query } = peer
  if (query?.ask === undefined) return
  if (!warmUp(step, query.version, peer.readsNames)) return
  const { version, ask } = query
  const { begun, round } = ask
  peer.query = { ...query, ask: undefined }
  const bytes = catchInvalid(step, peer, () => answerRanges(type, version, ask.bytes, limits))
  if (bytes === undefined) return
  const header = round === 0 ? headerOf(type, version, peer.past) : { head: undefined }
  send(step, peer.name, { kind: 'answer', session: step.state.session, to: query.life, begun, round, bytes, ...header })
}

/** Computes some fingerprints of a version, and returns true if it has all. Otherwise it sets the `warm` timer. */
function warmUp(step: Step, { state }: { readonly state: unknown }, isNamed: boolean): boolean {
  if (warmFingerprints(step.options.type, state, warmEntries, isNamed)) return true
  warmLater(step)
  return false
}

function warmLater(step: Step): void {
  if (!step.state.isWarming) setTimer(step, 'warm', 1)
  step.state.isWarming = true
}

/** Computes more fingerprints, and sends the queries and answers that waited for them. */
function warm(step: Step): void {
  const { state } = step
  state.isWarming = false
  for (const [name, peer] of state.peers) {
    const { transfer } = peer
    if (transfer?.kind === 'ranges' && !isAsking(transfer.asker)) finish(step, editPeer(step, name) as Receiver)
    else if (transfer?.kind === 'ranges' && transfer.asker.round === 0) sendQuery(step, peer as Receiver)
    if (peer.query?.ask !== undefined) sendAnswer(step, editPeer(step, name))
    // Work on only one state per step.
    if (state.isWarming) return
  }
}

/** A peer's next query is expected within this many times `retryMs`. */
const patience = 4

function receiveQuery(step: Step, peer: PeerDraft, ask: MessageOf<'ask'>): void {
  const { state } = step
  const { session: life, begun } = ask
  const { transfer, query } = peer
  if (transfer?.kind === 'ranges' && peer.out?.life === life) {
    if (state.self < peer.name) {
      note(step, 'both ask')
      return
    }
    peer.transfer = undefined
  }
  const version = query?.life === life && query.begun === begun ? query.version : deltaOf(state.replica)
  peer.query = { life, begun, version, ask, untilMs: step.nowMs + patience * step.options.retryMs }
  sendAnswer(step, peer)
}

function receiveAnswer(
  step: Step,
  name: string,
  { session, to, begun, round, head, past, bytes }: MessageOf<'answer'> & WithPast,
): void {
  const transfer = currentPeer(step, name, { session: to, by: session })?.transfer
  if (transfer?.kind !== 'ranges' || transfer.begun !== begun || transfer.asker.round !== round) return
  const peer = activePeer(step, name) as Receiver
  const asker = catchInvalid(step, peer, () => withAnswer(transfer.asker, bytes, head, transferLimits(step), past))
  if (asker === undefined) {
    endComparison(step, peer, undefined)
    return
  }
  peer.transfer = { ...transfer, asker }
  if (isAsking(asker)) {
    restartWait(peer.out, step.nowMs)
    sendQuery(step, peer)
  } else finish(step, peer)
}

/** Checks the peer's version after the last answer, and finds what it lacks. Many rows take many steps. */
function finish(step: Step, peer: Receiver): void {
  const { transfer } = peer
  if (transfer?.kind !== 'ranges') return
  const { asker } = transfer
  if (!asker.isLost && !warmUp(step, asker, asker.isNamed)) return
  const theirs = reconciled(asker)
  const started = theirs && (transfer.difference ?? startDifference(step.options.type, step.state.replica, theirs))
  if (theirs === undefined || !started?.pending.length) {
    endComparison(step, peer, theirs, started)
    return
  }
  peer.transfer = { ...transfer, difference: nextDifference(started, theirs) }
  warmLater(step)
}

function endComparison(step: Step, peer: Receiver, theirs: Delta<AnyCrdt> | undefined, difference?: Difference): void {
  // The window is free again.
  peer.transfer = undefined
  rewind(peer.out)
  if (theirs !== undefined) exchangeDifference(step, peer, theirs, difference)
  else if (!isRefused(step)) beginFragments(step, peer)
}

const isRefused = ({ effects }: Step): boolean => effects.at(-1)?.kind === 'refused'

/** Joins what the peer has and we lack, and sends what it lacks. */
function exchangeDifference(step: Step, peer: Receiver, theirs: Delta<AnyCrdt>, difference?: Difference): void {
  const { replica } = step.state
  const { name, out } = peer
  peer.seen = sharedContext(joinContexts(peer.seen, theirs.seen), replica.seen)
  if (step.options.canApply !== sendsOnly)
    catchInvalid(step, peer, () => applyDelta(step, peer, out.life, diff(step.options.type, theirs, replica)))
  if (isRefused(step)) return
  peer.transfer = { kind: 'found', theirs, difference }
  step.sending?.sendTo(step, name)
  // Report the new version, so that the peer need not start its own comparison.
  sendHandshake(step, name)
}

/** Returns the dots and marks of a version, if possible without the past writers of both peers. */
function headerOf(
  type: AnyCrdt,
  version: Delta<AnyCrdt>,
  past: PastWriters | undefined,
): WithPast & { readonly head: Uint8Array } {
  const head = past && encodeShort(type, { ...version, state: type.bottom }, past)
  return head ? { head, past } : { head: encodeHead(type, version) }
}
