/**
 * The fields that this node lacks, and the writers that never change some fields.
 *
 * Local changes and imports need this at once. Left out: syncing with peers that have other fields (`node/rebase/partial-peers.ts`).
 */

import type { Delta } from '../../replica/replica'
import { emptyDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { persist } from '../effects'
import { covers, type FieldSet, hasField, ruleOf, unite } from '../field-set'
import type { ReplicatedRequest } from '../node-event'
import type { DataClass, PartialMessage } from '../node-message'
import { classes } from '../node-message'
import { shownOf } from '../outbox/context'
import type { StepContext } from '../part'
import { encodePartial, partialRecord, readRecord } from '../wire/partial-codec'
import type { Classes } from './class-data'
import { tell } from './class-data'
import type { ClassSettings } from './class-settings'
import { emptyPartial, fieldsOf, isSame, lacksOf, partialWith } from './partial-state'
import { heldOf, withoutFields } from './partial-type'
import type { ReplicatedSettings } from './settings'

/** Of how many writers it is remembered which fields they never change. Of others, changes wait until somebody brings all of them. */
const writersMax = 1000

/** Reads what this node lacks. Storages of earlier releases say nothing: they lack nothing. */
export function startPartial(context: StepContext, records: ReadonlyMap<string, Uint8Array>): void {
  context.partial = { ...emptyPartial(), ...readRecord(records.get(partialRecord)) }
}

/** After each step: a new life writes under new names, and its changes never concern what it lacks. */
export function followWriters(
  context: StepContext,
  settings: ReplicatedSettings,
  rebase: () => {
    tellLacks(context: StepContext, settings: ReplicatedSettings, to: string, isAnswer: boolean): void
  },
): void {
  if (context.partial.lacks.length === 0) return
  const own = classes.map(of => ({
    writer: shownOf(context, of).id,
    without: listOf(settings[of], lacksOf(context, settings[of])),
  }))
  if (!learn(context, own)) return
  for (const [name, { isSilent }] of context.partial.peers)
    if (!isSilent) rebase().tellLacks(context, settings, name, true)
}

/** Remembers which fields writers never change, and returns whether that is news. It stays true: who gets more fields takes a new name. */
export function learn(context: StepContext, told: PartialMessage['writers']): boolean {
  const writers = new Map(context.partial.writers)
  const news = told.filter(({ writer, without }) => !without.every(name => writers.get(writer)?.includes(name)))
  if (news.length === 0) return false
  for (const { writer, without } of news) writers.set(writer, union(writers.get(writer) ?? [], without))
  context.partial = partialWith(context.partial, { writers: new Map([...writers].slice(-writersMax)) })
  if (context.partial.lacks.length > 0) persist(context, partialRecord, encodePartial(context.partial))
  return true
}

/** Returns some fields of a class as a list, for messages and records. */
export function listOf({ of, type }: ClassSettings, fields: FieldSet): readonly string[] {
  if (!fields.isInverse) return [...fields.names]
  return [ruleOf(of, fields.names), ...type.children.flatMap(([name]) => (hasField(fields, name) ? [name] : []))]
}

export function setLacks(context: StepContext, settings: Classes, of: DataClass, fields: FieldSet): void {
  const other = settings[of === 'eventual' ? 'causal' : 'eventual']
  const lacks = union(listOf(other, lacksOf(context, other)), listOf(settings[of], fields))
  if (isSame(lacks, context.partial.lacks)) return
  context.partial = partialWith(context.partial, { lacks })
  persist(context, partialRecord, lacks.length === 0 ? undefined : encodePartial(context.partial))
}

/**
 * What comes from elsewhere without what is lacking here. The last life of a store may have lacked more than is known here: then this one
 * does, too.
 */
export function joinable(
  context: StepContext,
  settings: Classes,
  asked: Extract<ReplicatedRequest, { kind: 'join' }>,
): Delta<AnyCrdt> {
  const { of, delta, without = [] } = asked
  const { type } = settings[of]
  const before = lacksOf(context, settings[of])
  const lacks = unite(before, fieldsOf(context, settings[of], without))
  if (!covers(before, lacks)) {
    setLacks(context, settings, of, lacks)
    const replica = withoutFields(type, context[of].sync.replica, lacks)
    tell(context, settings[of], { kind: 'made', replica, delta: emptyDelta(type) })
  }
  return withoutFields(type, delta, lacks)
}

/** Why a local change is not made: others would not get it. */
export function lackingProblem(
  context: StepContext,
  settings: ClassSettings,
  delta: Delta<AnyCrdt>,
): string | undefined {
  const [name] = heldOf(settings.type, delta, lacksOf(context, settings))
  return (
    name &&
    `${name}: the field cannot be changed here, because this store cannot read it. Grant read permission on the server.`
  )
}

/** All names of some lists, ascending. */
export function union(...lists: readonly (readonly string[])[]): readonly string[] {
  return [...new Set(lists.flat())].sort()
}
