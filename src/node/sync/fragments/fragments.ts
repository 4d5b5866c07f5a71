/**
 * The extension for fragments, and its handlers for messages. Fragments are assembled outside the replica and joined in one step.
 */
import { heapSize } from '../../../core/base/heap-size'
import type { Moment } from '../../../core/base/protocol'
import type { MemoryLimits } from '../../../core/codec/format'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { scheduleAck, sendAck } from '../acks'
import { type Applied, applyDelta, catchInvalid } from '../apply-delta'
import { limitsOf } from '../decode-limit'
import type { Context, FragmentsExtension, Times } from '../extensions'
import { restartHandshake } from '../handshake'
import { emptyInbox } from '../inbox'
import { forward, recordResult, reportUnreadable } from '../receive-changes'
import { advance, releaseAll } from '../receive-early'
import type { MessageOf, SyncSession } from '../sync-message'
import { after, markActive, type Next, peerOf, peerWith, type SyncState, withPeer } from '../sync-state'
import type { IncomingTransfer } from '../transfer'
import { assembled, assemblyOf, fragmentsHad, withFragment } from './fragment'
import { type Fragment, type Part, withPart } from './part'
import { beginFragments, moreFragments, moreParts, resendFragment } from './send-fragments'

/** The extension. */
export const fragments: FragmentsExtension = {
  begin: beginFragments,
  resend: resendFragment,
  receive(context, state, name, message, moment) {
    switch (message.kind) {
      case 'fragment':
      case 'part':
        return receiveFragment(context, state, name, message, moment)
      case 'had':
        return receiveProgress(context, state, name, message, moment)
      case 'had part':
        return receivePartProgress(state, name, message, moment)
    }
  },
}

/** Adds a fragment or a part, and joins the version when it is complete. */
function receiveFragment<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Fragment | Part,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const { session: life, upTo } = message
  if (message.to !== state.session) return restartHandshake(state, name, nowMs)
  const peer = markActive(peerOf(state, name), nowMs)
  const inbox = peer.inbox?.life === life ? peer.inbox : emptyInbox(life)
  const start = withPeer(state, name, peerWith(peer, { inbox }))
  if (upTo <= inbox.position) return sendAck(start, name)
  const known = peer.incoming?.life === life && peer.incoming.upTo === upTo ? peer.incoming : undefined
  const incoming = catchInvalid(() => assemble(context, state, known, message))
  if (incoming === undefined) return sendProgress(start, name, message, 0)
  if ('kind' in incoming) return reportUnreadable(start, name, incoming)
  const { assembly, partial } = incoming
  const whole = partial === undefined ? assembled(assembly) : undefined
  if (whole === undefined) {
    const next = withPeer(start, name, peerWith(peer, { inbox, incoming }))
    if (partial === undefined) return sendProgress(next, name, message, fragmentsHad(assembly))
    const { number, had } = partial
    const progress = { kind: 'had part', session: life, by: state.session, upTo, number, had } as const
    return { state: next, effects: [{ kind: 'send', to: name, message: progress }] }
  }
  const ready = withPeer(start, name, peerWith(peer, { inbox, incoming: undefined }))
  const taken = applyDelta(context, ready, whole as Delta<T>, { from: name, life, bytes: undefined })
  const next = finishTransfer(context, ready, name, { life, upTo }, taken, nowMs)
  return forward(context, state, next, nowMs)
}

/** Adds a fragment or a part to a transfer. Returns undefined if it arrives before the head. */
function assemble<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  known: IncomingTransfer | undefined,
  message: Fragment | Part,
): IncomingTransfer | undefined {
  const { session: life, upTo, number, isLast, head } = message
  const limits = transferLimits(context, state)
  const assembly = known?.assembly ?? (head && assemblyOf<AnyCrdt>(context.type, head, limits))
  if (assembly === undefined) return undefined
  if (message.kind === 'fragment')
    return { life, upTo, assembly: withFragment(assembly, number, isLast, message.bytes, limits), partial: undefined }
  const partial = withPart(known?.partial, message, limits)
  if (partial.had < partial.size) return { life, upTo, assembly, partial }
  return assemble(context, state, known, { ...message, kind: 'fragment', bytes: partial.bytes })
}

function sendProgress<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  message: Fragment | Part,
  count: number,
): Next<T> {
  const { session, upTo } = message
  const had = { kind: 'had', session, by: state.session, upTo, count } as const
  return { state, effects: [{ kind: 'send', to: name, message: had }] }
}

/** Sends the next fragments after a `had` message. */
function receiveProgress<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { session, by, upTo, count }: MessageOf<'had'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const peer = state.peers.get(name)
  if (session !== state.session || peer?.out === undefined || by !== peer.out.life) return { state, effects: [] }
  const { transfer, out } = peer
  if (transfer?.kind !== 'fragments' || transfer.life !== by || transfer.upTo !== upTo) return { state, effects: [] }
  return moreFragments(context, state, name, markActive(peer, nowMs), out, transfer, count, nowMs)
}

/** Sends the next parts after a `had part` message. */
function receivePartProgress<T extends AnyCrdt>(
  state: SyncState<T>,
  name: string,
  { session, by, upTo, number, had }: MessageOf<'had part'>,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const peer = state.peers.get(name)
  if (session !== state.session || peer?.out === undefined || by !== peer.out.life) return { state, effects: [] }
  const { transfer, out } = peer
  const isOther =
    transfer?.kind !== 'fragments' || transfer.upTo !== upTo || transfer.sending?.fragment.number !== number
  return isOther ? { state, effects: [] } : moreParts(state, name, markActive(peer, nowMs), out, transfer, had, nowMs)
}

/** Returns the decoding limits, less the memory that unfinished transfers take. O(peers + what is new). */
export function transferLimits({ limits, room, schemas }: Times, { peers }: SyncState<AnyCrdt>): MemoryLimits {
  if (room === undefined) return limitsOf({ limits, schemas })
  let { bytes } = room
  for (const { incoming, transfer } of peers.values()) {
    if (incoming !== undefined) bytes -= heapSize(incoming.assembly.version.state)
    if (transfer?.kind === 'ranges')
      bytes -= Math.max(0, heapSize(transfer.asker.state) - heapSize(transfer.asker.own.state))
  }
  return limitsOf({ limits, schemas, room: { ...room, bytes } })
}

/** Records the result of a complete transfer, which covers the peer's outbox before `upTo`. */
function finishTransfer<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  { life, upTo }: { readonly life: SyncSession; readonly upTo: number },
  taken: Applied<T>,
  nowMs: number,
): Next<T> {
  const next = advance(name, upTo, recordResult(name, life, taken, state))
  return after(releaseAll(context, next, name, life), now => scheduleAck(context, now, name, nowMs))
}
