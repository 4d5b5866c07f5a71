/**
 * The part of eventual and causal data, which every node has. Each of the two classes has a replica, a sync machine and records of its own.
 *
 * They share one part, since hidden fields and the handover of writers concern both at once.
 */

import type { OperationId } from '../../core/base/operation-id'
import { failed, ok, unknown } from '../../core/base/outcome'
import { attest, change } from '../../replica/change'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { note, reply, setTimer } from '../effects'
import { votersOf } from '../members'
import type { NodeEffect, NodeStart, ReplicatedRequest, RequestEvent } from '../node-event'
import type { ClassMessage, DataClass, ReplicatedMessage } from '../node-message'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import { hasDots } from '../outbox/ledger'
import type { Gained, Part, StepContext, Taken } from '../part'
import type { PeerEvent } from '../peer-event'
import { refuseMovedFields } from '../schema/moved-fields'
import { versionOfPeer } from '../schema/state'
import { stampTime, timeSpan } from '../steady-clock'
import { itemProblem } from '../sync/item-size'
import type { MachineName } from './class-data'
import { changeClass, hear, joinClass, offerAgain, rewrite, saved, startClass, tell, write } from './class-data'
import { asideKey, joinsOf, setAside } from './deferred-merge'
import { inEdition } from './edition-import'
import { findWriters, leaveWriters, takeOver } from './handover'
import { followWriters, joinable, lackingProblem, startPartial } from './hidden-fields'
import { elsewhere, memoryFor, sizeProblem } from './memory-limits'
import { copyFor, hiddenFor, holdsHidden, partialWith } from './partial-state'
import type { Replicated } from './peers'
import type { ReplicatedSettings } from './settings'
import { tellFor } from './tell-peer'

type ReplicatedTimer =
  | readonly ['replicated', 'compact']
  | readonly [DataClass, 'disk' | 'ask' | 'aside']
  | readonly [DataClass, MachineName, name: string]

/** Makes the part. `startOutbox` runs once confirmed state is loaded. */
export function replicatedPart(
  settings: Replicated,
  startOutbox?: (context: StepContext, event: NodeStart) => void,
): Part<unknown, ReplicatedMessage, ReplicatedRequest, ReplicatedTimer> {
  return {
    name: 'replicated',
    addresses: [...classes, 'partial', 'withheld', 'retired'],
    requests: ['change', 'join', 'offer', 'attest', 'save', 'flush', 'leave', 'rewrite'],
    start: (context, event) => start(context, settings, event, startOutbox),
    request: (context, event) => request(context, settings, event),
    message: (context, from, message) => receive(context, settings, from, message),
    timer: (context, timer) => timerOut(context, settings, timer),
    saved: (context, token) => savedUpTo(context, settings, token),
    connected: (context, event) => connected(context, settings, event),
    disconnected: (context, peer) => disconnected(context, settings, peer),
    pressed(context, peer, isSlow) {
      for (const of of classes) tellFor(context, settings, of, peer, { kind: 'pressed', peer, isSlow })
    },
    membersChanged: context => membersChanged(context, settings),
    followUp: context => followUp(context, settings),
    afterEvent(context, before) {
      if (context.members.members.includes(context.self)) followGrowth(context, settings, before)
      if (context.partial.lacks.length > 0) followWriters(context, settings, settings.rebase)
      for (const of of classes)
        if (context[of].retired.coming !== undefined) settings.peers().followFirst(context, settings, of)
    },
    handOver: joinsOf,
  }
}

/** The effects of a step, of all parts, without messages about fields that their receiver may not read. */
export function permittedEffects(context: StepContext, settings: Replicated): readonly NodeEffect[] {
  const { partial, outbox } = context
  const effects = partial.peers.size === 0 ? context.effects : settings.rebase().permitted(context, settings.groups)
  if (!outbox.hidesFields) return effects
  return effects.filter(
    effect =>
      effect.kind !== 'send' ||
      !('key' in effect.message && holdsHidden(settings.groups, effect.message.key, hiddenFor(context, effect.to))),
  )
}

