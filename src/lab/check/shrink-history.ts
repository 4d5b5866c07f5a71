/**
 * Reduces a history: drops irrelevant operations before a search, and shrinks a violation after it.
 *
 * Shrinking only removes groups whose absence keeps a valid history valid: a read, or all operations on one value. So
 * the rest is a violation by itself. A group that is needed once stays needed, so one pass is enough.
 */

import { entryOf } from './collections'
import { valuesIn } from './evidence'
import type { History, Operation } from './history'
import type { Model } from './model'

/** Returns the groups that are safe to remove: one per value, then one per read. */
export function removableGroups<State>(
  model: Model<State>,
  operations: readonly Operation[],
): readonly (readonly Operation[])[] {
  const reads = operations.filter(model.isRead).map(read => [read])
  const valuesOf = valuesIn(model, operations)
  const byValue = new Map<string, Operation[]>()
  for (const operation of operations)
    for (const value of valuesOf?.(operation) ?? []) entryOf(byValue, value).push(operation)
  return [...byValue.values(), ...reads]
}

/**
 * Removes as many groups as possible, in chunks that halve down to single groups.
 *
 * @param isIllegal whether these operations are certainly illegal.
 */
export function withoutGroups(
  operations: readonly Operation[],
  groups: readonly (readonly Operation[])[],
  isIllegal: (operations: readonly Operation[]) => boolean,
): readonly Operation[] {
  let left = operations
  let kept = groups
  let size = groups.length
  while (size >= 1) {
    const still: (readonly Operation[])[] = []
    for (let at = 0; at < kept.length; at += size) {
      const chunk = kept.slice(at, at + size)
      const removed = new Set(chunk.flat())
      const rest = left.filter(operation => !removed.has(operation))
      if (rest.length < left.length && isIllegal(rest)) left = rest
      else still.push(...chunk)
    }
    kept = still
    size = size === 1 ? 0 : Math.ceil(size / 2)
  }
  return left
}

/**
 * Removes one operation at a time while `fails` holds. `without` must keep a valid history valid, if necessary by
 * removing dependent operations too.
 */
export function smallestPart(
  operations: History,
  fails: (part: History) => boolean,
  without = (part: History, operation: Operation): History => part.filter(other => other !== operation),
): History {
  let part = operations
  for (const operation of operations) {
    const rest = part.includes(operation) ? without(part, operation) : part
    if (rest.length < part.length && fails(rest)) part = rest
  }
  return part
}
