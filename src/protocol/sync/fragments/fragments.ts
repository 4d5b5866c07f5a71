/**
 * Handles the messages that transfer a large state in fragments, and a long fragment in chunks. Fragments are assembled
 * outside the replica and joined in one step.
 */

import type { MemoryLimits } from '../../../codec/format'
import { heapSize } from '../../../core/base/heap-size'
import type { AnyCrdt } from '../../../types/contract'
import type { FragmentsExtension, Receiver, Sender, Step } from '../core/extensions'
import { scheduleAck, sendAck } from '../core/handshake'
import { limitsOf } from '../core/item-size'
import { applyDelta, catchInvalid, senderOf } from '../core/receive-changes'
import { releaseAll } from '../core/receiving'
import { activePeer, currentPeer, send } from '../core/step'
import { advanceInbox } from '../core/stream'
import type { MessageOf } from '../core/sync-message'
import type { IncomingTransfer } from '../core/sync-state'
import type { Fragment } from '../core/transfer-state'
import { assembled, assemblyOf, type Chunk, fragmentsHad, withChunk, withFragment } from './fragment'
import { beginFragments, moreChunks, moreFragments, resendFragment } from './send-fragments'

export const fragments: FragmentsExtension = {
  begin: beginFragments,
  resend: resendFragment,
  receive(step, name, message) {
    if (message.kind === 'had' || message.kind === 'had part') receiveProgress(step, name, message)
    else {
      const peer = senderOf(step, name, message)
      if (peer === undefined) return
      if (message.upTo <= peer.inbox.position) sendAck(step, peer)
      else receiveFragment(step, peer, message)
    }
  },
}

/**
 * Adds a fragment or a chunk, and joins the version when it is complete. It covers the peer's deltas before the
 * position `upTo`.
 */
function receiveFragment(step: Step, peer: Sender, message: Fragment | Chunk): void {
  const { session, upTo } = message
  const reply = { session, by: step.state.session, upTo }
  const reportProgress = (count: number): void => send(step, peer.name, { kind: 'had', ...reply, count })
  const known = peer.incoming?.life === session && peer.incoming.upTo === upTo ? peer.incoming : undefined
  // This fragment has overtaken the first one, which has the *head*: the causal context of the version.
  if (known === undefined && message.head === undefined) {
    reportProgress(0)
    return
  }
  const incoming = catchInvalid(step, peer, () => assemble(step, known, message))
  if (incoming === undefined) return
  const { assembly, partial } = incoming
  const whole = assembled(assembly)
  peer.incoming = incoming
  if (partial) send(step, peer.name, { kind: 'had part', ...reply, number: partial.number, had: partial.had })
  else if (whole === undefined) reportProgress(fragmentsHad(assembly))
  else {
    peer.incoming = undefined
    if (catchInvalid(step, peer, () => applyDelta(step, peer, session, whole))) advanceInbox(peer, upTo)
    releaseAll(step, peer)
    scheduleAck(step, peer)
  }
}

/** Adds a fragment or a chunk to a transfer, or starts one with its head. */
function assemble(step: Step, known: IncomingTransfer | undefined, message: Fragment | Chunk): IncomingTransfer {
  const { session: life, upTo, number, isLast, head } = message
  const limits = transferLimits(step)
  const assembly = known?.assembly ?? assemblyOf<AnyCrdt>(step.options.type, head as Uint8Array, limits)
  const partial = message.kind === 'part' ? withChunk(known?.partial, message, limits) : undefined
  if (partial && partial.had < partial.size) return { life, upTo, assembly, partial }
  // The buffer of the chunks has used up some of `limits`, so decoding starts over with a new budget.
  if (partial) return assemble(step, known, { ...message, kind: 'fragment', bytes: partial.bytes })
  return { life, upTo, assembly: withFragment(assembly, number, isLast, message.bytes, limits), partial }
}

/** Sends the next fragments or chunks. */
function receiveProgress(step: Step, name: string, message: MessageOf<'had' | 'had part'>): void {
  const transfer = currentPeer(step, name, message)?.transfer
  if (transfer?.kind !== 'fragments' || transfer.upTo !== message.upTo) return
  const peer = activePeer(step, name) as Receiver
  if (message.kind === 'had') moreFragments(step, peer, transfer, message.count)
  else moreChunks(step, peer, transfer, message)
}

/** Returns the decoding limits, less the memory of unfinished transfers. O(peers + newly received data). */
export function transferLimits({ options: { limits }, event: { room, schemas }, state }: Step): MemoryLimits {
  if (room === undefined) return limitsOf({ limits, schemas })
  let { bytes } = room
  for (const { incoming, transfer } of state.peers.values()) {
    if (incoming !== undefined) bytes -= heapSize(incoming.assembly.version.state)
    if (transfer?.kind === 'ranges')
      bytes -= Math.max(0, heapSize(transfer.asker.state) - heapSize(transfer.asker.own.state))
  }
  return limitsOf({ limits, schemas, room: { ...room, bytes } })
}
