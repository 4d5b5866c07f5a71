/**
 * Handles rejections and intervals (runs of consecutive deltas) that arrive out of order, and bundles the change
 * filter. A client that receives only from its server never loads this code.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import { findLastIndex } from '../../../core/collections/arrays'
import type { AnyCrdt } from '../../../types/contract'
import { admit } from './change-filter'
import { type BufferEntry, bufferEnd, type DeltaBuffer, entriesFrom } from './delta-buffer'
import type { Receiver, ReceivingExtension, Sender, Step } from './extensions'
import { sendAck } from './handshake'
import { nonEmptyLeaves } from './leaf-fields'
import { applyBytes } from './receive-changes'
import { activePeer, currentPeer, note } from './step'
import { advanceInbox, heldBytes, hold, rewind } from './stream'
import type { MessageOf } from './sync-message'

/**
 * Joins the held intervals that are now in order. One without bytes was joined when it arrived. The peer resends one
 * that fails.
 */
export function releaseAll(step: Step, peer: Sender): void {
  for (;;) {
    const { life, position, early } = peer.inbox
    const [first] = early
    if (first === undefined || first.from > position) return
    peer.inbox = { life, position, early: early.slice(1) }
    if (first.bytes === undefined || applyBytes(step, peer, life, first.bytes)) advanceInbox(peer, first.upTo)
  }
}

/**
 * Holds an early interval, or joins it without advancing the inbox. With a change filter it is always held, because
 * rejecting an earlier interval would leave a gap.
 */
function receiveEarly(step: Step, peer: Sender, { from, upTo, bytes, session }: MessageOf<'changes'>): void {
  const { options, state } = step
  const { inbox } = peer
  note(step, 'gap in delta interval')
  // A compact change cannot be decoded without the changes before it.
  if (bytes.length === 0) return
  const isHeld = options.delivery === 'causal' || options.judge !== undefined || state.barred.length > 0
  if (!isHeld && !applyBytes(step, peer, session, bytes)) return
  let free = options.heldBytesMax
  for (const other of state.peers.values()) if (other !== peer && other.inbox) free -= heldBytes(other.inbox)
  peer.inbox = hold(inbox, { from, upTo, bytes: isHeld ? bytes : undefined }, free)
  if (peer.inbox === inbox && isHeld) note(step, 'early interval dropped')
  sendAck(step, peer)
}

/** Resends rejected deltas one at a time. When a single one is rejected, reports it and stops the stream. */
function receiveRejection(step: Step, name: string, message: MessageOf<'rejected'>): void {
  const { state } = step
  const { again, data, reason, word, wallMs } = message
  const known = currentPeer(step, name, message)
  const seen = authoredDots(message.seen)
  if (!known) note(step, 'old session dropped')
  if (!known || isStaleRejection(known, seen)) return
  const { out } = known
  const { entries, upTo } = entriesWith(state.buffer, out.base, seen)
  const covered = entries.reduce((all, { delta }) => joinContexts(all, delta.seen), emptyContext())
  const hasOlder = !contextLeq(seen, covered)
  // Changes from before the delta buffer can be sent separately only while `begin`, the state at its start, is kept.
  const canSplit = hasOlder ? entries.length > 0 && state.begin !== undefined : entries.length > 1
  const isSplit = canSplit && !sendsSingly(out)
  abandonFlights(activePeer(step, name) as Receiver, isSplit, upTo)
  if (isSplit) step.sending?.sendTo(step, name)
  // The two servers settle this directly. If this node discarded the change, its source would send it again.
  else if (isOfOtherServer(state, name, seen, entries, hasOlder)) note(step, 'change of another server rejected')
  else {
    // If the rejection includes changes from before the delta buffer, its entries do not show which fields are at
    // fault.
    const fields = data.length > 0 || hasOlder ? data : changedFields(step.options.type, entries)
    const origin = originOf(state, entries, hasOlder)
    step.effects.push({ kind: 'rejected', from: name, dots: seen, again, data: fields, reason, word, wallMs, origin })
  }
}

/** Returns true for a rejection that needs no reaction, because it repeats or answers an earlier message. */
function isStaleRejection({ out, seen: held }: Receiver, rejected: CausalContext): boolean {
  // The peer repeats its rejection for each retry.
  if (out.isStopped || contextLeq(rejected, held)) return true
  if (!sendsSingly(out)) return false
  // The delta in flight gets its own answer.
  const [flight] = out.flights
  return flight === undefined || !contextLeq(rejected, flight.seen)
}

const sendsSingly = ({ base, singlyUpTo }: Receiver['out']): boolean => base < singlyUpTo

/** Rewinds a stream. If `isSplit`, it then sends the deltas before `upTo` one at a time. Otherwise it stops. */
function abandonFlights(peer: Receiver, isSplit: boolean, upTo: number): void {
  peer.transfer = undefined
  peer.download = undefined
  rewind(peer.out)
  peer.out.retries = 0
  peer.out.singlyUpTo = isSplit ? upTo : 0
  peer.out.isStopped = !isSplit
}

/** Returns `mixed` if the rejected changes cannot be separated, and otherwise whether this node has made them. */
function originOf(
  { begin }: Step['state'],
  entries: readonly BufferEntry<AnyCrdt>[],
  hasOlder: boolean,
): 'mixed' | 'made' | 'passed' {
  if (hasOlder || (entries.length > 1 && begin === undefined)) return 'mixed'
  return entries.every(({ from }) => from === undefined) ? 'made' : 'passed'
}

/**
 * Returns true if the changes that a peer has rejected came from another server.
 *
 * @param hasOlder True if some of them are older than the delta buffer.
 */
function isOfOtherServer(
  { peers, copied }: Step['state'],
  rejecter: string,
  dots: CausalContext,
  entries: readonly BufferEntry<AnyCrdt>[],
  hasOlder: boolean,
): boolean {
  // The rejecting peer does not count as a source: it has lost the change in a crash, or discarded it.
  const isFromServer = ({ from = rejecter }: { readonly from: string | undefined }): boolean => {
    const source = peers.get(from)
    return from !== rejecter && source?.role === 'server' && !source.isLost
  }
  if (!hasOlder) return entries.every(isFromServer)
  // Another server's snapshot cannot be sent separately from later changes. Replacing the state with that of each
  // server in turn would never end.
  return copied !== undefined && isFromServer(copied) && !contextsDisjoint(copied.seen, dots)
}

/** Returns the entries from position `base` on that contain some of the dots, and the position after the last one. */
function entriesWith(
  buffer: DeltaBuffer<AnyCrdt>,
  base: number,
  dots: CausalContext,
): { readonly entries: readonly BufferEntry<AnyCrdt>[]; readonly upTo: number } {
  const entries = [...entriesFrom(buffer, base)]
  const matches = ({ delta }: BufferEntry<AnyCrdt>): boolean => !contextsDisjoint(delta.seen, dots)
  const first = bufferEnd(buffer) - entries.length
  return { entries: entries.filter(matches), upTo: first + findLastIndex(entries, matches) + 1 }
}

function changedFields(type: AnyCrdt, entries: readonly BufferEntry<AnyCrdt>[]): string[] {
  return [
    ...new Set(entries.flatMap(({ delta }) => nonEmptyLeaves(type, delta.state)).map(({ names }) => names[0] ?? '')),
  ]
}

export const receiving: ReceivingExtension = { admit, receiveRejection, receiveEarly, releaseAll }
