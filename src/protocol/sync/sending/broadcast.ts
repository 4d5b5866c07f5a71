/**
 * Many clients of a server share one message.
 *
 * A peer is *in step* when it has been sent every change. Such peers share one record of messages in flight, so a
 * change costs no memory per peer. A peer is detached when it sends something, lags or already has a change, and
 * rejoins when it has caught up.
 */

import { contextLeq, emptyContext, joinContexts } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { memoByIdentity } from '../../../core/base/memo'
import { findLast, findLastIndex } from '../../../core/collections/arrays'
import type { AnyCrdt } from '../../../types/contract'
import { type Brief, briefOf } from '../core/brief'
import {
  type BufferEntry,
  bufferEnd,
  bufferFirst,
  bufferInterval,
  entriesFrom,
  type Interval,
  type Recipient,
} from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import { activePeer, editPeer, spacingMs } from '../core/step'
import {
  acknowledge,
  type Flight,
  flightOf,
  type OutStream,
  type SharedFlight,
  type SharedStream,
  seenWith,
} from '../core/stream'
import type { MessageOf, SyncSession } from '../core/sync-message'
import type { Lacking, Peer } from '../core/sync-state'
import { isFarBehind } from './catch-up'

/** The content of a `changes` message. */
interface Payload {
  readonly flight: Flight
  /** Undefined if the delta must be sent in fragments. */
  readonly bytes: Uint8Array | undefined
  readonly brief: Brief | undefined
  readonly delta: Lacking['delta']
  /** True if no delta was omitted because the recipient has it. */
  readonly isWhole: boolean
}

/**
 * Returns true if each writer's changes go in separate messages. A server may reject one of them, and a peer that
 * discards a change discards its whole message.
 */
export function isByWriter({ options }: Step, { role }: Peer): boolean {
  return role === 'server' || (role === undefined && options.judge === undefined)
}

/** Peers that get the same interval share its compact encoding. */
const briefIn = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity(({ delta }: Interval<AnyCrdt>) => briefOf(type, delta)),
)

/** Encodes the changes that a recipient lacks, from a position in the delta buffer on. */
export function payloadOf(
  { options, state }: Step,
  first: number,
  reader: Recipient,
  isOfOne = false,
  bytesMax = options.windowBytes,
): Payload | undefined {
  const { type, isReliable, windowBytes, messageBytes } = options
  const { interval, buffer } = bufferInterval(type, state.buffer, first, reader, bytesMax, isOfOne)
  state.buffer = buffer
  if (interval === undefined) return undefined
  const { delta, upTo, isWhole } = interval
  const bytes = interval.bytes && interval.bytes.length > messageBytes ? undefined : interval.bytes
  const { seen } = delta
  const flight = {
    upTo,
    bytes: bytes?.length ?? windowBytes,
    seen,
    after: upTo === bufferEnd(buffer) ? state.replica.seen : seen,
  }
  return { flight, bytes, brief: isReliable ? briefIn(type)(interval) : undefined, delta, isWhole }
}

/** With more deltas than this, each peer gets its own message. */
const entriesMax = 64

/**
 * Sends one message to all peers that are in step or can rejoin, if it is due. Without such peers it only advances the
 * shared position. Returns the peers that it has not served.
 */
export function broadcast(step: Step, isBatch: boolean): Iterable<string> {
  const { state, nowMs } = step
  const { buffer, session, shared } = state
  const end = bufferEnd(buffer)
  if (shared.next >= end || !(isBatch || nowMs - shared.sentMs >= Math.max(1, spacingMs(step))))
    return state.peers.keys()
  const isKept = shared.next >= bufferFirst(buffer) && end - shared.next <= entriesMax
  const entries = isKept ? [...entriesFrom(buffer, shared.next)] : []
  // Encode lazily, because a client has no peer to forward to.
  let payload: Payload | undefined
  const isWhole = (): boolean => {
    payload ??= payloadOf(step, shared.next, emptyRecipient)
    return payload?.isWhole === true && payload.flight.upTo === end && payload.bytes !== undefined
  }
  const builder = {}
  const to: string[] = []
  const sessions: SyncSession[] = []
  const others: string[] = []
  for (const name of state.peers.keys()) {
    const peer = state.peers.get(name) as Peer
    const { out } = peer
    if (out === undefined || peer.isLost) continue
    if (isKept && isInStep(step, peer, out) && lacksAll(name, peer, entries) && isWhole()) {
      if (!out.isInStep) (editPeer(step, name, builder) as Receiver).out.isInStep = true
      to.push(name)
      sessions.push(out.life)
    } else {
      if (out.isInStep) detach(step, name, builder)
      others.push(name)
    }
  }
  if (payload?.bytes === undefined || to.length === 0) {
    skipToEnd(step)
    return others
  }
  const { flight, bytes, brief } = payload
  const message = { kind: 'changes', session, from: shared.next, upTo: end, bytes, brief, isPatient: true } as const
  // A spread would give each of the 256 flights a hidden class of its own.
  const sent = { upTo: flight.upTo, bytes: flight.bytes, seen: flight.seen, after: flight.after, sentMs: nowMs }
  state.shared = withBroadcast(shared, sent, step.options.windowBytes)
  step.effects.push({ kind: 'broadcast', to, lives: sessions, message })
  return others
}

