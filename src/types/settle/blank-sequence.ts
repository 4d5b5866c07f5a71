/** Reduces the delta of a text or list to the tombstones of its elements. */

import { hasSeen } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { isInitialWriter } from '../../clocks/initial-writer'
import { emptyReplicaMap } from '../../clocks/replica-map'
import type { AnyCrdt, BlankOf } from '../contract'
import { dotsOfPieces } from '../sequences/dots'
import { normalized } from '../sequences/join'
import { piecesOf } from '../sequences/pending'
import type { Content } from '../sequences/span'
import { eachSpan, emptyTree, mapVisible } from '../sequences/span-tree'
import {
  makeState,
  type Patch,
  type Piece,
  patchDelta,
  pendingPieces,
  pieceOf,
  resizedPiece,
  type SequenceState,
} from '../sequences/state'
import { itemTypeOf, joinDeltas } from './structure'

export function blankSequence(type: AnyCrdt, { root, pending }: SequenceState, blankOf: BlankOf): SequenceState {
  const item = itemTypeOf(type)
  const pieces = piecesOf(pending).map(piece => resizedPiece<Content>(piece, piece.length, null))
  eachSpan(root, span => isInitialWriter(span.run.id) || pieces.push(pieceOf(span, null)))
  if (item === undefined) return deltaOfPieces(pieces)
  const edits = pending.patches.concat(
    mapVisible(root, (dot, delta) => (isInitialWriter(dot.id) ? { ...dot, delta } : undefined)),
  )
  const inserted = dotsOfPieces(pending.pieces)
  const patches = edits.sort(compareDots).flatMap(({ id, counter, delta }): Patch[] => {
    if (hasSeen(inserted, id, counter)) return []
    const blank: unknown = blankOf(item, delta)
    return blank === item.bottom ? [] : [{ id, counter, delta: blank }]
  })
  return joinDeltas(type, deltaOfPieces(pieces), patchDelta(patches))
}

/** Returns the delta that consists of these insertions. */
export function deltaOfPieces(pieces: readonly Piece<Content>[]): SequenceState {
  const none = emptyReplicaMap<never>()
  return normalized(makeState(emptyTree(), none, pendingPieces([...pieces].sort(compareDots)), none), null)
}
