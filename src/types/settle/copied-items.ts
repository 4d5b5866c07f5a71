/**
 * An undo restores a deleted list item as a copy with new dots. If the deletion and that undo are both rejected, the
 * original stays. An edit of the copy must then become an edit of the original.
 */

import { type CollectedDots, collectDot, contextOfDots } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { AnyCrdt } from '../contract'
import { showsSameWhole } from '../looks-same'
import { indexBeside } from '../sequences/cursor'
import { edit, insertAt } from '../sequences/editor'
import type { ListState } from '../sequences/list/list-edit'
import { piecesOf } from '../sequences/pending'
import { right } from '../sequences/run'
import type { Content } from '../sequences/span'
import { mapVisible } from '../sequences/span-tree'
import {
  makePending,
  type Piece,
  parentDot,
  patchDelta,
  resizedPiece,
  type SequenceState,
  stateWith,
  visiblePathTo,
} from '../sequences/state'
import { isSequence, joinDeltas, mapParts, type Rebasing } from './structure'

/**
 * Returns the edit that changes `original` as `delta` changes `copy`. Returns undefined unless both show the same,
 * before and after.
 */
export function editOfOriginal(
  type: AnyCrdt,
  delta: unknown,
  copy: unknown,
  original: unknown,
  rebase: Rebasing['rebase'],
): unknown {
  if (!showsSameWhole(type, copy, original)) return undefined
  const rebased: unknown = rebase(type, byPosition(type, delta, [copy, original]), copy, original)
  if (rebased === undefined) return undefined
  return showsSameWhole(type, joinDeltas(type, copy, delta), joinDeltas(type, original, rebased)) ? rebased : undefined
}

/** Moves the insertions and deletions in texts and lists to the same positions of the original. O(n). */
function byPosition(type: AnyCrdt, delta: unknown, states: readonly unknown[]): unknown {
  if (!isSequence(type)) return mapParts(type, delta, states, byPosition)
  const [copy, original] = states as [SequenceState, SequenceState]
  const { pending, revivals } = delta as SequenceState
  const pieces = piecesOf(pending).map(piece => atSamePosition(piece, copy, original))
  const waiting = makePending(null, pieces, pending.gone, pending.lost, pending.dropped, pending.patches)
  const moved = pieces.length === 0 ? delta : stateWith(delta as SequenceState, revivals, waiting)
  const [after, targets] = [joinDeltas(type, copy, delta) as ListState, shownDots(original)]
  let deleted: CollectedDots
  for (const [at, dot] of shownDots(copy).entries()) {
    const target = targets[at]
    if (target !== undefined && !visiblePathTo(after, dot)) deleted = collectDot(deleted, target.id, target.counter)
  }
  return joinDeltas(type, moved, patchDelta([], contextOfDots(deleted)))
}

function shownDots({ root }: SequenceState): readonly Dot[] {
  return mapVisible(root, dot => dot)
}

/** Returns the piece itself if its parent is not in the copy, but in another piece of its change. */
function atSamePosition(piece: Piece<Content>, copy: SequenceState, original: SequenceState): Piece<Content> {
  const { id, counter, length, side, content } = piece
  const index = indexBeside(copy, parentDot(piece), side === right)
  if (index === undefined) return piece
  // Only the parent is needed: the editor is thrown away.
  const first = insertAt(edit(original, null), id, counter, index, content?.slice(0, 1) ?? ' ')
  return resizedPiece(first, length, content)
}
