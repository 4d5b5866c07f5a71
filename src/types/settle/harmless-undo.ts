/** Recognizes common changes whose undo cannot restore rejected content, which saves a trial undo. */

import type { CausalContext } from '../../clocks/causal-context'
import { countReplicas, everyReplica } from '../../clocks/replica-map'
import type { AnyCrdt } from '../contract'
import type { CounterState } from '../counter-rows'
import { type DotFun, isLive } from '../dot-fun'
import type { Row } from '../row-marks'
import { hasDot } from '../sequences/dots'
import { isEmptyTree } from '../sequences/span-tree'
import type { SequenceState } from '../sequences/state'
import { isStruct } from '../shape'
import { isRow } from './rebase-rows'
import {
  blockOf,
  cellOf,
  hasParts,
  isCounter,
  isDotStore,
  isSequence,
  itemTypeOf,
  joinDeltas,
  mapParts,
  somePart,
} from './structure'

// Tracks the pending writes to registers that keep only their winner, such as `register`. A concurrent write erases a
// rejected one there without a trace, but the undo history of the next writer still has it.

const keepsOnlyWinner = (type: AnyCrdt): boolean => blockOf(type) === 'lastWrite'

function writesIn(type: AnyCrdt, state: unknown): unknown {
  return keepsOnlyWinner(type) ? state : hasParts(type) ? mapParts(type, state, [], writesIn) : type.bottom
}

/** Returns true if a delta writes to such a register. */
export function hasPlainWrites(type: AnyCrdt, delta: unknown): boolean {
  return keepsOnlyWinner(type) || somePart(type, delta, [], hasPlainWrites)
}

/** Adds the writes of a delta to the last ones, which start as `type.bottom`. */
export function withLastWrites(type: AnyCrdt, last: unknown, delta: unknown): unknown {
  return joinDeltas(type, last, writesIn(type, delta))
}

/** Returns true if a delta writes to a register whose last write was rejected. */
export function replacesVoidWrite(type: AnyCrdt, delta: unknown, last: unknown, voids: CausalContext): boolean {
  if (keepsOnlyWinner(type)) return (last as DotFun<unknown>).some(dot => hasDot(voids, dot))
  return somePart(type, delta, [last], (child, part, [before]) => replacesVoidWrite(child, part, before, voids))
}

/**
 * Returns true if a delta only inserts, counts, or writes where it replaces nothing in either version. Its undo
 * restores nothing.
 *
 * The entries that record a row's creation or deletion do not qualify, because adding one can delete the row.
 */
export function onlyAdds(type: AnyCrdt, delta: unknown, was: unknown, now: unknown): boolean {
  if (cellOf(type) || isStruct(type) || (isRow(type) && (delta as Row)[0] === type.bottom[0]))
    return !somePart(type, delta, [was, now], (child, part, [old, next]) => !onlyAdds(child, part, old, next))
  if (isDotStore(type)) return was === now && (delta as DotFun<unknown>).every(isLive)
  if (isCounter(type, delta)) return everyReplica(delta as CounterState, ({ baseAt }) => baseAt === 0)
  if (!isSequence(type)) return false
  const { root, writerLogs, pending, revivals } = delta as SequenceState
  if (countReplicas(pending.lost) + pending.patches.length + revivals.length > 0) return false
  // An insertion at the root is in the delta's tree. So is initial content, whose items may include edits.
  const mayHideEdits = itemTypeOf(type) !== undefined && !isEmptyTree(root)
  return !mayHideEdits && everyReplica(writerLogs, ({ deletes }) => deletes.last === null)
}

/** Returns true if two states of a set or map of plain values have the same entries under the keys of a delta. */
export function hasSameKeys(type: AnyCrdt, delta: unknown, a: unknown, b: unknown): boolean {
  const cell = cellOf(type)
  if (cell === undefined || !isDotStore(cell)) return false
  return !somePart(type, delta, [a, b], (_, __, [ours, theirs]) => ours !== theirs)
}
