/**
 * The lazily loaded code that sends data. It keeps the outbox and the streams, resends unacknowledged messages, and
 * reports saves.
 *
 * A client needs it only for other clients, because it sends to its server through the outbox protocol
 * (`node/outbox/`).
 */

import { emptyContext } from '../../clocks/causal-context'
import { type Delta, deltaOf, withoutLog } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { addAuthors, announceSaved } from './authors'
import { detach, receiveSharedAck, rejoin } from './broadcast'
import type { EventOf, Receiver, SendingExtension, Step } from './extensions'
import { nonEmptyLeaves } from './leaf-fields'
import { emptyOutbox, exceedsMemory, outboxEnd, outboxFirst, outboxPosition, outboxPush } from './outbox'
import { scheduleRetry, setTick, tick } from './retries'
import { sendOrBatch, sendTo, sendToAll } from './send'
import { editPeer, isMember, scheduleBatch } from './step'
import { acknowledge, seenWith } from './stream'

export const sending: SendingExtension = {
  run(step, event, handle) {
    const { state } = step
    if (!state.isSending) open(step, event.kind === 'start' ? event : state)
    const { replica, outbox, saved, peers } = state
    const { kind } = event
    const name = kind === 'message' ? event.from : 'peer' in event ? event.peer : undefined
    const peer = name === undefined ? undefined : peers.get(name)
    if (peer?.out?.isInStep) {
      if (kind === 'message' && event.message.kind === 'ack' && receiveSharedAck(step, peer, event.message)) return
      // The event concerns this peer alone.
      detach(step, peer.name)
    }
    handle(step, event)
    if (kind === 'made' && state.outbox !== outbox) sendChange(step, event)
    else if (kind === 'message' && state.replica !== replica) sendToAll(step, false)
    else if (kind === 'connected' || (kind === 'pressed' && !event.isSlow)) sendOrBatch(step, event.peer)
    else if (kind === 'saved' && state.saved !== saved) announceSaved(step)
    else if (kind === 'timer' && event.timer === 'tick') tick(step)
    else if (kind === 'timer' && event.timer === 'batch') sendToAll(step, true)
    else if (kind === 'disconnected') {
      releaseSnapshot(step, event.peer)
      if (peer?.role === 'server') resumeStreams(step)
    }
    if (name !== undefined && peer === undefined) limitStrangers(step, name)
    scheduleRetry(step)
  },
  record({ options, state }, replica, entry, sender) {
    const { outbox: before } = state
    const outbox = outboxPush(options.type, before, entry, state.replica.seen)
    // A long encoding is cached only if there is another peer to forward it to.
    state.outbox = sender === undefined || state.peers.size > 1 ? outbox : { ...outbox, known: before.known }
    // When the outbox frees memory, the replica's log is dropped too.
    state.replica = exceedsMemory(before.milestones, outbox.bytes) ? withoutLog(replica) : replica
    if (outboxFirst(outbox) > 1) state.begin = undefined
    // A peer that was up to date stays so after its own delta.
    const out = sender?.transfer === undefined ? sender?.out : undefined
    if (out?.life === entry.life && !out.isInStep && out.next === outboxEnd(before)) out.next = outboxEnd(outbox)
  },
  greeted(step, peer) {
    advance(step, peer)
    sendOrBatch(step, peer.name)
  },
  acknowledged(step, peer, upTo) {
    peer.seen = seenWith(peer.seen, peer.out, upTo)
    advance(step, peer, upTo)
    releaseSnapshot(step, peer.name)
    sendOrBatch(step, peer.name)
    rejoin(step, peer)
  },
  isVague,
  addAuthors,
  sendTo,
}

/**
 * Starts the outbox after the changes of a replica. Nothing was sent in this session yet, so peers catch up from their
 * versions.
 */
function open(step: Step, { replica, copied }: Pick<EventOf<'start'>, 'replica' | 'copied'>): void {
  const { options, state } = step
  state.isSending = true
  // Empty machines of a type share their outbox.
  if (replica.seen !== emptyContext()) state.outbox = emptyOutbox(replica.seen, options.outboxMax)
  if (options.judge === undefined || copied) state.begin = deltaOf(replica)
  if (state.peers.size === 0) return
  for (const [name, { out }] of state.peers) if (out !== undefined) advance(step, editPeer(step, name) as Receiver)
  if (isMember(step)) state.authors = [...state.peers.keys()]
  announceSaved(step)
  setTick(step)
}

/** Advances the stream to a peer, by default past all that it has seen. A running transfer ends with that. */
function advance(
  { state, nowMs }: Step,
  peer: Receiver,
  upTo = outboxPosition(state.outbox, peer.out.base, peer.seen),
): void {
  if (acknowledge(peer.out, upTo, nowMs)) peer.transfer = undefined
}

/** Sends a local change unless a batch is pending. At most half an outbox is gathered. */
function sendChange(step: Step, { canWait }: EventOf<'made'>): void {
  const { options, state } = step
  const isDue = outboxEnd(state.outbox) % Math.max(1, options.outboxMax >> 1) === 0
  if (state.peers.size === 0 || (state.isBatching && !isDue)) return
  if (canWait && !isDue) scheduleBatch(step)
  else sendToAll(step, isDue)
}

/** Drops the snapshot if this peer was its last recipient. */
function releaseSnapshot({ state }: Step, name: string): void {
  if (state.snapshot?.last === name) state.snapshot = undefined
}

/** Resumes the streams stopped by a rejection, after losing a server that would have delivered those changes itself. */
function resumeStreams(step: Step): void {
  for (const [name, { out }] of step.state.peers)
    if (out?.isStopped) (editPeer(step, name) as Receiver).out.isStopped = false
}

/** The limit on peers that are neither members nor connected with a role. */
const strangersMax = 1000

/** Makes room for a new peer. Beyond `strangersMax`, the peer that was silent longest is evicted. */
function limitStrangers(step: Step, added: string): void {
  const { state } = step
  const { peers } = state
  if (peers.size <= state.members.length + strangersMax || peers.get(added)?.role !== undefined) return
  let silent: readonly [string, number] | undefined
  for (const [name, { heardMs = -Infinity, role }] of peers)
    if (role === undefined && name !== added && !isMember(step, name) && (silent === undefined || heardMs < silent[1]))
      silent = [name, heardMs]
  if (silent !== undefined) state.peers = peers.without(silent[0])
}

/**
 * Returns true if a short delta must be forwarded whole. In a lattice two changes may add the same value, so a
 * difference could omit what a peer lacks after discarding the earlier change.
 */
function isVague(type: AnyCrdt, { state }: Delta<AnyCrdt>, bytes: Uint8Array | undefined): boolean {
  if (bytes === undefined || bytes.length > vagueBytesMax) return false
  return nonEmptyLeaves(type, state).some(leaf => leaf.type.kind === 'lattice')
}

const vagueBytesMax = 16_384
