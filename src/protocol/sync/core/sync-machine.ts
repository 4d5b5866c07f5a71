/**
 * The sync machine: its defaults, and one handler for each kind of event. docs/internals/sync.md explains the protocol
 * and its terms.
 *
 * By itself it only receives. Once a peer needs more than acknowledgements, the `batch` timer loads
 * `sync/sending/sending.ts`, which then runs each step.
 */

import { contextLeq, emptyContext, versionOf } from '../../../clocks/causal-context'
import { matrixClock } from '../../../clocks/matrix-clock'
import { replicaIdParts } from '../../../clocks/replica-id'
import { countReplicas } from '../../../clocks/replica-map'
import { joinVersions } from '../../../clocks/version-vector'
import { replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { emptyBuffer } from './delta-buffer'
import type { EventOf, Settings, Step, SyncExtensions } from './extensions'
import { quietMs, receiveAck, receiveHandshake, sendDueAcks, sendHandshake } from './handshake'
import { messageBytesDefault } from './item-size'
import { isReachable } from './queries'
import { receiveChanges, record } from './receive-changes'
import { editPeer, isMember, scheduleBatch, setRow } from './step'
import type { SyncEvent, SyncMachine, SyncOptions, SyncView } from './sync'
import { copyPeer, copyState, none, type Peer, type SyncState, sessionUnit } from './sync-state'

/** Returns the machine that `sync` describes, with its optional code as an argument. */
export function syncMachine<T extends AnyCrdt>(
  given: SyncOptions<T>,
  extensions: SyncExtensions,
): SyncMachine<T, SyncView<T>> {
  const { isReliable = false, retryMs = isReliable ? 5000 : 500 } = given
  const options = {
    isReliable,
    batchMs: 5,
    heartbeatMs: isReliable ? Infinity : 1000,
    retryMs,
    ackMs: Math.min(4000, Math.max(quietMs, 0.8 * retryMs)),
    outboxMax: 1024,
    windowBytes: 1_048_576,
    messageBytes: messageBytesDefault,
    heldBytesMax: 4_194_304,
    largeEntries: 2000,
    limits: {},

    clockAheadMs: Infinity,

    ...given,
  } as unknown as Settings
  const initial = copyState({
    replica: replica(options.type, 'unstarted'),
    buffer: emptyBuffer(emptyContext(), options.outboxMax),
  })
  const startsUnused = isUnused(options, initial)
  const machine: SyncMachine<AnyCrdt, SyncState<AnyCrdt>> = {
    initial,
    step(last, event) {
      if (last.session === 0 && event.kind !== 'start') return { state: last, effects: [] }
      const before = event.kind === 'start' ? initial : last
      const timer = event.kind === 'timer' && event.timer
      const mayLoad = timer === 'batch'
      const isSending =
        before.isSending ||
        (mayLoad && needsSending(options, before)) ||
        ((!isReliable || startsSending(event)) && extensions.isLoaded('sending'))
      const sending = isSending ? extensions.sending() : undefined
      const state = copyState(before)
      // The log of the replica outlasts a session, and so must its age.
      state.week = last.week
      const step: Step = { options, extensions, sending, event, nowMs: event.monotonicMs, before, state, effects: [] }
      if (sending !== undefined) sending.run(step, event, handle)
      else handle(step, event)
      // A machine without fields (`isUnused`) starts the handshakes that it left out, once it has its first data.
      if (startsUnused && isUnused(options, last) && !isUnused(options, state))
        for (const [name, { out }] of state.peers) if (out === undefined) sendHandshake(step, name)
      const isAck = timer === 'saved'
      if (sending === undefined && !isAck && needsSending(options, state)) scheduleBatch(step)
      // Every accepted message updates its sender's record, so unchanged peers mean that it was dropped.
      const isDropped = event.kind === 'message' && state.peers === last.peers && state.isSending === last.isSending
      return { state: isDropped && step.effects.length === 0 ? last : state, effects: step.effects }
    },
  }
  // Callers see only the public properties of the state.
  return machine as unknown as SyncMachine<T, SyncView<T>>
}

/** Returns true if a machine is likely to send after this event: a change, or a connection that is not receive-only. */
function startsSending(event: SyncEvent<AnyCrdt>): boolean {
  return event.kind === 'connected' ? !event.isOnlySource : event.kind === 'made' && countReplicas(event.delta.seen) > 0
}

/** Returns true if a peer lacks changes, needs heartbeats, or may wait to learn what this member has saved. */
function needsSending(options: Settings, state: SyncState<AnyCrdt>): boolean {
  const isMember = state.members.includes(state.self)
  for (const name of state.peers.keys()) {
    const { out, seen, announcedSaved } = state.peers.get(name) as Peer
    if (!options.isReliable || Number.isFinite(options.heartbeatMs)) return true
    if (out && (!contextLeq(state.replica.seen, seen) || (isMember && announcedSaved !== state.saved))) return true
  }
  return false
}

function handle(step: Step, event: SyncEvent<AnyCrdt>): void {
  const { state } = step
  switch (event.kind) {
    case 'start':
      onStart(step, event)
      break
    case 'made': {
      const { delta, bytes, from } = event
      if (countReplicas(delta.seen) === 0) state.replica = event.replica
      else record(step, event.replica, { delta, bytes, from, life: 0 })
      break
    }
    case 'message':
      if (event.from !== state.self) onMessage(step, event)
      break
    case 'timer':
      if (event.timer === 'batch') state.isBatching = false
      else if (event.timer === 'warm') step.extensions.ranges().warm(step)
      else if (event.timer === 'saved') sendDueAcks(step)
      break
    case 'saved':
      state.saved = joinVersions(state.saved, versionOf(event.seen))
      setRow(step, state.self, state.epoch, state.saved)
      break
    case 'members':
      onMembers(step, event)
      break
    case 'connected':
      if (event.peer !== state.self) onConnected(step, event)
      break
    case 'pressed': {
      const out = state.peers.has(event.peer) && editPeer(step, event.peer).out
      if (out) out.isSlow = event.isSlow
      break
    }
    case 'disconnected':
      // A member is paused until it sends again. Any other peer is forgotten.
      if (!isMember(step, event.peer)) state.peers = state.peers.without(event.peer)
      else if (state.peers.has(event.peer)) editPeer(step, event.peer).isLost = true
  }
}

/** Starts a session with the stored replica. */
function onStart(step: Step, event: EventOf<'start'>): void {
  const { state } = step
  const { replica: held, random, wallMs } = event
  state.self = replicaIdParts(held.id).name
  // 53 bits, and never 0. The wall clock separates sessions with the same random number.
  state.session = random * sessionUnit + (Math.abs(wallMs) % (sessionUnit - 1)) + 1
  state.replica = held
  state.saved = versionOf(event.saved ?? held.seen)
  state.barred = event.barred ?? none
  state.copied = event.copied
  onMembers(step, event)
}

/** Changes the members, forgets what they reported under earlier member lists, and sends handshakes. */
function onMembers(step: Step, { members, epoch }: EventOf<'members' | 'start'>): void {
  const { options, state } = step
  if (epoch < state.epoch) return
  if (epoch > state.epoch || state.members.length === 0) state.matrix = matrixClock(epoch)
  state.members = members
  state.epoch = epoch
  setRow(step, state.self, epoch, state.saved)
  if (isUnused(options, state)) return
  // A peer that is not connected gets its handshake when it connects. A non-member sends none to its server, which
  // counts only what members have saved.
  const isDue = (name: string): boolean =>
    isReachable(state, name) && (isMember(step) || state.peers.get(name)?.role !== 'server')
  const known = [...state.peers.keys()]
  const names = options.isReliable ? known.filter(isDue) : new Set([...members, ...known])
  for (const name of names) if (name !== state.self) sendHandshake(step, name)
}

function onMessage(step: Step, { from, message }: EventOf<'message'>): void {
  const { extensions } = step
  const { kind } = message
  if (kind === 'changes') receiveChanges(step, from, message)
  else if (kind === 'ack') receiveAck(step, from, message)
  else if (kind === 'hello') receiveHandshake(step, from, message)
  else if (kind === 'rejected') extensions.receiving().receiveRejection(step, from, message)
  else if (kind === 'ask' || kind === 'answer') extensions.ranges().receive(step, from, message)
  else extensions.fragments().receive(step, from, message)
}

/**
 * Returns true for the causal machine of a schema without causal fields, while it holds none of another schema version
 * either. It answers handshakes but starts none. The eventual machine always starts them, so that peers are known.
 */
function isUnused({ type, delivery }: Settings, state: SyncState<AnyCrdt>): boolean {
  return (
    delivery === 'causal' &&
    type.isOpen === true &&
    type.children.length === 0 &&
    countReplicas(state.replica.seen) === 0
  )
}

/** All clients of an unused machine share this record. No step may edit it after storing it. */
const silentClient: Peer = /* @__PURE__ */ copyPeer('', { role: 'client', isLost: true })

/** Sends a handshake, and forgets what was in flight on the previous connection. */
function onConnected(step: Step, { peer: name, role, isOnlySource = false }: EventOf<'connected'>): void {
  const { options, state } = step
  const isSilent = isUnused(options, state)
  if (isSilent && role === 'client' && !state.peers.has(name)) {
    state.peers = state.peers.with(name, silentClient)
    return
  }
  const peer = editPeer(step, name)
  const { out } = peer
  peer.role = role
  peer.isOnlySource = isOnlySource
  peer.isLost = isSilent
  if (isSilent) peer.out = undefined
  else {
    if (out) Object.assign(out, { next: out.base, flights: none, retries: 0, isStopped: false, isSlow: false })
    peer.unanswered = 0
    sendHandshake(step, name)
  }
}
