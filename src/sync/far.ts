/**
 * Decides if a state is too large for a single message.
 */
import { heapSize } from '../base/heap-size'
import type { AnyChamp } from '../collections/champ'
import type { AnyCrdt } from '../crdt/contract'
import { placesOf } from './place'

/** A peer reads so many entries in some 15 ms, and what takes so much memory. More goes in fragments. */
const entriesMax = 10_000
const memoryMax = 2 * 1024 * 1024

/** Whether a state had better be read in fragments. O(state) once. */
export function isLong(type: AnyCrdt, state: unknown): boolean {
  return isLarge(type, state, entriesMax) || heapSize(state) > memoryMax
}

/** Whether a state has more entries in its maps than `most`, where long texts and lists count, too. */
export function isLarge(type: AnyCrdt, state: unknown, most: number): boolean {
  let entries = 0
  for (const { type: of, get } of placesOf(type)) {
    if (of.isKeyed === true) entries += (get(state) as AnyChamp).size
    else entries += of.cutting?.size(get(state)) ?? 0
  }
  return entries > most
}
