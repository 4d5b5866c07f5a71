/**
 * Recognizes the usual changes whose undo cannot bring back rejected content, so that settling need not try it.
 */

import { countReplicas, everyReplica } from '../../core/clock/replica-map'
import type { AnyCrdt } from '../contract'
import type { CounterState } from '../counter-rows'
import { isEmptyTree } from '../sequences/span-tree'
import type { SequenceState } from '../sequences/state'
import { cellOf, isCounter, isDotStore, isSequence, mapParts } from './structure'

/** Returns true if a delta only inserts into a sequence, or only counts. Its undo restores nothing. */
export function onlyAdds(type: AnyCrdt, delta: unknown): boolean {
  if (isCounter(type, delta)) return everyReplica(delta as CounterState, ({ baseAt }) => baseAt === 0)
  if (!isSequence(type)) return false
  const { root, writerLogs, pending, revivals } = delta as SequenceState
  const others = countReplicas(writerLogs) + countReplicas(pending.lost) + pending.patches.length + revivals.length
  return others === 0 && isEmptyTree(root)
}

/** Returns true if two states of a set or map of plain values have the same entries under the keys of a delta. */
export function hasSameKeys(type: AnyCrdt, delta: unknown, a: unknown, b: unknown): boolean {
  const cell = cellOf(type)
  if (cell === undefined || !isDotStore(cell)) return false
  return mapParts(type, delta, [a, b], (_, part, [ours, theirs]) => (ours === theirs ? part : undefined)) !== undefined
}
