/**
 * Tracks the pending writes to registers that keep only their winner, such as `register`. A concurrent write erases a
 * rejected one there without a trace, but the undo history of the next writer still has it.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { AnyCrdt } from '../contract'
import { type DotFun, emptyDotFun } from '../dot-fun'
import { hasDot } from '../sequences/dots'
import { hasParts, isDotStore, joinDeltas, mapParts, somePart } from './structure'

const keepsOnlyWinner = (type: AnyCrdt): boolean => type.bottom === emptyDotFun() && !isDotStore(type)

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
