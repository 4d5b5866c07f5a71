/**
 * The part of a node that handles eventual and causal data. It dispatches each event by the node's role.
 *
 * Start here, with docs/internals/outbox.md, which has the rules and the terms. One client and one server need only
 * `client/`, `server/` and `rejections/`.
 */

import { emptyContext, subtractContexts } from '../../clocks/causal-context'
import { ok } from '../../core/base/outcome'
import { classes, type DataClass } from '../base/data-class'
import { hasDots } from '../base/ledger'
import { reply } from '../kernel/effects'
import type { NodeStart, ReplicatedRequest, RequestEvent } from '../kernel/node-event'
import {
  byClass,
  followerOf,
  isAuthority,
  isConnected,
  isFollower,
  isResetting,
  isSourceOpen,
  isVoter,
  markDirty,
  ownerOf,
  raiseContacted,
  setContact,
  setDisk,
  setOutbox,
  shownOf,
  startTimer,
  syncedOf,
  upstreamOf,
} from '../kernel/outbox-context'
import type { Part, StepContext, Timer } from '../kernel/part'
import { rowsHooks } from '../kernel/row-hooks'
import { findWriters } from '../replicated/handover'
import {
  announceMembers,
  joinsOf,
  loadClasses,
  notifyMachines,
  type ReplicatedTimer,
  replicatedTimerOut,
  requestReplicated,
  savedUpTo,
  scheduleCompaction,
} from '../replicated/part'
import { refuseMovedFields } from '../schema-versions/moved-fields'
import type { NodeState } from '../state/node-state'
import type { OutboxState, TimerName } from '../state/outbox-state'
import { endOf } from '../state/pages'
import { editionOf } from '../storage/old-editions'
import { loadOutbox, type Stored } from '../storage/outbox-records'
import { outboxCodec } from '../wire/outbox-codec'
import type { Role } from '../wire/outbox-messages'
import { compareCutoffs, importEntries, importVoids, settledHere, takeOverFrom } from './client/carry-over'
import { detachAndEndResets, requestSavedReports } from './client/follow'
import { receive, showJoined } from './client/receive'
import { arrange, connected, firstRole, forget } from './client/roles'
import { startFollower, trimOutbox } from './client/shown'
import { checkStall, watchStall } from './client/stall'
import { submitAll } from './client/submit'
import { checkpoint, guarded, type Message } from './common/rollback'
import type { OutboxSettings } from './common/settings'
import { omitPast } from './common/shared-past'

export function replicatedPart(settings: OutboxSettings): Part {
  const part: Part<unknown, Message, ReplicatedRequest> = {
    name: 'replicated',
    codec: outboxCodec,
    addresses: [...classes, 'outbox'],
    requests: [
      'change',
      'join',
      'offer',
      'attest',
      'relayed',
      'await',
      'save',
      'flush',
      'leave',
      'rewrite',
      'encoded',
      'fence',
      'compact',
    ],
    start: (context, event) => start(context, settings, event),
    request: (context, event) => request(context, settings, event),
    message: (context, from, message) =>
      guarded(context, from, () => receive(context, settings, from, message), message),
    timer: (context, timer) =>
      timer[0] === 'outbox'
        ? timerOut(context, settings, timer)
        : replicatedTimerOut(context, settings, timer as ReplicatedTimer),
    saved: (context, token) => saved(context, settings, token),
    connected: (context, event) => connected(context, settings, event),
    disconnected(context, peer) {
      forget(context, settings, peer)
      arrange(context, settings)
    },
    pressed(context, peer, isSlow) {
      if (isConnected(context, peer)) setContact(context, peer, { isSlow })
      if (!rowsHooks(context)?.isHeld(context, peer))
        notifyMachines(context, settings, { kind: 'pressed', peer, isSlow })
    },
    membersChanged(context) {
      arrange(context, settings)
      announceMembers(context, settings)
    },
    followUp: context =>
      showJoined(context, settings) || (context.outbox.isServing && settings.serving().followUp(context, settings)),
    afterEvent(context, before) {
      if (context.members.members.includes(context.self)) scheduleCompaction(context, settings, before)
      afterEvent(context, settings, before)
    },
    permit: (context, to, message) => omitPast(context, settings, to, message as Message),
    // A follower hands over nothing: its next node reads this one's state when it starts.
    handOver: state => (isFollower(state) ? [] : joinsOf(state)),
  }
  return part as Part
}

