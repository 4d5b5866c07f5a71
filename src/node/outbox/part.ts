/**
 * Adds the outbox protocol to the part of eventual and causal data. It passes each event to the follower's or the authority's steps, or on
 * to the plain part.
 */

import { subtractContexts } from '../../core/clock/causal-context'
import { votersOf } from '../members'
import type { NodeStart, ReplicatedRequest, RequestEvent } from '../node-event'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import type { Part, StepContext, Timer } from '../part'
import { replicatedPart } from '../replicated/part'
import type { Replicated } from '../replicated/peers'
import { connected, forget } from './contacts'
import {
  contactOf,
  followerOf,
  markDirty,
  raiseContacted,
  setClass,
  setContact,
  setOutbox,
  shownOf,
  startTimer,
} from './context'
import { cancelResets, endLinks } from './follow'
import { hasDots } from './ledger'
import { outboxCodec } from './message-codec'
import { endOf } from './pages'
import { checkpoint, guarded, type Message, type Plain, receive, showJoined } from './receive'
import { loadOutbox } from './records'
import { announce, arrange, firstRole } from './roles'
import type { OutboxCode, OutboxSettings } from './settings'
import { startFollower, trimOutbox } from './shown'
import { checkStall, watchStall } from './stall'
import type { OutboxOptions, OutboxState, TimerName } from './state'
import { submitAll } from './submit'
import { takeOverFrom } from './takeover'
import { importEntries, importVoids, settledHere } from './transfer'

export function outboxPart(replicated: Replicated, options: OutboxOptions, code: OutboxCode): Part {
  const plain = replicatedPart(replicated, (context, event) => start(context, settings, event)) as Plain
  const settings: OutboxSettings = { ...replicated, ...code, options, direct: plain }
  const part: Part<unknown, Message, ReplicatedRequest> = {
    ...plain,
    codec: outboxCodec,
    addresses: [...plain.addresses, 'outbox'],
    request: (context, event) => request(context, settings, plain, event),
    message: (context, from, message) =>
      guarded(context, from, message, () => receive(context, settings, plain, from, message)),
    timer: (context, timer) =>
      timer[0] === 'outbox' ? timerOut(context, settings, timer) : plain.timer(context, timer as never),
    saved: (context, token) => saved(context, settings, plain, token),
    connected: (context, event) => connected(context, settings, event),
    disconnected(context, peer) {
      forget(context, settings, peer)
      arrange(context, settings)
    },
    pressed(context, peer, isSlow) {
      if (context.outbox.contacts.has(peer)) setContact(context, peer, { isSlow })
      plain.pressed(context, peer, isSlow)
    },
    membersChanged(context) {
      arrange(context, settings)
      plain.membersChanged(context)
    },
    followUp: context => showJoined(context, settings) || plain.followUp(context),
    afterEvent(context, before) {
      plain.afterEvent(context, before)
      afterEvent(context, settings, before)
    },
    // The next node of a follower reads this one's state when it starts.
    handOver: (state, nowMs) => (state.outbox.role === 'follower' ? [] : plain.handOver(state, nowMs)),
  }
  return part as Part
}

function start(context: StepContext, settings: OutboxSettings, event: NodeStart): void {
  const { options } = settings
  const previous = event.previous?.outbox.role === 'follower' ? event.previous : undefined
  const role = firstRole(context, settings)
  const decides = options.decides || options.isRelayed || votersOf(context.members).includes(context.self)
  setOutbox(context, { role, decides, expectsServer: options.dials || previous?.outbox.expectsServer === true })
  const stored = classes.map(of => ({ of, ...loadOutbox(context, settings[of], event) }))
  if (previous !== undefined) raiseContacted(context, previous.outbox.contacted)
  const isCloser = options.hasPeers && raiseContacted(context, 'none')
  for (const { of, outbox, unverified, doubtful } of stored) {
    const { disk } = context.outbox[of]
    if (role !== 'follower' && unverified === undefined && disk.records.length === 0 && previous === undefined) continue
    // The record goes with the first write, so that opening a storage writes nothing.
    if (isCloser || unverified === undefined) setClass(context, of, { disk: { ...disk, isLedgerDirty: true } })
    startFollower(context, settings[of], outbox, unverified ?? context[of].sync.replica.seen, doubtful)
    setClass(context, of, { disk: { ...context.outbox[of].disk, saved: shownOf(context, of).seen } })
    if (previous !== undefined) takeOverFrom(context, settings, of, previous)
    if (role === 'follower') continue
    settings.serving().endFollower(context, settings[of])
    markDirty(context, settings[of], true)
  }
}

function request(
  context: StepContext,
  settings: OutboxSettings,
  plain: Plain,
  event: RequestEvent<ReplicatedRequest>,
): void {
  const { kind } = event.request
  if (event.request.kind === 'join') join(context, settings, plain, event, event.request)
  else plain.request(context, event)
  if (kind === 'flush' && context.outbox.role === 'follower') submitAll(context, settings)
}

