/** Estimates the share of a state that a fragment holds, without encoding the rest. */

import { heapSize } from '../../../core/base/heap-size'
import type { AnyChamp } from '../../../core/collections/champ'
import { champSlice } from '../../../core/collections/champ-join'
import type { AnyCrdt } from '../../../types/contract'
import { bytesOf } from '../core/item-size'
import { nonEmptyLeaves } from '../core/leaf-fields'

/** Maps are in hash order, so their first entries are a random sample. */
const sampleEntries = 32

/** Returns a measure that adds up over disjoint subsets of a field. It is cached or cheap. */
function amountOf(type: AnyCrdt, state: unknown): number {
  return state === type.bottom ? 0 : (type.cutting?.size(state) ?? heapSize(state))
}

function sampleOf(type: AnyCrdt, state: unknown): unknown {
  if (type.isKeyed) return champSlice(state as AnyChamp, 0, Math.min(sampleEntries, (state as AnyChamp).size))
  const start = type.cutting?.next(state, undefined, sampleEntries)[0]
  // The start of a text may be deleted.
  return start === undefined || amountOf(type, start) < sampleEntries / 2 ? state : start
}

/** Returns a function that estimates the share of a state's bytes in a subset of it. O(fields) for each subset. */
export function shareMeter(type: AnyCrdt, state: unknown): (subset: unknown) => number {
  const fields = nonEmptyLeaves(type, state).map(({ type: of, get }, _, { length }) => {
    const sample = length === 1 ? undefined : sampleOf(of, get(state))
    const rate = sample === undefined ? 1 : bytesOf(of, sample) / (amountOf(of, sample) || 1)
    return (subset: unknown): number => rate * amountOf(of, get(subset))
  })
  const sizeOf = (subset: unknown): number => fields.reduce((sum, field) => sum + field(subset), 0)
  const whole = sizeOf(state) || 1
  return subset => sizeOf(subset) / whole
}
