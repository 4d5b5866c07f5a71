/**
 * Sends a large state or delta in fragments, a few per step, so that no step takes long.
 */
import { memoByIdentity } from '../../base/memo'
import type { AnyCrdt } from '../../crdt/contract'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDelta } from '../../replica/replica'
import type { Context } from '../extensions'
import { outboxEnd } from '../outbox'
import { type OutStream, sent } from '../stream'
import type { SyncEffect } from '../sync'
import { type Next, type Peer, peerWith, type SyncState, withPeer } from '../sync-state'
import type { GivingFragments, Lacking } from '../transfer'
import { encodeHead, type Fragments, fragmentsOf, nextFragment } from './fragment'
import { partsAfter, partsOf } from './part'

/** How many fragments are on their way at most, and where connections are reliable; and how many are made in one step. */
const underWayMax = 6
const underWayReliable = 16
const stepMax = 2
/** So many are remembered as long as they are given, for the next client. */
const sharedMax = 256

const sharedHead = /* @__PURE__ */ memoByIdentity(({ type, version }: Fragments<AnyCrdt>) => encodeHead(type, version))
const sharedFragment = /* @__PURE__ */ memoByIdentity((start: Fragments<AnyCrdt>) => nextFragment(start))

/** The fragments of a delta, without the dots of its own that are gone: their head says that they were seen. */
const sharedFragments = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((delta: Delta<AnyCrdt>) =>
    fragmentsOf(type, delta.names ? merge(type, { ...emptyDelta(type), names: false }, delta) : delta),
  ),
)

/** Begins with the first fragment; where messages may be lost, the second follows when the peer has that. It gives all there is if `lacking` is left out. */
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
  const isAgain = peer.given?.life === life && peer.given.upTo === upTo
  const fragments = isAgain && peer.given ? peer.given.fragments : sharedFragments(context.type)(delta)
  const { version } = fragments
  const giving: GivingFragments = {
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
  const next = giveFragments(
    context,
    state,
    name,
    peerWith(peer, { given: { life, upTo, fragments } }),
    out,
    giving,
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
  giving: GivingFragments,
  count: number,
  nowMs: number,
): Next<T> {
  // It has forgotten what it had, as a server does when a client is gone.
  if (count === 0 && giving.had > 0) {
    const anew = { ...giving, had: 0, sent: 0, again: -1, sending: undefined }
    return giveFragments(context, state, name, peer, { ...out, sinceMs: nowMs, retries: 0 }, anew, stepMax, nowMs)
  }
  const had = Math.max(giving.had, Math.min(count, giving.sent))
  // Something that came later than what is missing has come: that is sent again, once.
  if (had === giving.had)
    return giving.again === had || giving.sent <= had + 1
      ? { state, effects: [] }
      : fragmentsAgain(context, state, name, peer, { ...out, retries: 0 }, nowMs, giving)
  const sending = giving.sending && giving.sending.fragment.number >= had ? giving.sending : undefined
  const next = { ...giving, had, sending }
  return giveFragments(context, state, name, peer, { ...out, sinceMs: nowMs, retries: 0 }, next, stepMax, nowMs)
}

/** The peer has so many bytes of the fragment that it is sent in parts: the next follow. */
export function moreParts<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  giving: GivingFragments,
  had: number,
  nowMs: number,
): Next<T> {
  if (giving.sending === undefined) return { state, effects: [] }
  const [parts, sending] = partsAfter(giving.sending, had)
  const next = peerWith(peer, { giving: { ...giving, sending }, out: { ...out, sinceMs: nowMs, retries: 0 } })
  return { state: withPeer(state, name, next), effects: parts.map(message => ({ kind: 'send', to: name, message })) }
}

/** Nothing was heard: the first that the peer is not known to have is sent again. */
export function fragmentsAgain<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
  giving: GivingFragments,
): Next<T> {
  const from = giving.count === undefined ? giving.had : Math.min(giving.had, giving.count - 1)
  return giveFragments(
    context,
    state,
    name,
    peer,
    out,
    { ...giving, sent: from, again: from, sending: undefined },
    1,
    nowMs,
  )
}

function giveFragments<T extends AnyCrdt>(
  { windowBytes, messageBytes, isReliable }: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  from: GivingFragments,
  most: number,
  nowMs: number,
): Next<T> {
  const effects: SyncEffect<T>[] = []
  let giving = from
  const isMore = (): boolean => giving.sent < (giving.count ?? Number.POSITIVE_INFINITY)
  const underWay = isReliable ? underWayReliable : underWayMax
  while (effects.length < most && giving.sent < giving.had + underWay && isMore() && giving.sending === undefined) {
    const [fragment, next] = nextMessage(state, giving)
    const [message = fragment, sending] = (isReliable && partsOf(fragment, messageBytes)) || []
    effects.push({ kind: 'send', to: name, message })
    giving = { ...next, sending }
  }
  // One flight stands for all of them. Nothing else leaves before a peer has the state that it begins with.
  const { seen } = giving.version
  const flight = { upTo: giving.upTo, bytes: giving.isChange ? 0 : windowBytes, seen, after: seen }
  const stream = out.flights.length > 0 ? out : sent(out, flight, nowMs)
  return { state: withPeer(state, name, peerWith(peer, { giving, out: stream })), effects }
}

function nextMessage<T extends AnyCrdt>(state: SyncState<T>, giving: GivingFragments) {
  const { life: to, upTo, starts, sent: number } = giving
  const start = starts[number] as (typeof starts)[number]
  const [bytes, rest] = number < sharedMax ? sharedFragment(start) : nextFragment<AnyCrdt>(start)
  const head = number === 0 ? sharedHead(start) : undefined
  const { session } = state
  const isLast = rest === undefined
  const message = { kind: 'fragment', session, to, upTo, number, isLast, head, bytes } as const
  const next: GivingFragments = {
    ...giving,
    sent: number + 1,
    starts: rest === undefined || starts.length > number + 1 ? starts : [...starts, rest],
    count: isLast ? number + 1 : giving.count,
  }
  return [message, next] as const
}
