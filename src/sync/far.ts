/**
 * Decides if a state is too large for a single message.
 */
import { heapSize } from '../base/heap-size'
import type { AnyChamp } from '../collections/champ'
import type { AnyCrdt } from '../crdt/contract'
import { placesOf } from './place'

/** A peer decodes this many entries, or this much memory, in about 15 ms. */
const entriesMax = 10_000
const memoryMax = 2 * 1024 * 1024

/** Returns true if a state should travel in fragments. O(state) once. */
export function isLong(type: AnyCrdt, state: unknown): boolean {
  return isLarge(type, state, entriesMax) || heapSize(state) > memoryMax
}

/** Returns true if a state has more than `most` entries, counting maps, texts and lists. */
export function isLarge(type: AnyCrdt, state: unknown, most: number): boolean {
  let entries = 0
  for (const { type: of, get } of placesOf(type)) {
    if (of.isKeyed === true) entries += (get(state) as AnyChamp).size
    else entries += of.cutting?.size(get(state)) ?? 0
  }
  return entries > most
}
