/**
 * Receives a peer's deltas: decodes, filters, merges and acknowledges them. If a check fails, the step only reports
 * that.
 */

import {
  type CausalContext,
  contextsDisjoint,
  highestOf,
  joinContexts,
  sharedContext,
} from '../../../clocks/causal-context'
import { DecodeError } from '../../../codec/format'
import { weekMs } from '../../../core/base/duration'
import { ForkedReplicaError } from '../../../replica/chain'
import { diff } from '../../../replica/diff'
import { decode } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import { type Delta, deltaOf, type Replica, withAgedLog, withoutLog } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { deltaOfBrief, withWritersHash } from './brief'
import { type BufferEntry, heldBytesMax, memoryOf } from './delta-buffer'
import type { PeerDraft, Sender, Step } from './extensions'
import { restartHandshake, scheduleAck, sendAck, sendHandshake } from './handshake'
import { limitsOf } from './item-size'
import { withPastWriters } from './past-writers'
import { activePeer, note, refuse } from './step'
import { advanceInbox, emptyInbox } from './stream'
import type { MessageOf, SyncSession, WithPast } from './sync-message'
import type { Peer, SyncState } from './sync-state'

/** Decodes and applies a delta of a peer's session. Returns true if the replica has it now. */
export function applyBytes(
  step: Step,
  peer: PeerDraft,
  session: SyncSession,
  bytes: Uint8Array,
  { brief, delta: decoded, past }: Pick<Changes, 'brief' | 'delta' | 'past'> = {},
): boolean {
  const { type, limits: given } = step.options
  const { room, schemas } = step.event
  const { replica } = step.state
  // Bytes of another schema are neither saved nor forwarded: only this connection describes them.
  let isTranslated = false
  const noting =
    schemas &&
    (() => {
      isTranslated = true
      return schemas()
    })
  const limits = limitsOf({ limits: given, room, schemas: noting })
  const apply = (): boolean => {
    if (brief === undefined || bytes.length > 0) {
      const whole = decoded ?? withPastWriters(decode(type, bytes, limits), past)
      return applyDelta(step, peer, session, whole, past ? undefined : bytes, isTranslated)
    }
    let delta = deltaOfBrief(type, replica, brief, limits)
    if (isTranslated && delta !== undefined && 'state' in delta)
      delta = withWritersHash(delta, replica, brief, limitsOf({ limits: given, room, schemas }))
    if (delta === undefined) {
      note(step, 'change before it is missing')
      if (peer.acksRarely) sendAck(step, peer, true)
    } else if ('state' in delta) return applyDelta(step, peer, session, delta)
    else addSeen(step, peer, session, delta.seen, replica)
    return delta !== undefined
  }
  return catchInvalid(step, peer, apply) ?? false
}

/**
 * Applies a decoded delta. Returns true if the replica has it now. Throws for a fork, so call it within `catchInvalid`.
 */
export function applyDelta(
  step: Step,
  peer: PeerDraft,
  session: SyncSession,
  delta: Delta<AnyCrdt>,
  encoded?: Uint8Array,
  isTranslated = false,
): boolean {
  const { type, canApply, judge, fits } = step.options
  const { replica: before } = step.state
  const { id, seen } = before
  const from = peer.name
  if (Math.max(highestOf(delta.seen, id), highestOf(delta.ahead, id)) > highestOf(seen, id)) {
    refuse(step, from, `A message has changes that ${id} never made. It is forged, or two nodes use the same id.`)
    return false
  }
  // Known changes are compared too: they may be a fork.
  const after = merge(type, before, delta)
  if (after !== before) {
    const isTrusted = peer.role === 'server' && judge === undefined && canApply === undefined
    const needsCheck = !isTrusted || fits?.(delta, { before, after }, step.event.elsewhere ?? 0) !== undefined
    if (needsCheck && !step.extensions.receiving().admit(step, peer, session, delta, after)) return false
    const isWhole = delta.names || contextsDisjoint(delta.seen, seen) || step.sending?.isVague(type, delta, encoded)
    const added = isWhole ? delta : newsFor(type, after, before)
    const bytes = isWhole && !isTranslated ? encoded : undefined
    record(step, after, { delta: added, bytes, from, life: session }, peer)
    step.effects.push({ kind: 'joined', delta: added, bytes, from })
  }
  addSeen(step, peer, session, delta.seen, before)
  return true
}

