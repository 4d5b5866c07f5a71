/** Array helpers that the sequence types share. */
import { countLeading } from '../../core/collections/arrays'

/**
 * Returns the indices of a longest strictly increasing subsequence: the most items that need not move. O(n log n).
 *
 * Source: Fredman, "On computing the length of longest increasing subsequences" (Discrete Mathematics 1975).
 */
export function longestIncreasing(numbers: readonly number[]): ReadonlySet<number> {
  // `ends[k]` is the index of the smallest end of a subsequence of length k + 1. `before` links to predecessors.
  const ends: number[] = []
  const before: number[] = []
  numbers.forEach((number, index) => {
    const low = countLeading(ends, end => (numbers[end] as number) < number)
    before.push(low === 0 ? -1 : (ends[low - 1] as number))
    ends[low] = index
  })
  const found = new Set<number>()
  for (let index = ends.at(-1) ?? -1; index >= 0; index = before[index] as number) found.add(index)
  return found
}

/** Returns true for an integer from 0 to `last`, inclusive. */
export function isIndex(value: unknown, last: number): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= last
}

/** Compares two arrays item by item: by identity, then with `same` if given. */
export function sameItems<Item>(a: readonly Item[], b: readonly Item[], same?: (a: Item, b: Item) => boolean): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i] || same?.(item, b[i] as Item))
}

/** Like `map`, but returns `items` itself if no item changes. */
export function mapItems<Item>(items: readonly Item[], change: (item: Item, index: number) => Item): readonly Item[] {
  const changed = items.map(change)
  return sameItems(changed, items) ? items : changed
}

/** Appends an item to the group with a key. */
export function pushTo<Key, Item>(groups: Map<Key, Item[]>, key: Key, item: Item): void {
  if (!groups.get(key)?.push(item)) groups.set(key, [item])
}

/** Maps each item to its index. */
export function indicesOf<Item>(items: readonly Item[]): ReadonlyMap<Item, number> {
  return new Map(items.map((item, i) => [item, i]))
}
