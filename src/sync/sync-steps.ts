/**
 * The steps of a synchronizing machine, one for each kind of event.
 */
import { emptyContext, versionOf } from '../clock/causal-context'
import { matrixClock } from '../clock/matrix-clock'
import { replicaIdParts } from '../clock/replica-id'
import { countReplicas, emptyReplicaMap } from '../clock/replica-map'
import { joinVersions } from '../clock/version-vector'
import { orderedMap } from '../collections/ordered-map'
import type { AnyCrdt } from '../crdt/contract'
import { deltaOf, replica } from '../replica/replica'
import { sendToAll } from './broadcast'
import { warm } from './give-ranges'
import { acknowledgeOwed, greet, hearAck, hearAckInStep, hearHello, tellSaved } from './greet'
import { hearChanges } from './hear-changes'
import { hearFragment, hearHad, hearHadPart, hearPart } from './hear-fragments'
import { hearAnswer, hearAsk } from './hear-ranges'
import { hearRejected } from './hear-rejected'
import { nothingCommon, withoutStep } from './in-step'
import { tick, timed } from './keep-time'
import { isReachable } from './known'
import { emptyOutbox, outboxEnd, outboxPush } from './outbox'
import { sendOrGather, sendTo } from './send'
import { rewound, streamWith } from './stream'
import type { SyncEvent } from './sync'
import {
  after,
  type Context,
  contextAt,
  type Next,
  none,
  peerWith,
  type SyncState,
  sessionUnit,
  stateWith,
  unknownPeer,
  withGrown,
  withPeer,
  withRow,
} from './sync-state'
import { withoutReader } from './whole'

type Of<T extends AnyCrdt, Kind extends SyncEvent<T>['kind']> = Extract<SyncEvent<T>, { readonly kind: Kind }>

/** Before the start nothing is known, and nothing but the start means anything. */
export function initial<T extends AnyCrdt>({ type, outboxMax }: Context<T>): SyncState<T> {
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
    common: nothingCommon,
    barred: none,
    copied: undefined,
    begin: undefined,
    isGathering: false,
    owed: none,
    tellMs: Number.POSITIVE_INFINITY,
    authors: none,
    authorsBefore: none,
    isWarming: false,
    tickMs: Number.POSITIVE_INFINITY,
    hello: undefined,
    whole: undefined,
  }
}

/** One step. */
export function step<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: SyncEvent<T>): Next<T> {
  if (event.kind === 'start') return timed(context, start(context, state, event), event.monotonicMs)
  if (state.session === 0) return { state, effects: [] }
  if (event.kind === 'made') return made(context, state, event)
  if (event.kind === 'message' && event.message.kind === 'ack') {
    const told = hearAckInStep(state, event.from, event.message, event.monotonicMs)
    if (told !== undefined) return { state: told, effects: [] }
  }
  const peer = event.kind === 'message' ? event.from : 'peer' in event ? event.peer : undefined
  const apart = peer === undefined ? state : withoutStep(state, peer, context.windowBytes)
  return timed(context, taken(context, apart, event), event.monotonicMs)
}

function taken<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  event: Exclude<SyncEvent<T>, { readonly kind: 'start' | 'made' }>,
): Next<T> {
  switch (event.kind) {
    case 'message':
      return message(context, state, event)
    case 'timer':
      return timer(context, state, event)
    case 'saved':
      return saved(context, state, event)
    case 'members':
      return members(context, state, event)
    case 'connected':
      return found(context, state, event)
    case 'pressed':
      return pressed(context, state, event)
    case 'disconnected':
      return { state: lost(state, event.peer), effects: [] }
  }
}

/** A new life: with what the disk holds, nobody heard, and everybody said hello. */
function start<T extends AnyCrdt>(context: Context<T>, before: SyncState<T>, event: Of<T, 'start'>): Next<T> {
  const { replica: held, members: names, epoch, random, wallMs } = event
  const saved = versionOf(event.saved ?? held.seen)
  const isEmpty = held.seen === emptyContext() && held.ahead === emptyContext()
  // What all machines of a type begin with is there once.
  const unstarted = before.session === 0 ? before : initial(context)
  const state: SyncState<T> = {
    ...unstarted,
    self: replicaIdParts(held.id).name,
    // 53 bits, and never 0: the random number, and the wall clock for lives that draw the same.
    session: random * sessionUnit + (Math.abs(wallMs) % (sessionUnit - 1)) + 1,
    replica: held,
    saved,
    outbox: isEmpty ? unstarted.outbox : emptyOutbox(held.seen, context.outboxMax),
    barred: event.barred ?? none,
    copied: event.copied,
    begin: context.judge === undefined || event.copied ? deltaOf(held) : undefined,
  }
  return members(context, state, { ...event, kind: 'members', members: names, epoch })
}

/** The members are others now: what was told in an earlier epoch does not count, and all are said hello. */
function members<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'members'>): Next<T> {
  const { members: names, epoch, monotonicMs: nowMs } = event
  if (epoch < state.epoch) return { state, effects: [] }
  const isNew = epoch > state.epoch || state.members.length === 0
  const matrix = isNew ? matrixClock(epoch) : state.matrix
  const moved: SyncState<T> = stateWith(state, { members: names, epoch, matrix })
  let next: Next<T> = {
    state: stateWith(moved, { matrix: withRow(moved, state.self, epoch, state.saved) }),
    effects: [],
  }
  if (hasNothing(context)) return next
  // Whoever is not connected is greeted when it is.
  const known = [...state.peers.keys()]
  const peers = context.isReliable ? known.filter(name => isReachable(state, name)) : new Set([...names, ...known])
  for (const name of peers) if (name !== state.self) next = after(next, now => greet(now, name, nowMs))
  return next
}

