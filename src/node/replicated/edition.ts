/**
 * Release 0ea9a66 retired writers of whose changes only counts remained visible: one *summary writer* replaced them.
 *
 * Both versions have the same value, but they belong to different *editions*. Versions of two editions are never merged directly: without
 * the retired writers, a removed element looks like one that has not arrived.
 */

import type { CausalContext } from '../../core/clock/causal-context'
import { type ReplicaId, replicaIdParts } from '../../core/clock/replica-id'
import { firstReplica } from '../../core/clock/replica-map'

/** The name of all summary writers. */
const summaryName = '~retired'

/** The number of an edition. */
export function editionNumber(summary: ReplicaId): number {
  return replicaIdParts(summary).incarnation
}

/** The edition of a version, named by its summary writer; an empty text if no writer was retired. O(log w). */
export function editionOf(seen: CausalContext): ReplicaId | '' {
  const next = firstReplica(seen, summaryName as ReplicaId)
  return next !== undefined && isSummary(next) ? next : ''
}

export function isSummary(id: ReplicaId): boolean {
  return replicaIdParts(id).name === summaryName
}
