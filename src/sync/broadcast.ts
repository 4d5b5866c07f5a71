/**
 * The extension for servers: many clients share one message and one snapshot.
 *
 * A peer is *in step* when it has been sent every change. Such peers share one record of messages in flight, so a change costs no memory
 * per peer. A peer is detached when it sends something, lags or already has a change, and rejoins when it has caught up.
 *
 * A snapshot is encoded for the first empty client and reused for the next ones; newer changes follow from the outbox. It is released
 * when its last recipient acknowledges it.
 */
import { contextLeq, emptyContext, joinContexts } from '../clock/causal-context'
import { countReplicas } from '../clock/replica-map'
import { logItems } from '../collections/log'
import type { AnyCrdt } from '../crdt/contract'
import { encode } from '../replica/encode'
import { deltaOf } from '../replica/replica'
import type { BroadcastExtension, Context } from './extensions'
import { isLong } from './far'
import { type OutboxEntry, outboxEnd, outboxFirst } from './outbox'
import { give, isByWriter, isFarBehind, type Load, loadOf, seenWith, startFragments } from './send'
import { acknowledged, type Common, type CommonFlight, type OutStream, skippedTo, streamWith } from './stream'
import type { MessageOf, SyncSession } from './sync-message'
import { heard, type Next, type Peer, peerWith, type SyncState, stateWith, withPeers } from './sync-state'
import type { Whole } from './transfer'

/** Of more deltas it is not looked up who has some of them: each peer is sent what it lacks. */
const entriesMax = 64

/** Sends one message to all peers that are in step, or come to be. */
function sendInStep<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T> {
  const { outbox, session, common } = state
  const end = outboxEnd(outbox)
  const isKept = common.next >= outboxFirst(outbox) && end - common.next <= entriesMax
  const entries = isKept ? [...logItems(outbox.entries, common.next - outboxFirst(outbox))] : []
  /** Made for the first that is to get it: a client has nobody to pass on to. */
  let load: Load | undefined
  let withLoad: SyncState<T> | undefined
  const isWhole = (): boolean => {
    if (withLoad === undefined) [load, withLoad] = loadOf(context, state, common.next, nobody, false)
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
      peers = peers.with(name, peerWith(peer, { out: apart(out, common, context.windowBytes) }), builder)
  }
  if (load?.bytes === undefined || to.length === 0) {
    return { state: stateWith(withLoad ?? state, { peers, common: skippedTo(common, end) }), effects: [] }
  }
  const { flight, bytes, brief } = load
  const message = { kind: 'changes', session, from: common.next, upTo: end, bytes, brief, isPatient: true } as const
  const next = withCommon(common, { ...flight, sentMs: nowMs }, context.windowBytes)
  return {
    state: stateWith(withLoad ?? state, { peers, common: next }),
    effects: [{ kind: 'broadcast', to, lives, message }],
  }
}

/** A reader that has nothing. */
const nobody = { peer: '', life: 0, seen: emptyContext() }

/** Whether the last message to a peer ended where that to those in step did. */
function isInStep<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
): boolean {
  const { common } = state
  if (out.isInStep) return !lags(out, common)
  if (peer.giving !== undefined) return false
  if (out.next !== common.next || out.at !== common.next || out.isStopped || out.isSlow || out.retries > 0) return false
  return out.next >= out.singlyUpTo && !isByWriter(context, state, name) && !isFarBehind(context, state, peer, out)
}

function lacksAll(name: string, { seen }: Peer, entries: readonly OutboxEntry<AnyCrdt>[]): boolean {
  for (const { from, delta } of entries)
    if (from !== undefined && (from === name || contextLeq(delta.seen, seen))) return false
  return true
}

/** Whoever has not acknowledged one of so many messages is not in step any more. */
const flightsMax = 256

/** What was sent after one message more. */
function withCommon({ flights, first }: Common, flight: CommonFlight, windowBytes: number): Common {
  const all = [...flights, flight]
  let bytes = all.reduce((sum, each) => sum + each.bytes, 0)
  let gone = 0
  while (gone < all.length - 1 && (all.length - gone > flightsMax || bytes > windowBytes))
    bytes -= (all[gone++] as CommonFlight).bytes
  const { upTo: next, sentMs } = flight
  return { next, flights: gone === 0 ? all : all.slice(gone), first: gone === 0 ? first : (all[gone - 1] as CommonFlight).upTo, sentMs } // biome-ignore format: one line
}

