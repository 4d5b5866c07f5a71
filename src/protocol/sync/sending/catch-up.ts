/**
 * Brings a peer up to date when the delta buffer does not reach back far enough.
 *
 * A snapshot is encoded for the first empty client and reused for the next ones; newer changes follow from the delta
 * buffer. It is released when its last recipient acknowledges it.
 */

import { contextLeq, contextsDisjoint, countDots, subtractContexts } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { diff, loggedChanges } from '../../../replica/diff'
import { encode } from '../../../replica/encode'
import { type Delta, deltaOf, emptyDeltaLog, replicaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { bufferEnd, bufferFirst } from '../core/delta-buffer'
import type { ExtensionName, Receiver, Step } from '../core/extensions'
import { bytesOf, isLarge, isLong, noBytes } from '../core/item-size'
import { countPast } from '../core/past-writers'
import { note, scheduleBatch, send } from '../core/step'
import { addFlight, flightOf, type OutStream } from '../core/stream'
import { sendsOnly } from '../core/sync'
import type { WithPast } from '../core/sync-message'
import type { Lacking, Peer, Snapshot } from '../core/sync-state'
import { bytesAfterStage, downloadBytesMin, pin } from './download'
import { encodeShort } from './short-version'

/**
 * Returns true if a peer needs `catchUp`: the delta buffer does not reach back to it, or it has nothing of a large
 * state.
 */
export function isFarBehind(step: Step, peer: Peer, out: OutStream): boolean {
  if (out.next < bufferFirst(step.state.buffer)) return true
  if (mustUseBuffer(out)) return false
  if (peer.transfer?.kind === 'fragments') return true
  return needsSnapshot(step, peer, out) || lacksLargeState(step, peer)
}

/** True while messages are in flight, or rejected deltas are retried one by one. Together they would fail again. */
const mustUseBuffer = (out: OutStream): boolean => out.flights.length > 0 || out.next < out.singlyUpTo

function hasLargeState({ options, state }: Step): boolean {
  return isLarge(options.type, state.replica.state, options.largeEntries)
}

function lacksLargeState(step: Step, peer: Peer): boolean {
  return hasLargeState(step) && hasNothing(step, peer)
}

function hasNothing({ state }: Step, { seen }: Peer): boolean {
  return contextsDisjoint(seen, state.replica.seen)
}

/** A shorter state goes to a client whole, which spares it some round trips and the code for comparing. */
const clientStateBytes = 128 * 1024

/** Returns true if a peer lacks so little of a long state that a comparison saves most of its bytes. */
function hasNearlyAll({ options, state: { replica } }: Step, { seen, role }: Peer): boolean {
  if (!options.isReliable || 4 * countDots(subtractContexts(replica.seen, seen)) > countDots(replica.seen)) return false
  // A partial copy may lack the history of its texts. The peer would then have to upload them.
  if (options.canApply === sendsOnly) return false
  return bytesOf(options.type, replica.state) > (role === 'client' ? clientStateBytes : downloadBytesMin)
}

/** The approximate bytes of one writer in a snapshot. */
const writerBytes = 27

/** Returns true if a snapshot would spend much on past writers, which a comparison leaves out for this peer. */
function hasManyPast({ options, state }: Step, { past }: Peer): boolean {
  // A peer without history may have to upload its texts, so the writers must outweigh those.
  const share = state.isStripped ? 1 : 1 / 4
  return past !== undefined && writerBytes * countPast(past) > share * bytesOf(options.type, state.replica.state)
}

/** The approximate bytes that a comparison spends on each entry that differs. */
const differenceBytes = 128

/** Returns a state without its past writers, unless a comparison would cost less. */
function shortState(
  { options }: Step,
  { past, seen, download }: Peer,
  version: Delta<AnyCrdt>,
): Uint8Array | undefined {
  const { type, messageBytes } = options
  if (past === undefined || download || bytesOf(type, version.state) > clientStateBytes) return undefined
  const bytes = encodeShort(type, version, past)
  const comparisonBytes = differenceBytes * countDots(subtractContexts(version.seen, seen))
  return bytes && bytes.length < Math.min(comparisonBytes, messageBytes) ? bytes : undefined
}

/** Up to this many changes are sent instead of a snapshot. */
const fewChanges = 8

/**
 * Returns true for a client that has nothing of this replica and lacks more than a few changes. O(writers of the
 * client).
 */
function needsSnapshot(step: Step, peer: Peer, out: OutStream): boolean {
  const { buffer } = step.state
  if (!step.options.isReliable || peer.role !== 'client' || mustUseBuffer(out)) return false
  const { next } = out
  const isMuch = next < bufferFirst(buffer) || bufferEnd(buffer) - next > fewChanges
  return (isMuch || hasLargeState(step)) && hasNothing(step, peer)
}

/** Continues a running transfer, or else chooses a method. */
export function catchUp(step: Step, peer: Receiver): void {
  const { options, state, extensions } = step
  const { out, transfer, download } = peer
  if (transfer?.kind === 'fragments') {
    if (mayUse(step, 'fragments')) extensions.fragments().resend(step, peer, transfer)
    else scheduleBatch(step)
  } else if (transfer?.kind === 'ranges') extensions.ranges().compare(step, peer)
  else if (transfer !== undefined) {
    const { theirs, difference } = transfer
    const prepared = difference && extensions.ranges().finishedDiff(options.type, difference, state.replica, theirs)
    sendLacking(step, peer, 'found', prepared ?? diff(options.type, state.replica, theirs))
  } else if (needsSnapshot(step, peer, out)) sendSnapshot(step, peer)
  else if (sendBegin(step, peer)) return
  // Check this before the delta log, which could return the whole large state as one delta.
  else if (lacksLargeState(step, peer)) startFragments(step, peer)
  else {
    const { kind, delta } = loggedChanges(options.type, state.replica, peer.seen)
    // The version of a download spares the comparison.
    if (kind === 'state' && download && contextLeq(download.version.seen, peer.seen))
      sendLacking(step, peer, 'found', diff(options.type, state.replica, download.version))
    else sendLacking(step, peer, kind, delta)
  }
}

/**
 * After a rejection, sends only the state before the delta buffer, so that later changes go one at a time. Returns
 * false if it sends nothing.
 */
function sendBegin(step: Step, peer: Receiver): boolean {
  const { type, largeEntries, windowBytes } = step.options
  const { begin, replica, buffer } = step.state
  if (!begin || peer.out.base >= peer.out.singlyUpTo || isLarge(type, begin.state, largeEntries)) return false
  const { kind, delta } = loggedChanges(type, replicaOf(replica.id, begin, emptyDeltaLog()), peer.seen)
  const bytes = encode(type, delta)
  if (bytes.length > windowBytes) return false
  sendWhole(step, peer, kind === 'state', { upTo: bufferFirst(buffer), delta }, bytes)
  return true
}

/** The origin of a delta: the replica's log, its whole state, or a comparison. */
type LackingKind = ReturnType<typeof loggedChanges>['kind'] | 'found'

/**
 * Sends a delta in one message or in fragments. A large one first starts a range comparison to find a smaller
 * difference, unless it is the result of one (`found`).
 */
function sendLacking(step: Step, peer: Receiver, kind: LackingKind, delta: Delta<AnyCrdt>): void {
  const { type, messageBytes, windowBytes } = step.options
  const lacking = { upTo: bufferEnd(step.state.buffer), delta, version: deltaOf(step.state.replica) }
  const short = kind === 'state' ? shortState(step, peer, delta) : undefined
  if (short !== undefined) {
    sendWhole(step, peer, true, lacking, short, { past: peer.past })
    return
  }
  const isMuch = kind === 'state' && (hasLargeState(step) || hasNearlyAll(step, peer) || hasManyPast(step, peer))
  const isTooLong = !isMuch && isLong(type, delta.state)
  const bytes = isMuch || isTooLong || countReplicas(delta.seen) === 0 ? noBytes : encode(type, delta)
  if (isTooLong || bytes.length > messageBytes) startFragments(step, peer, lacking)
  else if (!isMuch && (kind === 'found' || bytes.length <= windowBytes))
    sendWhole(step, peer, kind === 'state', lacking, bytes)
  else if (hasNothing(step, peer)) startFragments(step, peer)
  else if (mayUse(step, 'ranges')) step.extensions.ranges().compare(step, peer)
  else scheduleBatch(step)
}

/** Sends a delta that covers everything before `upTo`, regardless of messages in flight. */
function sendWhole(
  step: Step,
  peer: Receiver,
  isState: boolean,
  lacking: Lacking,
  bytes: Uint8Array,
  form?: WithPast & { readonly isPatient?: boolean },
): void {
  const { name, out } = peer
  const { upTo } = lacking
  const { seen } = lacking.delta
  if (countReplicas(seen) === 0) out.next = upTo
  else {
    // A download outlasts the connection, and its agreement about past writers. So it continues with all of them.
    if (peer.download || bytes.length >= downloadBytesMin) pin(step, peer, lacking, form?.past ? undefined : bytes)
    addFlight(out, flightOf(upTo, bytes.length, seen), step.nowMs)
    note(step, isState ? 'full-state fallback' : 'changes since')
    const message = { kind: 'changes', session: step.state.session, to: out.life, from: 0, upTo, bytes } as const
    const rest = peer.download ? { bytesAfter: bytesAfterStage(step, peer, upTo), ...(form?.past && form) } : form
    send(step, name, { ...message, ...rest })
  }
}

function sendSnapshot(step: Step, peer: Receiver): void {
  const snapshot = snapshotFor(step, peer)
  const { bytes, upTo, delta } = snapshot
  const lacking = { upTo, delta, version: delta }
  step.state.snapshot = snapshot
  if (bytes === undefined) startFragments(step, peer, lacking)
  else sendWhole(step, peer, true, lacking, bytes, { isPatient: bytes.length < step.options.windowBytes })
}

/** A snapshot is reused until this many changes have followed it. */
const newerMax = 64

/** Returns a recent snapshot, or encodes a new one. */
function snapshotFor({ options, state }: Step, { name, out }: Receiver): Snapshot<AnyCrdt> {
  const { snapshot, buffer } = state
  const upTo = bufferEnd(buffer)
  const least = Math.max(out.next, bufferFirst(buffer), upTo - newerMax)
  if (snapshot !== undefined && snapshot.upTo >= least) return { ...snapshot, last: name }
  const delta = deltaOf(state.replica)
  const bytes = isLong(options.type, delta.state) ? undefined : encode(options.type, delta)
  return { upTo, delta, bytes: bytes && bytes.length <= options.messageBytes ? bytes : undefined, last: name }
}

/** Starts a transfer in fragments, by default of the whole state. */
export function startFragments(step: Step, peer: Receiver, lacking?: Lacking): void {
  if (mayUse(step, 'fragments')) step.extensions.fragments().begin(step, peer, lacking)
  else scheduleBatch(step)
}

/** Returns true if this step may call the getter of an extension. The `batch` timer always may. */
function mayUse({ event, extensions }: Step, name: ExtensionName): boolean {
  return event.timer === 'batch' || extensions.isLoaded(name)
}
