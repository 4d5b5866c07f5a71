/**
 * Sends a large state or delta in fragments, a few per step, so that no step takes long.
 */
import { memoByIdentity } from '../../../core/base/memo'
import { merge } from '../../../replica/merge'
import { type Delta, deltaOf, emptyDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { Context } from '../extensions'
import { outboxEnd } from '../outbox'
import { type OutStream, sent } from '../stream'
import type { SyncEffect } from '../sync'
import { type Next, type Peer, peerWith, type SyncState, withPeer } from '../sync-state'
import type { FragmentTransfer, Lacking } from '../transfer'
import { encodeHead, type Fragments, fragmentsOf, nextFragment } from './fragment'
import { partsAfter, partsOf } from './part'

/** The limits on fragments in flight, in flight on a reliable connection, and encoded per step. */
const inFlightMax = 6
const inFlightReliableMax = 16
const stepMax = 2
/** This many encoded fragments are cached for other peers during a transfer. */
const sharedMax = 256

const sharedHead = /* @__PURE__ */ memoByIdentity(({ type, version }: Fragments<AnyCrdt>) => encodeHead(type, version))
const sharedFragment = /* @__PURE__ */ memoByIdentity((start: Fragments<AnyCrdt>) => nextFragment(start))

/** The fragments of a delta, without the dots of its own that are gone: their head says that they were seen. */
const sharedFragments = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((delta: Delta<AnyCrdt>) =>
    fragmentsOf(type, delta.names ? merge(type, { ...emptyDelta(type), names: false }, delta) : delta),
  ),
)

/** Starts a transfer, by default of the whole state. On an unreliable network the first fragment is sent alone. */
export function beginFragments<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
  { upTo, delta, isChange = false }: Lacking = { upTo: outboxEnd(state.outbox), delta: deltaOf(state.replica) },
): Next<T> {
  const { life } = out
  const isAgain = peer.lastTransfer?.life === life && peer.lastTransfer.upTo === upTo
  const fragments = isAgain && peer.lastTransfer ? peer.lastTransfer.fragments : sharedFragments(context.type)(delta)
  const { version } = fragments
  const transfer: FragmentTransfer = {
    kind: 'fragments',
    life,
    upTo,
    version,
    starts: [fragments],
    count: undefined,
    had: 0,
    sent: 0,
    again: -1,
    isChange,
    sending: undefined,
  }
  const most = context.isReliable ? stepMax : 1
  const next = sendFragments(
    context,
    state,
    name,
    peerWith(peer, { lastTransfer: { life, upTo, fragments } }),
    out,
    transfer,
    most,
    nowMs,
  )
  return { state: next.state, effects: [{ kind: 'note', note: 'state in fragments' }, ...next.effects] }
}

/** The peer has the first `count`: the next are sent. */
export function moreFragments<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  transfer: FragmentTransfer,
  count: number,
  nowMs: number,
): Next<T> {
  // It has forgotten what it had, as a server does when a client is gone.
  if (count === 0 && transfer.had > 0) {
    const anew = { ...transfer, had: 0, sent: 0, again: -1, sending: undefined }
    return sendFragments(context, state, name, peer, { ...out, sinceMs: nowMs, retries: 0 }, anew, stepMax, nowMs)
  }
  const had = Math.max(transfer.had, Math.min(count, transfer.sent))
  // Something that came later than what is missing has come: that is sent again, once.
  if (had === transfer.had)
    return transfer.again === had || transfer.sent <= had + 1
      ? { state, effects: [] }
      : resendFragment(context, state, name, peer, { ...out, retries: 0 }, nowMs, transfer)
  const sending = transfer.sending && transfer.sending.fragment.number >= had ? transfer.sending : undefined
  const next = { ...transfer, had, sending }
  return sendFragments(context, state, name, peer, { ...out, sinceMs: nowMs, retries: 0 }, next, stepMax, nowMs)
}

/** The peer has so many bytes of the fragment that it is sent in parts: the next follow. */
export function moreParts<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  transfer: FragmentTransfer,
  had: number,
  nowMs: number,
): Next<T> {
  if (transfer.sending === undefined) return { state, effects: [] }
  const [parts, sending] = partsAfter(transfer.sending, had)
  const next = peerWith(peer, { transfer: { ...transfer, sending }, out: { ...out, sinceMs: nowMs, retries: 0 } })
  return { state: withPeer(state, name, next), effects: parts.map(message => ({ kind: 'send', to: name, message })) }
}

/** Resends the first unacknowledged fragment. */
export function resendFragment<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
  transfer: FragmentTransfer,
): Next<T> {
  const from = transfer.count === undefined ? transfer.had : Math.min(transfer.had, transfer.count - 1)
  return sendFragments(
    context,
    state,
    name,
    peer,
    out,
    { ...transfer, sent: from, again: from, sending: undefined },
    1,
    nowMs,
  )
}

function sendFragments<T extends AnyCrdt>(
  { windowBytes, messageBytes, isReliable }: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  from: FragmentTransfer,
  most: number,
  nowMs: number,
): Next<T> {
  const effects: SyncEffect<T>[] = []
  let transfer = from
  const isMore = (): boolean => transfer.sent < (transfer.count ?? Number.POSITIVE_INFINITY)
  const underWay = isReliable ? inFlightReliableMax : inFlightMax
  while (
    effects.length < most &&
    transfer.sent < transfer.had + underWay &&
    isMore() &&
    transfer.sending === undefined
  ) {
    const [fragment, next] = nextMessage(state, transfer)
    const [message = fragment, sending] = (isReliable && partsOf(fragment, messageBytes)) || []
    effects.push({ kind: 'send', to: name, message })
    transfer = { ...next, sending }
  }
  // One flight stands for all of them. Nothing else leaves before a peer has the state that it begins with.
  const { seen } = transfer.version
  const flight = { upTo: transfer.upTo, bytes: transfer.isChange ? 0 : windowBytes, seen, after: seen }
  const stream = out.flights.length > 0 ? out : sent(out, flight, nowMs)
  return { state: withPeer(state, name, peerWith(peer, { transfer, out: stream })), effects }
}

function nextMessage<T extends AnyCrdt>(state: SyncState<T>, transfer: FragmentTransfer) {
  const { life: to, upTo, starts, sent: number } = transfer
  const start = starts[number] as (typeof starts)[number]
  const [bytes, rest] = number < sharedMax ? sharedFragment(start) : nextFragment<AnyCrdt>(start)
  const head = number === 0 ? sharedHead(start) : undefined
  const { session } = state
  const isLast = rest === undefined
  const message = { kind: 'fragment', session, to, upTo, number, isLast, head, bytes } as const
  const next: FragmentTransfer = {
    ...transfer,
    sent: number + 1,
    starts: rest === undefined || starts.length > number + 1 ? starts : [...starts, rest],
    count: isLast ? number + 1 : transfer.count,
  }
  return [message, next] as const
}