/** Whether a peer in step has not acknowledged for long. */
function lags({ base, next }: OutStream, { first }: Common): boolean {
  return Math.max(base, next) < first
}

/** The stream to a peer by itself: the same, with its own account of what is on its way. */
function apart(out: OutStream, { next, flights, first, sentMs }: Common, windowBytes: number): OutStream {
  if (!out.isInStep) return out
  const since = flights.filter(({ upTo }) => upTo > Math.max(out.next, out.base))
  // What is not known any more fills the window: nothing else is sent before it is acknowledged.
  const unknown = { upTo: first, bytes: windowBytes, seen: emptyContext(), after: emptyContext() }
  const all = [...out.flights, ...(lags(out, { next, flights, first, sentMs }) ? [unknown] : []), ...since]
  const sinceMs = out.flights.length > 0 ? out.sinceMs : (since[0]?.sentMs ?? out.sinceMs)
  return streamWith(out, { isInStep: false, next, at: next, flights: all, sinceMs, sentMs })
}

/** When the first message that a peer in step has not acknowledged was sent; undefined if there is none. */
function waitingSince({ base, next, flights, sinceMs }: OutStream, common: Common): number | undefined {
  if (flights.length > 0) return sinceMs
  const from = Math.max(base, next)
  // Most have acknowledged all but the last ones.
  let at = common.flights.length
  while (at > 0 && (common.flights[at - 1] as CommonFlight).upTo > from) at--
  const sentMs = common.flights[at]?.sentMs
  return sentMs === undefined ? undefined : Math.max(sentMs, sinceMs)
}

/**
 * The state after a peer in step has acknowledged what all got, as each client does every second: it stays in step. Undefined if there is
 * more to it.
 */
function hearAckInStep<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  { session, by, upTo, saved }: MessageOf<'ack'>,
  nowMs: number,
): SyncState<T> | undefined {
  const { peers, common, whole } = state
  const peer = peers.get(name)
  if (peer?.out?.isInStep !== true || by !== peer.out.life || session !== state.session) return undefined
  if (countReplicas(saved) > 0 || peer.giving !== undefined || whole?.last === name) return undefined
  // What was sent to all was all there was. Older messages are not kept.
  const flight = common.flights.findLast(each => each.upTo <= upTo)
  if (flight === undefined || upTo > common.next) return undefined
  const seen = joinContexts(seenWith(peer, upTo), flight.after)
  return withPeers(state, peers.with(name, heard(peer, nowMs, seen, peer.inbox, acknowledged(peer.out, upTo, nowMs))))
}

/** Gives a client that has nothing all there is, as others that came before it. */
function giveWhole<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
): Next<T> {
  const whole = wholeFor(context, state, name, out)
  const { upTo, version: delta, bytes } = whole
  const next = stateWith(state, { whole })
  if (bytes === undefined) return startFragments(context, next, name, peer, out, nowMs, { upTo, delta })
  return give(next, name, peer, out, true, delta, bytes, nowMs, upTo, bytes.length < context.windowBytes)
}

/** What was made since is sent behind a version, until it is so much. */
const newerMax = 64

/** All there is, or was a few changes ago, for one client more. */
function wholeFor<T extends AnyCrdt>(
  { type, messageBytes }: Context<T>,
  { whole, outbox, replica }: SyncState<T>,
  name: string,
  { next }: OutStream,
): Whole<T> {
  const upTo = outboxEnd(outbox)
  const least = Math.max(next, outboxFirst(outbox), upTo - newerMax)
  if (whole !== undefined && whole.upTo >= least) return { ...whole, last: name }
  const version = deltaOf(replica)
  const bytes = isLong(type, version.state) ? undefined : encode(type, version)
  const isShort = bytes !== undefined && bytes.length <= messageBytes
  return { upTo, version, bytes: isShort ? bytes : undefined, last: name }
}

/** The extension. */
export const broadcast: BroadcastExtension = {
  send: sendInStep,
  sendSnapshot: giveWhole,
  receiveAck: hearAckInStep,
  detach: apart,
  waitingSince,
}
