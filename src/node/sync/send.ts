/**
 * Decides what each peer is sent, and when. A single change leaves at once; further ones are batched while a message is in flight.
 */

import { contextsDisjoint } from '../../core/clock/causal-context'
import { countReplicas } from '../../core/clock/replica-map'
import { diff, loggedChanges } from '../../replica/diff'
import { encode } from '../../replica/encode'
import { type Delta, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { canUse, scheduleBatch, spacingMs } from './batching'
import { type Brief, briefOf } from './brief'
import type { Context, Times } from './extensions'
import { isLarge, isLong } from './item-size'
import { outboxEnd, outboxFirst, outboxInterval, type Reader } from './outbox'
import { bytesInFlight, type Flight, type OutStream, sent, skippedTo, streamWith } from './stream'
import type { SyncEffect } from './sync'
import { after, type Next, type Peer, peerWith, type SyncState, stateWith, withPeer } from './sync-state'
import type { Lacking } from './transfer'

/** The content of a `changes` message. */
export interface Payload {
  readonly flight: Flight
  /** Undefined for what goes in fragments. */
  readonly bytes: Uint8Array | undefined
  readonly brief: Brief | undefined
  readonly delta: Lacking['delta']
  /** Whether nothing was left out that the reader has. */
  readonly isWhole: boolean
}

/** Sends to all peers, and sets the `batch` timer for those that must wait. O(peers). */
export function sendToAll<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  nowMs: number,
  isBatch: boolean,
): Next<T> {
  const told = context.isReliable ? broadcastIfDue(context, state, nowMs, isBatch) : { state, effects: [] }
  const effects: SyncEffect<T>[] = [...told.effects]
  let now = told.state
  let hasMore = false
  for (const name of state.peers.keys()) {
    const out = now.peers.get(name)?.out
    if (out === undefined || (out.isInStep ? now.shared.next : out.next) >= outboxEnd(now.outbox)) continue
    if (out.isInStep) {
      hasMore = true
      continue
    }
    const next = sendTo(context, now, name, nowMs, isBatch)
    now = next.state
    for (const effect of next.effects) effects.push(effect)
    hasMore ||= isWaiting(context, now, name, nowMs)
  }
  if (!hasMore) return { state: now, effects }
  const gathering = scheduleBatch(context, now)
  return { state: gathering.state, effects: [...effects, ...gathering.effects] }
}

/** Broadcasts if a message is due. A node that has no peer to broadcast to only advances the shared position. */
function broadcastIfDue<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  nowMs: number,
  isBatch: boolean,
): Next<T> {
  const { outbox, shared } = state
  const end = outboxEnd(outbox)
  const isDue = isBatch || nowMs - shared.sentMs >= Math.max(1, spacingMs(context, state))
  if (shared.next >= end || !isDue) return { state, effects: [] }
  if (hasAudience(context, state)) return context.extensions.sending().broadcast.send(context, state, nowMs)
  return { state: stateWith(state, { shared: skippedTo(shared, end) }), effects: [] }
}

/** Returns true if some peer can receive broadcasts. */
function hasAudience<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): boolean {
  for (const name of state.peers.keys()) if (!isByWriter(context, state, name)) return true
  return false
}

/** Sends a peer what it lacks, unless it must wait. With `isBatch`, messages in flight are no reason to wait. */
export function sendTo<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
  isBatch: boolean,
): Next<T> {
  let next = sendNext(context, state, name, nowMs, isBatch)
  if (!isByWriter(context, state, name)) return next
  for (let more = next; more.effects.length > 0; ) {
    more = sendNext(context, next.state, name, nowMs, true)
    next = { state: more.state, effects: [...next.effects, ...more.effects] }
  }
  return next
}

/**
 * Returns true if each writer's changes go in separate messages. A server may reject one of them, and a peer that discards a change
 * discards its whole message.
 */
