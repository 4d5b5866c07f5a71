/**
 * Finds insertions that wait for the element next to them. They show nothing until it arrives, and `ahead` does not list it.
 */

import { type CausalContext, hasSeen } from '../../core/clock/causal-context'
import type { AnyCrdt } from '../contract'
import { heldAt, type ListState } from '../sequences/list/list-edit'
import type { SequenceState } from '../sequences/state'
import { isSequence, itemTypeOf, mapParts } from './structure'

/** Returns true if a delta inserts next to an element with one of some dots. */
export function insertsNextTo(type: AnyCrdt, delta: unknown, dots: CausalContext): boolean {
  return someSequence(type, delta, type.bottom, ({ pending }) =>
    pending.pieces.some(({ parentId, parentCounter }) => hasSeen(dots, parentId, parentCounter)),
  )
}

/** Returns true if an insertion of a delta still waits after the merge, although the element next to it has one of the dots `seen`. */
export function waitsInVain(type: AnyCrdt, delta: unknown, merged: unknown, seen: CausalContext): boolean {
  return someSequence(type, delta, merged, (own, { pending }) =>
    own.pending.pieces.some(
      ({ id, counter, parentId, parentCounter }) =>
        hasSeen(seen, parentId, parentCounter) &&
        pending.pieces.some(
          piece => piece.id === id && piece.counter <= counter && counter < piece.counter + piece.length,
        ),
    ),
  )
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
  if (!isSequence(type))
    return (
      mapParts(type, delta, [state], (child, part, [held]) =>
        someSequence(child, part, held, test) ? undefined : part,
      ) === undefined
    )
  const item = itemTypeOf(type)
  return (
    test(delta as SequenceState, state as SequenceState) ||
    (item !== undefined &&
      (delta as SequenceState).pending.patches.some(({ id, counter, delta: edit }) =>
        someSequence(item, edit, heldAt(state as ListState, { id, counter, bottom: item.bottom }), test),
      ))
  )
}
