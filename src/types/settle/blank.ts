/**
 * Reduces the delta of a rejected change to what later changes may refer to: its sequence elements, as tombstones.
 */

import { hasSeen } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { isInitialWriter } from '../../clocks/initial-writer'
import { emptyReplicaMap } from '../../clocks/replica-map'
import type { AnyCrdt, BlankOf, State } from '../contract'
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
import { hasParts, isSequence, itemTypeOf, joinDeltas, mapParts } from './structure'

/** Returns what stays of a rejected delta. It leaves out the elements of initial content. */
export function blankOf<T extends AnyCrdt>(type: T, delta: State<T>): State<T> {
  if (delta === type.bottom) return delta
  if (type.blank) return type.blank(delta, blankOf as BlankOf)
  if (isSequence(type)) return blankSequence(type, delta)
  return hasParts(type) ? mapParts(type, delta, [], (child, part) => blankOf(child, part)) : type.bottom
}

function blankSequence(type: AnyCrdt, { root, pending }: SequenceState): SequenceState {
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