export function isByWriter<T extends AnyCrdt>({ judge }: Context<T>, { peers }: SyncState<T>, name: string): boolean {
  const role = peers.get(name)?.role
  return role === 'server' || (role === undefined && judge === undefined)
}

function sendNext<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
  isBatch: boolean,
): Next<T> {
  const peer = state.peers.get(name)
  if (peer?.out === undefined || peer.isLost || !maySend(context, state, peer.out, nowMs, isBatch))
    return { state, effects: [] }
  const { out } = peer
  if (out.next >= outboxEnd(state.outbox)) return { state, effects: [] }
  if (isFarBehind(context, state, peer, out)) return catchUp(context, state, name, peer, out, nowMs)
  const [load, next] = payloadFor(context, state, name, peer, out)
  if (load === undefined) {
    const stream = streamWith(out, { next: outboxEnd(state.outbox) })
    return { state: withPeer(next, name, peerWith(peer, { out: stream })), effects: [] }
  }
  const { flight, bytes, delta } = load
  // One delta that is longer than a message, as an import or what came in fragments.
  if (bytes === undefined)
    return sendInFragments(context, next, name, peer, out, { upTo: flight.upTo, delta, isChange: true }, nowMs)
  return {
    state: withPeer(next, name, peerWith(peer, { out: sent(out, flight, nowMs) })),
    effects: [messageOf(context, state, name, peer, out, load, bytes)],
  }
}

/** The message for a peer. What is sent again, or beside a long change, is sent whole: perhaps the peer could not read the short form. */
function messageOf<T extends AnyCrdt>(
  { isReliable: isPatient }: Context<T>,
  { session }: SyncState<T>,
  to: string,
  { transfer }: Peer,
  { life, flights, retries }: OutStream,
  { flight: { upTo }, brief }: Payload,
  bytes: Uint8Array,
): SyncEffect<T> {
  // When nothing is in flight, the peer has said that it has all before.
  const from = flights.length === 0 ? 0 : (flights[flights.length - 1] as Flight).upTo
  const message = { kind: 'changes', session, to: life, from, upTo, bytes } as const
  if (!isPatient) return { kind: 'send', to, message }
  return {
    kind: 'send',
    to,
    message: { ...message, isPatient, brief: retries === 0 && transfer === undefined ? brief : undefined },
  }
}

/** Sends a long delta in fragments, once nothing else is in flight. */
function sendInFragments<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  lacking: Lacking,
  nowMs: number,
): Next<T> {
  const last = out.flights.at(-1)
  if (last === undefined) return startFragments(context, state, name, peer, out, nowMs, lacking)
  // A full window: nothing is tried again before the acknowledgement.
  const flights = [...out.flights.slice(0, -1), { ...last, bytes: context.windowBytes }]
  return { state: withPeer(state, name, peerWith(peer, { out: streamWith(out, { flights }) })), effects: [] }
}

/** Returns true if a peer needs `catchUp`: the outbox does not reach back to it, or it has nothing of a large state. */
export function isFarBehind<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  peer: Peer,
  out: OutStream,
): boolean {
  const { next, life, flights, singlyUpTo } = out
  const { seen, transfer } = peer
  const { outbox, replica } = state
  if (next < outboxFirst(outbox)) return true
  // Of several that were rejected together each is tried by itself: as a whole they would be rejected again.
  if (flights.length > 0 || next < singlyUpTo) return false
  if (transfer?.kind === 'fragments' && transfer.life === life) return true
  if (needsSnapshot(context, state, peer, out)) return true
  return isLarge(context.type, replica.state, context.largeEntries) && contextsDisjoint(seen, replica.seen)
}

/** Sends to one peer, or sets the `batch` timer if it must wait. */
export function sendOrBatch<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  nowMs: number,
): Next<T> {
  return after(sendTo(context, state, name, nowMs, false), now =>
    isWaiting(context, now, name, nowMs) ? scheduleBatch(context, now) : { state: now, effects: [] },
  )
}

