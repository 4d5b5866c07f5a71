/**
 * The longest increasing subsequence finds the most items that need not move when a list is reordered.
 *
 * Source: Fredman, "On computing the length of longest increasing subsequences" (Discrete Mathematics 1975).
 */
import { countLeading } from '../../core/collections/search'

/** Returns the indices of a longest strictly increasing subsequence. O(n log n). */
export function longestIncreasing(numbers: readonly number[]): ReadonlySet<number> {
  // `ends[k]` is the index of the smallest end of a subsequence of length k + 1. `before` links to predecessors.
  const ends: number[] = []
  const before: number[] = []
  numbers.forEach((number, place) => {
    const low = countLeading(ends, end => (numbers[end] as number) < number)
    before.push(low === 0 ? -1 : (ends[low - 1] as number))
    ends[low] = place
  })
  const found = new Set<number>()
  for (let place = ends.at(-1) ?? -1; place >= 0; place = before[place] as number) found.add(place)
  return found
}
