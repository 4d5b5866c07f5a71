/**
 * One class of data in the steps of a node: local changes, what its sync machine asks for, and when what is new is written.
 */

import { show } from '../../core/base/error'
import type { OperationId } from '../../core/base/operation-id'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { type CausalContext, highestOf, joinContexts, subtractContexts } from '../../core/clock/causal-context'
import { type ReplicaId, replicaId } from '../../core/clock/replica-id'
import { merge } from '../../replica/merge'
import { type Delta, emptyDelta, type Replica, replica } from '../../replica/replica'
import { carriedIn } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { cancelTimer, note, persist, send, setTimer } from '../effects'
import { votersOf } from '../members'
import type { NodeReply } from '../node-event'
import type { DataClass } from '../node-message'
import { addChange, confirmedOf, isServer, markDirty, setFollower, shownOf } from '../outbox/context'
import { outboxSaved, writeOutbox } from '../outbox/records'
import type { StepContext } from '../part'
import { schemasOf } from '../schema/state'
import type { SyncEffect, SyncEvent, SyncView } from '../sync/sync'
import type { ClassSettings } from './class-settings'
import type { ClassState } from './class-state'
import { emptyDisk, gather, nextRecord, recordKey, rewritten, savedAt, writingOf, written } from './disk'
import { load } from './load'
import { lacksOf, partialWith } from './partial-state'
import { withoutFields } from './without-fields'

