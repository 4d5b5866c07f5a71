/**
 * The sync machine: its defaults, and one step for each kind of event.
 */

import { emptyContext, versionOf } from '../../core/clock/causal-context'
import { matrixClock } from '../../core/clock/matrix-clock'
import { replicaIdParts } from '../../core/clock/replica-id'
import { countReplicas, emptyReplicaMap } from '../../core/clock/replica-map'
import { joinVersions } from '../../core/clock/version-vector'
import { orderedMap } from '../../core/collections/ordered-map'
import { deltaOf, replica } from '../../replica/replica'
import type { AnyCrdt, Schemas } from '../../types/contract'
import { announceSaved, sendDueAcks } from './acks'
import { detachPeer, scheduleBatch, updatePeer, updatePeers } from './batching'
import type { Room } from './decode-limit'
import type { Context, SyncExtensions } from './extensions'
import { receiveAck, receiveHandshake, sendHandshake } from './handshake'
import { messageBytesDefault } from './item-size'
import { emptyOutbox, outboxEnd, outboxPush } from './outbox'
import { isReachable } from './queries'
import { receiveChanges } from './receive-changes'
import type { Span } from './rejection'
import { rewound, type SharedStream, streamWith } from './stream'
import type { SyncEffect, SyncEvent, SyncMachine, SyncOptions, SyncView } from './sync'
import {
  after,
  type Next,
  none,
  peerOf,
  peerWith,
  releaseSnapshot,
  type SyncState,
  sessionUnit,
  setTick,
  stateWith,
  unknownPeer,
  withPeer,
  withReplica,
  withRow,
} from './sync-state'

/** Returns the machine that `sync` describes, with its optional code as an argument. */
export function syncMachine<T extends AnyCrdt>(
  options: SyncOptions<T>,
  extensions: SyncExtensions,
): SyncMachine<T, SyncView<T>> {
  const { isReliable = false } = options
  const all = {
    isReliable,
    batchMs: 5,
    heartbeatMs: isReliable ? Number.POSITIVE_INFINITY : 1000,
    retryMs: isReliable ? 5000 : 500,
    ackMs: 1500,
    outboxMax: 1024,
    windowBytes: 1_048_576,
    messageBytes: messageBytesDefault,
    heldBytesMax: 4_194_304,
    largeEntries: 2000,
    limits: {},
    canApply: undefined,
    judge: undefined,
    clockAheadMs: Number.POSITIVE_INFINITY,
    fits: undefined,
    ...options,
    extensions,
  }
  const context = contextAt<T>(all, false)
  const unstarted = initial(context)
  // Of its state others see the view alone.
  const usual = (state: SyncView<T>, event: SyncEvent<T>): Next<T> => step(context, state as SyncState<T>, event)
  const waking: typeof usual = (state, event) =>
    wake(context, state as SyncState<T>, usual(state, event), event.monotonicMs)
  return { initial: unstarted, step: isUnused(context, unstarted) ? waking : usual }
}

/** Returns the context for a step. The fields are written out, so that all contexts share a hidden class. */
function contextAt<T extends AnyCrdt>(
  context: Omit<Context<T>, 'mayLoad' | 'elsewhere' | 'room' | 'now' | 'schemas'>,
  mayLoad: boolean,
  elsewhere = 0,
  room?: Room,
  now?: Span,
  schemas?: Schemas,
): Context<T> {
  const { type, delivery, isReliable, batchMs, heartbeatMs, retryMs, ackMs, outboxMax, windowBytes, messageBytes, heldBytesMax, largeEntries, limits, canApply, judge, fits, clockAheadMs, extensions } = context // biome-ignore format: one line
  return { type, delivery, isReliable, batchMs, heartbeatMs, retryMs, ackMs, outboxMax, windowBytes, messageBytes, heldBytesMax, largeEntries, limits, canApply, judge, fits, clockAheadMs, extensions, mayLoad, elsewhere, room, now, schemas } // biome-ignore format: one line
}