/** Returns true if all fields are shared with all peers, and no snapshot is being fetched. */
function isPlain({ partial: { lacks, writers, peers, copies }, eventual, causal }: StepContext): boolean {
  return (
    lacks.length + writers.size + peers.size + copies.size === 0 &&
    eventual.retake === undefined &&
    causal.retake === undefined
  )
}

function start(
  context: StepContext,
  settings: Replicated,
  event: NodeStart,
  startOutbox: Parameters<typeof replicatedPart>[1],
): void {
  const { records, damaged } = event
  startPartial(context, records)
  for (const of of classes) {
    startClass(context, settings[of], records, damaged)
    restoreForMembers(context, settings, of)
    if ([...records.keys()].some(key => key.startsWith(asideKey(of, ''))))
      settings.rebase().loadAside(context, settings[of], records)
  }
  startOutbox?.(context, event)
  refuseMovedFields(context, { eventual: settings.eventual.type, causal: settings.causal.type }, event)
  findWriters(context, event)
}

function request(
  context: StepContext,
  settings: Replicated,
  { operation, request: asked, isRetry }: RequestEvent<ReplicatedRequest>,
): void {
  if (asked.kind === 'join') join(context, settings, operation, asked)
  else if (asked.kind === 'leave') leaveWriters(context, settings)
  else if (asked.kind === 'save') for (const of of classes) write(context, settings[of])
  else if (asked.kind === 'rewrite') rewrite(context, settings.eventual)
  else if (asked.kind === 'flush')
    for (const of of classes) tell(context, settings[of], { kind: 'timer', timer: 'batch' })
  else if (isRetry === true) {
    // A second change would be another one; whether the first was made is seen from its receipt.
    note(context, 'retried change')
    reply(context, operation, unknown(operation, 'A local change cannot be retried. Check its receipt.'))
  } else if (context.life === 0) reply(context, operation, failed('The node has not started.'))
  else edit(context, settings, operation, asked)
}

type Asked<Kind> = Extract<ReplicatedRequest, { readonly kind: Kind }>

function join(context: StepContext, settings: Replicated, operation: OperationId, asked: Asked<'join'>): void {
  const delta = asked.isOwn === true ? asked.delta : inEdition(context, settings, asked.of, asked.delta)
  if (typeof delta === 'string') {
    reply(context, operation, failed(delta))
    return
  }
  const version = joinable(context, settings, { ...asked, delta })
  if (asked.isOwn === true && asked.isUnsent !== true && setAside(context, settings[asked.of], version))
    reply(context, operation, ok({ kind: 'changed', operation: undefined }))
  else
    joinClass(
      context,
      settings[asked.of],
      operation,
      version,
      (...growth) => (asked.isOwn === true ? undefined : ownProblem(context, settings, asked.of, ...growth)),
      asked.exported && hasDots(asked.exported.voids),
    )
}

function edit(
  context: StepContext,
  settings: Replicated,
  operation: OperationId,
  asked: Asked<'change' | 'offer' | 'attest'>,
): void {
  const part = settings[asked.of]
  const { type } = part
  if (asked.kind === 'attest') changeClass(context, part, operation, before => attest(type, before))
  else if (asked.kind === 'offer') {
    const ghost = inEdition(context, settings, asked.of, asked.ghost)
    if (typeof ghost === 'string') {
      reply(context, operation, failed(ghost))
      return
    }
    const make = (before: Replica<AnyCrdt>) => offerAgain(type, before, ghost)
    changeClass(context, part, operation, make, (...growth) => ownProblem(context, settings, asked.of, ...growth))
  } else {
    const { recipe, now, undoes } = asked
    const make = (before: Replica<AnyCrdt>) =>
      change(
        type,
        before,
        recipe as (edit: unknown) => unknown,
        now === undefined ? {} : { now: stampTime(context.clock, context.moment, now) },
      )
    changeClass(
      context,
      part,
      operation,
      make,
      (delta, before, after) => {
        const problem = itemProblem(type, delta.state, settings.messageBytes)
        return problem ?? ownProblem(context, settings, asked.of, delta, before, after)
      },
      undoes,
    )
  }
}