/** What happens to a sync machine, but for the moment of it. */
export type Told = SyncEvent<AnyCrdt> extends infer Event ? (Event extends unknown ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'> : never) : never // biome-ignore format: one line

/** Reads what is on disk, in the hands of a writer that is new: even incarnations are eventual, odd ones causal. */
export function startClass(
  context: StepContext,
  settings: ClassSettings,
  records: ReadonlyMap<string, Uint8Array>,
  damaged: readonly string[],
): void {
  const { of, type } = settings
  const loaded = load(type, of, records, damaged, schemasOf(context), settings.isOrdered)
  const writer = writerIn(context, of, context.life)
  const own = replica(type, writer, withoutFields(type, loaded.version, lacksOf(context, settings)))
  const disk = loaded.isScattered ? rewritten(loaded.disk, own) : loaded.disk
  context[of] = { ...emptyClass(settings), disk }
  for (const key of loaded.marks) persist(context, key, new Uint8Array())
  for (const key of loaded.useless) persist(context, key, undefined)
  if (loaded.kept.length > 0) {
    context.kept = [...context.kept, ...loaded.kept]
    note(context, `${of} record kept`)
  }
  if (loaded.damaged.length > 0) {
    context.damaged = [...context.damaged, ...loaded.damaged]
    note(context, `${of} record damaged`)
  }
  tell(context, settings, {
    kind: 'start',
    replica: own,
    members: votersOf(context.members),
    epoch: context.members.epoch,
  })
  if (loaded.isScattered) write(context, settings)
}

/** The writer of a class in a life. */
export function writerIn({ self }: StepContext, of: DataClass, life: number): ReplicaId {
  return replicaId(self, 2 * life + (of === 'causal' ? 1 : 0))
}

function followsServer({ outbox }: StepContext, name: string): boolean {
  const contact = outbox.contacts.get(name)
  return contact?.source !== undefined && isServer(outbox, contact)
}

/** The state of a class before the start. */
export function emptyClass({ machine }: ClassSettings): StepContext['eventual'] {
  return { sync: machine.initial as SyncView<AnyCrdt>, disk: emptyDisk(), compactedDots: 0, aside: [] }
}

/** Lets the sync machine hear something, made for this call, and does what it asks for. */
export function tell(context: StepContext, settings: ClassSettings, told: Told): void {
  hear(context, settings, Object.assign(told, context.moment) as SyncEvent<AnyCrdt>)
}

/** The same for an event that has its moment. */
export function hear(context: StepContext, settings: ClassSettings, event: SyncEvent<AnyCrdt>): void {
  const { of, machine } = settings
  const { sync, disk } = context[of]
  if (event.kind === 'start') noteCarried(context, settings, event.replica)
  const step = machine.step(sync, event)
  context[of] = classWith(context[of], step.state as SyncView<AnyCrdt>, disk)
  for (const effect of step.effects) {
    if (effect.kind === 'joined') keep(context, settings, effect.delta, effect.bytes)
    else carryOut(context, of, 'sync', effect)
  }
}

/** Does what a sync machine asks for, but for what concerns the data. `machine` identifies it in its timers. */
export function carryOut(
  context: StepContext,
  of: DataClass,
  machine: MachineName,
  effect: Exclude<SyncEffect<AnyCrdt>, { readonly kind: 'joined' }>,
): void {
  switch (effect.kind) {
    case 'send':
      // A server gets a follower's data only as entries or as a repair.
      if (!('bytes' in effect.message && effect.message.kind !== 'answer' && followsServer(context, effect.to)))
        send(context, effect.to, { to: of, sync: effect.message })
      break
    case 'broadcast':
      context.effects.push({ kind: 'broadcast', of, to: effect.to, lives: effect.lives, message: effect.message })
      break
    case 'rejected': {
      const text = `Store: ${show(effect.from)} has rejected a change that is final here, so it receives no more ${of} data until it reconnects. ${effect.reason} Give both stores the same rules, limits and time.`
      context.effects.push({ kind: 'error', text })
      break
    }
    case 'timer':
      setTimer(context, [of, machine, effect.timer], effect.afterMs)
      break
    case 'cancel':
      cancelTimer(context, [of, machine, effect.timer])
      break
    case 'refused':
      note(context, 'sync message refused')
      context.effects.push({ kind: 'disconnect', peer: effect.from, reason: effect.reason })
      break
    case 'note':
      context.effects.push(effect)
  }
}

/** The same class with what changes most often. Written out, so that all share a hidden class. */
function classWith(
  { compactedDots, aside }: ClassState<AnyCrdt>,
  sync: SyncView<AnyCrdt>,
  disk: ClassState<AnyCrdt>['disk'],
): ClassState<AnyCrdt> {
  return { sync, disk, compactedDots, aside }
}

/** What is new is written with what comes in the next moments, or behind the write that is under way. */
function keep(
  context: StepContext,
  settings: ClassSettings,
  delta: Delta<AnyCrdt>,
  bytes: Uint8Array | undefined,
  isUnverified = false,
): void {
  const { of, groupMs, isVolatile } = settings
  const { sync, disk } = context[of]
  const { follower } = context.outbox[of]
  // A reset writes the new state as a whole.
  if (follower?.reset !== undefined) return
  if (follower !== undefined) context.joined.push({ of, delta, isUnverified })
  if (context.partial.copies.size > 0) context.gained.push({ of, delta })
  noteCarried(context, settings, delta)
  if (isVolatile && !disk.isReplaced && disk.gathered === undefined && disk.writing === undefined) {
    // Nothing is safer than it is now.
    const { seen } = sync.replica
    context[of] = classWith(context[of], sync, savedAt(disk, seen))
    const { wallMs, monotonicMs, random } = context.moment
    // A follower is no member, so nobody counts what it has saved.
    if (follower === undefined) hear(context, settings, { kind: 'saved', seen, wallMs, monotonicMs, random })
    return
  }
  if (disk.gathered === undefined && disk.writing === undefined) {
    setTimer(context, [of, 'disk'], groupMs)
  }
  context[of] = classWith(context[of], sync, gather(disk, delta, bytes, isVolatile))
}

function noteCarried(context: StepContext, { of, type }: ClassSettings, { state }: Delta<AnyCrdt>): void {
  if (carriedIn(type, state as StructState).length > 0) noteUnknown(context, of)
}

/** Records that a class has unknown top-level fields. Peers with a `read` list must then follow again. */
function noteUnknown(context: StepContext, of: DataClass): void {
  const { withUnknown } = context.partial
  if (withUnknown.includes(of)) return
  context.partial = partialWith(context.partial, { withUnknown: [...withUnknown, of] })
  if (context.outbox.hidesFields) context.gained.push({ of, delta: undefined })
}

/** Why a local change is refused; undefined if it is not. */
export type ProblemOf = (delta: Delta<AnyCrdt>, before: Delta<AnyCrdt>, after: Delta<AnyCrdt>) => string | undefined

/**
 * A local change: all of it, or nothing when it throws or does nothing.
 *
 * @param problemOf why other stores could not be sent it, or this one not hold it; undefined if they can.
 */
export function changeClass(
  context: StepContext,
  settings: ClassSettings,
  asked: OperationId,
  make: (before: Replica<AnyCrdt>) => readonly [Replica<AnyCrdt>, Delta<AnyCrdt>],
  problemOf: ProblemOf = () => undefined,
  undoes?: CausalContext,
): void {
  const { follower } = context.outbox[settings.of]
  const before = shownOf(context, settings.of)
  let made: ReturnType<typeof make>
  try {
    made = make(before)
  } catch (error) {
    context.effects.push({ kind: 'reply', operation: asked, outcome: failed(`The change threw: ${String(error)}`) })
    return
  }
  const [next, delta] = made
  const problem = next === before ? undefined : problemOf(delta, before, next)
  if (problem !== undefined) {
    context.effects.push({ kind: 'reply', operation: asked, outcome: failed(problem) })
    return
  }
  if (next !== before && follower !== undefined) addChange(context, settings, next, delta, undoes)
  else if (next !== before) keepOwn(context, settings, next, delta)
  context.effects.push({ kind: 'reply', operation: asked, outcome: ok(changed(before.id, before.seen, next.seen)) })
}

/** What was exported elsewhere is new here and goes on to others, or is a fork and joined by nobody. */
export function joinClass(
  context: StepContext,
  settings: ClassSettings,
  asked: OperationId,
  delta: Delta<AnyCrdt>,
  problemOf: ProblemOf,
  hasVerdicts = false,
): void {
  const { replica: before } = context[settings.of].sync
  let outcome: Outcome<NodeReply> = ok({ kind: 'changed', operation: undefined })
  try {
    const shown = shownOf(context, settings.of)
    // Pending changes must not become confirmed by an import that adds nothing, not even verdicts.
    const next =
      !hasVerdicts && shown !== before && merge(settings.type, shown, delta) === shown
        ? before
        : merge(settings.type, before, delta)
    const problem = next === before ? undefined : problemOf(delta, before, next)
    if (problem !== undefined) outcome = failed(problem)
    else if (next !== before) keepOwn(context, settings, next, delta)
  } catch (error) {
    outcome = failed(String(error))
  }
  context.effects.push({ kind: 'reply', operation: asked, outcome })
}

/** A change that the node itself has made, or takes over as it was sent by `from`, is told and kept. */
export function keepOwn(
  context: StepContext,
  settings: ClassSettings,
  next: StepContext['eventual']['sync']['replica'],
  delta: Delta<AnyCrdt>,
  { from, bytes, canWait }: Pick<Extract<Told, { kind: 'made' }>, 'from' | 'bytes' | 'canWait'> = {},
): void {
  const { id, seen } = next
  const { follower } = context.outbox[settings.of]
  if (follower !== undefined) {
    // A follower's own changes are entries, so this is data from elsewhere. It reaches the authority as a repair.
    const news = subtractContexts(seen, context[settings.of].sync.replica.seen)
    setFollower(context, settings.of, { unverified: joinContexts(follower.unverified, news) })
    markDirty(context, settings, true)
    tell(context, settings, { kind: 'made', replica: next, delta: emptyDelta(settings.type) })
    keep(context, settings, delta, undefined, true)
    return
  }
  // Not when what came from outside is joined: no change of this writer has seen that.
  if (settings.of === 'causal' && highestOf(seen, id) > highestOf(context.causal.sync.replica.seen, id))
    context.past = seen
  const { wallMs, monotonicMs, random } = context.moment
  hear(context, settings, { kind: 'made', replica: next, delta, bytes, from, canWait, wallMs, monotonicMs, random })
  keep(context, settings, delta, bytes)
}

function changed(id: ReplicaId, before: CausalContext, after: CausalContext): NodeReply {
  const last = highestOf(after, id)
  // The same text as `operationId`, whose checks a writer and its counter always pass.
  return { kind: 'changed', operation: last === highestOf(before, id) ? undefined : (`${id}/${last}` as OperationId) }
}

/** Writes the whole state in place of all records, unless a write is under way. */
export function rewrite(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const { sync, disk } = context[of]
  if (disk.writing !== undefined) return
  context[of] = classWith(context[of], sync, rewritten(disk, confirmedOf(context, of)))
  write(context, settings)
}

/** Writes what has gathered together with the outbox and the ledger, unless a write is under way. */
export function write(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  if (context[of].disk.writing !== undefined || context.outbox[of].disk.writing !== undefined) return
  writeGathered(context, settings)
  writeOutbox(context, settings)
}

function writeGathered(context: StepContext, { of, type, isVolatile }: ClassSettings): void {
  const { sync, disk } = context[of]
  const next = nextRecord(type, disk, isVolatile)
  if (next === undefined) return
  const { record, bytes, replaced } = next
  const token = persist(context, recordKey(of, record.number, record.isWhole), bytes)
  context[of] = classWith(
    context[of],
    sync,
    writingOf(disk, { token, record, replaced, seen: confirmedOf(context, of).seen }),
  )
}

/** All writes up to a token are on disk. */
export function saved(context: StepContext, settings: ClassSettings, token: number): void {
  const { of } = settings
  const { sync, disk } = context[of]
  const { writing } = disk
  const isOutboxSaved = outboxSaved(context, of, token)
  if (writing === undefined || writing.token > token) {
    if (isOutboxSaved) write(context, settings)
    return
  }
  context[of] = classWith(context[of], sync, written(disk, writing))
  // Only now: a crash that takes the new record must leave the old ones.
  for (const { number, isWhole } of writing.replaced) persist(context, recordKey(of, number, isWhole), undefined)
  tell(context, settings, { kind: 'saved', seen: writing.seen })
  write(context, settings)
}

/** The classes of data of a node. */
export type Classes = { readonly [Of in DataClass]: ClassSettings }

/** A sync machine of a class: the main one, or that of the partial copy with this number. */
export type MachineName = 'sync' | number
