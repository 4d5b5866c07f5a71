/**
 * Separates the followers that lack past writers from those that may still show what these writers have removed.
 * "Past writers" in docs/internals/partial-rows.md explains why.
 */

import { type CausalContext, hasSeen, rangeContext } from '../../clocks/causal-context'
import { replicaId } from '../../clocks/replica-id'
import { disputeName, disputeVoids, filterWriters } from './ledger'

/** The void of a real dispute has the counter 1. */
const counter = 2

/**
 * A *cutoff* is a version before which a server does not know who has written to a follower's whole fields. The ledger
 * of that follower names it like a dispute, so that no release merges two versions with different cutoffs.
 */
export const cutoffOf = (id: number): CausalContext => rangeContext(replicaId(disputeName, id), counter, counter)

export const cutoffsIn = (voids: CausalContext): CausalContext =>
  filterWriters(disputeVoids(voids), id => hasSeen(voids, id, counter))

/** The cutoff of all versions without whole fields. They have no content to disagree about. */
export const emptyCutoff = (): CausalContext => cutoffOf(1)

/** A cutoff that no server has. */
export const mixedCutoff = (): CausalContext => cutoffOf(2)