/** A change made here: noted, and sent if somebody waits for nothing else. */
function made<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'made'>): Next<T> {
  const { replica: changed, delta, bytes, from, monotonicMs } = event
  if (countReplicas(delta.seen) === 0) return { state: stateWith(state, { replica: changed }), effects: [] }
  const outbox = outboxPush(context.type, state.outbox, { delta, bytes, from, life: 0 }, state.replica.seen)
  const next = withGrown(state, changed, outbox)
  // While a batch is gathered, this is all; half an outbox is gathered at most.
  const isDue = outboxEnd(outbox) % Math.max(1, context.outboxMax >> 1) === 0
  if (next.peers.size === 0 || (state.isGathering && !isDue)) return { state: next, effects: [] }
  return timed(context, sendToAll(context, next, monotonicMs, isDue), monotonicMs)
}

function message<T extends AnyCrdt>(options: Context<T>, state: SyncState<T>, event: Of<T, 'message'>): Next<T> {
  const { from, message: said, wallMs, time, elsewhere = 0, room } = event
  if (from === state.self) return { state, effects: [] }
  const isTimed = options.clockAheadMs < Number.POSITIVE_INFINITY
  const now = isTimed ? (time ?? { fromMs: wallMs, toMs: wallMs }) : undefined
  // Only what brings data needs to know.
  const context = 'bytes' in said ? contextAt(options, elsewhere, room, now) : options
  switch (said.kind) {
    case 'hello':
      return hearHello(context, state, from, said, event)
    case 'changes':
      return hearChanges(context, state, from, said, event)
    case 'ack':
      return hearAck(context, state, from, said, event)
    case 'fragment':
      return hearFragment(context, state, from, said, event)
    case 'part':
      return hearPart(context, state, from, said, event)
    case 'had part':
      return hearHadPart(state, from, said, event)
    case 'rejected':
      return hearRejected(context, state, from, said, event)
    case 'had':
      return hearHad(context, state, from, said, event)
    case 'ask':
      return hearAsk(context, state, from, said, event)
    case 'answer':
      return hearAnswer(context, state, from, said, event)
  }
}

function timer<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'timer'>): Next<T> {
  const { timer: name, monotonicMs: nowMs } = event
  if (name === 'tick') return tick(context, state, nowMs)
  if (name === 'warm') return warm(context, state)
  if (name === 'batch') return sendToAll(context, stateWith(state, { isGathering: false }), nowMs, true)
  return name === 'saved' ? acknowledgeOwed(state, nowMs) : { state, effects: [] }
}

/** The disk holds more. It is told soon, with what will have been saved by then. */
function saved<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'saved'>): Next<T> {
  const vector = joinVersions(state.saved, versionOf(event.seen))
  if (vector === state.saved) return { state, effects: [] }
  const moved: SyncState<T> = stateWith(state, {
    saved: vector,
    matrix: withRow(state, state.self, state.epoch, vector),
  })
  return tellSaved(context, moved, event.monotonicMs)
}

/**
 * Whether a schema has no causal data: then nobody is said hello for them, but who has some is answered. The other class says it always, so
 * that peers are known.
 */
function hasNothing<T extends AnyCrdt>({ type, delivery }: Context<T>): boolean {
  return delivery === 'causal' && type.isOpen === true && type.children.length === 0
}

/** There is a new way to a peer: what was on its way to it by another is sent again. */
function found<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'connected'>): Next<T> {
  const { peer: name, role, monotonicMs: nowMs } = event
  if (name === state.self || hasNothing(context)) return { state, effects: [] }
  const peer = state.peers.get(name) ?? unknownPeer
  const out = peer.out && streamWith(rewound(peer.out), { retries: 0, isStopped: false, isSlow: false })
  const greeted = greet(withPeer(state, name, peerWith(peer, { out, role, isLost: false, unanswered: 0 })), name, nowMs)
  return after(greeted, now => sendTo(context, now, name, nowMs, false))
}

/** A connection is slow, or has caught up: then its peer gets what has gathered. */
function pressed<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, event: Of<T, 'pressed'>): Next<T> {
  const { peer: name, isSlow, monotonicMs: nowMs } = event
  const peer = state.peers.get(name)
  if (peer?.out === undefined) return { state, effects: [] }
  const next = withPeer(state, name, peerWith(peer, { out: streamWith(peer.out, { isSlow }) }))
  return isSlow ? { state: next, effects: [] } : sendOrGather(context, next, name, nowMs)
}

/** A peer cannot be reached: it is left alone until it is heard. A stranger is forgotten. */
function lost<T extends AnyCrdt>(state: SyncState<T>, name: string): SyncState<T> {
  const peer = state.peers.get(name)
  if (peer === undefined) return state
  const isMember = state.members.includes(name)
  let peers = isMember ? state.peers.with(name, peerWith(peer, { isLost: true })) : state.peers.without(name)
  // What others rejected, since this server would tell them itself, they are sent again.
  if (peer.role === 'server')
    for (const [other, known] of peers)
      if (known.out?.isStopped === true)
        peers = peers.with(other, peerWith(known, { out: streamWith(known.out, { isStopped: false }) }))
  return stateWith(state, { peers, whole: withoutReader(state.whole, name) })
}
