/**
 * Giving way: this replica takes the copy of a peer that rejects changes which are here, and makes its other pending changes again.
 *
 * Until all of the copy is here, a second sync machine fetches it, and the application sees and edits the replica as before. Then both
 * change places in one step, also on disk. If the peer goes, or this node does, nothing has happened, and it begins again when the peer
 * says again that it rejects something. Left out: what becomes of the pending changes (`replay-changes.ts`).
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  sameContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import { replicaIdParts } from '../../core/clock/replica-id'
import { countReplicas, mapReplicas } from '../../core/clock/replica-map'
import { merge } from '../../replica/merge'
import { deltaOf, emptyDeltaLog, type Replica, replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note } from '../effects'
import { noFields, unite } from '../field-set'
import { votersOf } from '../members'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import { carryOut, classOf, keepOwn, type Told, tell, write, writerIn } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import type { Dropped, Fewer, GivenUp, RejectedRow, Retake, Retired } from '../replicated/class-state'
import { replaced } from '../replicated/disk'
import { lacksOf, roleOf } from '../replicated/partial-state'
import { heldOf, withFieldsOf, withoutFields } from '../replicated/partial-type'
import { schemasOf, versionOfPeer } from '../schema/state'
import { stampTime } from '../steady-clock'
import { broughtBy, changesBeyond, copyOf, isReachable, isStopped, sessionOf, sessionOfPeer } from '../sync/queries'
import type { Barred, Copied, Rejected } from '../sync/rejection'
import type { PeerRole, SyncEvent, SyncView } from '../sync/sync'
import type { SyncMessage } from '../sync/sync-message'
import { type Remade, remake, withPresumed } from './replay-changes'
import { mayChange, vouchFor } from './whole-changes'

/** Of how many changes it is remembered that they were given up. */
const givenUpMax = 1000

/** A peer has rejected a change. It is given up if the peer has the say: a server, or who judges where nobody is a server. */
export function receiveRejection(context: StepContext, settings: ClassSettings, told: Rejected): void {
  const { of, isFiltering } = settings
  const { from: peer, reason, origin, again, wallMs } = told
  const { sync, retake: running } = context[of]
  if (running !== undefined) return
  // Who has the say tells this node itself, and its copy is the better one.
  if (told.word !== undefined && isReachable(sync, told.word)) {
    // But it only waits for a change that may hold hidden fields, and the author has given that one up.
    if (reason === '' && isHeldUp(context, settings, told.word, told))
      receiveRejection(context, settings, { ...told, from: told.word, word: undefined })
    return
  }
  const role = sync.peers.get(peer)?.role
  // A record that only a newer program can read would be lost.
  const isKept = context.kept.some(key => key.startsWith(`${of}/`))
  const isYielding = !isKept && (role === 'server' || (role === undefined && !isFiltering))
  const isLost = reason !== '' && !(isYielding && wallMs !== undefined)
  if (isLost && (origin === 'made' || isOwn(context, told.dots))) tellLoss(context, of, told)
  // Changes are made again with the time of the peer, so none is lost.
  if (isYielding && wallMs !== undefined)
    context.clock = { ...context.clock, fastMs: Math.max(0, context.moment.wallMs - wallMs) }
  if (isYielding) retake(context, settings, peer, { rejected: told, again })
  else note(context, 'rejected change kept')
}

/** Returns true if a server lacks changes that were made again, and will not accept them from this node. */
function isHeldUp(context: StepContext, settings: ClassSettings, server: string, { dots, again }: Rejected): boolean {
  const pending = subtractContexts(dots, context[settings.of].sync.peers.get(server)?.seen ?? dots)
  return !contextsDisjoint(again, mayChange(context, settings, pending, lacksOf(context, settings)))
}

/** Tells the application of a change that others do not take, once. */
function tellLoss(context: StepContext, of: DataClass, { from: peer, dots, data, reason }: Rejected): void {
  const { told } = context[of]
  if (told.some(known => sameContexts(known, dots))) return
  context[of] = { ...context[of], told: [...told, dots].slice(-givenUpMax) }
  context.effects.push({ kind: 'rejected', peer, of, data, reason })
}

/** Whether this store, in whichever life, has made one of these changes. */
function isOwn({ self }: StepContext, { ids }: CausalContext): boolean {
  return ids.some(id => replicaIdParts(id).name === self)
}

