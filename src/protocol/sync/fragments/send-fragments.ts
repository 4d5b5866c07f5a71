/**
 * Sends a large state or delta in fragments, a few per step, so that no step takes long. A long fragment is sent in
 * chunks.
 */

import { sizeMaxDefault } from '../../../codec/format'
import { memoByIdentity } from '../../../core/base/memo'
import { merge } from '../../../replica/merge'
import { type Delta, deltaOf, emptyDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { bufferEnd } from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import { note, send } from '../core/step'
import { addFlight, type Draft, flightOf, restartWait } from '../core/stream'
import type { MessageOf } from '../core/sync-message'
import type { FragmentTransfer, Lacking } from '../core/sync-state'
import type { ChunkProgress, Fragments } from '../core/transfer-state'
import { bytesAfterStage, pin } from '../sending/download'
import { bytesLeft, chunkOf, encodeHead, fragmentsOf, nextFragment } from './fragment'

/** The limits on fragments in flight, in flight on a reliable connection, and encoded per step. */
const inFlightMax = 6
const inFlightReliableMax = 16
const stepMax = 2
/** This many encoded fragments are cached for other peers during a transfer. */
const sharedMax = 256

const sharedHead = /* @__PURE__ */ memoByIdentity(({ type, version }: Fragments<AnyCrdt>) => encodeHead(type, version))
const sharedFragment = /* @__PURE__ */ memoByIdentity(nextFragment<AnyCrdt>)

/** Splits a delta without the tombstones of its own changes. The causal context in the first fragment implies them. */
const sharedFragments = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((delta: Delta<AnyCrdt>) =>
    fragmentsOf(type, delta.names ? merge(type, { ...emptyDelta(type), names: false }, delta) : delta),
  ),
)

function wholeState({ state }: Step): Lacking {
  const version = deltaOf(state.replica)
  return { upTo: bufferEnd(state.buffer), delta: version, version }
}

/** Starts a transfer, by default of the whole state. On an unreliable network the first fragment is sent alone. */
export function beginFragments(step: Step, peer: Receiver, lacking = wholeState(step)): void {
  const { upTo, delta, isChange = false } = lacking
  const { type, isReliable } = step.options
  const last = peer.lastTransfer
  const { life } = peer.out
  const fragments = last?.life === life && last.upTo === upTo ? last.fragments : sharedFragments(type)(delta)
  const { seen } = fragments.version
  peer.lastTransfer = { life, upTo, fragments }
  pin(step, peer, lacking)
  note(step, 'state in fragments')
  const transfer = { kind: 'fragments', upTo, seen, starts: [fragments], count: undefined, isChange } as const
  sendFragments(step, peer, { ...transfer, ...atStart }, isReliable ? stepMax : 1)
}

const atStart = { had: 0, sent: 0, again: -1, sending: undefined }

/** Sends more fragments after the peer has acknowledged the first `count`. */
export function moreFragments(step: Step, peer: Receiver, transfer: FragmentTransfer, count: number): void {
  const had = Math.max(transfer.had, Math.min(count, transfer.sent))
  // The peer has dropped the transfer, as a server does when a client disconnects.
  const hasForgotten = count === 0 && transfer.had > 0
  if (hasForgotten || had > transfer.had) {
    const sending = transfer.sending && transfer.sending.fragment.number >= had ? transfer.sending : undefined
    restartWait(peer.out, step.nowMs)
    sendFragments(step, peer, { ...transfer, ...(hasForgotten ? atStart : { had, sending }) }, stepMax)
  } else if (transfer.again !== had && transfer.sent > had + 1) {
    // A later fragment has arrived, so the missing one is resent, once.
    peer.out.retries = 0
    resendFragment(step, peer, transfer)
  }
}

/** Sends more chunks after the peer has acknowledged `had` bytes of a fragment. */
export function moreChunks(
  step: Step,
  peer: Receiver,
  transfer: FragmentTransfer,
  { number, had }: MessageOf<'had part'>,
): void {
  if (transfer.sending?.fragment.number !== number) return
  peer.transfer = { ...transfer, sending: sendChunks(step, peer, transfer.sending, had, chunksInFlightMax) }
  restartWait(peer.out, step.nowMs)
}

/** A longer fragment is sent in chunks of this size. */
const chunkSize = ({ options }: Step): number => Math.min(128 * 1024, options.messageBytes)
/** Low, so that other messages wait little on a slow connection. */
const chunksInFlightMax = 4

/** Sends the unsent chunks among the `count` after the peer's first `had` bytes. Returns the new progress. */
function sendChunks(
  step: Step,
  peer: Receiver,
  { fragment, sent }: ChunkProgress,
  had: number,
  count: number,
): ChunkProgress {
  const size = chunkSize(step)
  const end = Math.min(fragment.bytes.length, had + count * size)
  let from = Math.max(sent, had)
  for (; from < end; from += size) send(step, peer.name, chunkOf(fragment, from, size))
  return { fragment, sent: from }
}

/** Resends the first unacknowledged fragment. */
export function resendFragment(step: Step, peer: Receiver, transfer: FragmentTransfer): void {
  const from = Math.min(transfer.had, (transfer.count ?? Infinity) - 1)
  sendFragments(step, peer, { ...transfer, sent: from, again: from, sending: undefined }, 1)
}

/** Sends up to `most` fragments. Updates `transfer` in place, so it must be a fresh copy. */
function sendFragments(step: Step, peer: Receiver, transfer: Draft<FragmentTransfer>, most: number): void {
  const { windowBytes, isReliable } = step.options
  const { upTo, seen } = transfer
  const { session } = step.state
  const to = peer.out.life
  const end = Math.min(transfer.sent + most, transfer.had + (isReliable ? inFlightReliableMax : inFlightMax))
  while (transfer.sent < Math.min(end, transfer.count ?? end) && transfer.sending === undefined) {
    const { starts, sent: number } = transfer
    const start = starts[number] as (typeof starts)[number]
    const [bytes, rest] = number < sharedMax ? sharedFragment(start) : nextFragment<AnyCrdt>(start)
    const head = number === 0 ? sharedHead(start) : undefined
    const isLast = rest === undefined
    const bytesAfter = (isLast ? 0 : bytesLeft(rest)) + bytesAfterStage(step, peer, upTo)
    const fragment = { kind: 'fragment', session, to, upTo, number, isLast, head, bytes, bytesAfter } as const
    // No peer accepts more than `sizeMaxDefault`. Left whole, the message is dropped and reported to the application.
    if (isReliable && bytes.length > chunkSize(step) && bytes.length <= sizeMaxDefault)
      transfer.sending = sendChunks(step, peer, { fragment, sent: 0 }, 0, 1)
    else send(step, peer.name, fragment)
    transfer.sent++
    if (isLast) transfer.count = number + 1
    else if (starts.length === number + 1) transfer.starts = [...starts, rest]
  }
  peer.transfer = transfer
  // The transfer counts as one message in flight. A snapshot fills the window, because later changes depend on it.
  if (peer.out.flights.length === 0)
    addFlight(peer.out, flightOf(upTo, transfer.isChange ? 0 : windowBytes, seen), step.nowMs)
}
