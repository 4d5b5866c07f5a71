/** Adjusts deltas that clear a whole row, when earlier changes of that row were rejected. */

import { type CausalContext, emptyContext, hasSeen, subtractContexts } from '../../clocks/causal-context'
import { countReplicas, mapReplicas } from '../../clocks/replica-map'
import type { AnyCrdt } from '../contract'
import { type CounterState, makeRow } from '../counter-rows'
import { type DotFun, isLive, removeLive } from '../dot-fun'
import { hasDot, onlyIn } from '../sequences/dots'
import { isEmptyTree } from '../sequences/span-tree'
import { makePending, noPending, patchDelta, type SequenceState, stateWith } from '../sequences/state'
import { returnedRows } from './counters'
import { hasParts, isCounter, isDotStore, isSequence, joinDeltas, mapParts, somePart } from './structure'

/** Returns true if a delta removes all content of a state. */
export function clearsAll(type: AnyCrdt, delta: unknown, state: unknown): boolean {
  return joinDeltas(type, delta, type.clear(state)) === delta
}

/** Returns true if a delta does more than remove. `own` has the dots of its change. */
export function hasWrites(type: AnyCrdt, delta: unknown, own: CausalContext): boolean {
  // A stamp without a value is the deletion of a key in an `lwwMap`.
  const isWrite = ({ id, counter, stamp, value }: DotFun<unknown>[number]): boolean =>
    hasSeen(own, id, counter) && (stamp <= 0 || value !== undefined)
  if (isDotStore(type)) return (delta as DotFun<unknown>).some(isWrite)
  if (isCounter(type, delta)) return (delta as CounterState).values.some(row => row.at > 0)
  if (isSequence(type)) {
    const { root, pending } = delta as SequenceState
    return !isEmptyTree(root) || pending.pieces.length > 0
  }
  if (!hasParts(type)) return type.alive(delta)
  return somePart(type, delta, [], (child, part) => hasWrites(child, part, own))
}

/** Returns the delta that removes what is live in `now` and not in `was`: what rejected changes had removed. */
export function clearReturned(type: AnyCrdt, was: unknown, now: unknown): unknown {
  if (was === now) return type.bottom
  if (isDotStore(type)) return removeLive(onlyIn(now as DotFun<unknown>, was as DotFun<unknown>))
  if (isCounter(type, now)) return returnedRows(was as CounterState, now as CounterState)
  if (isSequence(type)) {
    const shown = (state: unknown): CausalContext => (type.clear(state) as SequenceState).pending.lost
    return patchDelta([], subtractContexts(shown(now), shown(was)))
  }
  if (hasParts(type)) return mapParts(type, now, [was], (child, part, [old]) => clearReturned(child, old, part))
  return type.clear(was) === type.bottom ? type.clear(now) : type.bottom
}

/**
 * Returns what a change wrote into a row after it had cleared it. `own` has the dots of the change.
 *
 * Returns undefined if the writes of a custom type cannot be separated from its removals.
 */
export function withoutClearing(type: AnyCrdt, delta: unknown, was: unknown, own: CausalContext): unknown {
  if (type.clear(was) === type.bottom) return delta
  if (isDotStore(type)) {
    const kept = (delta as DotFun<unknown>).filter(entry => isLive(entry) || hasDot(own, entry))
    return kept.length === 0 ? type.bottom : kept
  }
  if (isCounter(type, delta))
    return mapReplicas(delta as CounterState, (row, id) => {
      if (hasSeen(own, id, row.baseAt)) return row
      return row.at === 0 ? undefined : makeRow(row.at, row.sum, 0, 0)
    })
  if (isSequence(type)) return withoutLost(delta as SequenceState, own)
  if (hasParts(type))
    return mapParts(type, delta, [was], (child, part, [old]) => withoutClearing(child, part, old, own))
  return isOnlyClearing(type, delta, was) ? type.bottom : undefined
}

function isOnlyClearing(type: AnyCrdt, delta: unknown, was: unknown): boolean {
  const clearing: unknown = type.clear(was)
  return joinDeltas(type, clearing, delta) === clearing
}

function withoutLost(delta: SequenceState, own: CausalContext): SequenceState {
  const { root, pending } = delta
  const foreign = subtractContexts(pending.lost, own)
  const lost = subtractContexts(pending.lost, foreign)
  const gone = pending.gone && subtractContexts(pending.gone, foreign)
  const patches = pending.patches.filter(dot => hasDot(own, dot))
  const isEmpty = isEmptyTree(root) && pending.pieces.length + patches.length + countReplicas(lost) === 0
  const rest = isEmpty ? noPending<never>() : makePending(null, pending.pieces, gone, lost, emptyContext(), patches)
  return stateWith(delta, [], rest)
}