/** Whether a peer lacks something that it may be sent with the next batch. */
function isWaiting<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string, nowMs: number): boolean {
  const { out, isLost = true } = state.peers.get(name) ?? {}
  return !isLost && out !== undefined && out.next < outboxEnd(state.outbox) && maySend(context, state, out, nowMs, true)
}

/** Applies backpressure. After a retry, a peer gets nothing more until it answers. */
function maySend(context: Times, state: SyncState<AnyCrdt>, out: OutStream, nowMs: number, isBatch: boolean): boolean {
  const { isStopped, isSlow, flights, retries, next, singlyUpTo, sentMs } = out
  if (isStopped || isSlow) return false
  const spacing = spacingMs(context, state)
  if (flights.length === 0) return isBatch || nowMs - sentMs >= spacing
  // Acknowledgements may come late, so a lone change does not wait for them.
  const isDue = isBatch || (context.isReliable && nowMs - sentMs >= Math.max(1, spacing))
  return isDue && retries === 0 && next >= singlyUpTo && bytesInFlight(out) < context.windowBytes
}

function payloadFor<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { seen }: Peer,
  { next, life, singlyUpTo }: OutStream,
): readonly [Payload | undefined, SyncState<T>] {
  const isOfOne = isByWriter(context, state, name)
  return payloadOf(
    context,
    state,
    next,
    { peer: name, life, seen },
    isOfOne,
    next < singlyUpTo ? 0 : context.windowBytes,
  )
}

/** Encodes what a reader lacks from a position on. */
export function payloadOf<T extends AnyCrdt>(
  { type, isReliable, windowBytes, messageBytes }: Context<T>,
  state: SyncState<T>,
  first: number,
  reader: Reader,
  isOfOne: boolean,
  bytesMax: number = windowBytes,
): readonly [Payload | undefined, SyncState<T>] {
  const [interval, outbox] = outboxInterval(type, state.outbox, first, reader, bytesMax, isOfOne)
  const next = outbox === state.outbox ? state : stateWith(state, { outbox })
  if (interval === undefined) return [undefined, next]
  const { delta, upTo, isWhole } = interval
  const bytes = interval.bytes && interval.bytes.length > messageBytes ? undefined : interval.bytes
  const { seen } = delta
  const flight = {
    upTo,
    bytes: bytes?.length ?? windowBytes,
    seen,
    after: upTo === outboxEnd(outbox) ? state.replica.seen : seen,
  }
  return [{ flight, bytes, brief: isReliable ? briefOf(type, delta) : undefined, delta, isWhole }, next]
}

const nothing = /* @__PURE__ */ new Uint8Array(0)

/**
 * Brings a peer up to date without the outbox. In order of preference, it gets the changes from the replica's log, a small state,
 * fragments if it has nothing, or the difference that a range comparison finds.
 */
