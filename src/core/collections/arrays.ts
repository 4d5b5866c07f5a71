/** Searches plain arrays, and derives edited copies of them. The array methods of ES2023 may be missing. */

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
  const copy = put.length < 100 ? (items as Spliceable<Item>).toSpliced?.(start, end - start, ...put) : undefined
  return copy ?? items.slice(0, start).concat(put, items.slice(end))
}

interface Spliceable<Item> {
  toSpliced?(start: number, count: number, ...put: Item[]): Item[]
}

/** Returns a copy with `item` at `index`, which must exist. */
export function withItem<Item>(items: readonly Item[], index: number, item: NoInfer<Item>): Item[] {
  const copy = [...items]
  copy[index] = item
  return copy
}

/** Returns the index of the last item that passes a test, or -1. */
export function findLastIndex<Item>(items: readonly Item[], passes: (item: Item, index: number) => unknown): number {
  let index = items.length - 1
  while (index >= 0 && !passes(items[index] as Item, index)) index--
  return index
}

/** Returns the last item that passes a test. */
export function findLast<Item, Found extends Item>(
  items: readonly Item[],
  passes: (item: Item) => item is Found,
): Found | undefined
export function findLast<Item>(items: readonly Item[], passes: (item: Item) => unknown): Item | undefined
export function findLast<Item>(items: readonly Item[], passes: (item: Item) => unknown): Item | undefined {
  const index = findLastIndex(items, passes)
  return index < 0 ? undefined : items[index]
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

// Views that must be real arrays are patched from their previous version.
//
// The engine copies an array in a few nanoseconds per item. Recomputing every item takes about a hundred times as long.

/**
 * One item that differs, with its index in the old array and in the new one. An index is -1 where the item is absent.
 */
export interface ItemChange<Item> {
  readonly from: number
  readonly to: number
  readonly item: Item
}

/**
 * Returns true if patching is cheaper than visiting `size` items to build the array again. Each change may shift all
 * items.
 */
export function isWorthPatching(size: number, changes: number): boolean {
  return changes <= Math.min(256, 8 + size / 4)
}

/**
 * Returns a copy with the changes, or `items` itself if they change nothing. All other items keep their order.
 */
export function patchedArray<Item>(items: readonly Item[], changes: readonly ItemChange<Item>[]): readonly Item[] {
  if (changes.every(({ from, to, item }) => from === to && (to < 0 || items[to] === item))) return items
  // In V8, `slice` is 30 times slower on a frozen array.
  const next = [...items]
  const entering = changes.filter(({ to }) => to >= 0)
  if (changes.every(({ from, to }) => from === to)) for (const { to, item } of entering) next[to] = item
  else {
    for (const from of changes.map(({ from }) => from).sort((a, b) => b - a)) if (from >= 0) next.splice(from, 1)
    for (const { to, item } of entering.sort((a, b) => a.to - b.to)) next.splice(to, 0, item)
  }
  return next
}