type EventOf<T extends AnyCrdt, Kind extends SyncEvent<T>['kind']> = Extract<SyncEvent<T>, { readonly kind: Kind }>

const nothingShared: SharedStream = { next: 1, flights: [], first: 1, sentMs: Number.NEGATIVE_INFINITY }

/** Returns the state before `start`, in which other events are ignored. */
function initial<T extends AnyCrdt>({ type, outboxMax }: Context<T>): SyncState<T> {
  return {
    self: '',
    session: 0,
    members: none,
    epoch: 0,
    replica: replica(type, 'unstarted'),
    peers: orderedMap(),
    matrix: matrixClock(0),
    saved: emptyReplicaMap(),
    outbox: emptyOutbox(emptyContext(), outboxMax),
    shared: nothingShared,
    barred: none,
    copied: undefined,
    begin: undefined,
    isBatching: false,
    pendingAcks: none,
    ackTimerMs: Number.POSITIVE_INFINITY,
    authors: none,
    authorsBefore: none,
    isWarming: false,
    tickMs: Number.POSITIVE_INFINITY,
    hello: undefined,
    snapshot: undefined,
  }
}

function step<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: SyncEvent<T>): Next<T> {
  if (event.kind === 'start') return withRetryTimer(context, onStart(context, state, event), event.monotonicMs)
  if (state.session === 0) return { state, effects: [] }
  if (event.kind === 'made') return onLocalChange(context, state, event)
  if (event.kind === 'message' && event.message.kind === 'ack' && state.peers.get(event.from)?.out?.isInStep) {
    const told = context.extensions.sending().broadcast.receiveAck(state, event.from, event.message, event.monotonicMs)
    if (told !== undefined) return { state: told, effects: [] }
  }
  const peer = event.kind === 'message' ? event.from : 'peer' in event ? event.peer : undefined
  const apart = peer === undefined ? state : detachPeer(context, state, peer)
  return withRetryTimer(context, dispatch(context, apart, event), event.monotonicMs)
}

function dispatch<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  event: Exclude<SyncEvent<T>, { readonly kind: 'start' | 'made' }>,
): Next<T> {
  switch (event.kind) {
    case 'message':
      return onMessage(context, state, event)
    case 'timer':
      return onTimer(context, state, event)
    case 'saved':
      return onSaved(context, state, event)
    case 'members':
      return onMembers(context, state, event)
    case 'connected':
      return onConnected(context, state, event)
    case 'pressed':
      return onBackpressure(context, state, event)
    case 'disconnected':
      return { state: onDisconnected(state, event.peer), effects: [] }
  }
}

/** Starts a session with the stored replica. */
function onStart<T extends AnyCrdt>(context: Context<T>, before: SyncState<T>, event: EventOf<T, 'start'>): Next<T> {
  const { replica: held, members: names, epoch, random, wallMs } = event
  const saved = versionOf(event.saved ?? held.seen)
  const isEmpty = held.seen === emptyContext() && held.ahead === emptyContext()
  // What all machines of a type begin with is there once.
  const unstarted = before.session === 0 ? before : initial(context)
  const state: SyncState<T> = {
    ...unstarted,
    self: replicaIdParts(held.id).name,
    // 53 bits, and never 0: the random number, and the wall clock for sessions that draw the same.
    session: random * sessionUnit + (Math.abs(wallMs) % (sessionUnit - 1)) + 1,
    replica: held,
    saved,
    outbox: isEmpty ? unstarted.outbox : emptyOutbox(held.seen, context.outboxMax),
    barred: event.barred ?? none,
    copied: event.copied,
    begin: context.judge === undefined || event.copied ? deltaOf(held) : undefined,
  }
  return onMembers(context, state, { ...event, kind: 'members', members: names, epoch })
}

