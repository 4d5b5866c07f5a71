/** Compares changes with the dots that a version has seen, and makes versions that have not seen some. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  highestOf,
  subtractContexts,
} from '../../../clocks/causal-context'
import { ForkedReplicaError } from '../../../replica/chain'
import { type Delta, deltaOf, emptyDeltaLog, type Replica, replicaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type Ledger, missingAnywhere, missingIn } from '../../base/ledger'
import { dotsOf } from '../../state/entry'
import { namesHeld } from '../../sync/core/leaf-fields'

/** Returns true if a version has some changes in every field that they touch. */
export function isDecided(type: AnyCrdt, seen: CausalContext, ledger: Ledger, delta: Delta<AnyCrdt>): boolean {
  const dots = dotsOf(delta)
  if (!contextLeq(dots, seen)) return false
  if (contextsDisjoint(dots, missingAnywhere(ledger))) return true
  return namesHeld(type, delta.state).every(field => contextsDisjoint(dots, missingIn(ledger, field)))
}

/** Returns a version that has not seen some dots, so that changes which it lacks in some fields can be merged again. */
export function withoutDots(version: Delta<AnyCrdt>, dots: CausalContext): Delta<AnyCrdt> {
  if (contextsDisjoint(version.seen, dots)) return deltaOf(version)
  return { ...deltaOf(version), seen: subtractContexts(version.seen, dots) }
}

export const replicaWithout = (replica: Replica<AnyCrdt>, dots: CausalContext): Replica<AnyCrdt> =>
  replicaOf(replica.id, withoutDots(replica, dots), emptyDeltaLog())

/** Throws if a delta has or refers to changes that the writer of a replica never made. */
export function refuseFork({ id, seen }: Replica<AnyCrdt>, delta: Delta<AnyCrdt>): void {
  const named = Math.max(highestOf(delta.seen, id), highestOf(delta.ahead, id))
  if (named > 0 && named > highestOf(seen, id)) throw new ForkedReplicaError(id, highestOf(seen, id) + 1)
}