/** Records that a peer has the changes that it has sent. */
function addSeen(
  step: Step,
  peer: PeerDraft,
  session: SyncSession,
  seen: CausalContext,
  before: Replica<AnyCrdt>,
): void {
  const all = step.state.replica.seen
  if (peer.out?.life === session)
    peer.seen = peer.seen === before.seen ? all : sharedContext(joinContexts(peer.seen, seen), all)
  step.sending?.addAuthors(step, peer.name, seen)
}

/**
 * Stores a replica that has gained a delta. If no deltas are buffered for peers, this also limits the memory of the
 * replica's log. Each week starts a new generation of that log, or a quiet store would take a year to fill it.
 */
export function record(step: Step, next: Replica<AnyCrdt>, entry: BufferEntry<AnyCrdt>, sender?: PeerDraft): void {
  const { state, sending } = step
  const week = Math.floor(step.nowMs / weekMs)
  const replica = week === (state.week ?? week) ? next : withAgedLog(next)
  state.week = week
  if (sending !== undefined) {
    sending.record(step, replica, entry, sender)
    return
  }
  const bytes = state.loggedBytes + memoryOf(step.options.type, entry)
  state.loggedBytes = bytes > heldBytesMax ? 0 : bytes
  state.replica = bytes > heldBytesMax ? withoutLog(replica) : replica
}

/**
 * Reports a peer's bytes that are invalid, forked or of a newer schema, and then returns undefined. Other errors pass
 * through.
 */
export function catchInvalid<Result>(step: Step, peer: PeerDraft, take: () => Result): Result | undefined {
  try {
    return take()
  } catch (error) {
    if (error instanceof DecodeError && error.code === 'upgrade') {
      peer.needsUpgrade = true
      note(step, 'needs upgrade')
    } else if (error instanceof DecodeError || error instanceof ForkedReplicaError)
      refuse(step, peer.name, error.message)
    else throw error
    return undefined
  }
}

/**
 * Returns what a version has gained, as a delta for any peer. If a gap was filled, that is the whole state: a
 * difference would claim the changes beyond the gap without their removals.
 */
export function newsFor<T extends AnyCrdt>(type: T, merged: Replica<T>, before: Replica<T>): Delta<T> {
  const added = diff(type, merged, before)
  return contextsDisjoint(added.seen, before.seen) ? added : deltaOf(merged)
}

/** A client that confirms its own upload has the `delta` of the bytes already. No decoded message has that property. */
type Changes = MessageOf<'changes'> & WithPast & { readonly delta?: Delta<AnyCrdt> }

/** Applies an interval (a run of the peer's consecutive deltas), and acknowledges what is joined without a gap. */
export function receiveChanges(step: Step, name: string, message: Changes): void {
  const { session, bytes, upTo } = message
  const peer = senderOf(step, name, message)
  if (peer === undefined) return
  if (message.from > peer.inbox.position) step.extensions.receiving().receiveEarly(step, peer, message)
  else {
    if (applyBytes(step, peer, session, bytes, message)) advanceInbox(peer, upTo)
    if (peer.inbox.early.length > 0) step.extensions.receiving().releaseAll(step, peer)
    // Row-by-row sync delivers its change ids as an empty interval, which needs no acknowledgement.
    if (upTo > 0) scheduleAck(step, peer, message.isPatient ? message : undefined)
  }
  // Our handshake makes an unknown session send its own.
  if (peer.out?.life !== session) sendHandshake(step, name)
}

/** Returns the sender of some data, with the inbox of its session. Data for another session of this node is dropped. */
export function senderOf(
  step: Step,
  name: string,
  { session, to }: MessageOf<'changes' | 'fragment' | 'part'>,
): Sender | undefined {
  if (to !== step.state.session) {
    restartHandshake(step, name)
    return undefined
  }
  const peer = activePeer(step, name)
  if (peer.inbox?.life !== session) peer.inbox = emptyInbox(session)
  return peer as Sender
}

/** Records, between two steps, that a known peer has a newer schema. */
export function markNeedsUpgrade<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  const { peers } = state
  return { ...state, peers: peers.with(name, { ...(peers.get(name) as Peer), needsUpgrade: true }) }
}
