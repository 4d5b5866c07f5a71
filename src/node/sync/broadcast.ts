/**
 * The extension for servers: many clients share one message and one snapshot.
 *
 * A peer is *in step* when it has been sent every change. Such peers share one record of messages in flight, so a change costs no memory
 * per peer. A peer is detached when it sends something, lags or already has a change, and rejoins when it has caught up.
 *
 * A snapshot is encoded for the first empty client and reused for the next ones; newer changes follow from the outbox. It is released
 * when its last recipient acknowledges it.
 */

import { contextLeq, emptyContext, joinContexts } from '../../core/clock/causal-context'
import { countReplicas } from '../../core/clock/replica-map'
import { logItems } from '../../core/collections/log'
import { encode } from '../../replica/encode'
import { deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { BroadcastExtension, Context } from './extensions'
import { isLong } from './item-size'
import { type OutboxEntry, outboxEnd, outboxFirst } from './outbox'
import { isByWriter, isFarBehind, type Payload, payloadOf, sendCatchUp, startFragments } from './send'
import { acknowledged, type OutStream, type SharedFlight, type SharedStream, skippedTo, streamWith } from './stream'
import type { MessageOf, SyncSession } from './sync-message'
import {
  markActive,
  type Next,
  type Peer,
  peerWith,
  type SyncState,
  seenWith,
  stateWith,
  withPeers,
} from './sync-state'
import type { Snapshot } from './transfer'

/** With more deltas than this, each peer gets its own message. */
const entriesMax = 64

/** Sends one message to all peers that are in step or can rejoin. */
function sendBroadcast<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  const { outbox, session, shared } = state
  const end = outboxEnd(outbox)
  const isKept = shared.next >= outboxFirst(outbox) && end - shared.next <= entriesMax
  const entries = isKept ? [...logItems(outbox.entries, shared.next - outboxFirst(outbox))] : []
  /** Made for the first that is to get it: a client has nobody to pass on to. */
  let load: Payload | undefined
  let withLoad: SyncState<T> | undefined
  const isWhole = (): boolean => {
    if (withLoad === undefined) [load, withLoad] = payloadOf(context, state, shared.next, nobody, false)
    return load?.isWhole === true && load.flight.upTo === end && load.bytes !== undefined
  }
  const builder = {}
  const to: string[] = []
  const lives: SyncSession[] = []
  let { peers } = state
  for (const name of state.peers.keys()) {
    const peer = peers.get(name) as Peer
    const { out } = peer
    if (out === undefined || peer.isLost) continue
    if (isKept && isInStep(context, state, name, peer, out) && lacksAll(name, peer, entries) && isWhole()) {
      if (!out.isInStep) peers = peers.with(name, peerWith(peer, { out: streamWith(out, { isInStep: true }) }), builder)
      to.push(name)
      lives.push(out.life)
    } else if (out.isInStep)
      peers = peers.with(name, peerWith(peer, { out: detach(out, shared, context.windowBytes) }), builder)
  }
  if (load?.bytes === undefined || to.length === 0) {
    return { state: stateWith(withLoad ?? state, { peers, shared: skippedTo(shared, end) }), effects: [] }
  }
  const { flight, bytes, brief } = load
  const message = { kind: 'changes', session, from: shared.next, upTo: end, bytes, brief, isPatient: true } as const
  const next = withBroadcast(shared, { ...flight, sentMs: nowMs }, context.windowBytes)
  return {
    state: stateWith(withLoad ?? state, { peers, shared: next }),
    effects: [{ kind: 'broadcast', to, lives, message }],
  }
}

/** A reader that has nothing. */
const nobody = { peer: '', life: 0, seen: emptyContext() }

/** Returns true if the last message to a peer ended at the shared position. */
function isInStep<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
): boolean {
  const { shared } = state
  if (out.isInStep) return !lags(out, shared)
  if (peer.transfer !== undefined) return false
  if (out.next !== shared.next || out.at !== shared.next || out.isStopped || out.isSlow || out.retries > 0) return false
  return out.next >= out.singlyUpTo && !isByWriter(context, state, name) && !isFarBehind(context, state, peer, out)
}

function lacksAll(name: string, { seen }: Peer, entries: readonly OutboxEntry<AnyCrdt>[]): boolean {
  for (const { from, delta } of entries)
    if (from !== undefined && (from === name || contextLeq(delta.seen, seen))) return false
  return true
}

/** A peer with more unacknowledged broadcasts than this is detached. */
const flightsMax = 256