/** Loads both classes, chooses the first role, and takes over from the node that this one replaces. */
function start(context: StepContext, settings: OutboxSettings, event: NodeStart): void {
  const previous = event.previous && isFollower(event.previous) ? event.previous : undefined
  loadClasses(context, settings, event)
  for (const part of context.parts) part.classesLoaded?.(context, event)
  const stored = byClass(of => loadOutbox(context, settings[of], event))
  const role = startRole(context, settings, previous)
  const isCloser = settings.options.hasPeers && raiseContacted(context, 'none')
  for (const of of classes) {
    if (editionOf(syncedOf(context, of).seen) !== '') startOldEdition(context, settings, of, event)
    if (role === 'authority' && event.previous?.outbox.role === role)
      settings.deciding().resumeAuthority(context, settings, of, event.previous)
    const wasFollower = stored[of].unverified !== undefined || context.outbox[of].disk.records.length > 0 || previous
    if (role !== 'follower' && !wasFollower) continue
    // The record of rejected and lost changes goes with the first write, so that opening a storage writes nothing.
    if (isCloser || stored[of].unverified === undefined) setDisk(context, of, { isLedgerDirty: true })
    startOutbox(context, settings, of, stored[of], previous)
  }
  refuseMovedFields(
    context,
    byClass(of => settings[of].type),
    event,
  )
  findWriters(context, event)
}

/** Prepares a class whose storage has retired writers (`old-storage/retired-writers.ts`). */
function startOldEdition(context: StepContext, settings: OutboxSettings, of: DataClass, event: NodeStart): void {
  if (isAuthority(context)) settings.oldStorage().restoreWriters(context, settings[of], event)
  // Load the code now: the previous node's data may have to be quarantined, in a step that cannot wait.
  else if (event.previous && !isFollower(event.previous)) settings.oldStorage()
}

/** Shows the pending changes of the storage and of the previous node. A store that is no follower confirms them. */
function startOutbox(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  stored: Stored,
  previous: NodeState | undefined,
): void {
  startFollower(context, settings[of], stored)
  setDisk(context, of, { saved: shownOf(context, of).seen })
  if (previous !== undefined) takeOverFrom(context, settings, of, previous)
  if (isFollower(context)) return
  settings.serving().endFollower(context, settings[of])
  markDirty(context, settings[of], true)
}

/** Sets the first role, from the options, the storage and the follower that this node replaces. */
function startRole(context: StepContext, settings: OutboxSettings, previous: NodeState | undefined): Role {
  const { options } = settings
  const wasEdge = options.mayDial && (context.outbox.isEdge || previous?.outbox.isEdge === true)
  const decides = options.decides || options.isRelayed || wasEdge || isVoter(context)
  const isEdge = decides && (options.dials > 0 || wasEdge)
  const expectsServer =
    context.outbox.expectsServer || options.dials > 0 || isEdge || previous?.outbox.expectsServer === true
  setOutbox(context, { decides, isEdge, expectsServer })
  const role = firstRole(context, settings)
  setOutbox(context, {
    role,
    earlierOwners: previous ? [...previous.outbox.earlierOwners, ownerOf(previous.self)] : [],
  })
  if (previous !== undefined) raiseContacted(context, previous.outbox.contacted)
  return role
}

function request(context: StepContext, settings: OutboxSettings, event: RequestEvent<ReplicatedRequest>): void {
  const { request: body, operation } = event
  if (body.kind === 'join') join(context, settings, event, body)
  else if (body.kind === 'await') requestSavedReports(context, body.of, body.dots)
  else if (body.kind === 'fence') setOutbox(context, { fence: body.fence })
  else if (body.kind === 'compact') compactAtEnd(context, settings)
  else if (body.kind === 'relayed') {
    settings.deciding().receiveNotice(context, settings, body.notice)
    reply(context, operation, ok({ kind: 'changed', operation: undefined }))
  } else requestReplicated(context, settings, event)
  if (body.kind === 'flush' && isFollower(context)) submitAll(context, settings)
}

/** Makes the check that a member's timer waits for, if its result would outlast this node. */
function compactAtEnd(context: StepContext, settings: OutboxSettings): void {
  const { hasPeers, isRelayed } = settings.options
  if (hasPeers || isRelayed || !settings.eventual.isVolatile) settings.peers().compactClasses(context, settings, true)
}

