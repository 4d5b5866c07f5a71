/**
 * Finds the result of an operation that was applied, when the register has only its digest (`results.ts`).
 */

import { checkValue } from '../../codec/check-value'
import { valuesEqual } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { OperationId } from '../../core/base/operation-id'
import { capSize } from '../membership/operations'
import { type Digest, digestOf } from './results'

/** The result of each run of an operation's function, in the form that a register stores. */
export type Runs = (readonly unknown[])[]

/** A store remembers the runs of this many operations with an unknown outcome. */
const operationsMax = 32
const unresolvedIn = /* @__PURE__ */ memoByIdentity((_store: object) => new Map<OperationId, Runs>())

/** Returns the earlier runs of a resumed operation, and forgets them. */
export function takeRuns(store: object, operation: OperationId | undefined): Runs {
  if (!operation) return []
  const runs = unresolvedIn(store).get(operation)
  unresolvedIn(store).delete(operation)
  return runs ?? []
}

/** Remembers the last runs of an operation until it is resumed. */
export function keepRuns(store: object, operation: OperationId, runs: Runs): void {
  capSize(unresolvedIn(store).set(operation, runs.slice(-4)), operationsMax)
}

/** Returns the candidate that has this digest. */
export function withDigest(digest: Digest, candidates: Runs): readonly unknown[] | undefined {
  return candidates.map(each => checkValue(each)).find(each => valuesEqual(digestOf(each), digest))
}
