/**
 * Fragments of all that a peer has, put together beside the replica and joined at once; and what a peer has of ours.
 */
import { heapSize } from '../../base/heap-size'
import type { Moment } from '../../base/protocol'
import type { MemoryLimits } from '../../codec/format'
import type { AnyCrdt } from '../../crdt/contract'
import type { Delta } from '../../replica/replica'
import type { Context, FragmentsExtension, Times } from '../extensions'
import type { Taking } from '../far'
import { acknowledge, greetAnew } from '../greet'
import { joinWhole, notUnderstood, passedOn, peerOf } from '../hear-changes'
import { emptyInbox } from '../inbox'
import { limitsOf } from '../room'
import type { SyncMessage } from '../sync-message'
import { heard, type Next, peerWith, type SyncState, withPeer } from '../sync-state'
import { attempt, type TakenIn, takeDelta } from '../take-in'
import { assembled, assemblyOf, fragmentsHad, withFragment } from './fragment'
import { type Fragment, type Part, wholeOf, withPart } from './part'
import { beginFragments, fragmentsAgain, moreFragments, moreParts } from './send-fragments'

type HadPart = Extract<SyncMessage, { kind: 'had part' }>
type Had = Extract<SyncMessage, { kind: 'had' }>

/** The extension. */
export const fragments: FragmentsExtension = {
  begin: beginFragments,
  resend: fragmentsAgain,
  receive(context, state, name, message, moment) {
    switch (message.kind) {
      case 'fragment':
        return hearFragment(context, state, name, message, moment)
      case 'part':
        return hearPart(context, state, name, message, moment)
      case 'had':
        return hearHad(context, state, name, message, moment)
      case 'had part':
        return hearHadPart(state, name, message, moment)
    }
  },
}

/** A fragment has come. */
function hearFragment<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Fragment,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const { session: life, upTo } = message
  if (message.to !== state.session) return greetAnew(state, name, nowMs)
  const peer = heard(peerOf(state, name), nowMs)
  const inbox = peer.inbox?.life === life ? peer.inbox : emptyInbox(life)
  const start = withPeer(state, name, peerWith(peer, { inbox }))
  if (upTo <= inbox.position) return acknowledge(start, name)
  const known = peer.taking?.life === life && peer.taking.upTo === upTo ? peer.taking : undefined
  const taking = attempt(state, () => put(context.type, limitsBeside(context, state), known, message))
  if (taking === undefined) return tellHad(start, name, message, 0)
  if ('kind' in taking) return notTaken(start, name, taking)
  const whole = assembled(taking.assembly)
  if (whole === undefined) {
    const next = withPeer(start, name, peerWith(peer, { inbox, taking }))
    return tellHad(next, name, message, fragmentsHad(taking.assembly))
  }
  const ready = withPeer(start, name, peerWith(peer, { inbox, taking: undefined }))
  const taken = takeDelta(context, ready, whole as Delta<T>, { from: name, life, bytes: undefined })
  const next = joinWhole(context, ready, name, { life, upTo }, taken, nowMs)
  return passedOn(context, state, next, nowMs)
}

/** A part of a long fragment has come: with the last one the fragment has. */
function hearPart<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Part,
  moment: Moment,
): Next<T> {
  const { session: life, to, upTo, number, isLast, head } = message
  if (to !== state.session) return greetAnew(state, name, moment.monotonicMs)
  const peer = heard(peerOf(state, name), moment.monotonicMs)
  const inbox = peer.inbox?.life === life ? peer.inbox : emptyInbox(life)
  const start = withPeer(state, name, peerWith(peer, { inbox }))
  if (upTo <= inbox.position) return acknowledge(start, name)
  const known = peer.taking?.life === life && peer.taking.upTo === upTo ? peer.taking : undefined
  const taking = attempt(state, () => {
    const limits = limitsBeside(context, state)
    const assembly = known?.assembly ?? (head && assemblyOf<AnyCrdt>(context.type, head, limits))
    return assembly && { life, upTo, assembly, coming: withPart(known?.coming, message, limits) }
  })
  if (taking === undefined) return tellHad(start, name, message, 0)
  if ('kind' in taking) return notTaken(start, name, taking)
  const bytes = wholeOf(taking.coming)
  if (bytes !== undefined) {
    const fragment = { kind: 'fragment', session: life, to, upTo, number, isLast, head, bytes } as const
    return hearFragment(context, start, name, fragment, moment)
  }
  const had = { kind: 'had part', session: life, by: state.session, upTo, number, had: taking.coming.had } as const
  const next = withPeer(start, name, peerWith(peer, { inbox, taking }))
  return { state: next, effects: [{ kind: 'send', to: name, message: had }] }
}

/** Notes that something cannot be read, or is refused. */
function notTaken<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  taken: Extract<TakenIn<T>, { kind: 'upgrade' | 'refused' }>,
): Next<T> {
  return taken.kind === 'refused'
    ? { state, effects: [{ kind: 'refused', from: name, reason: taken.reason }] }
    : { state: notUnderstood(state, name), effects: [{ kind: 'note', note: 'needs upgrade' }] }
}

/** What was put together with one fragment more; undefined for one that comes before the head. */
function put<T extends AnyCrdt>(
  type: T,
  limits: MemoryLimits,
  known: Taking | undefined,
  { session: life, upTo, number, isLast, head, bytes }: Fragment,
): Taking | undefined {
  const begun = known?.assembly ?? (head && assemblyOf<AnyCrdt>(type, head, limits))
  return (
    begun && { life, upTo, assembly: withFragment<AnyCrdt>(begun, number, isLast, bytes, limits), coming: undefined }
  )
}

function tellHad<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  message: Fragment | Part,
  count: number,
): Next<T> {
  const { session, upTo } = message
  const had = { kind: 'had', session, by: state.session, upTo, count } as const
  return { state, effects: [{ kind: 'send', to: name, message: had }] }
}

/** A peer has the first fragments: it gets the next. */
function hearHad<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, by, upTo, count }: Had,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const peer = state.peers.get(name)
  if (session !== state.session || peer?.out === undefined || by !== peer.out.life) return { state, effects: [] }
  const { giving, out } = peer
  if (giving?.kind !== 'fragments' || giving.life !== by || giving.upTo !== upTo) return { state, effects: [] }
  return moreFragments(context, state, name, heard(peer, nowMs), out, giving, count, nowMs)
}

/** A peer has so much of a fragment that comes in parts: it gets the next. */
function hearHadPart<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  { session, by, upTo, number, had }: HadPart,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const peer = state.peers.get(name)
  if (session !== state.session || peer?.out === undefined || by !== peer.out.life) return { state, effects: [] }
  const { giving, out } = peer
  const isOther = giving?.kind !== 'fragments' || giving.upTo !== upTo || giving.sending?.fragment.number !== number
  return isOther ? { state, effects: [] } : moreParts(state, name, heard(peer, nowMs), out, giving, had, nowMs)
}

/** The limits for one more part of a state that is put together beside the replica, with all such parts. O(peers + what is new). */
export function limitsBeside({ limits, room }: Times, { peers }: SyncState<AnyCrdt>): MemoryLimits {
  if (room === undefined) return limits
  let { bytes } = room
  for (const { taking, giving } of peers.values()) {
    if (taking !== undefined) bytes -= heapSize(taking.assembly.version.state)
    if (giving?.kind === 'ranges') bytes -= Math.max(0, heapSize(giving.asker.state) - heapSize(giving.asker.own.state))
  }
  return limitsOf({ limits, room: { ...room, bytes } })
}