/** Records a broadcast, and drops those that exceed the window. */
function withBroadcast({ flights, first }: SharedStream, flight: SharedFlight, windowBytes: number): SharedStream {
  const all = [...flights, flight]
  let bytes = all.reduce((sum, each) => sum + each.bytes, 0)
  let gone = 0
  while (gone < all.length - 1 && (all.length - gone > flightsMax || bytes > windowBytes))
    bytes -= (all[gone++] as SharedFlight).bytes
  const { upTo: next, sentMs } = flight
  return { next, flights: gone === 0 ? all : all.slice(gone), first: gone === 0 ? first : (all[gone - 1] as SharedFlight).upTo, sentMs } // biome-ignore format: one line
}

/** Returns true if a peer has not acknowledged a broadcast that was dropped. */
function lags({ base, next }: OutStream, { first }: SharedStream): boolean {
  return Math.max(base, next) < first
}

function detach(out: OutStream, { next, flights, first, sentMs }: SharedStream, windowBytes: number): OutStream {
  if (!out.isInStep) return out
  const since = flights.filter(({ upTo }) => upTo > Math.max(out.next, out.base))
  // What is not known any more fills the window: nothing else is sent before it is acknowledged.
  const unknown = { upTo: first, bytes: windowBytes, seen: emptyContext(), after: emptyContext() }
  const all = [...out.flights, ...(lags(out, { next, flights, first, sentMs }) ? [unknown] : []), ...since]
  const sinceMs = out.flights.length > 0 ? out.sinceMs : (since[0]?.sentMs ?? out.sinceMs)
  return streamWith(out, { isInStep: false, next, at: next, flights: all, sinceMs, sentMs })
}

function waitingSince({ base, next, flights, sinceMs }: OutStream, shared: SharedStream): number | undefined {
  if (flights.length > 0) return sinceMs
  const from = Math.max(base, next)
  // Most have acknowledged all but the last ones.
  let at = shared.flights.length
  while (at > 0 && (shared.flights[at - 1] as SharedFlight).upTo > from) at--
  const sentMs = shared.flights[at]?.sentMs
  return sentMs === undefined ? undefined : Math.max(sentMs, sinceMs)
}

function receiveAck<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  { session, by, upTo, saved }: MessageOf<'ack'>,
  nowMs: number,
): SyncState<T> | undefined {
  const { peers, shared, snapshot } = state
  const peer = peers.get(name)
  if (peer?.out?.isInStep !== true || by !== peer.out.life || session !== state.session) return undefined
  if (countReplicas(saved) > 0 || peer.transfer !== undefined || snapshot?.last === name) return undefined
  // What was sent to all was all there was. Older messages are not kept.
  const flight = shared.flights.findLast(each => each.upTo <= upTo)
  if (flight === undefined || upTo > shared.next) return undefined
  const seen = joinContexts(seenWith(peer, upTo), flight.after)
  return withPeers(
    state,
    peers.with(name, markActive(peer, nowMs, seen, peer.inbox, acknowledged(peer.out, upTo, nowMs))),
  )
}

function sendSnapshot<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
): Next<T> {
  const snapshot = snapshotFor(context, state, name, out)
  const { upTo, version: delta, bytes } = snapshot
  const next = stateWith(state, { snapshot })
  if (bytes === undefined) return startFragments(context, next, name, peer, out, nowMs, { upTo, delta })
  return sendCatchUp(next, name, peer, out, true, delta, bytes, nowMs, upTo, bytes.length < context.windowBytes)
}

/** A snapshot is reused until this many changes have followed it. */
const newerMax = 64

/** Returns a recent snapshot, or encodes a new one. */
function snapshotFor<T extends AnyCrdt>(
  { type, messageBytes }: Context<T>,
  { snapshot, outbox, replica }: SyncState<T>,
  name: string,
  { next }: OutStream,
): Snapshot<T> {
  const upTo = outboxEnd(outbox)
  const least = Math.max(next, outboxFirst(outbox), upTo - newerMax)
  if (snapshot !== undefined && snapshot.upTo >= least) return { ...snapshot, last: name }
  const version = deltaOf(replica)
  const bytes = isLong(type, version.state) ? undefined : encode(type, version)
  const isShort = bytes !== undefined && bytes.length <= messageBytes
  return { upTo, version, bytes: isShort ? bytes : undefined, last: name }
}

/** The extension. */
export const broadcast: BroadcastExtension = {
  send: sendBroadcast,
  sendSnapshot,
  receiveAck,
  detach,
  waitingSince,
}