/** An import that fails changes nothing. */
function join(
  context: StepContext,
  settings: OutboxSettings,
  event: RequestEvent<ReplicatedRequest>,
  { of, exported }: Extract<ReplicatedRequest, { kind: 'join' }>,
): void {
  const restore = checkpoint(context)
  if (isResetting(context)) detachAndEndResets(context, settings)
  const entries = exported === undefined ? [] : settledHere(context, settings, of, exported)
  if (exported !== undefined) importVoids(context, settings, of, exported.voids, exported.version.seen)
  const { replica } = context[of].sync
  requestReplicated(context, settings, event)
  const last = context.effects.at(-1)
  if (last?.kind === 'reply' && last.outcome.kind !== 'ok') {
    restore()
    context.effects.push(last)
    return
  }
  if (context[of].sync.replica !== replica) compareCutoffs(context, settings[of], exported?.voids ?? emptyContext())
  showJoined(context, settings)
  importEntries(context, settings, of, entries)
  arrange(context, settings)
}

function saved(context: StepContext, settings: OutboxSettings, token: number): void {
  const before = context.outbox
  savedUpTo(context, settings, token)
  if (before.role === 'follower' && before.contacted === 'no peers')
    for (const of of classes) trimOutbox(context, settings[of])
  for (const of of before.role === 'authority' ? classes : []) {
    const voids = subtractContexts(before[of].unsavedVoids, context.outbox[of].unsavedVoids)
    if (hasDots(voids)) settings.deciding().releaseVoids(context, settings, of, voids)
  }
}

function timerOut(context: StepContext, settings: OutboxSettings, timer: Timer): void {
  const name = timer[1] as TimerName
  const { timers } = context.outbox
  setOutbox(context, { timers: { ...timers, [name]: false } })
  if (name === 'submit' || name === 'upload') submitAll(context, settings, name === 'upload')
  else if (name !== 'stall') settings.serving().timerOut(context, settings, name)
  else if (isFollower(context)) checkStall(context, settings)
}

const fewContacts = 16

/** Does the work that any event can make due: reports, the end of a reset, submits, and the stall timer. */
function afterEvent(context: StepContext, settings: OutboxSettings, before: NodeState): void {
  const { isServing, contacts, upstream } = context.outbox
  if (isServing) settings.serving().watchSaved(context, settings, before)
  if (!isFollower(context) || contacts.size === 0 || isIdle(context.outbox, before.outbox)) return

  const isOpen = upstream !== undefined && isSourceOpen(context, upstream)
  for (const of of classes)
    if (isOpen && followerOf(context, of).reset !== undefined)
      settings.settling().finishReset(context, settings, of, upstream)
  if (isServing) settings.serving().tendNeighbors(context, settings, before)
  submitOrGather(context, settings, before)
  if (context.outbox !== before.outbox) watchStall(context)
}

/** Submits the unsent entries now, or leaves them to the `submit` timer. */
function submitOrGather(context: StepContext, settings: OutboxSettings, before: NodeState): void {
  // Half the batch time, because the authority batches again before it broadcasts.
  const gatherMs = settings.batchMs / 2
  if (classes.some(of => isBurst(context, of, before, gatherMs))) startTimer(context, 'submit', gatherMs)
  else if (context.outbox.contacts.size <= fewContacts) {
    if (!context.outbox.timers.submit) submitAll(context, settings)
  }
  // With many peers, one timer batches the scan over all of them. Its own expiry must not start it again.
  else if (context.outbox !== before.outbox && !before.outbox.timers.submit) startTimer(context, 'submit', gatherMs)
}

/** Returns true if a step has added an entry closely after a pending one. A single change is sent at once. */
function isBurst(context: StepContext, of: DataClass, before: NodeState, gatherMs: number): boolean {
  const old = before.outbox[of].follower
  if (!old?.hasPending || endOf(followerOf(context, of).outbox) <= endOf(old.outbox)) return false
  const sentMs = upstreamOf(context)?.[of].sentMs
  return sentMs === undefined || context.moment.monotonicMs < sentMs + gatherMs
}

/**
 * Returns true if a step has changed nothing but confirmed state, which no entry, upload, refetch of the state, or
 * neighbor waits for.
 */
function isIdle(now: OutboxState, before: OutboxState): boolean {
  const { eventual, causal, contacts } = now
  const upstream = contacts.get(now.upstream ?? '')
  const isAtEdge = (of: DataClass): boolean => hasDots(now[of].follower?.provisional ?? emptyContext())
  return (
    contacts === before.contacts &&
    contacts.size === 1 &&
    !upstream?.upload &&
    !upstream?.source?.missing &&
    now.timers === before.timers &&
    now.fence === before.fence &&
    eventual.follower?.outbox === before.eventual.follower?.outbox &&
    causal.follower?.outbox === before.causal.follower?.outbox &&
    eventual.follower?.reset === causal.follower?.reset &&
    // An entry may wait behind one that an edge has, until that is confirmed.
    (!now.isServing || (now.hello?.path.length === 1 && !classes.some(isAtEdge)))
  )
}