export const nothing: Dropped = { rejected: undefined, again: /* @__PURE__ */ emptyContext() }

/** Takes the copy of a peer in place of the replica. Pending changes are made again on top of it, but for those that are `dropped`. */
export function retake(
  context: StepContext,
  settings: ClassSettings,
  peer: string,
  dropped: Dropped = nothing,
  fewer?: Fewer,
): void {
  const { of, type } = settings
  const { sync } = context[of]
  const writer = writerIn(context, of, lifeIn(context.moment))
  // Mostly it is known here what the peer has, and nothing needs to be fetched.
  const lacking = dropped.rejected?.dots ?? emptyContext()
  const isSingle = fewer === undefined && dropped.rejected?.origin !== 'mixed'
  const known = isSingle ? copyOf(type, sync, peer, lacking) : undefined
  if (known !== undefined) {
    const copy = replicaOf(writer, known.copy, emptyDeltaLog())
    replace(context, settings, { peer, dropped, fewer, copy, copied: known.copied, peers: sync.peers })
    return
  }
  fetchCopy(context, settings, peer, { dropped, fewer })
}

/** Begins to fetch the copy of a peer. */
export function fetchCopy(
  context: StepContext,
  settings: ClassSettings,
  peer: string,
  { dropped = nothing, fewer, edition }: Partial<Pick<Retake<AnyCrdt>, 'dropped' | 'fewer' | 'edition'>>,
): void {
  const { of, type, machine } = settings
  const role = edition === undefined ? context[of].sync.peers.get(peer)?.role : edition.role
  const writer = writerIn(context, of, lifeIn(context.moment))
  // The peer knows one life of this node at a time.
  tell(context, settings, { kind: 'disconnected', peer })
  const sync = machine.initial as SyncView<AnyCrdt>
  context[of] = { ...context[of], retake: { peer, sync, goal: edition?.seen, dropped, fewer, edition } }
  note(context, 'copy fetched')
  const empty = replica(type, writer)
  tellFetching(context, settings, { kind: 'start', replica: empty, members: [], epoch: context.members.epoch })
  tellFetching(context, settings, { kind: 'connected', peer, role })
  if (edition === undefined) return
  // It is not said again to who was said it a moment ago.
  tellFetching(context, settings, { kind: 'message', from: peer, message: edition.hello })
}

/** Whether a message of a peer is for the machine that fetches its copy; all others of that peer wait until it is done. */
export function receiveForRetake(
  context: StepContext,
  settings: ClassSettings,
  from: string,
  message: SyncMessage,
): boolean {
  const { retake: running } = context[settings.of]
  if (running?.peer !== from) return false
  // It is not decided yet what is fetched.
  if (sessionOf(running.sync) === 0) return true
  // Both sides of a new connection send their handshake at once, and neither repeats it.
  const isFirst = message.kind === 'hello' && running.fewer !== undefined && roleOf(running) === 'server'
  if (isFor(message, sessionOf(running.sync)) || (isFirst && settings.isReliable && message.heard === undefined)) {
    if (message.kind === 'hello')
      context[settings.of] = { ...context[settings.of], retake: { ...running, goal: message.seen } }
    tellFetching(context, settings, { kind: 'message', from, message })
    finish(context, settings)
  } else if (
    message.kind === 'hello' &&
    message.heard === undefined &&
    running.edition === undefined &&
    // Either the peer fetches the copy that is here, and one of the two must answer; or the session that was sending its copy has ended.
    (context.self > from || (sessionOfPeer(running.sync, from) ?? message.session) !== message.session)
  ) {
    endRetake(context, settings, from)
    return false
  }
  return true
}

function isFor(message: SyncMessage, session: number): boolean {
  if (message.kind === 'hello') return message.heard === session
  return 'to' in message ? message.to === session : message.session === session
}

/** There is no way to the peer any more, or a new one: nothing has happened. */
export function endRetake(context: StepContext, settings: ClassSettings, peer: string): void {
  const { retake: running } = context[settings.of]
  if (running?.peer !== peer) return
  context[settings.of] = { ...context[settings.of], retake: undefined }
  const role = roleOf(running)
  tell(context, settings, { kind: 'connected', peer, role })
  // What others rejected meanwhile was not looked at: they are asked again.
  for (const [name, known] of context[settings.of].sync.peers)
    if (name !== peer && isStopped(context[settings.of].sync, name))
      tell(context, settings, { kind: 'connected', peer: name, role: known.role })
}

