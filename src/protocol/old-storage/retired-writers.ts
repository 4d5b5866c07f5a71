/**
 * Restores the writers that a server of release 0ea9a66 has *retired*: replaced by one *summary writer* that holds
 * their counter totals. Each such replacement started a new *edition* of the data (`storage/old-editions.ts`).
 */

import { replicaIdParts } from '../../clocks/replica-id'
import type { ReplicaMap } from '../../clocks/replica-map'
import { mapReplicas } from '../../clocks/replica-map'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { deltaOf, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { CounterState } from '../../types/counter-rows'
import { isFoldable, wholeRow } from '../../types/counter-rows'
import type { ClassSettings } from '../kernel/class-settings'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { replaceConfirmed } from '../outbox/client/follow'
import { schemasOf } from '../state/schema-state'
import { noLimits } from '../storage/load'
import { editionOf, isSummary } from '../storage/old-editions'
import { leafFieldsOf, withLeafField } from '../sync/core/leaf-fields'
import { unlessDamaged } from '../wire/members-codec'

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

/**
 * Merges the retired parts of all editions into a server's replica. Each edition has retired the summary writer of the
 * previous one. If a part is missing or damaged, the summary writer stays, and so do the values.
 */
export function restoreWriters(context: StepContext, settings: ClassSettings, { records }: NodeStart): void {
  const { of, type } = settings
  const { replica } = context[of].sync
  let all = deltaOf(replica)
  for (let edition = editionOf(replica.seen); edition !== ''; ) {
    const key = `${of}/past/${replicaIdParts(edition).incarnation}`
    const bytes = records.get(key)
    const past =
      bytes && unlessDamaged(context, key, () => decode(type, bytes, { ...noLimits, schemas: schemasOf(context) }))
    if (past === undefined) return
    all = merge(type, all, past)
    edition = editionOf(past.seen)
  }
  replaceConfirmed(context, settings, replicaOf(replica.id, withoutEdition(type, all), emptyDeltaLog()))
}