/** Changes the members, forgets what they reported in earlier epochs, and sends handshakes. */
function onMembers<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: EventOf<T, 'members'>): Next<T> {
  const { members: names, epoch, monotonicMs: nowMs } = event
  if (epoch < state.epoch) return { state, effects: [] }
  const isNew = epoch > state.epoch || state.members.length === 0
  const matrix = isNew ? matrixClock(epoch) : state.matrix
  const moved: SyncState<T> = stateWith(state, { members: names, epoch, matrix })
  let next: Next<T> = {
    state: stateWith(moved, { matrix: withRow(moved, state.self, epoch, state.saved) }),
    effects: [],
  }
  if (isUnused(context, state)) return next
  // Whoever is not connected is greeted when it is.
  const known = [...state.peers.keys()]
  const peers = context.isReliable ? known.filter(name => isReachable(state, name)) : new Set([...names, ...known])
  for (const name of peers) if (name !== state.self) next = after(next, now => sendHandshake(now, name, nowMs))
  return next
}

/** Adds a local change to the outbox, and sends it unless a batch is pending. */
function onLocalChange<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  event: EventOf<T, 'made'>,
): Next<T> {
  const { replica: changed, delta, bytes, from, canWait, monotonicMs } = event
  if (countReplicas(delta.seen) === 0) return { state: stateWith(state, { replica: changed }), effects: [] }
  const outbox = outboxPush(context.type, state.outbox, { delta, bytes, from, life: 0 }, state.replica.seen)
  const next = withReplica(state, changed, outbox)
  // While a batch is gathered, this is all; half an outbox is gathered at most.
  const isDue = outboxEnd(outbox) % Math.max(1, context.outboxMax >> 1) === 0
  if (next.peers.size === 0 || (state.isBatching && !isDue)) return { state: next, effects: [] }
  if (canWait && !isDue) return scheduleBatch(context, next)
  return withRetryTimer(context, updatePeers(context, next, monotonicMs, isDue), monotonicMs)
}

function onMessage<T extends AnyCrdt>(options: Context<T>, state: SyncState<T>, event: EventOf<T, 'message'>): Next<T> {
  const { from, message: said, wallMs, time, elsewhere = 0, room } = event
  if (from === state.self) return { state, effects: [] }
  const isTimed = options.clockAheadMs < Number.POSITIVE_INFINITY
  const now = isTimed ? (time ?? { fromMs: wallMs, toMs: wallMs }) : undefined
  // Only what brings data needs to know.
  const context = 'bytes' in said ? contextAt(options, false, elsewhere, room, now, event.schemas) : options
  switch (said.kind) {
    case 'hello':
      return receiveHandshake(context, state, from, said, event)
    case 'changes':
      return receiveChanges(context, state, from, said, event)
    case 'ack':
      return receiveAck(context, state, from, said, event)
    case 'rejected':
      return context.extensions.rejections().receiveRejection(context, state, from, said, event)
    case 'fragment':
    case 'part':
    case 'had':
    case 'had part':
      return context.extensions.fragments().receive(context, state, from, said, event)
    case 'ask':
    case 'answer':
      return context.extensions.ranges().receive(context, state, from, said, event)
  }
}

function onTimer<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: EventOf<T, 'timer'>): Next<T> {
  const { timer: name, monotonicMs: nowMs } = event
  if (name === 'tick')
    // Without that code nothing is in flight, so only a heartbeat can be due.
    return context.extensions.isLoaded('sending') || Number.isFinite(context.heartbeatMs)
      ? context.extensions.sending().tick(context, state, nowMs)
      : { state: stateWith(state, { tickMs: Number.POSITIVE_INFINITY }), effects: [] }
  if (name === 'warm') return context.extensions.ranges().warm(context, state)
  if (name === 'batch')
    return updatePeers(contextAt(context, true), stateWith(state, { isBatching: false }), nowMs, true)
  return name === 'saved' ? sendDueAcks(state, nowMs) : { state, effects: [] }
}

/** Records what is on disk, and schedules its announcement. */
function onSaved<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: EventOf<T, 'saved'>): Next<T> {
  const vector = joinVersions(state.saved, versionOf(event.seen))
  if (vector === state.saved) return { state, effects: [] }
  const moved: SyncState<T> = stateWith(state, {
    saved: vector,
    matrix: withRow(state, state.self, state.epoch, vector),
  })
  return announceSaved(context, moved, event.monotonicMs)
}

