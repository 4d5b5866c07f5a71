/**
 * Eventual and causal data: local changes, imports, timers and writes. Each of the two classes has a replica, a sync machine and records.
 *
 * `outbox/part.ts` decides which peers the machines talk to.
 */

import type { OperationId } from '../../core/base/operation-id'
import { failed, unknown } from '../../core/base/outcome'
import { attest, change } from '../../replica/change'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { note, reply, setTimer } from '../effects'
import { votersOf } from '../members'
import type { NodeEffect, NodeStart, ReplicatedRequest, RequestEvent } from '../node-event'
import type { ClassMessage, DataClass } from '../node-message'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import { fitsEdition } from '../old-storage/edition'
import { hasDots } from '../outbox/ledger'
import type { StepContext } from '../part'
import { versionOfPeer } from '../schema/state'
import { stampTime, timeSpan } from '../steady-clock'
import { itemProblem } from '../sync/item-size'
import type { MachineName, ProblemOf, Told } from './class-data'
import { changeClass, hear, joinClass, rewrite, saved, startClass, tell, write } from './class-data'
import { leaveWriters, takeOver } from './handover'
import { decodeLacks, joinable, lacksRecord } from './lacks'
import { elsewhere, memoryFor, sizeProblem } from './memory-limits'
import { copyFor, emptyPartial, hiddenFor, holdsHidden, lacksOf } from './partial-state'
import type { Replicated } from './peers'
import type { ReplicatedSettings } from './settings'
import { heldOf } from './without-fields'

export type ReplicatedTimer =
  | readonly ['replicated', 'compact']
  | readonly [DataClass, 'disk' | 'aside']
  | readonly [DataClass, MachineName, name: string]

/** Returns the effects of a step, without the messages about fields that their receiver may not read. */
export function permittedEffects(context: StepContext, { groups }: Replicated): readonly NodeEffect[] {
  const { effects, outbox } = context
  if (!outbox.hidesFields) return effects
  return effects.filter(
    effect =>
      effect.kind !== 'send' ||
      !('key' in effect.message && holdsHidden(groups, effect.message.key, hiddenFor(context, effect.to))),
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
  else edit(context, settings, operation, asked as Asked<'change'>)
}

type Asked<Kind> = Extract<ReplicatedRequest, { readonly kind: Kind }>

const otherHistory =
  'The data is older than the history of this client, or from another store. Import it on the server.'

function join(context: StepContext, settings: Replicated, operation: OperationId, asked: Asked<'join'>): void {
  const { of, delta, isOwn, without = [], exported } = asked
  if (fitsEdition(context[of].sync.replica, delta)) {
    const problemOf: ProblemOf = (...growth) => (isOwn ? undefined : ownProblem(context, settings, of, ...growth))
    joinClass(
      context,
      settings[of],
      operation,
      joinable(context, settings, asked),
      problemOf,
      exported && hasDots(exported.voids),
    )
  } else if (isOwn) settings.oldStorage().setAside(context, settings[of], delta, without)
  else reply(context, operation, failed(otherHistory))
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
    if (!fitsEdition(context[asked.of].sync.replica, asked.ghost)) {
      reply(context, operation, failed(otherHistory))
      return
    }
    const offerAgain = settings.offer()
    const make = (before: Replica<AnyCrdt>) => offerAgain(type, before, asked.ghost)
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
  const [hidden] = context.partial.lacks.length === 0 ? [] : heldOf(type, delta, lacksOf(context, settings[of]))
  if (hidden !== undefined)
    return `${hidden}: the field cannot be changed here, because this store cannot read it. Grant read permission on the server.`
  return sizeProblem(settings.ownLimits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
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
  if (timer.length === 3) {
    const told = { kind: 'timer', timer: timer[2] } as const
    // The copy that set the timer may be gone.
    const copy = context.partial.copies.get(timer[1] as number)
    if (timer[1] === 'sync') tell(context, settings[timer[0]], told)
    else if (copy !== undefined) settings.peers().tellCopy(context, copy, told)
  } else if (timer[1] === 'compact') {
    context.isCompacting = false
    for (const of of classes) settings.peers().compactClass(context, settings[of], settings)
  } else if (timer[1] === 'disk') write(context, settings[timer[0]])
  else settings.oldStorage().mergeAside(context, settings[timer[0]])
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
