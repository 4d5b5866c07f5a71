/**
 * Limits how many large rooms load at the same time. They load in slices, and their memory is counted only afterwards.
 * So after a restart, all of them would pass the check for free memory.
 *
 * Rooms of a similar size take turns. No room waits for one that is over four times as large, and the rooms that are
 * loading have less than 2.4 times the bytes of the largest.
 */

import { sliceCost } from '../runtime/slices'
import { ignore, type Lanes } from './scheduling'

/** Resolves when a room with so many stored bytes may load. Call the result once its memory is counted. */
export async function turnToLoad(lanes: Lanes, bytes: number): Promise<() => void> {
  if (bytes <= sliceCost) return ignore
  const lane = `loading ${Math.floor(Math.log2(bytes) / 2)}`
  return new Promise(begin => void lanes.run(lane, () => new Promise<void>(begin)))
}
