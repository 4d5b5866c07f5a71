/**
 * Finds insertions that are invisible until their neighbour arrives. They already count as seen, so a version vector
 * does not reveal them.
 */

import { type CausalContext, collectDot, contextOfDots } from '../../clocks/causal-context'
import { itemsOf } from '../../core/collections/sorted'
import type { AnyCrdt } from '../contract'
import { childStateAt, type ListState } from '../sequences/list/list-edit'
import { overlapping, piecesOf } from '../sequences/pending'
import type { SequenceState } from '../sequences/state'
import { cellOf, isDotStore, isSequence, itemTypeOf, somePart } from './structure'

/** Returns true if an insertion of a delta still waits in the state that has merged it. */
export function staysWaiting(type: AnyCrdt, delta: unknown, merged: unknown): boolean {
  return someSequence(type, delta, merged, (own, { pending: { pieces } }) =>
    piecesOf(own.pending).some(
      ({ id, counter, length }) => itemsOf(pieces, overlapping(id, counter, counter + length - 1)).length > 0,
    ),
  )
}

/** Returns the ids of the elements that a delta inserts next to. */
export function neighborsOf(type: AnyCrdt, delta: unknown): CausalContext {
  let dots: ReturnType<typeof collectDot> | undefined
  someSequence(type, delta, type.bottom, ({ pending }) => {
    for (const { parentId, parentCounter } of piecesOf(pending))
      if (parentCounter > 0) dots = collectDot(dots, parentId, parentCounter)
    return false
  })
  return contextOfDots(dots)
}

/** Returns true if insertions wait in a sequence that a delta edits. */
export function meetsWaiting(type: AnyCrdt, delta: unknown, state: unknown): boolean {
  return someSequence(type, delta, state, (_, { pending }) => pending.pieces.length + pending.patches.length > 0)
}

/** Tests each sequence of a delta, together with the same sequence in a state. */
function someSequence(
  type: AnyCrdt,
  delta: unknown,
  state: unknown,
  test: (delta: SequenceState, state: SequenceState) => boolean,
): boolean {
  // A set or map of plain values may be long, and has no sequences.
  if (isDotStore(cellOf(type) ?? type)) return false
  if (!isSequence(type))
    return somePart(type, delta, [state], (child, part, [held]) => someSequence(child, part, held, test))
  const item = itemTypeOf(type)
  return (
    test(delta as SequenceState, state as SequenceState) ||
    (item !== undefined &&
      (delta as SequenceState).pending.patches.some(patch =>
        someSequence(item, patch.delta, childStateAt(state as ListState, patch, item), test),
      ))
  )
}
