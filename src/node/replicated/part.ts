/**
 * Eventual and causal data: requests, messages, timers and writes. Each of the two classes has a replica, a sync
 * machine and records.
 *
 * `outbox/part.ts` decides which peers the machines talk to.
 */

import { unknown } from '../../core/base/outcome'
import { note, reply, setTimer } from '../effects'
import { votersOf } from '../members'
import type { NodeEffect, NodeStart, ReplicatedRequest, RequestEvent } from '../node-event'
import type { ClassMessage, DataClass } from '../node-message'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import { isOfflineBurst } from '../outbox/records'
import type { StepContext } from '../part'
import { versionOfPeer } from '../schema/state'
import { timeSpan } from '../steady-clock'
import type { MachineName, Told } from './class-data'
import { hear, rewrite, saved, startClass, tell, write } from './class-data'
import { leaveWriters, takeOver } from './handover'
import { decodeLacks, lacksRecord } from './lacks'
import { type Edit, edit, join } from './local-changes'
import { memoryFor } from './memory-limits'
import { copyFor, emptyPartial, hiddenFor, hidesAll } from './partial-state'
import type { Replicated } from './peers'
import type { ReplicatedSettings } from './settings'

/** The extra write delay during a burst of changes. A write costs as much as dozens of changes. */
const burstMs = 10

export type ReplicatedTimer =
  | readonly ['replicated', 'compact']
  | readonly [DataClass, 'disk' | 'burst' | 'aside']
  | readonly [DataClass, MachineName, name: string]

/** Returns the effects of a step, without the messages about fields that their receiver may not read. */
export function permittedEffects(context: StepContext, { groups }: Replicated): readonly NodeEffect[] {
  const { effects, outbox } = context
  if (!outbox.hidesFields) return effects
  return effects.filter(
    effect =>
      effect.kind !== 'send' ||
      !('key' in effect.message && hidesAll(groups, effect.message.key, hiddenFor(context, effect.to))),
  )
}

export function loadClasses(context: StepContext, settings: Replicated, event: NodeStart): void {
  const { records, damaged } = event
  context.partial = { ...emptyPartial(), lacks: decodeLacks(records.get(lacksRecord)) }
  for (const of of classes) {
    startClass(context, settings[of], records, damaged)
    if ([...records.keys()].some(key => key.startsWith(`${of}/aside/`)))
      settings.oldStorage().loadAside(context, settings[of], event)
  }
}

/** Returns the requests that give the data of a node without an outbox to the one that replaces it. */
export function joinsOf(state: NodeState): readonly ReplicatedRequest[] {
  return classes.map(of => ({
    kind: 'join',
    of,
    delta: state[of].sync.replica,
    without: state.partial.lacks,
    isOwn: true,
  }))
}

export function requestReplicated(
  context: StepContext,
  settings: Replicated,
  { operation, request: asked, isRetry }: RequestEvent<ReplicatedRequest>,
): void {
  if (asked.kind === 'leave') leaveWriters(context, settings)
  else if (asked.kind === 'save') for (const of of classes) write(context, settings[of])
  else if (asked.kind === 'rewrite') rewrite(context, settings.eventual)
  else if (asked.kind === 'flush')
    for (const of of classes) tell(context, settings[of], { kind: 'timer', timer: 'batch' })
  else if (asked.kind === 'join') reply(context, operation, join(context, settings, asked))
  else if (isRetry === true) {
    // Running it again could apply it twice. Its receipt shows if the first attempt succeeded.
    note(context, 'retried change')
    reply(context, operation, unknown(operation, 'A local change cannot be retried. Check its receipt.'))
  } else reply(context, operation, edit(context, settings, asked as Edit))
}

/** For a message without data. */
const noMemory = { elsewhere: undefined, room: undefined }

/** Passes a message to the sync machine of its class, or to that of a partial copy. */
export function hearMessage(
  context: StepContext,
  settings: Replicated,
  from: string,
  { to: of, sync: message }: ClassMessage,
): void {
  const part = settings[of]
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
  const copy = copyFor(context, of, from)
  if (copy === undefined) hear(context, part, told)
  else settings.peers().tellCopy(context, copy, told)
  if (of === 'eventual') for (const each of context.parts) each.peerHeard?.(context, from)
}

/** Passes an event to the machines that sync with a peer. */
export function tellMachines(context: StepContext, settings: Replicated, told: Extract<Told, { peer: string }>): void {
  for (const of of classes) {
    const copy = copyFor(context, of, told.peer)
    if (copy === undefined) tell(context, settings[of], { ...told })
    else settings.peers().tellCopy(context, copy, told)
  }
}

export function replicatedTimerOut(context: StepContext, settings: Replicated, timer: ReplicatedTimer): void {
  if (timer[0] === 'replicated') {
    context.isCompacting = false
    for (const of of classes) settings.peers().compactClass(context, settings[of], settings)
    return
  }
  const { 0: of, 1: name } = timer
  if (timer.length === 3) {
    const input = { kind: 'timer', timer: timer[2] } as const
    // The copy may have ended since it set the timer.
    const copy = context.partial.copies.get(name as number)
    if (name === 'sync') tell(context, settings[of], input)
    else if (copy !== undefined) settings.peers().tellCopy(context, copy, input)
  } else if (name === 'aside') settings.oldStorage().mergeAside(context, settings[of])
  else if (name === 'disk' && isOfflineBurst(context, of)) setTimer(context, [of, 'burst'], burstMs)
  else write(context, settings[of])
}

function tellCopies(context: StepContext, settings: Replicated, of: DataClass, told: Told): void {
  for (const copy of context.partial.copies.values()) if (copy.of === of) settings.peers().tellCopy(context, copy, told)
}

export function savedUpTo(context: StepContext, settings: Replicated, token: number): void {
  for (const of of classes) {
    const { disk } = context[of]
    saved(context, settings[of], token)
    if (context[of].disk !== disk) tellCopies(context, settings, of, { kind: 'saved', seen: context[of].disk.saved })
  }
  takeOver(context, settings, token)
}

export function tellMembers(context: StepContext, settings: Replicated): void {
  const { epoch } = context.members
  for (const of of classes) {
    tell(context, settings[of], { kind: 'members', members: votersOf(context.members), epoch })
    // Members read all fields, so partial copies have none.
    tellCopies(context, settings, of, { kind: 'members', members: [], epoch })
  }
}

/** Sets a member's timer for compaction, if a class has changed. */
export function scheduleCompaction(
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
