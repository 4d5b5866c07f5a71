/**
 * Finds insertions that are invisible until their neighbour arrives. They already count as seen, so a version vector
 * does not reveal them.
 */

import { type CausalContext, collectDot, contextOfDots } from '../../clocks/causal-context'
import type { AnyCrdt } from '../contract'
import type { ListState } from '../sequences/list/list-edit'
import type { SequenceState } from '../sequences/state'
import { cellOf, isDotStore, isSequence, itemTypeOf, type Sequences, somePart } from './structure'

/** Returns true if an insertion of a delta still waits in the state that has merged it. */
export function staysWaiting(type: AnyCrdt, delta: unknown, merged: unknown, sequences: Sequences): boolean {
  return someSequence(type, delta, merged, sequences, (own, state) => sequences().waitsIn(own, state))
}

/** Returns the ids of the elements that a delta inserts next to. */
export function neighborsOf(type: AnyCrdt, delta: unknown, sequences: Sequences): CausalContext {
  let dots: ReturnType<typeof collectDot> | undefined
  someSequence(type, delta, type.bottom, sequences, ({ pending }) => {
    for (const { parentId, parentCounter } of sequences().piecesOf(pending))
      if (parentCounter > 0) dots = collectDot(dots, parentId, parentCounter)
    return false
  })
  return contextOfDots(dots)
}

/** Returns true if insertions wait in a sequence that a delta edits. */
export function meetsWaiting(type: AnyCrdt, delta: unknown, state: unknown, sequences: Sequences): boolean {
  return someSequence(
    type,
    delta,
    state,
    sequences,
    (_, { pending }) => pending.pieces.length + pending.patches.length > 0,
  )
}

/** Tests each sequence of a delta, together with the same sequence in a state. */
function someSequence(
  type: AnyCrdt,
  delta: unknown,
  state: unknown,
  sequences: Sequences,
  test: (delta: SequenceState, state: SequenceState) => boolean,
): boolean {
  // A set or map of plain values may be long, and has no sequences.
  if (isDotStore(cellOf(type) ?? type)) return false
  if (!isSequence(type))
    return somePart(type, delta, [state], (child, part, [held]) => someSequence(child, part, held, sequences, test))
  const item = itemTypeOf(type)
  return (
    test(delta as SequenceState, state as SequenceState) ||
    (item !== undefined &&
      (delta as SequenceState).pending.patches.some(patch =>
        someSequence(item, patch.delta, sequences().childStateAt(state as ListState, patch, item), sequences, test),
      ))
  )
}