/** Why a change that is made here does not fit. */
function ownProblem(
  context: StepContext,
  settings: ReplicatedSettings,
  of: DataClass,
  delta: Delta<AnyCrdt>,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
): string | undefined {
  const { type } = settings[of]
  const lacking = context.partial.lacks.length === 0 ? undefined : lackingProblem(context, settings[of], delta)
  if (lacking !== undefined) return lacking
  return sizeProblem(settings.ownLimits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
}

function receive(context: StepContext, settings: Replicated, from: string, message: ReplicatedMessage): void {
  if (message.to === 'partial') settings.rebase().receivePartial(context, settings, from, message)
  else if (message.to === 'withheld') settings.rebase().receiveWithheld(context, settings[message.of], from)
  else if (message.to === 'retired') {
    const part = settings[message.of]
    if (message.kind === 'ask') settings.rebase().answerPast(context, part, from, message)
    else if (message.via.length > 0) settings.rebase().passAnswer(context, part, from, message)
    else if (from === context.self) settings.rebase().takeAside(context, part, message)
    else settings.rebase().receivePast(context, part, from, message)
  } else if (isPlain(context) || !settings.rebase().isSilent(context, settings, message.to, from)) {
    receiveSync(context, settings, from, message)
    if (message.to === 'eventual') for (const part of context.parts) part.peerHeard?.(context, from)
  }
}

/** For a message without data. */
const noMemory = { elsewhere: undefined, room: undefined }

function receiveSync(
  context: StepContext,
  settings: Replicated,
  from: string,
  { to: of, sync: message }: ClassMessage,
): void {
  const part = settings[of]
  if (settings.peers().isApart(context, settings, of, from, message)) return
  if (context[of].retake !== undefined && settings.rebase().receiveForRetake(context, part, from, message)) {
    settings.rebase().takeEdition(context, part)
    return
  }
  hearMessage(context, settings, from, { to: of, sync: message })
}

/** Passes a message to the sync machine of its class, or to that of a partial copy. */
export function hearMessage(
  context: StepContext,
  settings: Replicated,
  from: string,
  { to: of, sync: message }: ClassMessage,
): void {
  const part = settings[of]
  const copy = copyFor(context, of, from)
  const hasData = 'bytes' in message
  const version = hasData || message.kind === 'hello' ? versionOfPeer(context, from) : undefined
  const { elsewhere, room } = hasData ? memoryFor(settings.limits, context, of, part.type, version) : noMemory
  const time = hasData ? timeSpan(context.clock, context.moment) : undefined
  const { wallMs, monotonicMs, random } = context.moment
  const schemas = version?.schemas ?? context.schema?.ofSilent
  const readsNames = version !== undefined
  const told = {
    kind: 'message',
    from,
    message,
    elsewhere,
    room,
    schemas,
    readsNames,
    time,
    wallMs,
    monotonicMs,
    random,
  } as const
  if (copy === undefined) hear(context, part, told)
  else settings.rebase().tellCopy(context, settings, copy, told)
}

function timerOut(context: StepContext, settings: Replicated, timer: ReplicatedTimer): void {
  if (timer.length === 3) syncTimerOut(context, settings, ...timer)
  else if (timer[1] === 'compact') compactAll(context, settings)
  else if (timer[1] === 'disk') write(context, settings[timer[0]])
  else if (timer[1] === 'aside') settings.rebase().askAboutAside(context, timer[0])
  else settings.rebase().followAgain(context, settings[timer[0]])
}

/** The machine that set the timer may be gone. */
function syncTimerOut(
  context: StepContext,
  settings: Replicated,
  of: DataClass,
  machine: MachineName,
  timer: string,
): void {
  const told = { kind: 'timer', timer } as const
  if (machine === 'sync') tell(context, settings[of], told)
  else if (machine !== 'retake') {
    const copy = context.partial.copies.get(machine)
    if (copy !== undefined) settings.rebase().tellCopy(context, settings, copy, told)
  } else if (context[of].retake !== undefined) settings.rebase().tellFetching(context, settings[of], told)
}

function compactAll(context: StepContext, settings: Replicated): void {
  context.isCompacting = false
  for (const of of classes) settings.peers().compactClass(context, settings[of], settings)
}

function savedUpTo(context: StepContext, settings: Replicated, token: number): void {
  for (const of of classes) {
    const { disk } = context[of]
    saved(context, settings[of], token)
    if (context.partial.copies.size > 0 && context[of].disk !== disk)
      settings.rebase().tellCopies(context, settings, of, { kind: 'saved', seen: context[of].disk.saved })
  }
  takeOver(context, settings, token)
}

function connected(context: StepContext, settings: Replicated, event: Extract<PeerEvent, { kind: 'connected' }>): void {
  const { peer, role, hidden = [], denied = role === 'server' ? hidden : undefined } = event
  // Loaded now, so that the first client of a server does not wait for a timer.
  if (role === 'client') settings.sync.broadcast()
  if (isPlain(context) && hidden.length + (denied?.length ?? 0) === 0) {
    if (denied !== undefined) context.partial = partialWith(context.partial, { rights: { peer, role, denied } })
    for (const of of classes) tell(context, settings[of], { kind: 'connected', peer, role })
  } else settings.rebase().connectPeer(context, settings, { peer, role, hidden, denied })
}

function disconnected(context: StepContext, settings: Replicated, peer: string): void {
  if (isPlain(context)) for (const of of classes) tell(context, settings[of], { kind: 'disconnected', peer })
  else settings.rebase().disconnectPeer(context, settings, peer)
  for (const of of classes) {
    if (context[of].retired.apart.has(peer)) settings.peers().setApart(context, of, peer, undefined)
    if (context[of].retired.apart.size > 0) settings.rebase().followAny(context, settings[of])
  }
}

function membersChanged(context: StepContext, settings: Replicated): void {
  const { epoch } = context.members
  for (const of of classes) {
    tell(context, settings[of], { kind: 'members', members: votersOf(context.members), epoch })
    // Members get all fields, so partial copies have none.
    if (context.partial.copies.size > 0)
      settings.rebase().tellCopies(context, settings, of, { kind: 'members', members: [], epoch })
  }
  for (const of of classes) {
    restoreForMembers(context, settings, of)
    if (context[of].retired.apart.size > 0) settings.rebase().followAny(context, settings[of])
  }
}

/** Only members restore retired writers, so a client can start offline without that code. */
function restoreForMembers(context: StepContext, settings: Replicated, of: DataClass): void {
  const { pasts, owed } = context[of].retired
  if (pasts.size > 0 && (owed !== undefined || context.members.members.includes(context.self)))
    settings.rebase().followMembers(context, settings[of])
}

function followUp(context: StepContext, settings: Replicated): boolean {
  if (context.rejected.length > 0) {
    const { of, told } = context.rejected.shift() as StepContext['rejected'][number]
    settings.rebase().receiveRejection(context, settings[of], told)
  } else if (context.taken.length > 0) settings.rebase().followCopy(context, settings, context.taken.shift() as Taken)
  else if (context.gained.length > 0) {
    const { of, delta } = context.gained.shift() as Gained
    if (delta === undefined) settings.rebase().followUnknown(context, settings)
    else settings.rebase().followGain(context, settings, of, delta)
  } else return false
  return true
}

/** Looks later whether something can be compacted, if a class of data has changed. */
function followGrowth(
  context: StepContext,
  { compactMs }: Pick<ReplicatedSettings, 'compactMs'>,
  before: NodeState,
): void {
  const isSame = context.eventual.sync.replica === before.eventual.sync.replica
  if (isSame && context.causal.sync.replica === before.causal.sync.replica) return
  if (context.isCompacting) return
  context.isCompacting = true
  setTimer(context, ['replicated', 'compact'], compactMs)
}