/**
 * Returns true for the causal machine of a schema without causal fields, while it carries none. It answers handshakes but starts none. The eventual machine
 * always starts them, so that peers are known.
 */
function isUnused<T extends AnyCrdt>({ type, delivery }: Context<T>, state: SyncState<T>): boolean {
  return (
    delivery === 'causal' &&
    type.isOpen === true &&
    type.children.length === 0 &&
    countReplicas(state.replica.seen) === 0
  )
}

/** Starts the handshakes that an unused machine left out, once a step has brought its first data. */
function wake<T extends AnyCrdt>(context: Context<T>, before: SyncState<T>, stepped: Next<T>, nowMs: number): Next<T> {
  if (!isUnused(context, before) || isUnused(context, stepped.state)) return stepped
  let next = stepped
  for (const [name, { out }] of stepped.state.peers)
    if (out === undefined) next = after(next, now => sendHandshake(now, name, nowMs))
  return next
}

/** All clients of an unused machine share this record. */
const silentClient = /* @__PURE__ */ peerWith(unknownPeer, { role: 'client', isLost: true })

/** Sends a handshake, and resends what was in flight on the previous connection. */
function onConnected<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  event: EventOf<T, 'connected'>,
): Next<T> {
  const { peer: name, role, monotonicMs: nowMs } = event
  if (name === state.self) return { state, effects: [] }
  const peer = peerOf(state, name)
  if (isUnused(context, state)) {
    const isUsual = peer === unknownPeer && role === 'client'
    const silent = isUsual ? silentClient : peerWith(peer, { role, out: undefined, isLost: true })
    return { state: withPeer(state, name, silent), effects: [] }
  }
  const out = peer.out && streamWith(rewound(peer.out), { retries: 0, isStopped: false, isSlow: false })
  const greeted = sendHandshake(
    withPeer(state, name, peerWith(peer, { out, role, isLost: false, unanswered: 0 })),
    name,
    nowMs,
  )
  return after(greeted, now => updatePeer(context, now, name, nowMs))
}

/** Pauses the stream to a slow connection, or resumes it. */
function onBackpressure<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  event: EventOf<T, 'pressed'>,
): Next<T> {
  const { peer: name, isSlow, monotonicMs: nowMs } = event
  const peer = state.peers.get(name)
  if (peer?.out === undefined) return { state, effects: [] }
  const next = withPeer(state, name, peerWith(peer, { out: streamWith(peer.out, { isSlow }) }))
  return isSlow ? { state: next, effects: [] } : updatePeer(context, next, name, nowMs)
}

/** Pauses a member until it sends again. Any other peer is forgotten. */
function onDisconnected<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  const peer = state.peers.get(name)
  if (peer === undefined) return state
  const isMember = state.members.includes(name)
  let peers = isMember ? state.peers.with(name, peerWith(peer, { isLost: true })) : state.peers.without(name)
  // What others rejected, since this server would tell them itself, they are sent again.
  if (peer.role === 'server')
    for (const [other, known] of peers)
      if (known.out?.isStopped === true)
        peers = peers.with(other, peerWith(known, { out: streamWith(known.out, { isStopped: false }) }))
  return stateWith(state, { peers, snapshot: releaseSnapshot(state.snapshot, name) })
}

/** Sets the `tick` timer if a step sent something that may need a retry. O(1): peers are examined only when the timer fires. */
function withRetryTimer<T extends AnyCrdt>(context: Context<T>, next: Next<T>, nowMs: number): Next<T> {
  const dueMs = nowMs + Math.min(context.retryMs, context.heartbeatMs)
  if (next.state.tickMs <= dueMs || !next.effects.some(isAwaited)) return next
  return after(next, state => setTick(state, dueMs, nowMs))
}

function isAwaited(effect: SyncEffect<AnyCrdt>): boolean {
  return effect.kind === 'broadcast' || (effect.kind === 'send' && effect.message.kind !== 'ack')
}
