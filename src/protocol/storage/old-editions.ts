/**
 * Release 0ea9a66 *retired* writers whose only remaining data was counter values, and replaced them with one *summary
 * writer*. That writer's id identifies the *edition* of the data.
 *
 * Versions of two editions are never merged. Without the retired writers, a removed element looks like one that has not
 * arrived.
 */

import type { CausalContext } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { firstReplica, getOf, mapReplicas, type ReplicaMap } from '../../clocks/replica-map'
import { type Delta, deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { type CounterState, isFoldable, wholeRow } from '../../types/counter-rows'
import { hasDots } from '../base/ledger'
import { leafFieldsOf, withLeafField } from '../sync/core/leaf-fields'

const summaryName = '~retired'

export const isSummary = (id: ReplicaId): boolean => replicaIdParts(id).name === summaryName

/** Returns the summary writer of a version, or an empty text if no writer was retired. O(log w). */
export function editionOf(seen: CausalContext): ReplicaId | '' {
  const next = firstReplica(seen, summaryName as ReplicaId)
  return next !== undefined && isSummary(next) ? next : ''
}

export const hasRetiredWriters = (seen: CausalContext): boolean => editionOf(seen) !== ''

export const haveSameEdition = (a: CausalContext, b: CausalContext): boolean => editionOf(a) === editionOf(b)

/** Returns true if two versions are of different editions. An empty version belongs to every edition. */
export const areEditionsApart = (a: CausalContext, b: CausalContext): boolean =>
  hasDots(a) && hasDots(b) && !haveSameEdition(a, b)

/**
 * Returns true if `ours` has retired writers, and `theirs` is of another edition. Merging the changes of those writers
 * again would count them twice.
 */
export const hasConflictingEdition = (ours: CausalContext, theirs: CausalContext): boolean =>
  hasRetiredWriters(ours) && !haveSameEdition(ours, theirs)

/** Returns a version without its summary writer, unless `ours` has the same one. */
export const inEditionOf = (ours: CausalContext, type: AnyCrdt, version: Delta<AnyCrdt>): Delta<AnyCrdt> =>
  haveSameEdition(ours, version.seen) ? version : withoutEdition(type, version)

/**
 * Returns true if a version can be merged into a replica: it has the same edition, or only writers that cannot be
 * retired there.
 */
export function fitsEdition(replica: Delta<AnyCrdt>, { seen, chains }: Delta<AnyCrdt>): boolean {
  const here = editionOf(replica.seen)
  const there = editionOf(seen)
  if (here === there || !hasDots(replica.seen)) return true
  // The summary writer has the timestamp of the last change that it replaces.
  const since = getOf(replica.chains, here as ReplicaId)?.at(-1)?.stamp ?? 0
  return there === '' && chains.values.every(marks => (marks.at(-1)?.stamp ?? 0) > since)
}

/**
 * Removes the summary writer, and the counter totals that it holds. The result is correct only after a merge with the
 * retired writers.
 */
export function withoutEdition(type: AnyCrdt, version: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const kept = <Value>(map: ReplicaMap<Value>): ReplicaMap<Value> =>
    mapReplicas(map, (value, id) => (isSummary(id) ? undefined : value))
  let { state } = version
  for (const leaf of leafFieldsOf(type, state))
    if (isFoldable(leaf.type))
      state = withLeafField(state, leaf, mapReplicas(kept(leaf.get(state) as CounterState), wholeRow))
  return deltaOf({ ...version, seen: kept(version.seen), chains: kept(version.chains), state })
}
