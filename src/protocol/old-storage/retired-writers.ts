/**
 * Restores the writers that a server of release 0ea9a66 has *retired*: replaced by one *summary writer* that holds
 * their counter totals. Each such replacement started a new *edition* of the data (`storage/old-editions.ts`).
 */

import { replicaIdParts } from '../../clocks/replica-id'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { deltaOf, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { ClassSettings } from '../kernel/class-settings'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { replaceConfirmed } from '../outbox/client/follow'
import { schemasOf } from '../state/schema-state'
import { unlessDamaged } from '../storage/load-members'
import { editionOf, withoutEdition } from '../storage/old-editions'
import { noLimits } from '../wire/blobs'

/**
 * Merges the retired states of all editions into a server's replica. Each edition has retired the summary writer of the
 * previous one. If one is missing or damaged, the summary writer stays, and so do the values.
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