/** Lets the machine that fetches the copy hear something. What it joins is on no disk before all is here. */
export function tellFetching(context: StepContext, { of, machine }: ClassSettings, told: Told): void {
  const running = context[of].retake as Retake<AnyCrdt>
  const version = {
    schemas: schemasOf(context, running.peer),
    readsNames: versionOfPeer(context, running.peer) !== undefined,
  }
  const step = machine.step(running.sync, Object.assign(told, context.moment, version) as SyncEvent<AnyCrdt>)
  context[of] = { ...context[of], retake: { ...running, sync: step.state as SyncView<AnyCrdt> } }
  for (const effect of step.effects)
    if (effect.kind !== 'joined' && effect.kind !== 'rejected') carryOut(context, of, 'retake', effect)
}

const cannotRemake = 'Changes from before the last restart cannot be replayed on the snapshot of the other store.'

/** Whether all is here that the peer said it has. */
export function isFetched(running: Retake<AnyCrdt> | undefined): running is Retake<AnyCrdt> {
  return running?.goal !== undefined && contextLeq(running.goal, running.sync.replica.seen)
}

/** Puts the copy in place of the replica, once it has all that the peer said it has. */
function finish(context: StepContext, settings: ClassSettings): void {
  const { retake: running } = context[settings.of]
  if (!isFetched(running) || running.edition !== undefined) return
  const { peer, dropped, fewer, sync } = running
  if (fewer !== undefined && !contextLeq(fewer.awaited, sync.replica.seen)) return
  const { replica: copy, peers } = sync
  const here = { peer, dropped, fewer, copy, copied: { from: peer, seen: copy.seen }, peers }
  replace(context, settings, fewer === undefined ? here : keepingDots(context, settings, here, fewer))
}

/** Lets pending changes keep their dots on a copy with other fields, if the peer will accept them: others may have them already. */
function keepingDots(context: StepContext, settings: ClassSettings, here: Here, { fields }: Fewer): Here {
  const { of, type } = settings
  const { sync } = context[of]
  const { copy } = here
  const doubtful = vouchFor(context, settings, subtractContexts(sync.replica.seen, copy.seen), fields)
  if (changesBeyond(sync, copy.seen) !== undefined) return { ...here, doubtful }
  // A connected peer brings its own changes.
  if (!doubtful.ids.every(id => context.partial.peers.get(replicaIdParts(id).name)?.isSilent === false)) return here
  const all = merge(type, deltaOf(copy), sync.replica)
  const state = withFieldsOf(type, all.state, copy.state, unite(fields, lacksOf(context, settings)))
  return { ...here, copy: replicaOf(copy.id, { ...all, state }, emptyDeltaLog()), copied: undefined }
}

/** A copy of a peer that is here, and who is connected besides those that were before. */
interface Here extends Pick<Retake<AnyCrdt>, 'peer' | 'dropped' | 'fewer'> {
  readonly copy: Replica<AnyCrdt>
  readonly copied: Copied | undefined
  readonly peers: SyncView<AnyCrdt>['peers']
  /** Pending changes that may hold fields which the copy lacks. */
  readonly doubtful?: CausalContext
}