/** A recipient that has no changes, so that none are omitted. */
const emptyRecipient = { peer: '', life: 0, seen: emptyContext() }

/** Returns true if the last message to a peer ended at the shared position. */
function isInStep(step: Step, peer: Peer, out: OutStream): boolean {
  const { shared } = step.state
  if (out.isInStep) return !lags(out, shared)
  if (peer.transfer !== undefined) return false
  const isLevel = out.next === shared.next && out.at === shared.next
  const isBlocked = out.isStopped || out.isSlow || out.retries > 0
  if (!isLevel || isBlocked) return false
  return out.next >= out.singlyUpTo && !isByWriter(step, peer) && !isFarBehind(step, peer, out)
}

/**
 * Lets a client rejoin the broadcast when it acknowledges. Doing that at the next change would delay the change while
 * the records of all clients are copied.
 */
export function rejoin(step: Step, peer: Receiver): void {
  const { options, state } = step
  if (!options.isReliable || peer.role !== 'client') return
  // Changes that were made without clients have not moved the shared position.
  if (state.shared.next < peer.out.next && !hasPeerInStep(step)) skipToEnd(step)
  if (isInStep(step, peer, peer.out)) peer.out.isInStep = true
}

function hasPeerInStep({ state: { peers } }: Step): boolean {
  for (const name of peers.keys()) if (peers.get(name)?.out?.isInStep) return true
  return false
}

/** Moves the shared position to the end of the delta buffer. No peer may be in step. */
function skipToEnd({ state }: Step): void {
  const end = bufferEnd(state.buffer)
  state.shared = { next: end, flights: [], bytes: 0, first: end, sentMs: state.shared.sentMs }
}

function lacksAll(name: string, { seen }: Peer, entries: readonly BufferEntry<AnyCrdt>[]): boolean {
  for (const { from, delta } of entries)
    if (from !== undefined && (from === name || contextLeq(delta.seen, seen))) return false
  return true
}

/** A peer with more unacknowledged broadcasts than this is detached. */
const flightsMax = 256

/** Records a broadcast, and drops those that exceed the window. */
function withBroadcast(shared: SharedStream, flight: SharedFlight, windowBytes: number): SharedStream {
  const all = shared.flights.concat(flight)
  let { first } = shared
  let bytes = shared.bytes + flight.bytes
  while (all.length > 1 && (all.length > flightsMax || bytes > windowBytes)) {
    const oldest = all.shift() as SharedFlight
    bytes -= oldest.bytes
    first = oldest.upTo
  }
  return { next: flight.upTo, flights: all, bytes, first, sentMs: flight.sentMs }
}

/** Returns true if a peer has not acknowledged a broadcast that was dropped. */
function lags({ base, next }: OutStream, { first }: SharedStream): boolean {
  return Math.max(base, next) < first
}

/** Takes a peer out of the broadcast, so that its stream tracks its own messages in flight again. */
export function detach(step: Step, name: string, builder?: object): void {
  const { shared } = step.state
  const { out } = editPeer(step, name, builder) as Receiver
  if (!out.isInStep) return
  const since = shared.flights.filter(({ upTo }) => upTo > Math.max(out.next, out.base))
  // A placeholder for the dropped broadcasts fills the window, so nothing else is sent until they are acknowledged.
  const dropped = lags(out, shared) ? [flightOf(shared.first, step.options.windowBytes)] : []
  if (out.flights.length === 0) out.sinceMs = since[0]?.sentMs ?? out.sinceMs
  out.flights = [...out.flights, ...dropped, ...since]
  out.isInStep = false
  out.next = shared.next
  out.at = shared.next
  out.sentMs = shared.sentMs
}

/** Returns the send time of the oldest unacknowledged message, or infinity if there is none. */
export function waitingSince({ base, next, flights, sinceMs }: OutStream, shared: SharedStream): number {
  if (flights.length > 0) return sinceMs
  const from = Math.max(base, next)
  // Search from the end, because most peers have acknowledged all but the last few.
  const sentMs = shared.flights[findLastIndex(shared.flights, ({ upTo }) => upTo <= from) + 1]?.sentMs
  return Math.max(sentMs ?? Infinity, sinceMs)
}

/** Applies an acknowledgement that leaves its sender in step. Returns false for any other. */
export function receiveSharedAck(step: Step, known: Peer, ack: MessageOf<'ack'>): boolean {
  const { name, out, transfer } = known
  const { session, shared, snapshot } = step.state
  const { upTo } = ack
  if (ack.session !== session || ack.by !== out?.life || countReplicas(ack.saved) > 0 || ack.needsFull) return false
  if (transfer !== undefined || snapshot?.last === name) return false
  // Each broadcast covers all changes before it, so only the last acknowledged one matters. It may have been dropped.
  const flight = findLast(shared.flights, each => each.upTo <= upTo)
  if (flight === undefined || upTo > shared.next) return false
  const peer = activePeer(step, name, known) as Receiver
  peer.seen = seenWith(joinContexts(flight.after, peer.seen), peer.out, upTo)
  acknowledge(peer.out, upTo, step.nowMs)
  return true
}
