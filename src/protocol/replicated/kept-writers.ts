/**
 * Chooses the writers that a quiet partial copy starts with. Its followers need only those that have written to their
 * *whole fields*: the fields that they hold completely. Patches bring the writers of their rows.
 */

import { type CausalContext, contextLeq, emptyContext, sameContexts } from '../../clocks/causal-context'
import { countReplicas, entriesFor, joinReplicaMaps, type ReplicaMap } from '../../clocks/replica-map'
import { emptyChains, latestStamp } from '../../replica/chain'
import { type Delta, makeDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { emptyCutoff } from '../base/cutoff'
import type { DataClass } from '../base/data-class'
import { type FieldSet, hasField, sameFields } from '../base/field-set'
import {
  allDotsPseudoField,
  hasPartialMaps,
  partialMaps,
  withoutPseudoFields,
  withPartialMaps,
} from '../base/pseudo-fields'
import { ledgerIn } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { PartialCopy, WriterList } from '../state/partial-state'
import type { ReplicatedSettings } from './settings'

/** The threshold for the writers of a partial copy or its follower, which have only a small share of all. */
export const fewPastWriters = ({ pastWritersMin }: ReplicatedSettings): number => Math.ceil(pastWritersMin / 8)

/** The writers that a copy keeps. It leaves out the rest. */
export type KeptWriters = Pick<WriterList, 'dots' | 'cutoff'>

/** Returns true if peers with these hidden fields need not learn of the changes that have no content for them. */
export const isQuietFor = (hidden: FieldSet, of: DataClass): boolean =>
  partialMaps(hidden, of).length > 0 && !hasField(hidden, allDotsPseudoField(of))

/** Returns the true fields that such peers do not hold whole. */
export const omittedFor = (hidden: FieldSet, of: DataClass): FieldSet =>
  withoutPseudoFields(withPartialMaps(hidden, of))

/** Returns the list in use. It precedes its successor. */
export function listFor({ partial }: StepContext, of: DataClass, hidden: FieldSet): WriterList | undefined {
  const omitted = omittedFor(hidden, of)
  return partial.lists.find(list => list.of === of && sameFields(list.omitted, omitted))
}

/** A field of another schema version counts while this node has seen content in it. */
export function hasWholeFields({ partial }: StepContext, type: AnyCrdt, of: DataClass, hidden: FieldSet): boolean {
  const omitted = omittedFor(hidden, of)
  return partial.withUnknown.includes(of) || type.children.some(([name]) => !hasField(omitted, name))
}

/** Returns undefined if the peers with these hidden fields get all writers. */
export function keptWritersFor(
  context: StepContext,
  settings: ReplicatedSettings,
  of: DataClass,
  hidden: FieldSet,
): KeptWriters | undefined {
  const isYoung = countReplicas(context[of].sync.replica.seen) < settings.pastWritersMin
  // A store with partial maps passes on the writers and the cutoff that it has received.
  if (isYoung || !isQuietFor(hidden, of) || hasPartialMaps(context.partial.lacks)) return undefined
  const list = listFor(context, of, hidden)
  if (list !== undefined || hasWholeFields(context, settings[of].type, of, hidden)) return list
  return { dots: noWriters(), cutoff: emptyCutoff() }
}

/** Returns true if the state of a delta shows all its effects. A placeholder names no keys, but it removes nothing. */
export const showsEffects = (context: StepContext, of: DataClass, { names, seen }: Delta<AnyCrdt>): boolean =>
  names || contextLeq(seen, ledgerIn(context, of).voids)

/** Returns the void that some kept writers add to the ledger of its followers, if any. */
export const voidOf = (kept: { readonly cutoff: CausalContext | undefined } | undefined): CausalContext =>
  kept?.cutoff ?? emptyContext()

export const hasSameStart = ({ cutoff }: PartialCopy, kept: KeptWriters | undefined): boolean =>
  cutoff && kept ? sameContexts(cutoff, kept.cutoff) : cutoff === kept

type Writers = WriterList['dots']

const noWriters = (): Writers => ({ seen: emptyContext(), chains: emptyChains(), stamp: 0 })

/** Returns the dots and marks that some writers have in a version, together with earlier ones. O(ids × log w). */
export function writersOf(version: Delta<AnyCrdt>, ids: ReplicaMap<unknown>, earlier = noWriters()): Writers {
  const seen = entriesFor(version.seen, ids)
  const chains = entriesFor(version.chains, seen)
  return {
    seen: joinReplicaMaps(earlier.seen, seen, (_, runs) => runs),
    chains: joinReplicaMaps(earlier.chains, chains, (_, marks) => marks),
    stamp: Math.max(earlier.stamp, latestStamp(chains)),
  }
}

/** Returns a version with only some writers. They must include those that its state names. */
export const withWriters = ({ ahead, state }: Delta<AnyCrdt>, { seen, chains, stamp }: Writers): Delta<AnyCrdt> =>
  makeDelta<AnyCrdt>(false, seen, ahead, chains, stamp, state)
