/**
 * Reduces the delta of a rejected change to what later changes may refer to: its sequence elements, as tombstones.
 */

import { emptyContext, hasSeen } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { isInitialWriter } from '../../clocks/initial-writer'
import { emptyReplicaMap } from '../../clocks/replica-map'
import type { AnyCrdt, State } from '../contract'
import type { BlankOf } from '../rejectable'
import { settled } from '../sequences/join'
import { piecesOf } from '../sequences/pending'
import { type Run, right } from '../sequences/run'
import type { Content, Span } from '../sequences/span'
import { eachSpan, emptyTree } from '../sequences/span-tree'
import {
  makePending,
  makePiece,
  makeState,
  type Patch,
  type Piece,
  pendingPieces,
  type SequenceState,
} from '../sequences/state'
import { dotsOfPieces } from '../sequences/tombstones'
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
  const pieces: Piece<never>[] = []
  const edits = [...pending.patches]
  eachSpan(root, span => {
    const { run, offset, isLive, content } = span
    if (!isInitialWriter(run.id)) pieces.push(tombstonesOf(span))
    else if (item && isLive)
      for (const [i, delta] of [...(content ?? [])].entries())
        edits.push({ id: run.id, counter: run.start + offset + i, delta })
  })
  for (const { id, counter, length, parentId, parentCounter, side } of piecesOf(pending))
    pieces.push(makePiece<never>(id, counter, length, parentId, parentCounter, side, null))
  const inserted = dotsOfPieces(pending.pieces)
  const patches = edits.sort(compareDots).flatMap(({ id, counter, delta }): Patch[] => {
    if (item === undefined || hasSeen(inserted, id, counter)) return []
    const blank: unknown = blankOf(item, delta)
    return blank === item.bottom ? [] : [{ id, counter, delta: blank }]
  })
  return joinDeltas(type, deltaOfPieces(pieces), patches.length === 0 ? type.bottom : deltaOfPatches(patches))
}

function tombstonesOf({ run, offset, length }: Span<unknown>): Piece<never> {
  const { id, start, parentOffset, side } = run
  if (offset > 0) return makePiece<never>(id, start + offset, length, id, start + offset - 1, right, null)
  const parent = run.parent as Run
  return makePiece<never>(id, start, length, parent.id, parent.start + parentOffset, side, null)
}

/** Returns the delta that inserts some pieces. */
export function deltaOfPieces(pieces: readonly Piece<Content>[]): SequenceState {
  const none = emptyReplicaMap<never>()
  return settled(makeState(emptyTree(), none, pendingPieces(pieces.toSorted(compareDots)), none), null)
}

function deltaOfPatches(patches: readonly Patch[]): SequenceState {
  const none = emptyReplicaMap<never>()
  return makeState(emptyTree(), none, makePending(null, [], emptyContext(), none, none, patches), none)
}
