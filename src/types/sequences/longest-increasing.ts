/**
 * The longest increasing subsequence: of what stands in another order than before, the most that can stay where it is.
 *
 * Source: Fredman, "On computing the length of longest increasing subsequences" (Discrete Mathematics 1975). Of equal
 * numbers, at most one is kept.
 */
import { countLeading } from '../../core/collections/search'

/** Which of the numbers, by their places, make a longest increasing subsequence. O(n log n). */
export function longestIncreasing(numbers: readonly number[]): ReadonlySet<number> {
  // The place of the smallest number that ends a subsequence of each length, and what comes before each number in its
  // own.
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
