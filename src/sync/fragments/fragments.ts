/**
 * The extension for fragments, and its handlers for messages. Fragments are assembled outside the replica and joined in one step.
 */
import { heapSize } from '../../base/heap-size'
import type { Moment } from '../../base/protocol'
import type { MemoryLimits } from '../../codec/format'
import type { AnyCrdt } from '../../crdt/contract'
import type { Delta } from '../../replica/replica'
import { acknowledge, owe } from '../acks'
import type { Context, FragmentsExtension, Times } from '../extensions'
import { greetAnew } from '../greet'
import { emptyInbox } from '../inbox'
import { advance, notTaken, passedOn, releaseAll, settle } from '../receive-changes'
import { limitsOf } from '../room'
import type { MessageOf, SyncSession } from '../sync-message'
import { after, heard, type Next, peerOf, peerWith, type SyncState, withPeer } from '../sync-state'
import { attempt, type TakenIn, takeDelta } from '../take-in'
import type { Taking } from '../transfer'
import { assembled, assemblyOf, fragmentsHad, withFragment } from './fragment'
import { type Fragment, type Part, withPart } from './part'
import { beginFragments, fragmentsAgain, moreFragments, moreParts } from './send-fragments'

/** The extension. */
export const fragments: FragmentsExtension = {
  begin: beginFragments,
  resend: fragmentsAgain,
  receive(context, state, name, message, moment) {
    switch (message.kind) {
      case 'fragment':
      case 'part':
        return hearFragment(context, state, name, message, moment)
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
  message: Fragment | Part,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const { session: life, upTo } = message
  if (message.to !== state.session) return greetAnew(state, name, nowMs)
  const peer = heard(peerOf(state, name), nowMs)
  const inbox = peer.inbox?.life === life ? peer.inbox : emptyInbox(life)
  const start = withPeer(state, name, peerWith(peer, { inbox }))
  if (upTo <= inbox.position) return acknowledge(start, name)
  const known = peer.taking?.life === life && peer.taking.upTo === upTo ? peer.taking : undefined
  const taking = attempt(() => assemble(context, state, known, message))
  if (taking === undefined) return tellHad(start, name, message, 0)
  if ('kind' in taking) return notTaken(start, name, taking)
  const { assembly, coming } = taking
  const whole = coming === undefined ? assembled(assembly) : undefined
  if (whole === undefined) {
    const next = withPeer(start, name, peerWith(peer, { inbox, taking }))
    if (coming === undefined) return tellHad(next, name, message, fragmentsHad(assembly))
    const { number, had } = coming
    const progress = { kind: 'had part', session: life, by: state.session, upTo, number, had } as const
    return { state: next, effects: [{ kind: 'send', to: name, message: progress }] }
  }
  const ready = withPeer(start, name, peerWith(peer, { inbox, taking: undefined }))
  const taken = takeDelta(context, ready, whole as Delta<T>, { from: name, life, bytes: undefined })
  const next = joinWhole(context, ready, name, { life, upTo }, taken, nowMs)
  return passedOn(context, state, next, nowMs)
}

/** Adds a fragment or a part to a transfer. Returns undefined if it arrives before the head. */
function assemble<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  known: Taking | undefined,
  message: Fragment | Part,
): Taking | undefined {
  const { session: life, upTo, number, isLast, head } = message
  const limits = limitsBeside(context, state)
  const assembly = known?.assembly ?? (head && assemblyOf<AnyCrdt>(context.type, head, limits))
  if (assembly === undefined) return undefined
  if (message.kind === 'fragment')
    return { life, upTo, assembly: withFragment(assembly, number, isLast, message.bytes, limits), coming: undefined }
  const coming = withPart(known?.coming, message, limits)
  if (coming.had < coming.size) return { life, upTo, assembly, coming }
  return assemble(context, state, known, { ...message, kind: 'fragment', bytes: coming.bytes })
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
  { session, by, upTo, count }: MessageOf<'had'>,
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
  { session, by, upTo, number, had }: MessageOf<'had part'>,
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

/** What stands for all of a peer's outbox before `upTo` was taken in, or not. */
function joinWhole<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { life, upTo }: { readonly life: SyncSession; readonly upTo: number },
  taken: TakenIn<T>,
  nowMs: number,
): Next<T> {
  const next = advance(name, upTo, settle(name, life, taken, state))
  return after(releaseAll(context, next, name, life), now => owe(context, now, name, nowMs))
}