function replace(
  context: StepContext,
  settings: ClassSettings,
  { peer, dropped, fewer, copy, copied, peers, doubtful = emptyContext() }: Here,
): void {
  const { of, type } = settings
  const { sync, givenUp: before } = context[of]
  const fields = fewer?.fields ?? noFields
  // Of a change that only concerned fields which are not here any more, nothing is left.
  const ended: GivenUp[] = []
  const unreadable = new Set<string>()
  const known = dropped.rejected?.origin === 'mixed' ? undefined : changesBeyond(sync, copy.seen)
  const pending = known?.flatMap(each => {
    const delta = withoutFields(type, each.delta, fields)
    if (each.from === undefined) for (const name of heldOf(type, each.delta, fields)) unreadable.add(name)
    if (delta === each.delta || delta.state !== type.bottom) return [{ ...each, delta }]
    ended.push({ dots: delta.seen, peer, reason: '', data: [], again: undefined })
    return []
  })
  if (unreadable.size > 0)
    context.effects.push({
      kind: 'rejected',
      peer,
      of,
      data: [...unreadable],
      reason: 'This store may no longer read these fields.',
    })
  // With fields that were rejected, changes go of which the peer did not know.
  if (
    pending === undefined &&
    dropped.rejected &&
    dropped.rejected.wallMs === undefined &&
    isOwn(context, subtractContexts(sync.replica.seen, copy.seen))
  )
    tellLoss(context, of, dropped.rejected)
  const nowMs = stampTime(context.clock, context.moment, context.moment.wallMs)
  const isThere = (name: string): boolean => name === peer || isReachable(sync, name)
  const [rejected, row] =
    pending && dropped.rejected ? withPresumed(type, sync, copy, pending, dropped.rejected, context[of].row) : [dropped.rejected] // biome-ignore format: one line
  const { made, givenUp, lost } = remake({
    type,
    old: withoutFields(type, sync.replica, fields),
    copy,
    pending,
    dropped: { ...dropped, rejected },
    doubtful,
    lacks: lacksOf(context, settings),
    peer,
    isReachable: isThere,
    // Equals could each leave a change to the other, and nobody would make it again.
    brought: broughtBy(sync, name => isThere(name) && sync.peers.get(name)?.role !== undefined),
    nowMs,
  })
  if (lost.length > 0) context.effects.push({ kind: 'rejected', peer, of, data: lost, reason: cannotRemake })
  const all = [...before, ...ended, ...givenUp].slice(-givenUpMax)
  // What the peer has cannot be why it rejected the rest of a change.
  const barred = all
    .map(each => ({ ...each, dots: subtractContexts(each.dots, copy.seen) }))
    .filter(({ dots }) => countReplicas(dots) > 0)
  begin(context, settings, { copy, copied, barred, givenUp: all, row, peers: new Map([...sync.peers, ...peers]), connect: { peer, role: peers.get(peer)?.role }, made }) // biome-ignore format: one line
  context.taken.push({ of, without: fewer?.fields })
  note(context, 'copy taken')
}

/** What a class begins anew with. */
interface Beginning {
  readonly copy: Replica<AnyCrdt>
  readonly copied?: Copied | undefined
  readonly barred?: readonly Barred[]
  readonly givenUp: readonly GivenUp[]
  /** The changes of writers that are retired with it. Those made by this store have arrived everywhere. */
  readonly gone?: CausalContext
  readonly row?: RejectedRow | undefined
  readonly peers: SyncView<AnyCrdt>['peers']
  /** The peer whose copy it is, which is connected. */
  readonly connect?: { readonly peer: string; readonly role: PeerRole | undefined }
  /** The changes that follow. */
  readonly made?: readonly Remade[]
  readonly retired?: Retired
}

/** Puts another version in place of the replica, on disk as well, and says hello to all peers as a new life. */
export function begin(context: StepContext, settings: ClassSettings, beginning: Beginning): void {
  const { of, machine } = settings
  const {
    copy,
    copied,
    barred = [],
    gone = emptyContext(),
    row,
    peers,
    connect,
    made = [],
    retired = context[of].retired,
  } = beginning
  const { sync, disk, told } = context[of]
  const dots = mapReplicas(gone, (runs, id) => (replicaIdParts(id).name === context.self ? runs : undefined))
  const done: readonly GivenUp[] =
    countReplicas(dots) === 0 ? [] : [{ dots, peer: '', reason: '', data: [], again: undefined }]
  if (of === 'causal') context.past = emptyContext()
  context[of] = {
    ...classOf(machine.initial as SyncView<AnyCrdt>, replaced(disk, copy)),
    givenUp: [...beginning.givenUp, ...done].slice(-givenUpMax),
    row,
    told,
    retired: { ...retired, apart: new Map() },
  }
  const { epoch } = context.members
  tell(context, settings, {
    kind: 'start',
    replica: copy,
    members: votersOf(context.members),
    epoch,
    saved: emptyContext(),
    barred,
    copied,
  })
  for (const [name, { role }] of peers)
    if (name !== connect?.peer && isReachable(sync, name))
      tell(context, settings, { kind: 'connected', peer: name, role })
  if (connect !== undefined) tell(context, settings, { kind: 'connected', ...connect })
  for (const { replica: next, delta, from } of made) keepOwn(context, settings, next, delta, { from })
  write(context, settings)
  // Another restart in the same step needs a session and a writer of its own.
  context.moment = { ...context.moment, random: (context.moment.random + 1) >>> 0 }
}
