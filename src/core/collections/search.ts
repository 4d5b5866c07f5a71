/**
 * Searches and edits sorted arrays.
 */

/** Returns how many leading items pass a test that no later item passes. O(log n). */
export function countLeading<Item>(items: readonly Item[], passes: (item: Item) => boolean): number {
  let low = 0
  // Most lists grow at their end, so the search starts there.
  for (let high = items.length, middle = high - 1; low < high; middle = (low + high) >> 1) {
    if (passes(items[middle] as Item)) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns a copy with `put` in place of the items from `start` up to before `end`. */
export function spliced<Item>(items: readonly Item[], start: number, end: number, put: readonly Item[]): Item[] {
  // `toSpliced` copies once instead of twice, but takes a limited number of arguments.
  return put.length < 100
    ? items.toSpliced(start, end - start, ...put)
    : items.slice(0, start).concat(put, items.slice(end))
}

/** Returns the first index below `length` for which `holds` is true, or `length`. It must hold for all later ones. */
export function bisect(length: number, holds: (index: number) => boolean): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}

/** Compares two arrays item by item, with `===`. */
export function sameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