/** An import that fails changes nothing. */
function join(
  context: StepContext,
  settings: OutboxSettings,
  plain: Plain,
  event: RequestEvent<ReplicatedRequest>,
  { of, exported }: Extract<ReplicatedRequest, { kind: 'join' }>,
): void {
  const restore = checkpoint(context)
  if (classes.some(each => context.outbox[each].follower?.reset !== undefined)) {
    endLinks(context, settings)
    cancelResets(context, settings)
  }
  const entries = exported === undefined ? [] : settledHere(context, settings, of, exported)
  if (exported !== undefined) importVoids(context, settings, of, exported.voids)
  plain.request(context, event)
  const reply = context.effects.at(-1)
  if (reply?.kind === 'reply' && reply.outcome.kind !== 'ok') {
    restore()
    context.effects.push(reply)
    return
  }
  showJoined(context, settings)
  importEntries(context, settings, of, entries)
  arrange(context, settings)
}

function saved(context: StepContext, settings: OutboxSettings, plain: Plain, token: number): void {
  const before = context.outbox
  plain.saved(context, token)
  if (before.role === 'follower' && before.contacted === 'no peers')
    for (const of of classes) trimOutbox(context, settings[of])
  for (const of of before.role === 'authority' ? classes : []) {
    const holds = subtractContexts(before[of].holds, context.outbox[of].holds)
    if (hasDots(holds)) settings.deciding().releaseHolds(context, settings, of, holds)
  }
}

function timerOut(context: StepContext, settings: OutboxSettings, timer: Timer): void {
  const name = timer[1] as TimerName
  const { timers, role } = context.outbox
  setOutbox(context, { timers: { ...timers, [name]: false } })
  if (name === 'saved') settings.serving().reportSaved(context)
  else if (role !== 'follower') return
  else if (name === 'role') arrange(context, settings)
  else if (name === 'submit') submitAll(context, settings)
  else checkStall(context, settings)
}

function afterEvent(context: StepContext, settings: OutboxSettings, before: NodeState): void {
  const { role, awaiting, contacts } = context.outbox
  if (awaiting.length > 0 && classes.some(of => durableOf(context, of) !== durableOf(before, of)))
    startTimer(context, 'saved', settings.batchMs)
  if (role !== 'follower' || contacts.size === 0 || isIdle(context.outbox, before.outbox)) return
  // A neighbor that follows this store proves that the code is loaded.
  const hasSinks = !context.outbox.expectsServer && [...contacts.values()].some(({ isSink }) => isSink)
  if (hasSinks && settings.serving().hasOutgrown(context, settings, before)) startTimer(context, 'role', 0)
  const { upstream } = context.outbox
  const isOpen = upstream !== undefined && contactOf(context, upstream).source?.isOpen
  for (const of of classes)
    if (isOpen && followerOf(context, of).reset !== undefined) {
      settings.settling().finishReset(context, settings, of, upstream)
      announce(context, settings)
    }
  // A neighbor can only wait after a message, which has loaded this code.
  if (contacts.size > (upstream !== undefined && contactOf(context, upstream).hello?.role === 'authority' ? 1 : 0))
    for (const [name, { asked, eventual, causal }] of context.outbox.contacts)
      if (asked || eventual.needs || causal.needs) settings.serving().resumeNeighbor(context, settings, name)
  // Half the time, because the authority gathers again before it broadcasts.
  const gatherMs = settings.batchMs / 2
  // A single change leaves at once. Those that follow it closely gather.
  const isBurst = classes.some(of => {
    const old = before.outbox[of].follower
    const isNew = old?.hasPending && endOf(followerOf(context, of).outbox) > endOf(old.outbox)
    const sentMs = upstream === undefined ? undefined : contactOf(context, upstream)[of].sentMs
    return isNew && (sentMs === undefined || context.moment.monotonicMs < sentMs + gatherMs)
  })
  if (isBurst) startTimer(context, 'submit', gatherMs)
  else if (!context.outbox.timers.submit) submitAll(context, settings)
  if (context.outbox !== before.outbox) watchStall(context)
}

/** Returns true if a step has changed nothing but confirmed state, which no entry, reset or neighbor waits for. */
function isIdle(now: OutboxState, before: OutboxState): boolean {
  const { eventual, causal, contacts } = now
  return (
    contacts === before.contacts &&
    contacts.size === 1 &&
    now.timers === before.timers &&
    eventual.follower?.outbox === before.eventual.follower?.outbox &&
    causal.follower?.outbox === before.causal.follower?.outbox &&
    eventual.follower?.reset === causal.follower?.reset &&
    now.hello?.path.length === 1
  )
}

const durableOf = (node: Pick<NodeState, 'outbox' | 'eventual' | 'causal'>, of: (typeof classes)[number]) =>
  node.outbox[of].follower?.durable ?? node[of].disk.saved