function catchUp<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
): Next<T> {
  const { type, extensions } = context
  const transfer = peer.transfer?.life === out.life ? peer.transfer : undefined
  if (transfer?.kind === 'fragments')
    return canUse(context, 'fragments')
      ? extensions.fragments().resend(context, state, name, peer, out, nowMs, transfer)
      : scheduleBatch(context, state)
  if (transfer?.kind === 'ranges') return extensions.ranges().compare(context, state, name, peer, out, nowMs)
  if (transfer === undefined && needsSnapshot(context, state, peer, out))
    return extensions.sending().broadcast.sendSnapshot(context, state, name, peer, out, nowMs)
  const { begin } = state
  // Where something is rejected, what was made since is sent apart, one change at a time.
  if (
    transfer === undefined &&
    begin &&
    out.base < out.singlyUpTo &&
    !isLarge(type, begin.state, context.largeEntries)
  ) {
    const { kind, delta } = loggedChanges(type, replicaOf(state.replica.id, begin, emptyDeltaLog()), peer.seen)
    const bytes = encode(type, delta)
    if (bytes.length <= context.windowBytes)
      return sendCatchUp(state, name, peer, out, kind === 'state', delta, bytes, nowMs, outboxFirst(state.outbox))
  }
  const isStateLarge = isLarge(type, state.replica.state, context.largeEntries)
  // Before the log is asked, which may have all of it in one piece.
  if (transfer === undefined && isStateLarge && contextsDisjoint(peer.seen, state.replica.seen))
    return startFragments(context, state, name, peer, out, nowMs)
  const { kind, delta } =
    transfer === undefined
      ? loggedChanges(type, state.replica, peer.seen)
      : { kind: 'delta', delta: diff(type, state.replica, transfer.theirs as Delta<T>) }
  const isMuch = kind === 'state' && isStateLarge
  const isTooLong = !isMuch && isLong(type, delta.state)
  const bytes = isMuch || isTooLong || countReplicas(delta.seen) === 0 ? nothing : encode(type, delta)
  // What was found to be lacking is sent as it is: to ask again would find the same.
  if (isTooLong || bytes.length > context.messageBytes) {
    const lacking = { upTo: outboxEnd(state.outbox), delta }
    return startFragments(context, state, name, peer, out, nowMs, lacking)
  }
  if (isMuch || (transfer === undefined && bytes.length > context.windowBytes)) {
    if (contextsDisjoint(peer.seen, state.replica.seen)) return startFragments(context, state, name, peer, out, nowMs)
    return canUse(context, 'ranges')
      ? extensions.ranges().compare(context, state, name, peer, out, nowMs)
      : scheduleBatch(context, state)
  }
  return sendCatchUp(state, name, peer, out, kind === 'state', delta, bytes, nowMs)
}

/** Sends a delta that covers everything before `upTo`, regardless of messages in flight. */
export function sendCatchUp<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  isState: boolean,
  delta: Delta<T>,
  bytes: Uint8Array,
  nowMs: number,
  upTo: number = outboxEnd(state.outbox),
  isPatient?: boolean,
): Next<T> {
  if (countReplicas(delta.seen) === 0)
    return { state: withPeer(state, name, peerWith(peer, { out: { ...out, next: upTo } })), effects: [] }
  const { seen } = delta
  const flight = { upTo, bytes: bytes.length, seen, after: seen }
  const message = { kind: 'changes', session: state.session, to: out.life, from: 0, upTo, bytes, isPatient } as const
  return {
    state: withPeer(state, name, peerWith(peer, { out: sent(out, flight, nowMs) })),
    effects: [
      { kind: 'note', note: isState ? 'full-state fallback' : 'changes since' },
      { kind: 'send', to: name, message },
    ],
  }
}

/** Up to this many changes are sent instead of a snapshot. */
const fewChanges = 8

/** Returns true for a client that has nothing of this replica and lacks more than a few changes. O(writers of the client). */
function needsSnapshot<T extends AnyCrdt>(
  { type, isReliable, largeEntries }: Context<T>,
  { outbox, replica }: SyncState<T>,
  { role, seen }: Peer,
  { next, flights, singlyUpTo }: OutStream,
): boolean {
  if (!isReliable || role !== 'client' || flights.length > 0 || next < singlyUpTo) return false
  const isMuch = next < outboxFirst(outbox) || outboxEnd(outbox) - next > fewChanges
  return (isMuch || isLarge(type, replica.state, largeEntries)) && contextsDisjoint(seen, replica.seen)
}

/** Starts a transfer in fragments, or leaves it to the `batch` timer if the extension is missing. */
export function startFragments<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
  lacking?: Lacking,
): Next<T> {
  if (!canUse(context, 'fragments')) return scheduleBatch(context, state)
  return context.extensions.fragments().begin(context, state, name, peer, out, nowMs, lacking)
}
