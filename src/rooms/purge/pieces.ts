/** Cuts a state into pieces that can be compacted one by one, so that a large map never blocks the process. */

import { withItem } from '../../core/collections/arrays'
import { type AnyChamp, champEntries, champOf, champSingle } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import {
  cellOf,
  childTypesOf,
  compositionOf,
  entriesIn,
  fewEntries,
  hasMaps,
} from '../../protocol/storage/stepwise/steps'
import { carriedIn, withCarried } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { ProductState } from '../../types/product'

/** Turns a delta of a piece into a delta of the whole state. */
type Lift = (delta: unknown) => unknown

export interface Piece {
  readonly type: AnyCrdt
  readonly state: unknown
  readonly lift: Lift
}

/** The entries of a map in one piece. */
export const pieceEntries = 64

/** A text, list or tree is one piece, as it is when its room opens. */
export function* piecesOf(type: AnyCrdt, state: unknown, lift: Lift = delta => delta): Generator<Piece> {
  if (state === type.bottom) return
  // A row compacts its parts one by one, unless it is deleted.
  const isLiveRow = type.block?.kind === 'row' && type.block.bottom === type.bottom && type.alive(state)
  const kind = compositionOf(type, isLiveRow ? 'join' : 'compact')
  if (kind === 'tuple' || kind === 'struct') yield* piecesOfParts(type, state as ProductState, lift)
  else if (kind === undefined) yield { type, state, lift }
  else yield* piecesOfMap(type, state as AnyChamp, lift)
}

function* piecesOfParts(type: AnyCrdt, state: ProductState, lift: Lift): Generator<Piece> {
  const bottom: ProductState = type.bottom
  for (const [i, part] of childTypesOf(type).entries())
    yield* piecesOf(part, state[i], delta => lift(withItem(bottom, i, delta)))
  const carried = carriedIn(type, state)
  if (carried.length > 0) yield { type, state: withCarried(type, bottom, carried), lift }
}

function* piecesOfMap(type: AnyCrdt, map: AnyChamp, lift: Lift): Generator<Piece> {
  const cell = cellOf(type)
  const isNested = hasMaps(cell)
  const small: [Scalar, unknown][] = []
  for (const [key, value] of champEntries(map)) {
    if (isNested && entriesIn(cell, value) > fewEntries)
      yield* piecesOf(cell, value, delta => lift(champSingle(key, delta)))
    else if (small.push([key, value]) === pieceEntries) yield { type, state: champOf(small.splice(0)), lift }
  }
  if (small.length > 0) yield { type, state: champOf(small), lift }
}
